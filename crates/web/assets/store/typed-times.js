// @ts-check
// Turns durations, times and hours as people type them into those of the protocol. Invalid input gives an empty result. Pure, except
// that it reads the time zone of the device.

import { SECONDS } from '../connection/durations.js';

/** @typedef {{ days: string[], from: string, until: string }} WeeklyPeriod */

/** @typedef {{ periods: WeeklyPeriod[], zone: string }} PagingHours */

const UNITS = Object.entries(SECONDS);
const DURATION = new RegExp(`^${UNITS.map(([unit]) => `(?:(\\d{1,9})${unit})?`).join('')}$`, 'i');
const TIME = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d(?::\d\d(?:\.\d+)?)?)?(Z|[+-]\d\d:\d\d|\[[\w/+-]+\])?$/i;
const PERIOD = /^(?:([a-z,-]+)\s+)?(\d\d?)(?::([0-5]\d))?-(\d\d?)(?::([0-5]\d))?$/i;
const ZONE_AT_END = /(?<=\d)(?:\s*\[([\w/+-]+)\]|\s+([a-z][\w/+-]*))$/i;
export const PERIODS_MAX = 7;
const DAY_NAMES = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday'];
export const WEEKDAYS = DAY_NAMES.map((name) => name.slice(0, 3));

export const deviceZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @param {string} typed a duration */
export function secondsIn(typed) {
  const counts =
    typed
      .replace(/(?<=[a-z])\s+/gi, '')
      .trim()
      .match(DURATION)
      ?.slice(1) ?? [];
  return counts.reduce((sum, count, at) => sum + Number(count ?? 0) * UNITS[at][1], 0);
}

/** Converts a duration to its smallest unit: `1h30m` is `90m`. @param {string} typed */
export function parseDuration(typed) {
  const seconds = secondsIn(typed);
  const smallest = UNITS.find(([unit]) => typed.trim().toLowerCase().endsWith(unit));
  return seconds && smallest ? `${seconds / smallest[1]}${smallest[0]}` : '';
}

/** Splits a typed time, of which only the date is required. A date that does not exist gives nothing. @param {string} typed */
export function splitTime(typed) {
  const [, date = '', time = '', zone = ''] = typed.match(TIME) ?? [];
  return new Date(date).toJSON()?.startsWith(date) ? { date, time: time.toUpperCase(), zone } : undefined;
}

/** A date means its midnight, and a time without a zone is in that of the device. @param {string} typed */
export function parseTime(typed) {
  const { date, time, zone } = splitTime(typed) ?? {};
  return date ? `${date}${time || 'T00:00'}${zone || `[${deviceZone()}]`}` : '';
}

/**
 * Converts `[from] until` to these two fields of the protocol. A date as the end includes that day, and alone it means just that day.
 * @param {string[]} words
 */
export function parsePeriod(words) {
  const last = words.at(-1) ?? '';
  const end = splitTime(last);
  const nextDay = end && !end.time && new Date(Date.parse(end.date) + 86_400_000).toJSON().slice(0, 10) + end.zone;
  const hasStart = words.length > 1 || nextDay;
  const [from, until] = [hasStart ? parseTime(words[0]) : '', parseDuration(last) || parseTime(nextDay || last)];
  return words.length <= 2 && until && (from || !hasStart) ? [from, until] : undefined;
}

/** @param {string} typed three or more letters of a day's name */
const findDay = (typed) => DAY_NAMES.findIndex((name) => typed.length >= 3 && name.startsWith(typed));

/** Lists the days of `mon,wed,fri-sun`, or none if one is unknown. @param {string} typed */
export function listDays(typed) {
  const ranges = typed
    .toLowerCase()
    .split(',')
    .map((range) => range.split('-').map(findDay));
  if (ranges.some((range) => range.length > 2 || range.includes(-1))) return [];
  return WEEKDAYS.filter((_, day) => ranges.some(([first, last = first]) => (day - first + 7) % 7 <= (last - first + 7) % 7));
}

/** @param {string} typed `[days] 9-17` @returns {WeeklyPeriod | undefined} */
function splitPeriod(typed) {
  const match = typed.trim().match(PERIOD);
  if (!match) return undefined;
  const [, named = 'mon-sun', fromHour, fromMinute = '00', untilHour, untilMinute = '00'] = match;
  const from = `${fromHour.padStart(2, '0')}:${fromMinute}`;
  const until = `${untilHour.padStart(2, '0')}:${untilMinute}`;
  const days = listDays(named);
  return days.length && from < '24:00' && until <= '24:00' && from !== until ? { days, from, until } : undefined;
}

/** Splits `[days] 9-17[; [days] 9-17…] [zone]`, and also the protocol's form of it. @param {string} typed @returns {PagingHours | undefined} */
export function splitHours(typed) {
  const [, bracketed, zone = bracketed ?? deviceZone()] = typed.trim().match(ZONE_AT_END) ?? [];
  const texts = typed.trim().replace(ZONE_AT_END, '').split(';');
  const periods = texts.flatMap((text) => splitPeriod(text) ?? []);
  return periods.length === texts.length && periods.length <= PERIODS_MAX ? { periods, zone } : undefined;
}

/** Returns the question that hours such as `9-5` raise. With a leading zero, the end is in the morning beyond doubt. @param {string} typed */
export function askAboutAfternoon(typed) {
  const periods = [...typed.matchAll(/(?<![\d:])((\d\d?)(?::\d\d)?)-([1-9])(:\d\d)?(?![\d:])/g)];
  const [, from, , until, minutes = ''] = periods.find(([, , first, last]) => Number(last) < Number(first) && Number(first) <= 12) ?? [];
  return from
    ? `Do you mean ${from}-${Number(until) + 12}${minutes}? For a period that ends the next morning, type ${from}-0${until}${minutes}.`
    : '';
}

/** Prints days with a range for each run of them. @param {string[]} days */
export function printDays(days) {
  const runs = WEEKDAYS.map((day) => (days.includes(day) ? day : ' '))
    .join('')
    .split(' ')
    .filter(Boolean);
  return runs.map((run) => (run.length > 3 ? `${run.slice(0, 3)}-${run.slice(-3)}` : run)).join();
}

/** @param {PagingHours} hours */
export const printHours = ({ periods, zone }) =>
  `${periods.map(({ days, from, until }) => `${printDays(days)} ${from}-${until}`).join('; ')}[${zone}]`;
