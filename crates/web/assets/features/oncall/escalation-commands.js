// @ts-check
// The slash commands for a room's escalation and for its callers. Each resolves with the reason if it has failed.

import { inside } from '../../connection/wire.js';
import { changeCallers } from './callers.js';
import { asAccount, changeSchedule, inRoom, showSettings, splitWords, warnIfOffline } from './commands.js';
import { showResultingOrder } from './escalation-form.js';
import { setEscalation } from './escalation.js';

/** @import { Command } from '../feature.js' */
/** @import { Needs } from './index.js' */

/** `/then [#room] count target… | off` */
export const escalation = inRoom(async (needs, room, typed) => {
  if (!typed) return showSettings(needs, room);
  if (/^off$/i.test(typed)) return changeSchedule(needs, ['set', room, 'then', ''], `${inside(room)} pages only its own rotation.`);
  const [count, ...words] = splitWords(typed);
  const targets = words.map(asAccount);
  if (!/^[1-9]\d*$/.test(count) || !targets.length || targets.includes(''))
    return 'Type how many people of the rotation come first, and who follows, such as /then 1 #leads max, or /then off.';
  warnIfOffline(needs, false);
  const problem = await needs.schedule.change(setEscalation(room, { after: Number(count), targets }));
  if (!problem) showResultingOrder(needs, room);
  return problem;
});

const setCallers = inRoom(async (needs, room, typed) => {
  if (!/^(anyone|members)$/i.test(typed)) return 'Type /callers anyone or /callers members.';
  const takesCallers = /^anyone$/i.test(typed);
  warnIfOffline(needs, false);
  const problem = await changeCallers(needs, room, takesCallers);
  const effect = takesCallers
    ? `Anyone can now page ${inside(room)}, and sees its name and who is on call.`
    : `Only members can page ${inside(room)}.`;
  if (!problem) needs.showNotice(effect);
  return problem;
});

/** `/callers [#room] anyone | members`. Alone, it shows the rooms that take callers. @type {Command<Needs>} */
export async function callers(needs, typed) {
  if (typed) return setCallers(needs, typed);
  needs.showView('Schedule');
  return '';
}
