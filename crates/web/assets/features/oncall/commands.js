// @ts-check
// The slash commands for on-call. Each resolves with the reason if it has failed, and otherwise with an empty text.
// tests/browser/logic/slash-commands.txt has the arguments on which this client and the terminal client agree.

import { asName, asText, inside } from '../../connection/wire.js';
import { foldName } from '../../store/text/mentions.js';
import { question, showDialog } from '../../widgets/dialogs.js';
import { describeLeftOut } from './answers.js';
import { endSnooze } from './incident-actions.js';
import { addOverride } from './override-forms.js';
import { chooseRoomToPage, classifyRoom, knownOnCall } from './page-target.js';
import { coverFields, fetchShifts } from './shifts.js';
import { askAboutAfternoon, parseDuration, parsePeriod, parseTime, printHours, splitHours } from '../../store/typed-times.js';
import { makeWaitingAlerts } from './waiting-alerts.js';
import { WAITING_FOR_CONNECTION, describeHours, describeSentPage, describeTypedPeriod, named } from './wording.js';
import { parseTiming } from './working-days.js';
import { formatTime } from '../../store/dates.js';

/** @import { Fields } from '../../connection/wire.js' */
/** @import { Command } from '../feature.js' */
/** @import { Needs } from './index.js' */

const ID = /^#?\d{1,15}$/;

/** Says so if a command has to wait for the connection. Only those about incidents outlast a reload. @param {Needs} needs */
export function warnIfOffline(needs, isStored = true) {
  if (!needs.session.isServed) needs.showNotice(`${WAITING_FOR_CONNECTION}${isStored ? '' : ', if you leave this tab open'}.`);
}

/** @param {string} typed */
export const asAccount = (typed) => asName(foldName(typed).replace(/^@/, ''));

/** `/page [#room] [@name] text` @type {Command<Needs>} */
export async function page(needs, typed) {
  // The device may fall asleep during a lookup.
  const typedAt = Date.now();
  const { room, rest, problem } = splitRoom(needs, typed.replace(/^(#\S+?)[,:](?=\s)/, '$1'));
  const here = needs.chats.open.startsWith('#') ? needs.chats.open : '';
  if (!problem)
    return room || here ? pageRoom(needs, room || here, rest, typedAt) : '/page works only in a room, or with its name: /page #ops text.';
  const kind = await classifyRoom(needs, room);
  if (kind === 'callable') return pageRoom(needs, room, rest, typedAt);
  if (!here || kind === 'members only') return `${problem} Nobody was paged.`;
  const note = `${inside(typed.split(/\s/)[0])} is none of your rooms, so it would be a part of the text.`;
  return (await question(`Page ${inside(here)}?`, `Page ${inside(here)}`, [], note))
    ? pageRoom(needs, here, typed, typedAt)
    : 'Nobody was paged.';
}

/** @param {Needs} needs @param {string} room @param {string} rest `[@name] text` @param {number} typedAt */
async function pageRoom(needs, room, rest, typedAt) {
  const [, mention = '', text] = /** @type {string[]} */ (rest.match(/^(?:@(\S+?)[,:]?(?:\s+|$))?(.*)$/s));
  const name = asAccount(mention);
  if (mention && !name) return `No account is called ${inside(mention)}.`;
  if (mention && !needs.chats.get(room)) return `Only members of ${inside(room)} can page a person there. Leave out the name.`;
  if (!asText(text)) return 'Say what is wrong: /page text, or /page @name text.';
  const target = name || knownOnCall(needs, room) ? room : await chooseRoomToPage(needs, room);
  if (!target) return 'Nobody was paged.';
  warnIfOffline(needs);
  needs.showNewest();
  const result = await needs.incidents.trigger(target, name, text, typedAt);
  if (!result.problem && target !== needs.chats.open) needs.showNotice(describeSentPage(target, Boolean(needs.chats.get(target))));
  return result.problem;
}

/** @param {string} typed */
export const splitWords = (typed) => typed.split(/[\s,]+/).filter(Boolean);
/** @param {number} count */
const countIncidents = (count) => `${count} incident${count === 1 ? '' : 's'}`;

/**
 * Acts on incidents as they were when the person began to type.
 * @param {Needs} needs @param {string} op @param {number[]} ids @param {(string | undefined)[]} more
 */
async function actAsSeen({ incidents }, op, ids, more) {
  const outcome = await incidents.act(op, ids, Date.now(), more, incidents.gravities(ids, true));
  // The notice names them, so the command can be repeated.
  incidents.markSeen(outcome.leftOut);
  return outcome;
}

/** @param {Needs} needs @param {string} op @param {string[]} words @param {(string | undefined)[]} more the fields after the ids */
async function actOnIds(needs, op, words, ...more) {
  const command = op === 'acknowledge' ? '/ack' : `/${op}`;
  const isValid = words.length > 0 && words.every((word) => ID.test(word)) && (op !== 'escalate' || words.length === 1);
  if (!isValid) return `Type the id of an incident after ${command}, such as ${command} 52.`;
  const ids = words.map((word) => Number(word.replace('#', '')));
  warnIfOffline(needs);
  const { problem, count, leftOut } = await actAsSeen(needs, op, ids, more);
  if (problem) return problem;
  if (ids.length > 1) needs.showNotice(`You ${op}d ${count} of ${countIncidents(ids.length)}. ${describeLeftOut(leftOut)}`.trim());
  else if (leftOut.length) return describeLeftOut(leftOut);
  else needs.showNotice(count ? `You ${op}d incident ${ids[0]}.` : `Incident ${ids[0]} is already resolved.`);
  return '';
}

/**
 * Acts on those incidents of a room that the person has seen.
 * @param {Needs} needs @param {string} op @param {string} room @param {string} [duration]
 */
async function actOnSeen(needs, op, room, duration) {
  if (!room.startsWith('#')) return actOnIds(needs, op, []);
  const matching = needs.incidents.open.filter(
    (incident) => incident.room === room && (op === 'resolve' || incident.state === 'triggered'),
  );
  const ids = matching.filter(({ seen }) => seen).map(({ id }) => id);
  if (ids.length) warnIfOffline(needs);
  const { problem, count, leftOut } = await actAsSeen(needs, op, ids, [duration]);
  const rest = matching.length > ids.length ? ` That leaves ${matching.length - ids.length} that you had not seen: type /incidents.` : '';
  if (!problem)
    needs.showNotice(
      matching.length
        ? `You ${op}d ${countIncidents(count)}.${rest} ${describeLeftOut(leftOut)}`.trim()
        : `No incident in ${inside(room)} is ${op === 'resolve' ? 'unresolved' : 'triggered'}.`,
    );
  return problem;
}

/**
 * Acts on what the words name: ids, or `[#room] all`. Only `/ack` can do without `all`.
 * @param {Needs} needs @param {string} op @param {string[]} words @param {string} [duration]
 */
async function actOnNamed(needs, op, words, duration) {
  const { room, rest, problem } = splitRoom(needs, words.join(' '));
  // A room can have a number as its name.
  const isId = ID.test(words[0] ?? '') && words[0] !== needs.chats.open;
  const meansAll = /^all$/i.test(rest) || (op === 'acknowledge' && !rest && !isId);
  return meansAll ? problem || actOnSeen(needs, op, room || needs.chats.open, duration) : actOnIds(needs, op, words, duration);
}

/** `/ack id… duration flaps` or `/ack id… off flaps` @param {Needs} needs @param {string[]} ids @param {string} typed */
async function snoozeFlaps(needs, ids, typed) {
  if (parseDuration(typed)) return actOnIds(needs, 'acknowledge', ids, parseDuration(typed), 'flaps');
  if (/^off$/i.test(typed) && ids.length && ids.every((id) => ID.test(id)))
    return endSnooze(
      needs,
      ids.map((id) => Number(id.replace('#', ''))),
    );
  return 'Type an id and a duration, such as /ack 52 4h flaps, or /ack 52 off flaps.';
}

/** `/ack id… [duration]` or `/ack [#room] [all] [duration]` @type {Command<Needs>} */
export function acknowledge(needs, typed) {
  const words = splitWords(typed);
  if (/^flaps$/i.test(words.at(-1) ?? '')) return snoozeFlaps(needs, words.slice(0, -2), words.at(-2) ?? '');
  const duration = parseDuration(words.at(-1) ?? '');
  if (duration) words.pop();
  return actOnNamed(needs, 'acknowledge', words, duration);
}

/** `/escalate id [name]` @type {Command<Needs>} */
export function escalate(needs, typed) {
  const words = splitWords(typed);
  const name = words.length === 2 && !ID.test(words[1]) ? asAccount(words[1]) : '';
  return actOnIds(needs, 'escalate', name ? [words[0]] : words, name);
}

/** `/resolve id…` or `/resolve [#room] all` @type {Command<Needs>} */
export const resolve = (needs, typed) => actOnNamed(needs, 'resolve', splitWords(typed));

/** Splits off the room with which the arguments may begin. @param {Pick<Needs, 'chats'>} needs @param {string} typed */
export function splitRoom(needs, typed) {
  const [, named = '', rest] = /** @type {string[]} */ (typed.match(/^(#\S*)?\s*(.*)$/s));
  const room = asName(foldName(named));
  const problem = named && !needs.chats.get(room) ? `You are not in ${inside(named)}.` : '';
  return { room, rest, problem };
}

/**
 * Makes a command for the room that it names, or else the open one.
 * @param {(needs: Needs, room: string, typed: string) => Promise<string>} run @returns {Command<Needs>}
 */
export const inRoom = (run) => async (needs, typed) => {
  const { room, rest, problem } = splitRoom(needs, typed);
  if (!problem && !room && !needs.chats.open.startsWith('#')) return 'Type this in a room, or name one after the command, such as #ops.';
  return problem || run(needs, room || needs.chats.open, rest);
};

/** @param {Needs} needs @param {Fields} request @param {string} confirmation @param {string} [account] */
export async function changeSchedule(needs, request, confirmation, account) {
  warnIfOffline(needs, false);
  const problem = await needs.schedule.change(request, account);
  if (!problem) needs.showNotice(confirmation);
  return problem;
}

/** `/oncall [#room]` and `/shifts [#room]` @type {Command<Needs>} */
export async function showOnCall(needs, typed) {
  const { room, rest, problem } = splitRoom(needs, typed);
  if (problem || rest) return problem || 'Only a room can follow this command, such as #ops.';
  if (room || needs.chats.open.startsWith('#')) needs.showRoom(room || needs.chats.open);
  else needs.showView('Schedule');
  return '';
}

/** `/incidents [#room] [severity]` @type {Command<Needs>} */
export async function showIncidents(needs, typed) {
  const { incidents } = needs;
  const { room, rest, problem } = splitRoom(needs, typed);
  if (problem || !/^(severity)?$/i.test(rest)) return problem || 'Type /incidents, /incidents #ops or /incidents severity.';
  incidents.list(room);
  if (incidents.open.length) needs.showView('Incidents', { room, order: rest.toLowerCase() || undefined });
  else if (needs.session.isServed) needs.showNotice('There are no unresolved incidents.');
  else return 'The incidents cannot be listed without a connection.';
  return '';
}

/** @param {Needs} needs @param {string} room @param {string} name */
async function coverCurrentShift(needs, room, name) {
  const {
    problem,
    shifts: [shift],
  } = await fetchShifts(needs.session, room, 1);
  if (problem || shift.until === Infinity) return problem || 'The current shift has no end, so type a duration.';
  return changeSchedule(
    needs,
    ['override', room, ...coverFields(name, shift, Infinity)],
    `${named(name)} is on call until ${formatTime(shift.until, Date.now())}.`,
    name,
  );
}

/** `/override [#room] name off | shift | period` */
export const override = inRoom(async (needs, room, typed) => {
  const [who = '', ...times] = splitWords(typed);
  const name = asAccount(who);
  if (name && /^off$/i.test(times.join()))
    return changeSchedule(needs, ['override', room, name], `The overrides of ${named(name)} are removed.`, name);
  if (name && /^shift$/i.test(times.join())) return coverCurrentShift(needs, room, name);
  const period = parsePeriod(times);
  if (!name || !period)
    return 'Type a name and a duration, such as /override bob 8h, /override bob shift or /override bob 2027-01-12T22:00 8h, or a day that exists.';
  return changeSchedule(needs, ['override', room, name, ...period], `${named(name)} is on call ${describeTypedPeriod(times)}.`, name);
});

/** `/rotation [#room] name… [every timing] [now]` opens the form, whose preview takes the place of the terminal's `now`. */
export const rotation = inRoom(async (needs, room, typed) => {
  const [people, typedTiming] = typed.replace(/\s+now$/i, '').split(/(?:^|\s+)every\s+(?=\d)/i);
  const names = splitWords(people).map(asAccount);
  if (names.includes('')) return 'Type the names in today’s order, such as /rotation anna bob carol.';
  const timing = typedTiming ? parseTiming(typedTiming) : undefined;
  if (typedTiming && !timing)
    return 'Type the length of a shift and its start, such as every 1w 2027-01-04T09:00, or every 1d mon-fri 2027-01-04T09:00.';
  needs.showRoom(room, names, timing);
  return '';
});

/** @param {Needs} needs @param {string} name */
async function offerOverride(needs, name) {
  const rooms = needs.schedule.inUse.filter(([, { order }]) => order.some((one) => one.name === name)).map(([room]) => room);
  const room = rooms.includes(needs.chats.open) ? needs.chats.open : rooms[0];
  const why = `An absence covers all rooms, so only ${named(name)} or an admin can enter it.`;
  if (!room) return `${why} You can add an override with /override.`;
  if (await question('Add an override instead?', 'Add override', [], `${why} An override puts somebody else on call in ${inside(room)}.`))
    addOverride(needs, room);
  return '';
}

/** `/absence [[name] period | off id]` @type {Command<Needs>} */
export async function absence(needs, typed) {
  const words = splitWords(typed);
  if (!words.length) return showSchedules(needs, '');
  if (/^off \d+$/i.test(words.join(' '))) return changeSchedule(needs, ['absence', 'remove', words[1]], 'That absence is removed.');
  const name = words.length > 1 && !/^\d/.test(words[0]) ? asAccount(words.shift() ?? '') : needs.me;
  const period = parsePeriod(words);
  if (!name || !period)
    return 'Type a day that exists, the first and the last day, such as /absence 2027-02-01 2027-02-07, or a duration, such as /absence 3d.';
  if (name !== needs.me && !needs.profile.isAdmin) return offerOverride(needs, name);
  const when = describeTypedPeriod(words);
  if (name !== needs.me)
    return changeSchedule(needs, ['absence', 'for', name, ...period], `${named(name)} is absent ${when}, and is told.`);
  return changeSchedule(needs, ['absence', ...period], `You come last in every on-call order ${when}.`);
}

/** `/schedule [#room]` @type {Command<Needs>} */
export async function showSchedules(needs, typed) {
  if (typed) return showOnCall(needs, typed);
  needs.showView('Schedule');
  return '';
}

/** `/maintenance [#room] period | [from] off` */
export const maintenance = inRoom(async (needs, room, typed) => {
  if (!typed) return showSettings(needs, room);
  if (/^(off|0)$/i.test(typed)) return changeSchedule(needs, ['maintenance', room, 0], `Maintenance in ${inside(room)} has ended.`);
  const words = parseDuration(typed) ? [parseDuration(typed)] : splitWords(typed);
  if (words.length === 2 && /^(off|0)$/i.test(words[1]) && parseTime(words[0]))
    return changeSchedule(needs, ['maintenance', room, parseTime(words[0]), 0], `That maintenance in ${inside(room)} is cancelled.`);
  const [from, until] = parsePeriod(words) ?? [];
  if (!until || !(from || parseDuration(until)))
    return 'Type a duration, such as /maintenance 2h, a start and a duration, such as /maintenance 2027-01-12T22:00 2h, or a day that exists. With off as the duration, that ends.';
  const confirmation = `Pages in ${inside(room)} are held ${describeTypedPeriod(words)}.`;
  return changeSchedule(needs, ['maintenance', room, ...(from ? [from] : []), until], confirmation);
});

/** `/hours [#room] [days] 9-17[; …] [zone] | warnings | all | off` */
export const hours = inRoom(async (needs, room, typed) => {
  if (!typed) return showSettings(needs, room);
  if (/^off$/i.test(typed)) return changeSchedule(needs, ['set', room, 'hours', ''], `${inside(room)} pages around the clock.`);
  const scope = typed.toLowerCase();
  if (scope === 'warnings' || scope === 'all') {
    const held = scope === 'all' ? 'every severity' : 'only warnings';
    const problem = await changeSchedule(needs, ['set', room, 'hours_for', scope], `The paging hours of ${inside(room)} hold ${held}.`);
    if (!problem && scope === 'warnings') showDialog('wide', `Warnings wait in ${inside(room)}`, makeWaitingAlerts(needs, room));
    return problem;
  }
  const parsed = splitHours(typed);
  if (!parsed) return 'Type days and hours, such as /hours mon-fri 9-17, or /hours off. With /hours warnings, they hold only warnings.';
  if (askAboutAfternoon(typed)) return askAboutAfternoon(typed);
  const setting = printHours(parsed);
  const effect = needs.schedule.rooms.get(room)?.holdsOnlyWarnings ? 'pages for warnings' : 'pages';
  return changeSchedule(needs, ['set', room, 'hours', setting], `${inside(room)} ${effect} only ${describeHours(setting)}.`);
});

/** @param {Needs} needs @param {string} room */
export function showSettings(needs, room) {
  needs.showView('Schedule', { room, opensSettings: true });
  return '';
}
