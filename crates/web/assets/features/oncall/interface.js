// @ts-check
// Joins everything that on-call draws: the card of a page, the summary and the view.

import { setUpPhoneReminder } from '../phones/reminder.js';
import { $, all } from '../../widgets/dom.js';
import { setUpPageCard } from './page-card.js';
import { editRotation } from './rotation-form.js';
import { drawSummary } from './summary.js';
import { setUpOnCallView } from './view.js';
import { useDisplayNames } from './wording.js';

function listMessagesInView() {
  const frame = $('log').getBoundingClientRect();
  return all('#log .line').flatMap((row) => {
    const { top, bottom } = row.getBoundingClientRect();
    return row.item && bottom > frame.top && top < frame.bottom ? row.item.id : [];
  });
}

/** `notify` shows a system notification for a page. @param {Talk} talk @param {Connection} connection @param {Acts} acts @param {(pages: Incident[]) => void} notify */
export function setUpOnCall(talk, connection, acts, notify) {
  useDisplayNames((name) => talk.people.get(name).displayName);
  const card = setUpPageCard(talk, acts, notify);
  const drawReminder = setUpPhoneReminder(talk, acts);
  const view = setUpOnCallView(talk, acts, ({ room, id }) => {
    acts.showThread(room, id);
    // The thread has the card, so the banner need not repeat it.
    card.seek();
  });

  function draw() {
    card.draw(view.shownTab() === 'Incidents');
    talk.incidents.cards.fetch();
    view.draw();
    drawReminder();
    talk.incidents.fetchExpiries();
    drawSummary(talk, connection.isOffline, card.shownId() > 0);
  }

  function tick() {
    talk.schedule.update(Date.now());
    talk.savedOnCall.update(Date.now());
  }

  /** With `names`, it opens the rotation's form with that order instead. @type {Acts['showOnCall']} */
  const showRoom = (room, names, timing) => (names ? editRotation(talk, acts, room, names, timing) : view.show('Schedule', { room }));

  function forget() {
    card.forget();
    view.forget();
  }

  $('oncall').onclick = () => showRoom(talk.open);
  $('openincidents').onclick = () => view.show('Incidents');
  $('openoncall').onclick = () => {
    $('room').close();
    showRoom(talk.open);
  };
  // A command without ids applies to what was shown when the person began to type it.
  $('message').addEventListener('beforeinput', () => {
    if (!$('message').selectionStart) talk.incidents.markSeen([card.shownId(), ...listMessagesInView()]);
  });
  addEventListener('pagehide', () => talk.savedOnCall.save(Date.now()));
  return { draw, tick, forget, card, showRoom, view };
}
