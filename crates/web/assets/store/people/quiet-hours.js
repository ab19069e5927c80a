// @ts-check
// Daily quiet hours and pauses: their format in the protocol, when they apply, and how their end is worded. Pure.

import { clock } from '../dates.js';

/**
 * Daily quiet hours. `from` and `until` are times of day as `HH:MM` in the time zone `zone`.
 * @typedef {{ from: string, until: string, zone: string }} QuietHours
 */

/** A pause until tomorrow ends at this hour. */
const MORNING = 9;
/** Before this hour, "tomorrow" means the coming morning. */
const NIGHT_ENDS = 5;
const WEEK = 7 * 86_400_000;

/** Parses `22:00-07:00[Europe/Berlin]`. Returns `null` for any other text. @param {string} text @returns {QuietHours | null} */
export function parseQuietHours(text) {
  const [, from, until, zone] = text.match(/^(\d\d:\d\d)-(\d\d:\d\d)\[(.+)\]$/) ?? [];
  return zone ? { from, until, zone } : null;
}

/** @param {QuietHours} hours */
export const printQuietHours = ({ from, until, zone }) => `${from}-${until}[${zone}]`;

/** The formatter of the time zone that was used last. Creating one is slow, and the state is checked at every redraw. */
let cached = { zone: '', format: /** @type {Intl.DateTimeFormat | null} */ (null) };

/** Returns the time of day in a zone as `HH:MM`. This device's zone replaces one that the browser does not know. @param {number} time @param {string} zone */
function timeOfDay(time, zone) {
  if (cached.zone !== zone) {
    cached = { zone, format: null };
    try {
      cached.format = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', hourCycle: 'h23', timeZone: zone });
    } catch {
      // The server's time zone database can be newer than the browser's.
    }
  }
  return cached.format?.format(time) ?? clock(time);
}

/** Whether a time is within the quiet hours, which may span midnight. @param {QuietHours} hours @param {number} time */
export function isQuiet({ from, until, zone }, time) {
  const now = timeOfDay(time, zone);
  return from <= until ? from <= now && now < until : from <= now || now < until;
}

/** Returns the end of a pause until tomorrow, in this device's time zone. @param {number} now */
export function tomorrowMorning(now) {
  const today = new Date(now);
  return new Date(today.getFullYear(), today.getMonth(), today.getDate() + (today.getHours() < NIGHT_ENDS ? 0 : 1), MORNING).getTime();
}

/** Words the end of a pause: `15:30`, `Tuesday 09:00`, or a date. @param {number} until @param {number} now */
export function describeEnd(until, now) {
  const end = new Date(until);
  if (end.toDateString() === new Date(now).toDateString()) return clock(until);
  const day = end.toLocaleDateString('en-GB', until - now < WEEK ? { weekday: 'long' } : { day: 'numeric', month: 'long' });
  return `${day} ${clock(until)}`;
}

/** Says until when a person is paused, or returns an empty string. @param {{ pausedUntil: number }} person @param {number} now */
export const describePause = ({ pausedUntil }, now) =>
  pausedUntil > now ? `Notifications paused until ${describeEnd(pausedUntil, now)}` : '';
