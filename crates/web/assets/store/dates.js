// @ts-check
// Formats dates in the zone of the device. `toLocaleString` would set up a new formatter each time, which costs more than drawing a row.

/** @import { Texts } from '../connection/wire.js' */

const DAY = 86_400_000;

/** @type {Texts} */
const UNITS = { s: 'second', m: 'minute', h: 'hour', d: 'day', w: 'week' };

/** By their options. @type {Map<string, Intl.DateTimeFormat>} */
const formatters = new Map();

/** @param {number} time @param {Intl.DateTimeFormatOptions} options */
export function formatDate(time, options) {
  const key = JSON.stringify(options);
  // A formatter keeps its zone, and the device may change its own.
  const formatter = formatters.get(key) ?? new Intl.DateTimeFormat('en-GB', { ...options, timeZone: 'UTC' });
  formatters.set(key, formatter);
  const local = new Date(time - 60_000 * new Date(time).getTimezoneOffset());
  return Number.isNaN(local.getTime()) ? '' : formatter.format(local);
}

/** @param {number} time */
export const dayOf = (time) => new Date(time).toDateString();

/** *Today*, *Sunday*, or a date if that is longer ago. @param {number} time @param {number} now */
export function dayName(time, now) {
  if (dayOf(time) === dayOf(now)) return 'Today';
  if (dayOf(time) === dayOf(new Date(now).setHours(-1))) return 'Yesterday';
  const isNear = now - time < 6 * 86_400_000;
  const long = /** @type {const} */ ({ weekday: 'long', day: 'numeric', month: 'long', year: 'numeric' });
  return formatDate(time, isNear ? { weekday: 'long' } : long);
}

/** Names a day of this week, and gives a short date for an older one. @param {number} time */
export function shortDay(time) {
  const name = dayName(time, Date.now());
  return /\d/.test(name) ? formatDate(time, { day: 'numeric', month: 'short', year: 'numeric' }) : name;
}

/** @param {number} time */
export const clock = (time) => formatDate(time, { hour: '2-digit', minute: '2-digit' });

/** Formats a local time as `Mon 09:00` up to six days after today, and otherwise as `Mon 11 Jan 09:00`. @param {number} time @param {number} now */
export function formatTime(time, now, needsDate = false) {
  const part = (/** @type {Intl.DateTimeFormatOptions} */ options) => formatDate(time, options);
  const isNear = !needsDate && time >= new Date(now).setHours(0, 0, 0, 0) && time < new Date(now).setHours(7 * 24, 0, 0, 0);
  const year = Math.abs(time - now) > 300 * DAY ? 'numeric' : undefined;
  return [part({ weekday: 'short' }), ...(isNear ? [] : [part({ day: 'numeric', month: 'short', year })]), clock(time)].join(' ');
}

/** Formats a time, without the day if that is the day of `other`. @param {number} time @param {number} now */
export function formatShortTime(time, now, other = now) {
  return new Date(time).toDateString() === new Date(other).toDateString() ? clock(time) : formatTime(time, now);
}

/** Spells out a duration such as `5m`. @param {string} duration */
export function formatDuration(duration) {
  const [, count, unit] = duration.match(/^(\d+)([smhdw])$/) ?? [];
  return unit ? `${count} ${UNITS[unit]}${count === '1' ? '' : 's'}` : duration;
}

/** Returns the value of a `datetime-local` field for a time. @param {number} time */
export const toLocalInput = (time) => new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

/** Formats a past time as `5 minutes ago`. @param {number} time @param {number} now */
export function formatAge(time, now) {
  const minutes = Math.floor((now - time) / 60_000);
  const hours = Math.floor(minutes / 60);
  const age = hours >= 48 ? `${Math.floor(hours / 24)}d` : hours >= 2 ? `${hours}h` : `${minutes}m`;
  return minutes < 1 ? 'just now' : `${formatDuration(age)} ago`;
}

/** Formats a past time as `14:02 (5 minutes ago)`. @param {number} time @param {number} now */
export const describeAge = (time, now) => `${formatShortTime(time, now)} (${formatAge(time, now)})`;
