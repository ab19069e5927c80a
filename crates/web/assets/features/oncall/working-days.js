// @ts-check
// Shifts that begin only on some days of the week, such as `1d mon-fri`. Pure.

import { WEEKDAYS, listDays, parseDuration, parseTime, printDays } from '../../store/typed-times.js';

/** @import { Timing } from './types.js' */

export const WORKING_DAYS = WEEKDAYS.slice(0, 5);

/** Splits the `shift` of a rotation into its length and the days of its handoffs, which most rotations do not name. @param {string} shift */
export function splitShift(shift) {
  const [length, days = ''] = shift.split(' ');
  return { length, days: listDays(days) };
}

/** @param {string[]} days */
export const printDailyShift = (days) => `1d ${printDays(days)}`;

/** Converts `length [days] [start [zone]]`, as people type it. @param {string} typed @returns {Timing | undefined} */
export function parseTiming(typed) {
  const [, typedLength = '', typedDays = '', time = '', zone = ''] =
    typed.match(/^(\S+)(?:\s+([a-z]\S*))?(?:\s+(\d\S*)(?:\s+(\S+))?)?\s*$/i) ?? [];
  const [length, days, start] = [parseDuration(typedLength), listDays(typedDays), parseTime(zone ? `${time}[${zone}]` : time)];
  const hasValidDays = !typedDays || (days.length > 0 && length === '1d');
  const hasValidStart = !time || start.endsWith(']');
  return length && hasValidDays && hasValidStart ? { shift: typedDays ? printDailyShift(days) : length, start } : undefined;
}

/** @type {(a: number, b: number) => number} */
const greatestCommonDivisor = (a, b) => (b ? greatestCommonDivisor(b, a % b) : a);

/**
 * Warns if daily shifts never give the weekend to some people. A week moves the rotation on by its number of handoffs, so a given day
 * reaches everybody only if that number has no factor in common with the number of people.
 * @param {string} shift @param {number} people
 */
export function warnAboutWeekend(shift, people) {
  const { length, days } = splitShift(shift);
  if (length !== '1d' || people < 2) return '';
  const handoffs = days.length || WEEKDAYS.length;
  const isEveryDay = handoffs === WEEKDAYS.length;
  const weekendShifts = isEveryDay ? 2 : 1;
  const sharing = (weekendShifts * people) / greatestCommonDivisor(people, handoffs);
  if (sharing >= people) return '';
  const what = !isEveryDay && days.includes('sat') && days.includes('sun') ? 'the longest shift' : 'the weekend';
  const who = sharing === 1 ? 'the same person always gets' : `the same ${sharing} always get`;
  return `With ${people} people, ${who} ${what}. Add or remove a person, or hold pages on those days with paging hours.`;
}
