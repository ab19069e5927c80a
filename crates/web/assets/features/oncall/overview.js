// @ts-check
// The tabs that show the schedules and the job heartbeats of all rooms.

import { showForm } from '../../widgets/dialogs.js';
import { button, el } from '../../widgets/dom.js';
import { choice, labelControl } from '../../widgets/forms.js';
import { callableParts } from './callers.js';
import { addAbsence, showOwnCalendar } from './own-forms.js';
import { makeRoomSchedule } from './room-schedule.js';
import { openRoomSettings } from './room-settings.js';
import { drawParts, hint, part, removeButton, row, rowList, section } from '../../widgets/sections.js';
import { describePeriod } from './wording.js';
import { heartbeatList } from './heartbeats.js';

/** @import { Needs } from './index.js' */
/** @import { OnCallOptions, OnCallTab } from './types.js' */

/** Says that there is nothing only once every room that may have something has been asked. @param {Needs} needs @param {string} text */
function describeNone({ schedule, chats, session }, text) {
  if (chats.isListed && schedule.candidates.every((room) => schedule.rooms.has(room))) return text;
  return session.hasQuorum ? 'Loading…' : 'This is not known until the servers answer.';
}

/** Shows the schedule of a room that the person chooses. @param {Needs} needs */
function chooseRoom(needs, opensSettings = false) {
  const rooms = needs.schedule.joined.sort();
  if (!rooms.length) return needs.showNotice('Each schedule belongs to a room, so create or join one first.');
  const room = choice(rooms, rooms[0]);
  const { dialog, form } = showForm('Set up a room', 'Continue', [
    hint('Each room has its own rotation, monitors and heartbeats.'),
    labelControl('Room', room),
  ]);
  form.onsubmit = (event) => {
    event.preventDefault();
    dialog.close();
    needs.showView('Schedule', { room: room.value, opensSettings });
  };
}

/** Lists the person's absences that no room lists, so that each can be removed. @param {Needs} needs @param {string[]} rooms */
function absencesParts(needs, rooms) {
  const entries = rooms.flatMap((room) => needs.schedule.rooms.get(room)?.entries ?? []);
  const periods = (needs.schedule.absences ?? [])
    .filter(({ id }) => !entries.some((entry) => entry.kind === 'absence' && entry.id === id))
    .map((absence) => ({ id: absence.id, period: describePeriod(absence, Date.now()) }));
  const remove = async (/** @type {string} */ id) => needs.showNotice(await needs.schedule.change(['absence', 'remove', id]));
  const makeRow = (/** @type {typeof periods[0]} */ { id, period }) =>
    row(
      el('span', {}, period),
      '',
      removeButton(`Remove the absence ${period}`, () => remove(id)),
    );
  return periods.length ? [part('absences', periods, () => section('My absences', '', rowList(periods.map(makeRow))))] : [];
}

/** The room that the address names comes first, even if it has no schedule yet. @param {Needs} needs @returns {OnCallTab} */
export function makeScheduleTab(needs) {
  const element = el('div', { className: 'scroller cards' });
  /** @type {Map<string, ReturnType<typeof makeRoomSchedule>>} */
  const cards = new Map();
  /** @type {ReturnType<typeof openRoomSettings> | undefined} */
  let settings;
  let first = '';

  /** @param {string} room */
  function openSettings(room) {
    settings?.dialog.close();
    settings = openRoomSettings(needs, room);
  }

  /** @param {string} room */
  function drawCard(room) {
    const card = cards.get(room) ?? makeRoomSchedule(needs, room, () => openSettings(room));
    // The next update asks for what the new card needs.
    if (!cards.has(room)) needs.changed();
    cards.set(room, card);
    card.draw();
    return part(`room ${room}`, room, () => card.element);
  }

  const makeButtons = () =>
    el(
      'div',
      { className: 'buttons' },
      needs.schedule.absences ? button('Add absence', { onclick: () => addAbsence(needs) }) : '',
      button('Set up your phone', { onclick: () => needs.phones.openGuide() }),
      button('Add to my calendar', { onclick: () => showOwnCalendar(needs) }),
      button('Set up a room', { onclick: () => chooseRoom(needs) }),
    );

  function update() {
    for (const card of cards.values()) card.update();
    if (settings?.dialog.open) settings.update();
  }

  function draw() {
    const rooms = [...new Set([first, ...needs.schedule.inUse.map(([room]) => room)])].filter(Boolean);
    const note = describeNone(needs, 'None of your rooms has a rotation yet.');
    drawParts(element, [
      ...(first ? [] : callableParts(needs)),
      ...(rooms.length ? rooms.map(drawCard) : [part('none', note, () => hint(note))]),
      ...(first ? callableParts(needs) : []),
      ...absencesParts(needs, rooms),
      part('own', Boolean(needs.schedule.absences), makeButtons),
    ]);
    if (settings?.dialog.open) settings.draw();
  }

  /** @param {OnCallOptions} options */
  function open({ room = '', opensSettings }) {
    first = room;
    needs.callable.refresh();
    cards.clear();
    element.replaceChildren();
    if (opensSettings) openSettings(room);
  }
  return { element, open, update, draw, close: () => settings?.dialog.close() };
}

/** @param {Needs} needs @returns {OnCallTab} */
export function makeHeartbeatTab(needs) {
  const element = el('div', { className: 'scroller cards' });
  function draw() {
    const rooms = needs.schedule.inUse.filter(([, { heartbeats }]) => heartbeats.length);
    const note = `A heartbeat opens an incident when a scheduled job stops reporting. ${rooms.length ? '' : describeNone(needs, 'Your rooms have none yet.')}`;
    drawParts(element, [
      ...rooms.map(([room, { heartbeats }]) =>
        part(room, [heartbeats, new Date().getDate()], () => section(room, '', heartbeatList(needs, room, heartbeats))),
      ),
      part('about', note, () => section('Watch a job', button('Set up a room', { onclick: () => chooseRoom(needs, true) }), hint(note))),
    ]);
  }
  return { element, draw };
}
