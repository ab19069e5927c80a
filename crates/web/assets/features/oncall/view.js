// @ts-check
// The on-call view in the main pane, with its tabs. Each has an address, which can name a room: `#/oncall/schedule/ops`.

import { addressOf, nameIn, viewIn } from '../../connection/wire.js';
import { setUpLookBack } from '../look-back/view.js';
import { $, all, button, el } from '../../widgets/dom.js';
import { makeIncidentList } from './incident-list.js';
import { makeHeartbeatTab, makeScheduleTab } from './overview.js';
import { drawParts } from './sections.js';
import { findingParts } from './verdicts.js';

const TABS = ['Incidents', 'Schedule', 'Heartbeats', 'Look back'];
const slugOf = (/** @type {string} */ tab) => tab.toLowerCase().replace(' ', '-');

/** @returns {OnCallOptions} */
const readOptions = () => ({ room: nameIn(`#${viewIn(location.hash)[2] ?? ''}`) || undefined, ...history.state?.onCall });

/** A room can have had incidents without any schedule, so it covers all rooms. @param {Talk} talk @param {ReturnType<typeof setUpLookBack>} lookBack @returns {OnCallTab} */
function makeLookBackTab(talk, lookBack) {
  let isListed = false;
  /** @param {OnCallOptions} options */
  function open(options) {
    isListed = talk.chats.isListed;
    lookBack.show(
      [...new Set([...talk.chats.all.keys(), ...talk.schedule.rooms.keys()])].filter((name) => name.startsWith('#')).sort(),
      options,
    );
  }
  return {
    element: el('div', { className: 'scroller padded' }, lookBack.element),
    open,
    draw: () => isListed === talk.chats.isListed || open(readOptions()),
  };
}

/** `discuss` opens the thread of an incident. @param {Talk} talk @param {Acts} acts @param {(incident: Incident) => void} discuss */
export function setUpOnCallView(talk, acts, discuss) {
  const lookBack = setUpLookBack(talk, acts);
  /** They are made for each account, when it first opens the view. @type {Record<string, OnCallTab> | undefined} */
  let tabs;
  /** @type {OnCallTab | undefined} */
  let drawn;
  let drawnAddress = '';
  let wantsFocus = false;
  const verdicts = el('div', { className: 'verdicts', role: 'status', tabIndex: 0, ariaLabel: 'Faults of paging' });

  /** The name of the tab that is shown, or an empty text. @returns {string} */
  function shownTab() {
    const [view, slug] = viewIn(location.hash);
    return talk.open || view !== 'oncall' ? '' : (TABS.find((tab) => slugOf(tab) === slug) ?? TABS[0]);
  }

  /** @type {Acts['showOnCallView']} */
  function show(tab, options = {}) {
    history[shownTab() && !options.room ? 'replaceState' : 'pushState'](
      { of: talk.me, onCall: options },
      '',
      `#/oncall/${slugOf(tab)}${options.room ? addressOf(options.room).replace('#', '/') : ''}`,
    );
    [drawn, wantsFocus] = [undefined, true];
    // With the chat already closed, the router keeps this entry of the history.
    talk.show('');
    acts.go('');
  }

  /** @returns {Record<string, OnCallTab>} */
  function makeTabs() {
    const made = {
      Incidents: makeIncidentList(talk, acts, { 'Reply in thread': discuss, Timeline: ({ id }) => lookBack.openTimeline(id) }),
      Schedule: makeScheduleTab(talk, acts),
      Heartbeats: makeHeartbeatTab(talk, acts),
      'Look back': makeLookBackTab(talk, lookBack),
    };
    $('oncalltabs').replaceChildren(
      ...Object.keys(made).map((name) => button(name, { role: 'tab', value: name, onclick: () => show(name) })),
    );
    return made;
  }

  function draw() {
    const name = shownTab();
    $('oncallview').hidden = !name;
    $('oncallentry').ariaCurrent = name ? 'true' : null;
    document.body.classList.toggle('on-call', Boolean(name));
    const room = (name === 'Schedule' && readOptions().room) || '';
    talk.schedule.showRoom(room);
    talk.schedule.showAll('on call', Boolean(name));
    if (!name || drawnAddress !== location.hash) drawn?.close?.();
    if (!name) {
      drawn = undefined;
      $('oncallpane').replaceChildren();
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
      if (wantsFocus) all('#oncalltabs [aria-selected=true]')[0].focus();
      wantsFocus = false;
      drawn.open?.(readOptions());
    }
    drawParts(
      verdicts,
      findingParts(talk.schedule.rooms.values(), ({ isProblem }) => isProblem || name === 'Schedule'),
    );
    drawn.draw();
  }

  $('oncallentry').onclick = () => show(talk.incidents.open.length ? 'Incidents' : 'Schedule');
  $('leaveoncall').onclick = () => {
    history.pushState({ of: talk.me }, '', addressOf(''));
    acts.changed();
  };
  $('oncalltabs').onkeydown = ({ key }) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
    const names = Object.keys(tabs ?? {});
    if (step) show(names[(names.indexOf(shownTab()) + step + names.length) % names.length]);
  };

  /** Nothing of it is for the next account. */
  function forget() {
    tabs = drawn = undefined;
    lookBack.clear();
  }
  return { draw, show, shownTab, forget };
}
