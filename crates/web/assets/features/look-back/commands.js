// @ts-check
// The slash commands of the look back.

import { splitRoom } from '../oncall/commands.js';
import { secondsIn } from '../../store/typed-times.js';
import { openTimeline } from './timeline.js';

/** @import { Command } from '../feature.js' */
/** @import { Needs } from './index.js' */

const DAY_SECONDS = 86_400;
const DAYS_MAX = 366;

/** Parses a duration, one day, or the first and the last day. The view shows whole days. @param {string} typed @returns {{ days: number, lastDay?: number }} */
function parsePeriod(typed) {
  const [, first, last = first] = typed.match(/^(\d{4}-\d\d-\d\d)(?:\s+(\d{4}-\d\d-\d\d))?$/) ?? [];
  if (!first) return { days: Math.ceil(secondsIn(typed || '7d') / DAY_SECONDS) };
  return { days: (Date.parse(last) - Date.parse(first)) / 1000 / DAY_SECONDS + 1, lastDay: Date.parse(`${last}T12:00`) };
}

/** `/review [#room] [duration | day [day]]` @type {Command<Needs>} */
export async function review(needs, typed) {
  const { room, rest, problem } = splitRoom(needs, typed);
  const period = parsePeriod(rest);
  if (problem) return problem;
  if (!(period.days >= 1 && period.days <= DAYS_MAX))
    return 'Type a period of at most a year, such as /review 30d or /review #ops 2027-01-04 2027-01-10.';
  needs.oncall.showView('Look back', { room: room || needs.chats.open, ...period });
  return '';
}

/** `/timeline id` @type {Command<Needs>} */
export async function timeline(needs, typed) {
  const id = Number(typed.match(/^#?(\d{1,15})$/)?.[1]);
  if (!id) return 'Type the id of an incident, such as /timeline 52.';
  openTimeline(needs, id);
  return '';
}
