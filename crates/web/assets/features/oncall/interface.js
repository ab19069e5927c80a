// @ts-check
// Joins everything that on-call shows: the cards in chats, the banner of a page, the summary and the view.

import { $ } from '../../widgets/dom.js';
import { setUpPageCard } from './page-card.js';
import { setUpPageNotifications } from './page-notifications.js';
import { setUpPhoneReminder } from './phone-reminder.js';
import { setUpRoomCards } from './room-cards.js';
import { editRotation } from './rotation-form.js';
import { drawSummary } from './summary.js';
import { setUpOnCallView } from './view.js';
import { useDisplayNames } from './wording.js';

/** @import { Hooks } from '../feature.js' */
/** @import { Extension, Needs } from './index.js' */
/** @import { Pane } from '../../widgets/panes.js' */

/** @param {Needs} needs @param {Extension[]} extensions @returns {Partial<Hooks>} */
export function setUpOnCall(needs, extensions) {
  const { chats, incidents, savedOnCall, signal } = needs;
  useDisplayNames((name) => needs.people.get(name).displayName);
  const notifications = setUpPageNotifications(needs);
  const banner = setUpPageCard(needs, notifications.show);
  const reminder = setUpPhoneReminder(needs);
  const [inChat, inThread] = [false, true].map((isThread) => setUpRoomCards(needs, isThread));
  const cardsOf = (/** @type {Pane} */ pane) => (pane.isThread ? inThread : inChat);
  const view = setUpOnCallView(needs, extensions, ({ room, id }) => {
    needs.showThread(room, id);
    // The thread has the card, so the banner need not repeat it.
    banner.seek();
  });
  needs.showView = view.show;
  // With `names`, it opens the rotation's form with that order instead.
  needs.showRoom = (room, names, timing) => (names ? editRotation(needs, room, names, timing) : view.show('Schedule', { room }));

  $('oncall').onclick = () => needs.showRoom(chats.open);
  $('openincidents').onclick = () => view.show('Incidents');
  $('openoncall').onclick = () => {
    $('room').close();
    needs.showRoom(chats.open);
  };
  // A command without ids applies to what was shown when the person began to type it.
  $('message').addEventListener('beforeinput', () => {
    if (!$('message').selectionStart) incidents.markSeen([banner.shownId(), ...needs.listInView()]);
  });
  addEventListener('pagehide', () => savedOnCall.save(Date.now()), { signal });

  return {
    update() {
      reminder.update();
      view.update();
      notifications.closeHandled();
    },
    draw() {
      banner.draw(view.shownTab() === 'Incidents');
      view.draw();
      reminder.draw();
      drawSummary(needs, needs.isOffline(), banner.shownId() > 0);
    },
    poll() {
      incidents.cards.fetch();
      incidents.fetchExpiries();
      needs.schedule.update(Date.now());
      savedOnCall.update(Date.now());
    },
    isShown: () => Boolean(view.shownTab()),
    onLinked: banner.seek,
    markTitle: () => (banner.isPagingMe() ? '🚨' : ''),
    arrangeRows: (items, pane, goal) => cardsOf(pane).withoutRepeats(items, goal),
    markRows: (items, pane) => cardsOf(pane).annotate(items),
    drawCard: (row, item, pane) => cardsOf(pane).draw(row, item),
  };
}
