// @ts-check
// The list of a room's overrides, swaps and absences, each of which can be removed.

import { confirmLoss } from '../views/dialogs.js';
import { el } from '../views/dom.js';
import { part, removeButton, row, rowList } from './sections.js';
import { describeEntry, describePeriod, named } from './wording.js';

/** @param {Talk} talk @param {string} room @param {ScheduleEntry} entry */
async function remove(talk, room, { id, kind, periods: [{ name }] }) {
  if (kind === 'absence') return talk.schedule.change(['absence', ...(name === talk.me ? [] : ['for', name]), 'remove', id]);
  if (id) return talk.schedule.change(['schedule', room, 'remove', id]);
  const note = 'Until the server is upgraded, the overrides of a person can only be removed together.';
  const count = talk.schedule.rooms.get(room)?.overrides.filter((one) => one.name === name).length;
  const isSure = count === 1 || (await confirmLoss(`Remove all ${count} overrides of ${named(name)}?`, 'Remove', note));
  return isSure ? talk.schedule.change(['override', room, name]) : '';
}

/** A replica of release 0.7.0 lists only overrides, without ids. @param {RoomSchedule} schedule @returns {ScheduleEntry[]} */
export const listEntries = ({ entries = [], overrides }) =>
  entries ?? overrides.map((one) => ({ id: '', kind: 'override', author: '', isOutdated: false, periods: [one] }));

/** @param {Talk} talk @param {Acts} acts @param {string} room @param {ScheduleEntry} entry */
function makeRow(talk, acts, room, entry) {
  const { kind, author, periods, isOutdated } = entry;
  const lines = periods.map((period) => {
    const role = kind === 'absence' ? ' is absent' : period.replaced ? ` for ${named(period.replaced)}` : '';
    return el('p', {}, el('b', {}, named(period.name)), `${role} `, el('small', {}, describePeriod(period, Date.now())));
  });
  const warning = isOutdated ? el('small', { className: 'warning' }, 'Out of date: the rotation has changed') : '';
  const mayRemove = kind !== 'absence' || periods[0].name === talk.me || talk.profile.isAdmin;
  return row(
    el('div', { className: 'schedule-entry' }, ...lines, warning),
    author && `${kind === 'swap' ? 'Swapped' : 'Entered'} by ${named(author)}`,
    mayRemove ? removeButton(`Remove ${describeEntry(entry, Date.now())}`, async () => acts.fail(await remove(talk, room, entry))) : '',
  );
}

/** @param {Talk} talk @param {Acts} acts @param {string} room @param {RoomSchedule} schedule */
export function entriesPart(talk, acts, room, schedule) {
  const entries = listEntries(schedule);
  return part('entries', [entries, talk.profile.isAdmin, talk.people.version], () =>
    Object.assign(rowList(entries.map((entry) => makeRow(talk, acts, room, entry))), { ariaLabel: 'Overrides and absences' }),
  );
}
