// @ts-check
// The building blocks of the schedule's pages.

import { drawName } from '../../widgets/person-name.js';
import { avatar } from '../../widgets/avatar.js';
import { confirmLoss } from '../../widgets/dialogs.js';
import { button, el, incidentState, said, sync } from '../../widgets/dom.js';
import { formatDuration, formatShortTime } from './wording.js';

/** @param {...(string | Node)} content */
export const hint = (...content) => el('p', { className: 'hint' }, ...content);
/** @param {Node[]} rows */
export const rowList = (rows) => el('ul', { className: 'rows' }, ...rows);
/** @param {Node} subject @param {string} detail @param {(Node | string)[]} more */
export const row = (subject, detail, ...more) => el('li', {}, el('div', {}, subject, ' ', el('small', {}, detail)), ...more);
/** @param {string} label @param {() => void} onclick */
export const removeButton = (label, onclick) => button('Remove', { className: 'bad quiet', ariaLabel: label, onclick });
/** @param {string} title @param {Node | string} action @param {(Node | string)[]} content */
export const section = (title, action, ...content) =>
  el('section', {}, el('div', { className: 'setting' }, el('h3', {}, title), action), ...content);

/** @param {Talk} talk @param {string} name */
export function person(talk, name) {
  if (!name) return el('span', { className: 'label' }, 'Nobody');
  return el('span', { className: 'label' }, avatar(name), drawName(said('span', 'name', ''), talk.people.get(name)));
}

/** @param {Talk} talk @param {Acts} acts @param {string} room @param {JobHeartbeat[]} heartbeats */
export function heartbeatList(talk, acts, room, heartbeats) {
  /** @param {string} name */
  async function remove(name) {
    const note = 'Nobody will be paged if this job stops. Its next report creates the heartbeat again.';
    if (await confirmLoss(`Remove the heartbeat ${name}?`, 'Remove', note))
      acts.fail(await talk.schedule.change(['heartbeat', room, name, 0]));
  }
  return rowList(
    heartbeats
      .toSorted((a, b) => Number(b.isDown) - Number(a.isDown))
      .map(({ name, timeout, reportedAt, isDown }) => {
        const state = incidentState(isDown ? { state: 'triggered', label: 'down' } : { state: 'resolved', label: 'up' });
        const report = reportedAt ? `last report ${formatShortTime(reportedAt, Date.now())}` : 'no report yet';
        const subject = el('span', { className: 'label' }, state, ' ', said('span', 'name', name));
        return row(
          subject,
          `${report}, timeout ${formatDuration(timeout)}`,
          removeButton(`Remove the heartbeat ${name}`, () => remove(name)),
        );
      }),
  );
}

/** Describes a section that is built again only if its data has changed. @param {string} name @param {unknown} data @param {() => HTMLElement} make */
export const part = (name, data, make) => ({ key: `${name} ${JSON.stringify(data)}`, make });

/** If the section with the focus is built again, its button with the same label gets the focus, or else its first one. @param {HTMLElement} parent @param {ReturnType<typeof part>[]} parts */
export function drawParts(parent, parts) {
  const focused = [...parent.children].findIndex((child) => child.contains(document.activeElement));
  const label = document.activeElement?.ariaLabel;
  sync(parent, parts, ({ make }) => make());
  if (focused < 0 || parent.contains(document.activeElement)) return;
  const buttons = [...(parent.children[focused]?.querySelectorAll('button') ?? [])];
  (buttons.find(({ ariaLabel }) => label && ariaLabel === label) ?? buttons[0] ?? parent.querySelector('button'))?.focus({
    preventScroll: true,
  });
}
