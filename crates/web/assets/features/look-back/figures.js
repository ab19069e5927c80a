// @ts-check
// The periods of a look back, and the figures about their incidents. Days are those of the device's time zone. Pure.

import { countEach } from '../oncall/past-incidents.js';

/** @typedef {import('../oncall/past-incidents.js').Summary} Summary */

const FREQUENT_ALERTS_MAX = 5;

/** Returns the start of the day that is `later` days after that of `time`. @param {number} time */
function startOfDay(time, later = 0) {
  const date = new Date(time);
  return new Date(date.getFullYear(), date.getMonth(), date.getDate() + later).getTime();
}

/** Returns the `length` days that end with today, or the period `back` periods earlier. @param {number} now @param {number} length */
export function periodOf(now, length, back = 0) {
  const days = Array.from({ length }, (_, at) => startOfDay(now, at + 1 - length * (back + 1)));
  return { days, from: days[0], until: startOfDay(now, 1 - length * back) };
}

/** @param {Summary[]} incidents @param {number[]} days */
export function countPerDay(incidents, days) {
  const counts = countEach(incidents.map(({ time }) => startOfDay(time)));
  return days.map((day) => ({ day, count: counts.get(day) ?? 0 }));
}

/** Leaves out the incidents that never got that far. A hold does not count towards an acknowledgement. @param {Summary[]} incidents @param {'acknowledged' | 'resolved'} state */
export function medianTimeUntil(incidents, state) {
  const start = (/** @type {Summary} */ { time, held = 0 }) => time + (state === 'acknowledged' ? held : 0);
  const waits = incidents
    .flatMap((incident) => (incident[state] ? [Math.max(0, incident[state].time - start(incident))] : []))
    .sort((a, b) => a - b);
  const middle = (waits.length - 1) / 2;
  return waits.length ? (waits[Math.floor(middle)] + waits[Math.ceil(middle)]) / 2 : undefined;
}

/** @param {Summary[]} incidents */
export const frequentAlerts = (incidents) =>
  [...countEach(incidents.map(({ alert }) => alert))].sort((a, b) => b[1] - a[1]).slice(0, FREQUENT_ALERTS_MAX);
