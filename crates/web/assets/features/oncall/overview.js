// @ts-check
// The tabs that show the schedules and the job heartbeats of all rooms.

import { openPhoneGuide } from '../phones/guide.js';
import { showForm } from '../../widgets/dialogs.js';
import { button, el } from '../../widgets/dom.js';
import { labelControl } from '../../widgets/forms.js';
import { callableParts } from './callers.js';
import { choice } from './fields.js';
import { addAbsence, showOwnCalendar } from './own-forms.js';
import { makeRoomSchedule } from './room-schedule.js';
import { openRoomSettings } from './room-settings.js';
import { drawParts, heartbeatList, hint, part, removeButton, row, rowList, section } from './sections.js';
import { describePeriod } from './wording.js';

/** Says that there is nothing only once every room that may have something has been asked. @param {Talk} talk @param {string} text */
function describeNone({ schedule, chats, hasQuorum }, text) {
  if (chats.isListed && schedule.candidates.every((room) => schedule.rooms.has(room))) return text;
  return hasQuorum ? 'Loading…' : 'This is not known until the servers answer.';
}

/** Shows the schedule of a room that the person chooses. @param {Talk} talk @param {Acts} acts */
function chooseRoom(talk, acts, opensSettings = false) {
  const rooms = talk.schedule.joined.sort();
  if (!rooms.length) return acts.fail('Each schedule belongs to a room, so create or join one first.');
  const room = choice(rooms, rooms[0]);
  const { dialog, form } = showForm('Set up a room', 'Continue', [
    hint('Each room has its own rotation, monitors and heartbeats.'),
    labelControl('Room', room),
  ]);
  form.onsubmit = (event) => {
    event.preventDefault();
    dialog.close();
    acts.showOnCallView('Schedule', { room: room.value, opensSettings });
  };
}

/** Lists the person's absences that no room lists, so that each can be removed. @param {Talk} talk @param {Acts} acts @param {string[]} rooms */
function absencesParts(talk, acts, rooms) {
  const entries = rooms.flatMap((room) => talk.schedule.rooms.get(room)?.entries ?? []);
  const periods = (talk.schedule.absences ?? [])
    .filter(({ id }) => !entries.some((entry) => entry.kind === 'absence' && entry.id === id))
    .map((absence) => ({ id: absence.id, period: describePeriod(absence, Date.now()) }));
  const remove = async (/** @type {string} */ id) => acts.fail(await talk.schedule.change(['absence', 'remove', id]));
  const makeRow = (/** @type {typeof periods[0]} */ { id, period }) =>
    row(
      el('span', {}, period),
      '',
      removeButton(`Remove the absence ${period}`, () => remove(id)),
    );
  return periods.length ? [part('absences', periods, () => section('My absences', '', rowList(periods.map(makeRow))))] : [];
}

/** The room that the address names comes first, even if it has no schedule yet. @param {Talk} talk @param {Acts} acts @returns {OnCallTab} */
export function makeScheduleTab(talk, acts) {
  const element = el('div', { className: 'scroller cards' });
  /** @type {Map<string, ReturnType<typeof makeRoomSchedule>>} */
  const cards = new Map();
  /** @type {ReturnType<typeof openRoomSettings> | undefined} */
  let settings;
  let first = '';

  /** @param {string} room */
  function openSettings(room) {
    settings?.dialog.close();
    settings = openRoomSettings(talk, acts, room);
  }

  /** @param {string} room */
  function drawCard(room) {
    const card = cards.get(room) ?? makeRoomSchedule(talk, acts, room, () => openSettings(room));
    cards.set(room, card);
    card.draw();
    return part('room', room, () => card.element);
  }

  const makeButtons = () =>
    el(
      'div',
      { className: 'buttons' },
      talk.schedule.absences ? button('Add absence', { onclick: () => addAbsence(talk, acts) }) : '',
      button('Set up your phone', { onclick: () => openPhoneGuide(talk) }),
      button('Add to my calendar', { onclick: () => showOwnCalendar(talk) }),
      button('Set up a room', { onclick: () => chooseRoom(talk, acts) }),
    );

  function draw() {
    const rooms = [...new Set([first, ...talk.schedule.inUse.map(([room]) => room)])].filter(Boolean);
    const note = describeNone(talk, 'None of your rooms has a rotation yet.');
    drawParts(element, [
      ...(first ? [] : callableParts(talk, acts)),
      ...(rooms.length ? rooms.map(drawCard) : [part('none', note, () => hint(note))]),
      ...(first ? callableParts(talk, acts) : []),
      ...absencesParts(talk, acts, rooms),
      part('own', Boolean(talk.schedule.absences), makeButtons),
    ]);
    if (settings?.dialog.open) settings.draw();
  }

  /** @param {OnCallOptions} options */
  function open({ room = '', opensSettings }) {
    first = room;
    talk.callable.refresh();
    cards.clear();
    element.replaceChildren();
    if (opensSettings) openSettings(room);
  }
  return { element, open, draw, close: () => settings?.dialog.close() };
}

/** @param {Talk} talk @param {Acts} acts @returns {OnCallTab} */
export function makeHeartbeatTab(talk, acts) {
  const element = el('div', { className: 'scroller cards' });
  function draw() {
    const rooms = talk.schedule.inUse.filter(([, { heartbeats }]) => heartbeats.length);
    const note = `A heartbeat opens an incident when a scheduled job stops reporting. ${rooms.length ? '' : describeNone(talk, 'Your rooms have none yet.')}`;
    drawParts(element, [
      ...rooms.map(([room, { heartbeats }]) =>
        part(room, [heartbeats, new Date().getDate()], () => section(room, '', heartbeatList(talk, acts, room, heartbeats))),
      ),
      part('about', note, () =>
        section('Watch a job', button('Set up a room', { onclick: () => chooseRoom(talk, acts, true) }), hint(note)),
      ),
    ]);
  }
  return { element, draw };
}
