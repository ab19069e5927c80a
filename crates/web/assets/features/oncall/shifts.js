// @ts-check
// Reads a room's schedule from the server, which alone computes handoffs, and answers questions about it. Pure.

import { PAGER } from '../../connection/wire.js';
import { WARNING, urgencyOf } from './urgency.js';
import { query } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Reply } from '../../connection/wire.js' */
/** @import { Absence, Incident, JobHeartbeat, Outlook, RoomSchedule, ScheduleEntry, Shift } from './types.js' */

const SHIFTS_MIN = 12;
const SHIFTS_MAX = 200;
/** How far ahead the server lists the backups. */
export const OUTLOOK = 90 * 86_400_000;

/** @param {string[][]} data @param {string} kind */
const linesOf = (data, kind) => data.filter(([word]) => word === kind);
/** @param {string} [field] */
const splitNames = (field) => (field ? field.split(',') : []);
/** @param {string} [field] */
const parseEnd = (field = '-') => (field === '-' ? Infinity : Date.parse(field));
/** @param {string[]} line @returns {Shift} */
const parseShift = ([, name, from, until]) => ({ name, from: Date.parse(from) || 0, until: parseEnd(until) });

/** Parses the reply to `oncall`, which tells only the shift in progress. @param {Reply} reply @param {number} now @returns {RoomSchedule} */
function parseSchedule({ data, fields = [] }, now) {
  const [[, names, shift, start, escalate, ackTimeout]] = linesOf(data, 'rotation');
  const [[maintenance], [hours], [hold], [then]] = ['maintenance', 'hours', 'hold', 'then'].map((kind) => linesOf(data, kind));
  const holdsOnlyWarnings = linesOf(data, 'hours_for')[0]?.[1] === 'warnings';
  const order = linesOf(data, 'oncall').map(([, name]) => ({ name }));
  return {
    names: splitNames(names),
    shift,
    start,
    escalate,
    ackTimeout,
    escalation: then && { after: Number(then[1]), targets: splitNames(then[2]) },
    skipped: linesOf(data, 'skipped').map(([, target, name, why]) => ({ target, name, why })),
    takesCallers: linesOf(data, 'callers')[0]?.[1] === 'anyone',
    order,
    orderUntil: parseEnd(fields[3]),
    overrides: linesOf(data, 'override').map(parseShift),
    shifts: [{ name: order[0]?.name ?? '', from: 0, until: parseEnd(fields[3]) }],
    maintenance: maintenance && { by: maintenance[1], until: parseEnd(maintenance[2]) },
    hours: hours?.[1] ?? '',
    holdsOnlyWarnings,
    hold: hold && { reason: hold[1], until: parseEnd(hold[2]), isForWarnings: holdsOnlyWarnings && hold[1] === 'hours' },
    nextChange: Math.min(...[fields[3], maintenance?.[2], hours?.[2], hold?.[2]].map((field) => parseEnd(field))),
    heartbeats: [],
    fetchedAt: now,
  };
}

/**
 * Fetches a room's shifts, or previews those of an `unsaved` rotation, whose names are in today's order. In the result, `turns` is
 * today's order, and `rotation` has the fields with which `set` gives these shifts.
 * @param {Session} session @param {string} room @param {number} count @param {string[]} unsaved
 */
export async function fetchShifts(session, room, count, unsaved = []) {
  const { code, problem, data } = await query(session, ['shifts', room, count, ...unsaved]);
  const [, names = '', shift, start] = linesOf(data, 'rotation')[0] ?? [];
  const turns = splitNames(linesOf(data, 'turns')[0]?.[1]);
  return { code, problem, turns, rotation: shift ? [names, shift, start] : [names], shifts: linesOf(data, 'shift').map(parseShift) };
}

/**
 * Fetches a schedule with two shifts of everybody, and if it `isShown`, all those of its timeline. Resolves with nothing if that fails.
 * @param {Session} session @param {string} room @param {number} now
 */
export async function fetchSchedule(session, room, now, isShown = false) {
  const reply = await query(session, ['oncall', room]);
  if (reply.code) return undefined;
  const schedule = parseSchedule(reply, now);
  if (!hasShifts(schedule)) return schedule;
  const wanted = Math.min(SHIFTS_MIN + 2 * (schedule.names.length + schedule.overrides.length), SHIFTS_MAX);
  const { code, shifts } = await fetchShifts(session, room, isShown ? SHIFTS_MAX : wanted);
  if (code) return undefined;
  schedule.shifts = shifts.filter(({ from }, at) => at < wanted || from < now + OUTLOOK);
  return schedule;
}

/** @param {string[]} line @returns {Absence} */
const parseAbsence = ([, id, ...fields]) => ({ id, ...parseShift(['', ...fields]) });

/** Resolves with nothing if that fails. @param {Session} session @param {string} room @returns {Promise<Outlook | undefined>} */
export async function fetchOutlook(session, room) {
  const { code, data } = await query(session, ['schedule', room]);
  if (code) return undefined;
  /** @type {Shift[]} */
  const backups = [];
  for (const [, , ...fields] of linesOf(data, 'duty')) {
    const [last, next] = [backups.at(-1), parseShift(['', ...fields])];
    if (last?.name === next.name) last.until = next.until;
    else backups.push(next);
  }
  return {
    backups: backups.filter(({ name }) => name),
    absences: linesOf(data, 'absence').map(parseAbsence),
    planned: linesOf(data, 'planned').map(parseShift),
    held: linesOf(data, 'held').map(([, ...fields]) => parseShift(['', '', ...fields])),
  };
}

/**
 * Fetches a room's entries, as they are or with an `unsaved` rotation, or resolves with nothing.
 * @param {Session} session @param {string} room @param {string[]} unsaved
 */
export async function fetchEntries(session, room, unsaved = []) {
  const { code, data } = await query(session, ['schedule', room, 'entries', ...unsaved]);
  /** @type {ScheduleEntry[]} */
  const entries = [];
  for (const [, id, kind, name, from, until, author, replaced, state] of data) {
    if (entries.at(-1)?.id !== id) entries.push({ id, kind, author, isOutdated: state === 'outdated', periods: [] });
    entries.at(-1)?.periods.push({ ...parseShift(['', name, from, until]), replaced, isVoided: state === 'voided' });
  }
  return code ? undefined : entries.sort((a, b) => a.periods[0].from - b.periods[0].from);
}

/** Fetches the account's own absences, or resolves with nothing. @param {Session} session */
export async function fetchAbsences(session) {
  const { code, data } = await query(session, ['absence']);
  return code ? undefined : data.map(parseAbsence);
}

/** Asks who would take a person's shifts during an absence. @param {Session} session @param {string[]} request @param {string[]} period */
export async function previewAbsence(session, request, period) {
  const { problem, data } = await query(session, [...request, 'preview', ...period]);
  return { problem, covers: data.map(([, room, ...fields]) => ({ room, ...parseShift(['', ...fields]) })) };
}

/** @param {Session} session @param {string} room @returns {Promise<JobHeartbeat[] | undefined>} */
export async function fetchHeartbeats(session, room) {
  const { code, data } = await query(session, ['heartbeat', room]);
  return code
    ? undefined
    : data.map(([, name, timeout, time, state]) => ({ name, timeout, reportedAt: Date.parse(time) || 0, isDown: state === 'down' }));
}

/** @param {RoomSchedule} [schedule] */
export const hasShifts = (schedule) => Boolean(schedule?.names.length || schedule?.overrides.length);

/** Whether anything about on-call is set up in a room. @param {RoomSchedule} [schedule] */
export const isInUse = (schedule) =>
  hasShifts(schedule) ||
  Boolean(
    schedule?.heartbeats.length || schedule?.hours || schedule?.maintenance || schedule?.takesCallers || schedule?.outlook?.planned.length,
  );

/**
 * Whether a period has ended since the schedule was fetched. If it seemed over even then, the clock of this device is ahead.
 * @param {RoomSchedule} schedule @param {{ until: number }} period @param {number} now
 */
const hasEnded = ({ fetchedAt }, { until }, now) => fetchedAt < until && until <= now;

/** The shift in progress and those after it, also in a saved copy. @param {RoomSchedule} schedule @param {number} now */
export const remainingShifts = (schedule, now) => schedule.shifts.filter((shift) => !hasEnded(schedule, shift, now));

/** @param {RoomSchedule | undefined} schedule @param {number} now */
export const currentHold = (schedule, now) => (schedule?.hold && !hasEnded(schedule, schedule.hold, now) ? schedule.hold : undefined);

/** The backups that have not ended. @param {RoomSchedule} schedule @param {number} now */
export const remainingBackups = (schedule, now) => (schedule.outlook?.backups ?? []).filter((shift) => !hasEnded(schedule, shift, now));

/** Returns who is on call and who is the backup, when another person takes over, and who that is. @param {RoomSchedule} schedule @param {number} now */
export function currentDuty(schedule, now) {
  const shifts = remainingShifts(schedule, now);
  const name = shifts[0]?.name ?? '';
  const next = shifts.find((shift) => shift.name !== name);
  const { names, order, orderUntil = Infinity, overrides } = schedule;
  // The targets of an escalation are in the order, but take a shift only during an absence.
  const isAlone = order.filter((one) => names.includes(one.name)).length < 2 && !overrides.length;
  // A saved copy can be older than the shift, or than the handoff in a room that gives the backup.
  const isOrderCurrent = order[0]?.name === name && !hasEnded(schedule, { until: orderUntil }, now);
  const backup = isOrderCurrent ? order[1]?.name : remainingBackups(schedule, now).find(({ from }) => from <= now)?.name;
  return {
    name,
    backup: backup ?? '',
    until: next?.from ?? (isAlone ? Infinity : (shifts.at(-1)?.until ?? Infinity)),
    next: next?.name ?? '',
  };
}

/**
 * The fields that give a shift to an account. They name the end, because a shift across a change of the clock has another length.
 * @param {string} name @param {Shift} shift @param {number} now
 */
export const coverFields = (name, { from, until }, now) => [
  name,
  from > now ? new Date(from).toISOString() : '',
  new Date(until).toISOString(),
];

/** Finds the shift that is `covered`, if its stand-in has their `own` directly before or after that time. @param {Shift[]} shifts @param {Shift} cover */
export function findDoubleShift(shifts, { name, from, until }) {
  const own = shifts.find((shift) => shift.name === name && (shift.from === until || shift.until === from));
  const covered = shifts.find((shift) => shift.from <= from && from < shift.until);
  return own && covered && { own, covered };
}

/** Finds an absence of the person during a shift. @param {Absence[]} absences @param {Shift} shift */
export const findAbsence = (absences, { name, from, until }) =>
  absences.find((one) => one.name === name && one.from < until && from < one.until);

/** Whether a room's hold is for alerts such as this incident's. @param {RoomSchedule | undefined} schedule @param {Incident} incident @param {number} now */
export function isHeld(schedule, { severity, card }, now) {
  const hold = currentHold(schedule, now);
  if (hold?.reason !== 'hours') return Boolean(hold);
  return card?.from !== PAGER && (!hold.isForWarnings || urgencyOf(severity?.rank) <= WARNING);
}

/** Whether the verdict looks at this person, who is then in the on-call order within two weeks. @param {RoomSchedule} schedule @param {string} name @param {number} now */
export function isOnDutySoon({ names, order, overrides, outlook }, name, now) {
  const isSoon = (/** @type {Shift} */ one) => one.name === name && one.from < now + 14 * 86_400_000;
  return names.includes(name) || order.some((one) => one.name === name) || [...overrides, ...(outlook?.backups ?? [])].some(isSoon);
}

/** Lists the people who are known to be in a room's on-call order, now or later. @param {RoomSchedule} schedule */
export function listScheduled({ names, order, overrides, outlook, reach }) {
  const others = [...order, ...overrides, ...(outlook?.backups ?? []), ...(reach?.people ?? [])];
  return [...new Set([...names, ...others.map(({ name }) => name)])];
}
