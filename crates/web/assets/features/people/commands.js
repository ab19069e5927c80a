// @ts-check
// The slash commands that pause notifications.

import { parseDuration, parseTime, splitHours } from '../../store/typed-times.js';
import { describePause, tomorrowMorning } from '../../store/people/quiet-hours.js';

/** @import { Command } from '../feature.js' */
/** @import { Needs } from './index.js' */

/** @type {Command<Needs>} */
export async function resume(needs) {
  const problem = await needs.profile.pause('');
  if (!problem) needs.showNotice('The pause has ended.');
  return problem;
}

/** `/pause 2h`, `/pause tomorrow` or `/pause off` @type {Command<Needs>} */
export async function pause(needs, typed) {
  if (/^off$/i.test(typed)) return resume(needs, '');
  const until = /^(until )?tomorrow$/i.test(typed)
    ? new Date(tomorrowMorning(Date.now())).toISOString()
    : parseDuration(typed) || parseTime(typed);
  if (!until) return 'Type /pause 1h30m, /pause tomorrow or /pause off.';
  const problem = await needs.profile.pause(until);
  if (!problem) needs.showNotice(`${describePause(needs.profile, Date.now()) || 'Notifications paused'}. On-call pages still get through.`);
  return problem;
}

/** `/quiet 22-7 [zone]` or `/quiet off` @type {Command<Needs>} */
export async function quiet(needs, typed) {
  const parsed = /^\d[^;]*$/.test(typed) ? splitHours(typed) : undefined;
  const hours = parsed && { ...parsed.periods[0], zone: parsed.zone };
  if (!hours && !/^off$/i.test(typed)) return 'Type /quiet 22-7, /quiet 22:30-7 Europe/Berlin or /quiet off.';
  const problem = await needs.profile.setQuietHours(hours ? { ...hours, until: hours.until.replace('24:', '00:') } : null);
  if (!problem)
    needs.showNotice(hours ? `Your quiet hours are from ${hours.from} to ${hours.until} (${hours.zone}).` : 'Your quiet hours are off.');
  return problem;
}
