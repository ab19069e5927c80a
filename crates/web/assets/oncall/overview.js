// @ts-check
// The tabs that show the schedules and the job heartbeats of all rooms.

import { openPhoneGuide } from '../phones/guide.js';
import { warnAboutPeople } from '../phones/reach.js';
import { showForm } from '../views/dialogs.js';
import { button, el, said } from '../views/dom.js';
import { labelControl } from '../views/forms.js';
import { entriesPart, listEntries } from './entries.js';
import { choice } from './fields.js';
import { coverShift } from './override-forms.js';
import { addAbsence, showOwnCalendar } from './own-forms.js';
import { buttonRow, drawParts, heartbeatList, hint, part, person, removeButton, row, rowList, section } from './sections.js';
import { currentDuty, hasShifts, remainingBackups, remainingShifts, isOnDutySoon } from './shifts.js';
import { setUpTimelines } from './timeline.js';
import { describeHold, describePeriod, formatTime, named } from './wording.js';

/** *My shifts* has this many of each room, and as many times as backup. */
const OWN_SHIFTS_SHOWN = 3;

/** @param {() => ReturnType<typeof part>[]} listParts @returns {OnCallTab} */
function makeTab(listParts) {
  const element = el('div', { className: 'scroller cards' });
  return { element, draw: () => drawParts(element, listParts()) };
}

/** Says that there is nothing only once every room has been asked. @param {Talk} talk @param {string} text */
function describeNone({ schedule, chats, hasQuorum }, text) {
  if (chats.isListed && schedule.joined.every((room) => schedule.rooms.has(room))) return text;
  return hasQuorum ? 'Loading…' : 'This is not known until the servers answer.';
}

/** Opens the page of a room that the person chooses. @param {Talk} talk @param {Acts} acts */
function chooseRoom(talk, acts) {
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
    acts.showOnCall(room.value);
  };
}

/** @param {Talk} talk @param {Acts} acts @param {number} now */
function ownShiftsPart(talk, acts, now) {
  const own = talk.schedule.inUse
    .flatMap(([room, schedule]) =>
      [remainingShifts(schedule, now), remainingBackups(schedule, now)].flatMap((all, place) => {
        const shifts = all.filter(({ name }) => name === talk.me).slice(0, OWN_SHIFTS_SHOWN);
        return shifts.map((shift) => ({ room, shift, isBackup: place === 1, period: describePeriod(shift, now) }));
      }),
    )
    .sort((a, b) => a.shift.from - b.shift.from);
  const note = own.length
    ? 'Choose a shift to hand it over or to swap it. As the backup, you are paged if the person on call does not answer.'
    : describeNone(talk, 'You have no shifts coming up.');
  return part('own', [own.map(({ room, isBackup, period }) => [room, isBackup, period]), note], () => {
    const rows = own.map(({ room, shift, isBackup, period }) => {
      const subject = el('span', { className: 'label' }, said('b', 'name', room), isBackup ? ' as backup' : '');
      return buttonRow(subject, period, () => (isBackup ? acts.showOnCall(room) : coverShift(talk, acts, room, shift)));
    });
    const buttons = [
      button('Set up your phone', { onclick: () => openPhoneGuide(talk) }),
      button('Add to my calendar', { onclick: () => showOwnCalendar(talk) }),
    ];
    return section('My shifts', '', hint(note), rowList(rows), el('div', { className: 'buttons' }, ...buttons));
  });
}

/** @param {Talk} talk @param {Acts} acts @param {Absence[]} absences @param {number} now */
function absencesPart(talk, acts, absences, now) {
  const periods = absences.map((absence) => ({ id: absence.id, period: describePeriod(absence, now) }));
  return part('absences', periods, () => {
    const remove = async (/** @type {string} */ id) => acts.fail(await talk.schedule.change(['absence', 'remove', id]));
    const rows = periods.map(({ id, period }) =>
      row(
        el('span', {}, period),
        '',
        removeButton(`Remove the absence ${period}`, () => remove(id)),
      ),
    );
    return section(
      'My absences',
      button('Add absence', { onclick: () => addAbsence(talk, acts) }),
      rows.length ? rowList(rows) : hint('During a holiday, you come last in the on-call order of all your rooms.'),
    );
  });
}

/** @param {Talk} talk @param {Acts} acts @param {number} now */
function roomsPart(talk, acts, now) {
  const rooms = talk.schedule.inUse.map(([room, schedule]) => {
    const { name, until, next, backup } = currentDuty(schedule, now);
    const end = until === Infinity ? '' : `until ${formatTime(until, now)}${next && `, then ${named(next)}`}`;
    const detail = [end, backup && `Backup: ${named(backup)}`].filter(Boolean).join(' · ');
    return {
      room,
      name,
      displayName: name && talk.people.get(name).displayName,
      detail,
      caution: [describeHold(schedule, now), warnAboutPeople(schedule.reach, (name) => isOnDutySoon(schedule, name, now))]
        .filter(Boolean)
        .join(' '),
    };
  });
  const note = rooms.length ? '' : describeNone(talk, 'None of your rooms has a rotation yet.');
  return part('rooms', [rooms, note], () => {
    const rows = rooms.map(({ room, name, detail, caution }) => {
      const subject = el('span', { className: 'label' }, said('b', 'name', room), ' ', person(talk, name));
      return buttonRow(subject, detail, () => acts.showOnCall(room), caution && el('span', { className: 'caution' }, caution));
    });
    return section('On call now', button('Set up a room', { onclick: () => chooseRoom(talk, acts) }), note ? hint(note) : rowList(rows));
  });
}

/** @param {Talk} talk @param {Acts} acts */
export function makeScheduleTab(talk, acts) {
  const timelinePart = setUpTimelines(talk, acts);
  return makeTab(() => {
    const { inUse, absences } = talk.schedule;
    const now = Date.now();
    const scheduled = inUse.filter(([, schedule]) => hasShifts(schedule));
    return [
      roomsPart(talk, acts, now),
      ...scheduled.flatMap(([room, schedule]) => [
        timelinePart(room, schedule, now, (buttons, chart) => section(room, buttons, chart)),
        ...(listEntries(schedule).length ? [entriesPart(talk, acts, room, schedule, `Overrides and absences in ${room}`)] : []),
      ]),
      ownShiftsPart(talk, acts, now),
      ...(absences ? [absencesPart(talk, acts, absences, now)] : []),
    ];
  });
}

/** @param {Talk} talk @param {Acts} acts */
export const makeHeartbeatTab = (talk, acts) =>
  makeTab(() => {
    const rooms = talk.schedule.inUse.filter(([, { heartbeats }]) => heartbeats.length);
    const note = `A heartbeat opens an incident when a scheduled job stops reporting. ${rooms.length ? '' : describeNone(talk, 'Your rooms have none yet.')}`;
    return [
      ...rooms.map(([room, { heartbeats }]) =>
        part(room, [heartbeats, new Date().getDate()], () => section(room, '', heartbeatList(talk, acts, room, heartbeats))),
      ),
      part('about', note, () => section('Watch a job', button('Set up a room', { onclick: () => chooseRoom(talk, acts) }), hint(note))),
    ];
  });
