// @ts-check
// The dialog with the timeline of one incident.

import { summariseNotification } from '../oncall/titles.js';
import { makeTitles } from './titles.js';
import { BREAK } from '../../connection/wire.js';
import { button, el, folded, said } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { readFailure, severityLabel } from './parts.js';
import { readTimeline } from '../oncall/past-incidents.js';
import { describeAnswers, describeEntry, describeGaps, formatDay, toMarkdown } from './wording.js';

/** @import { Needs } from './index.js' */

/** @typedef {import('../oncall/past-incidents.js').Timeline} Timeline */

/** @param {string} text */
const quote = (text) => said('p', 'past-text', text.replaceAll(BREAK, '\n'));

/** @param {import('../oncall/past-incidents.js').Entry} entry @param {number} start the time of the trigger */
function entryRow(entry, start) {
  const date = new Date(entry.time);
  const day = date.toDateString() === new Date(start).toDateString() ? '' : `${formatDay(entry.time)} `;
  const row = el('li', {}, el('time', { dateTime: date.toISOString() }, day + date.toLocaleTimeString('en-GB')));
  row.append(el('div', {}, el('span', {}, describeEntry(entry)), entry.text ? quote(summariseNotification(entry.text) || entry.text) : ''));
  row.dataset.what = entry.outcome && entry.outcome !== 'accepted' ? 'failed' : entry.what;
  return row;
}

/** A page without HTTPS has no clipboard, so it shows the text for copying by hand. @param {string} value @param {HTMLElement} result */
async function copy(value, result) {
  if (
    await navigator.clipboard?.writeText(value).then(
      () => true,
      () => false,
    )
  )
    return result.replaceChildren('Copied.');
  const field = el('textarea', { value, readOnly: true, rows: 8, ariaLabel: 'Markdown' });
  result.replaceChildren('The browser did not allow that. Copy the text from here.', field);
  field.focus();
  field.select();
}

/** @param {Needs} needs @param {Timeline} timeline @param {() => void} discuss */
function timelineParts(needs, timeline, discuss) {
  const { incident, entries } = timeline;
  const result = el('div', { className: 'hint', role: 'status' });
  const copyButton = button('Copy as Markdown', { className: 'main', onclick: () => copy(toMarkdown(timeline), result) });
  const day = formatDay(incident.time, { weekday: 'long', year: 'numeric' });
  return [
    el('p', { className: 'hint' }, severityLabel(incident), el('bdi', {}, incident.room), ` · ${day}`),
    el('h3', {}, ...makeTitles(needs.session, [incident])),
    folded('Original message', () => [quote(incident.text)]),
    el('ul', {}, ...describeAnswers(incident).map((answer) => el('li', {}, answer))),
    el('div', {}, el('div', { className: 'buttons' }, copyButton, button('Reply in thread', { onclick: discuss })), result),
    ...describeGaps(timeline).map((gap) => el('p', { className: 'past-gap' }, gap)),
    el('ol', { ariaLabel: 'Timeline' }, ...entries.map((entry) => entryRow(entry, incident.time))),
  ];
}

/** Opens the dialog, which removes itself when it is closed. @param {Needs} needs @param {number} id */
export function openTimeline(needs, id) {
  const title = `Incident ${id}`;
  const content = el('div');
  const dialog = el('dialog', { className: 'wide past-timeline', ariaLabel: title });
  const close = button(icon('close'), { className: 'close', ariaLabel: 'Close', onclick: () => dialog.close() });
  dialog.append(el('header', {}, el('h2', {}, title), close), content);
  dialog.onclose = () => dialog.remove();

  async function load() {
    content.replaceChildren(el('p', { className: 'hint' }, 'Loading…'));
    try {
      const timeline = await readTimeline(needs.session, id);
      await needs.people.learnNames(timeline.entries.map(({ name }) => name));
      content.replaceChildren(
        ...timelineParts(needs, timeline, () => {
          dialog.close();
          needs.showThread(timeline.incident.room, id);
        }),
      );
    } catch (error) {
      content.replaceChildren(readFailure(error, load));
    }
  }

  document.body.append(dialog);
  dialog.showModal();
  load();
  return dialog;
}
