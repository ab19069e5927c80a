// @ts-check
// The list of a room's overrides, swaps and absences, each of which can be removed.

import { el } from '../../widgets/dom.js';
import { part, removeButton, row, rowList } from '../../widgets/sections.js';
import { describeEntry, describePeriod, named } from './wording.js';

/** @import { Needs } from './index.js' */
/** @import { RoomSchedule, ScheduleEntry } from './types.js' */

/** @param {Needs} needs @param {string} room @param {ScheduleEntry} entry */
function remove(needs, room, { id, kind, periods: [{ name }] }) {
  if (kind === 'absence') return needs.schedule.change(['absence', ...(name === needs.me ? [] : ['for', name]), 'remove', id]);
  return needs.schedule.change(['schedule', room, 'remove', id]);
}

/** @param {Needs} needs @param {string} room @param {ScheduleEntry} entry */
function makeRow(needs, room, entry) {
  const { kind, author, periods, isOutdated } = entry;
  const lines = periods.map((period) => {
    const role = kind === 'absence' ? ' is absent' : period.replaced ? ` for ${named(period.replaced)}` : '';
    return el('p', {}, el('b', {}, named(period.name)), `${role} `, el('small', {}, describePeriod(period, Date.now())));
  });
  const warning = isOutdated ? el('small', { className: 'warning' }, 'Out of date: the rotation has changed') : '';
  const voided = periods
    .filter(({ isVoided }) => isVoided)
    .map(({ name }) => el('small', { className: 'warning' }, `Voided while ${named(name)} is absent`));
  const mayRemove = kind !== 'absence' || periods[0].name === needs.me || needs.profile.isAdmin;
  return row(
    el('div', { className: 'schedule-entry' }, ...lines, warning, ...voided),
    author && `${kind === 'swap' ? 'Swapped' : 'Entered'} by ${named(author)}`,
    mayRemove
      ? removeButton(`Remove ${describeEntry(entry, Date.now())}`, async () => needs.showNotice(await remove(needs, room, entry)))
      : '',
  );
}

/** @param {Needs} needs @param {string} room @param {RoomSchedule} schedule */
export function entriesPart(needs, room, { entries = [] }) {
  return part('entries', [entries, needs.profile.isAdmin, needs.people.names], () =>
    Object.assign(rowList(entries.map((entry) => makeRow(needs, room, entry))), { ariaLabel: 'Overrides and absences' }),
  );
}
