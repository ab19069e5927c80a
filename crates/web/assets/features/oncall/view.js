// @ts-check
// The on-call view in the main pane, with its tabs. Each has an address, which can name a room: `#/oncall/schedule/ops`.

import { addressOf, nameIn, viewIn } from '../../connection/wire.js';

import { $, all, button, el } from '../../widgets/dom.js';
import { makeIncidentList } from './incident-list.js';
import { makeHeartbeatTab, makeScheduleTab } from './overview.js';
import { drawParts } from '../../widgets/sections.js';
import { findingParts } from './verdicts.js';

/** @import { Extension, Needs } from './index.js' */
/** @import { Incident, OnCallOptions, OnCallTab } from './types.js' */

const slugOf = (/** @type {string} */ tab) => tab.toLowerCase().replace(' ', '-');

/** @returns {OnCallOptions} */
const readOptions = () => ({ room: nameIn(`#${viewIn(location.hash)[2] ?? ''}`) || undefined, ...history.state?.onCall });

/**
 * `discuss` opens the thread of an incident.
 * @param {Needs} needs @param {Extension[]} extensions @param {(incident: Incident) => void} discuss
 */
export function setUpOnCallView(needs, extensions, discuss) {
  const names = ['Incidents', 'Schedule', 'Heartbeats', ...extensions.map(({ name }) => name)];
  /** They are made when the view is first opened. @type {Record<string, OnCallTab> | undefined} */
  let tabs;
  /** @type {OnCallTab | undefined} */
  let drawn;
  let drawnAddress = '';
  let wantsFocus = false;
  const verdicts = el('div', { className: 'verdicts', role: 'status', tabIndex: 0, ariaLabel: 'Faults of paging' });

  /** The name of the tab that is shown, or an empty text. @returns {string} */
  function shownTab() {
    const [view, slug] = viewIn(location.hash);
    return needs.chats.open || view !== 'oncall' ? '' : (names.find((tab) => slugOf(tab) === slug) ?? names[0]);
  }

  /** @type {Needs['showView']} */
  function show(tab, options = {}) {
    const address = `#/oncall/${slugOf(tab)}${options.room ? addressOf(options.room).replace('#', '/') : ''}`;
    [drawn, wantsFocus] = [undefined, true];
    needs.visit(address, { onCall: options }, Boolean(shownTab()) && !options.room);
  }

  /** @returns {Record<string, OnCallTab>} */
  function makeTabs() {
    const made = {
      Incidents: makeIncidentList(needs, Object.assign({ 'Reply in thread': discuss }, ...extensions.map(({ links }) => links))),
      Schedule: makeScheduleTab(needs),
      Heartbeats: makeHeartbeatTab(needs),
      ...Object.fromEntries(extensions.map(({ name, makeTab }) => [name, makeTab()])),
    };
    $('oncalltabs').replaceChildren(
      ...Object.keys(made).map((name) => button(name, { role: 'tab', value: name, onclick: () => show(name) })),
    );
    return made;
  }

  /** Opens the tab that the address names, which sends its requests. */
  function update() {
    const name = shownTab();
    const room = (name === 'Schedule' && readOptions().room) || '';
    needs.schedule.showRoom(room);
    needs.schedule.showAll('on call', Boolean(name));
    if (!name || drawnAddress !== location.hash) drawn?.close?.();
    if (!name) {
      drawn = undefined;
      return;
    }
    tabs ??= makeTabs();

    if (!drawn || drawnAddress !== location.hash) {
      drawnAddress = location.hash;
      drawn = tabs[name];
      $('oncallpane').ariaLabel = name;
      $('oncallpane').replaceChildren(el('h2', { className: 'unseen' }, name), verdicts, drawn.element);
      for (const tab of all('#oncalltabs button'))
        Object.assign(tab, { ariaSelected: `${tab.value === name}`, tabIndex: tab.value === name ? 0 : -1 });

      drawn.open?.(readOptions());
    }
    drawn.update?.();
  }

  function draw() {
    const name = shownTab();
    if (!name && $('oncallview').hidden) return;
    $('oncallview').hidden = !name;
    $('oncallentry').ariaCurrent = name ? 'true' : null;
    document.body.classList.toggle('on-call', Boolean(name));
    if (!drawn) return $('oncallpane').replaceChildren();
    if (wantsFocus) all('#oncalltabs [aria-selected=true]')[0].focus();
    wantsFocus = false;
    drawParts(
      verdicts,
      findingParts(needs.schedule.rooms.values(), ({ isProblem }) => isProblem || name === 'Schedule'),
    );
    drawn.draw();
  }

  $('oncallentry').onclick = () => show(needs.incidents.open.length ? 'Incidents' : 'Schedule');
  $('leaveoncall').onclick = () => needs.visit(addressOf(''));
  $('oncalltabs').onkeydown = ({ key }) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[key];

    if (step) show(names[(names.indexOf(shownTab()) + step + names.length) % names.length]);
  };

  return { update, draw, show, shownTab };
}
