// @ts-check
// How times, durations, shifts and the states of incidents are put into words. Pure.

import { codeOf } from '../../connection/codes.js';
import { inside } from '../../connection/wire.js';
import { describePerson } from '../../store/names.js';
import { toPlainText } from '../../store/text/text.js';
import { groupResults, isFailure, isPagingFailed } from './page-results.js';
import { currentDuty, currentHold, isHeld } from './shifts.js';
import { parseDuration, printDays, splitHours, splitTime } from '../../store/typed-times.js';
import { splitShift } from './working-days.js';
import { formatDuration, formatShortTime, formatTime } from '../../store/dates.js';

/** @import { Line, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Incident, PageLabel, PageResult, RoomSchedule, ScheduleEntry, Shift, Step } from './types.js' */

/** Lists and pages show this many characters of an incident's text. */
const LETTERS_MAX = 300;
/** @type {Texts} */
const ACTION_NOUNS = { acknowledge: 'Acknowledgement', escalate: 'Escalation', resolve: 'Resolution' };

export const WAITING_FOR_CONNECTION = 'There is no connection. This will be sent as soon as it is back';

/** @type {(name: string) => string} */
let findDisplayName = () => '';

/** Lets all texts of on-call name people with their display names. @param {typeof findDisplayName} find */
export function useDisplayNames(find) {
  findDisplayName = find;
}

/** Names a person or a room. @param {string} name */
export const named = (name) => (name === '@all' ? 'everyone' : describePerson(name, findDisplayName(name)));

/** Splits the start of a rotation into its local time and its time zone. @param {string} start */
export function splitStart(start) {
  const [, local = '', zone = ''] = start.match(/^(.*)\[(.*)\]$/) ?? [];
  return { local, zone };
}

/** The line above a room's messages. It is empty if nobody is on call. @param {RoomSchedule | undefined} schedule @param {number} now */
export function describeOnCall(schedule, now) {
  const { name = '', until = Infinity, backup = '' } = schedule ? currentDuty(schedule, now) : {};
  return (
    name &&
    `On call: ${named(name)}${until === Infinity ? '' : `, until ${formatTime(until, now)}`}${backup && ` · Backup: ${named(backup)}`}`
  );
}

/** @param {number} until the end of an absence in progress, or 0 @param {number} now */
export const describeAbsence = (until, now) => (until ? `Absent until ${formatTime(until, now)}` : '');

/** @param {Shift} shift @param {number} now */
export function describePeriod({ from, until }, now) {
  const start = from <= now && (now < until || !from) ? 'Now' : formatTime(from, now, true);
  return until === Infinity ? `From ${from <= now ? 'now' : start} on` : `${start} – ${formatTime(until, now, true)}`;
}

/** Formats a typed time in its own zone. @param {string} typed */
function formatTypedTime(typed) {
  const { date = '', time = '', zone = '' } = splitTime(typed) ?? {};
  const part = (/** @type {Intl.DateTimeFormatOptions} */ options) =>
    new Date(date).toLocaleDateString('en-GB', { timeZone: 'UTC', ...options });
  return [part({ weekday: 'short' }), part({ day: 'numeric', month: 'short', year: 'numeric' }), time.slice(1), zone]
    .filter(Boolean)
    .join(' ');
}

/** Names a period that `parsePeriod` has accepted. @param {string[]} words */
export function describeTypedPeriod(words) {
  const last = words[words.length - 1];
  const start = words.length > 1 ? `from ${formatTypedTime(words[0])} ` : '';
  if (parseDuration(last)) return `${start}for ${formatDuration(parseDuration(last))}`;
  if (splitTime(last)?.time) return `${start || 'from now '}until ${formatTypedTime(last)}`;
  return `${start ? `${start}to the end of` : 'for all of'} ${formatTypedTime(last)}`;
}

/** @param {ScheduleEntry} entry @param {number} now */
export const describeEntry = ({ kind, periods }, now) =>
  `the ${kind} of ${periods.map(({ name }) => named(name)).join(' and ')} (${describePeriod(periods[0], now)})`;

/** Returns the label of an incident, and the `state` that gives it its colour. @param {Incident} incident @param {string} me @param {number} now */
export function describeState(incident, me, now) {
  const { state, name, result, expiresAt } = incident;
  const who = (/** @type {string} */ account) => (account === me ? 'you' : named(account));
  if (result && isPagingFailed(incident)) {
    return { state: 'failed', label: `Triggered, could not page ${result.name === '@all' ? 'anyone' : who(result.name)}` };
  }
  if (state === 'triggered') return { state, label: name ? `Triggered, paging ${who(name)}` : 'Triggered' };
  const by = name && ` by ${who(name)}`;
  if (state === 'resolved') return { state, label: `Resolved${by}` };
  if (!expiresAt) return { state, label: `Acknowledged${by}` };
  return { state, label: `Acknowledged${by} until ${expiresAt === Infinity ? 'resolved' : formatShortTime(expiresAt, now)}` };
}

/**
 * Like `describeState`, but claims that somebody is being paged only if that is known.
 * @param {Needs} needs @param {Incident} incident @param {number} now
 */
export function describeIncident(needs, incident, now) {
  const { state, name, room, pending } = incident;
  const { isCurrent } = needs.incidents;
  if (pending) return { state: 'held', label: isCurrent ? 'Sending…' : `${ACTION_NOUNS[pending]} not sent yet` };
  if (state === 'triggered' && !needs.session.hasQuorum) return { state: 'failed', label: 'Triggered, no majority' };
  if (state === 'triggered' && !isPagingFailed(incident)) {
    const hold = isHeld(needs.schedule.rooms.get(room), incident, now);
    // An incident for a named person pages during a hold, and no reply tells it from one that had paged before the hold.
    if (name && (hold || !isCurrent)) return { state, label: `Triggered, last paged ${name === needs.me ? 'you' : named(name)}` };
    if (hold) return { state: 'held', label: 'Triggered, pages held' };
  }
  return describeState(incident, needs.me, now);
}

/** Says why a room's pages are held, or returns an empty text. @param {RoomSchedule} schedule @param {number} now */
export function describeHold(schedule, now) {
  const hold = currentHold(schedule, now);
  if (!hold) return '';
  const end = hold.until === Infinity ? '' : ` until ${formatShortTime(hold.until, now)}`;
  return `${hold.reason === 'hours' ? 'Outside paging hours' : 'Maintenance'}: ${hold.isForWarnings ? 'warnings' : 'pages'} are held${end}.`;
}

/** @param {string} text */
export const capitalise = (text) => text.replace(/\b[a-z]/g, (letter) => letter.toUpperCase());

/** @param {string[]} days */
const describeDays = (days) => capitalise(printDays(days)).replaceAll('-', '–').replaceAll(',', ', ');

/** @param {string} shift that of a rotation, as the protocol has it */
export function describeShift(shift) {
  const { length, days } = splitShift(shift);
  return days.length ? `${formatDuration(length)}, ${describeDays(days)}` : formatDuration(length);
}

/** Confirms a page to a room that is not open. @param {string} room @param {boolean} isMember */
export const describeSentPage = (room, isMember) =>
  `You triggered an incident in ${inside(room)}.${isMember ? '' : ' @pager will tell you who acknowledges it.'}`;

/** @param {string} setting a room's paging hours, as the protocol has them */
export function describeHours(setting) {
  const hours = splitHours(setting);
  if (!hours) return setting;
  const periods = hours.periods.map(({ days, from, until }) => `${describeDays(days)} from ${from} to ${until}`);
  return `${periods.join(', and ')} (${hours.zone})`;
}

/** Says what a new rotation does to the shift in progress. @param {Shift} before @param {Shift} after @param {number} now */
export function describeHandover(before, after, now) {
  const who = after.name ? named(after.name) : 'Nobody';
  if (before.name && before.name !== after.name)
    return { isHandover: true, verdict: `${who} takes over from ${named(before.name)} as soon as you save.` };
  const end = after.until === Infinity ? '' : ` until ${formatTime(after.until, now)}`;
  const moved =
    before.name && before.until !== after.until && before.until < Infinity ? `, instead of until ${formatTime(before.until, now)}` : '';
  return { isHandover: false, verdict: `${who} ${before.name ? 'stays' : 'will be'} on call${end}${moved}.` };
}

/** The start of an incident's text, without markup. @param {string} text */
export function summarise(text) {
  const letters = [...toPlainText(/** @type {Line} */ ({ from: '', text }))];
  return letters.length > LETTERS_MAX ? `${letters.slice(0, LETTERS_MAX - 1).join('')}…` : letters.join('');
}

/** @param {Step} step */
export function describeStep({ what, name, result }) {
  if (result) return describeResult(result);
  if (what === 'paged') return `paged ${named(name)}`;
  return what === 'expired' ? `${named(name)}’s acknowledgement expired` : `${named(name)} ${what}`;
}

/** Says "sent", because "accepted" would sound like the person's answer. @param {PageResult} result */
function describeResult({ name, outcome, reason }) {
  const detail = reason && `: ${reason}`;
  if (outcome === 'accepted') return `page sent to ${named(name)}${detail}`;
  if (outcome === 'unreachable') return `no way to reach ${name === '@all' ? 'anyone' : named(name)}${detail}`;
  return `page to ${named(name)} failed${detail}`;
}

/** Says what to do about a failed page. @param {PageResult} result @param {string} me */
function suggestRemedy({ name, outcome, reason }, me) {
  const isForDevice = outcome === 'unreachable' || codeOf(reason) === 'BAD_DEVICE';
  if (!isForDevice) return { remedy: 'Tell the operator, who finds the cause with “plainsong status” or in the log.', offersGuide: false };
  if (name === me || name === '@all') return { remedy: 'Only an open tab rings for now.', offersGuide: true };
  return { remedy: `Reach ${named(name)} in another way, and ask them to set up their phone.`, offersGuide: false };
}

/** The last page to each person. Once the incident is answered, only those that went wrong. @param {Incident} incident @param {string} me @param {number} now @returns {PageLabel[]} */
export function describePages({ steps, state, result: listed }, me, now) {
  const latest = new Map(groupResults(steps).map(({ last, count }) => [last.name, { ...last, count }]));
  if (listed && !latest.size) latest.set(listed.name, { time: 0, what: '', name: listed.name, result: listed, count: 1 });
  return [...latest.values()]
    .sort((a, b) => a.time - b.time)
    .flatMap(({ time, result, count }) => {
      if (!result || (state !== 'triggered' && !isFailure(result) && !result.reason)) return [];
      const label = `${time ? `${formatShortTime(time, now, steps[0].time)} ` : ''}${describeResult(result)}${count > 1 ? ' (repeatedly)' : ''}`;
      return {
        label,
        result,
        isFailure: isFailure(result),
        ...(isFailure(result) ? suggestRemedy(result, me) : { remedy: '', offersGuide: false }),
      };
    });
}
