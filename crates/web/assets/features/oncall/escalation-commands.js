// @ts-check
// The slash commands for a room's escalation and for its callers. Each resolves with the reason if it has failed.

import { inside } from '../../connection/wire.js';
import { changeCallers } from './callers.js';
import { asAccount, changeSchedule, inRoom, showSettings, splitWords, warnIfOffline } from './commands.js';
import { showResultingOrder } from './escalation-form.js';
import { setEscalation } from './escalation.js';

/** `/then [#room] count target… | off` */
export const escalation = inRoom(async (talk, acts, room, typed) => {
  if (!typed) return showSettings(acts, room);
  if (/^off$/i.test(typed)) return changeSchedule(talk, acts, ['set', room, 'then', ''], `${inside(room)} pages only its own rotation.`);
  const [count, ...words] = splitWords(typed);
  const targets = words.map(asAccount);
  if (!/^[1-9]\d*$/.test(count) || !targets.length || targets.includes(''))
    return 'Type how many people of the rotation come first, and who follows, such as /then 1 #leads max, or /then off.';
  warnIfOffline(talk, acts, false);
  const problem = await talk.schedule.change(setEscalation(room, { after: Number(count), targets }));
  if (!problem) showResultingOrder(talk, acts, room);
  return problem;
});

const setCallers = inRoom(async (talk, acts, room, typed) => {
  if (!/^(anyone|members)$/i.test(typed)) return 'Type /callers anyone or /callers members.';
  const takesCallers = /^anyone$/i.test(typed);
  warnIfOffline(talk, acts, false);
  const problem = await changeCallers(talk, room, takesCallers);
  const effect = takesCallers
    ? `Anyone can now page ${inside(room)}, and sees its name and who is on call.`
    : `Only members can page ${inside(room)}.`;
  if (!problem) acts.showNotice(effect);
  return problem;
});

/** `/callers [#room] anyone | members`. Alone, it shows the rooms that take callers. @type {Command} */
export async function callers(talk, acts, typed) {
  if (typed) return setCallers(talk, acts, typed);
  acts.showOnCallView('Schedule');
  return '';
}
