// @ts-check
// The times that are offered for a reminder, and their words. Pure, except that it reads the time zone of the device.

import { describeEnd, tomorrowMorning } from '../../store/people/quiet-hours.js';

const HOUR = 3_600_000;
const MONDAY = 1;

/** Returns the first Monday morning from tomorrow on. @param {number} now */
export function nextMonday(now) {
  const morning = new Date(tomorrowMorning(now));
  // In the small hours of a Monday, that morning is today's.
  const isToday = morning.getDay() === MONDAY && new Date(now).getDay() === MONDAY;
  return morning.setDate(morning.getDate() + (isToday ? 7 : (MONDAY - morning.getDay() + 7) % 7));
}

/** Each choice returns its time, given the present one. @type {Record<string, (now: number) => number>} */
export const CHOICES = {
  'In an hour': (now) => now + HOUR,
  'Tomorrow morning': tomorrowMorning,
  'Next Monday': nextMonday,
};

/** Words the state of a saved message. @param {number} due the time of its reminder, or 0 @param {number} now */
export const describeSaved = (due, now) => (due ? `Reminder: ${describeEnd(due, now)}` : 'Saved for later');
