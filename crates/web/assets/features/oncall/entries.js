// @ts-check
// The list of a room's overrides, swaps and absences, each of which can be removed.

import { el } from '../../widgets/dom.js';
import { part, removeButton, row, rowList } from './sections.js';
import { describeEntry, describePeriod, named } from './wording.js';

/** @param {Talk} talk @param {string} room @param {ScheduleEntry} entry */
function remove(talk, room, { id, kind, periods: [{ name }] }) {
  if (kind === 'absence') return talk.schedule.change(['absence', ...(name === talk.me ? [] : ['for', name]), 'remove', id]);
  return talk.schedule.change(['schedule', room, 'remove', id]);
}

/** @param {Talk} talk @param {Acts} acts @param {string} room @param {ScheduleEntry} entry */
function makeRow(talk, acts, room, entry) {
  const { kind, author, periods, isOutdated } = entry;
  const lines = periods.map((period) => {
    const role = kind === 'absence' ? ' is absent' : period.replaced ? ` for ${named(period.replaced)}` : '';
    return el('p', {}, el('b', {}, named(period.name)), `${role} `, el('small', {}, describePeriod(period, Date.now())));
  });
  const warning = isOutdated ? el('small', { className: 'warning' }, 'Out of date: the rotation has changed') : '';
  const voided = periods
    .filter(({ isVoided }) => isVoided)
    .map(({ name }) => el('small', { className: 'warning' }, `Voided while ${named(name)} is absent`));
  const mayRemove = kind !== 'absence' || periods[0].name === talk.me || talk.profile.isAdmin;
  return row(
    el('div', { className: 'schedule-entry' }, ...lines, warning, ...voided),
    author && `${kind === 'swap' ? 'Swapped' : 'Entered'} by ${named(author)}`,
    mayRemove ? removeButton(`Remove ${describeEntry(entry, Date.now())}`, async () => acts.fail(await remove(talk, room, entry))) : '',
  );
}

/** @param {Talk} talk @param {Acts} acts @param {string} room @param {RoomSchedule} schedule */
export function entriesPart(talk, acts, room, { entries = [] }) {
  return part('entries', [entries, talk.profile.isAdmin, talk.people.version], () =>
    Object.assign(rowList(entries.map((entry) => makeRow(talk, acts, room, entry))), { ariaLabel: 'Overrides and absences' }),
  );
}
