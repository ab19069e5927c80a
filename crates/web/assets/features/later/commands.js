// @ts-check
// The slash command `/remind`.

import { asText } from '../../connection/wire.js';
import { describeEnd, tomorrowMorning } from '../../store/people/quiet-hours.js';
import { parseDuration, parseTime } from '../../store/typed-times.js';

/** @import { Command } from '../feature.js' */
/** @import { Needs } from './index.js' */

/** `/remind 2h text`, `/remind tomorrow text` or `/remind 2027-01-04T09:00 text`. It may begin with `me in`. @type {Command<Needs>} */
export async function remind(needs, typed) {
  const [, time = '', rest = ''] = typed.match(/^(?:me\s+)?(?:in\s+)?(\S+)\s+(.*)$/is) ?? [];
  const morning = /^tomorrow$/i.test(time) && tomorrowMorning(Date.now());
  const when = morning ? new Date(morning).toISOString() : parseDuration(time) || parseTime(time);
  const text = asText(rest);
  if (!when || !text) return 'Type /remind 2h text, /remind tomorrow text or /remind 2027-01-04T09:00 text.';
  const { problem } = await needs.saved.remind(when, text);
  const moment = morning ? describeEnd(morning, Date.now()) : time.replace('T', ' ');
  if (!problem) needs.showNotice(parseDuration(time) ? `You will be reminded in ${time}.` : `You will be reminded: ${moment}.`);
  return problem;
}
