// @ts-check
// Reads the resolved incidents of a period, and the timeline of one incident. Pure.

import { message, sentence } from '../../connection/wire.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Fields, Reply } from '../../connection/wire.js' */

/** The most incidents and replies that are loaded. */
const INCIDENTS_MAX = 20_000;
const REPLIES_MAX = 1000;
const REPLIES_PER_REQUEST = 200;
/** A room with many incidents is read in so many parts at a time, each of which is expected to fill this share of a page. */
const SLICES = 8;
const SLICE_FILL = 0.75;
/** So many requests cover all the handoffs and pages that a room keeps. */
const DUTY_REQUESTS_MAX = 300;

const UNAVAILABLE = 'The servers cannot answer right now.';

/** Who did something, and when. @typedef {{ name: string, time: number }} Answer */
/**
 * `alert` is equal for the incidents of a recurring alert, and `acknowledged` is the first acknowledgement. Before that, its pages were
 * `held` for so many milliseconds.
 * @typedef {{
 *   id: number, room: string, severity: string, rank: number, time: number, acknowledged?: Answer, resolved?: Answer, alert: string, text: string,
 *   held?: number,
 * }} Summary
 */
/**
 * An event, or a `reply` with its `text`. A snooze lasts `until` a time, and a hand-over goes `to` a person.
 * @typedef {Answer & { what: string, outcome?: string, reason?: string, text?: string, until?: number, to?: string }} Entry
 */
/** @typedef {{ incident: Summary, entries: Entry[], omitted: number, isComplete: boolean, hasMoreReplies: boolean }} Timeline */

/** What a person has done in one room. The times are milliseconds. @typedef {{ name: string, room: string, onCall: number, backup: number, pages: number }} Service */

/** A read that has failed. Its message is a sentence for people. */
export class ReadError extends Error {}

/** @param {Session} session @param {Fields} request @returns {Promise<{ fields: string[], data: string[][] }>} */
function ask(session, request) {
  return new Promise((resolve, reject) => {
    const lost = () => reject(new ReadError(UNAVAILABLE));
    /** @param {Reply} reply */
    function done({ code, isForNow, fields = [], data }) {
      if (!code) resolve({ fields, data });
      else reject(new ReadError(isForNow ? UNAVAILABLE : sentence(code)));
    }
    if (session.isLoggedIn) session.ask(request, done, { isOnce: true, lost });
    else lost();
  });
}

/** @param {string[][]} data @param {string} wanted */
const linesOf = (data, wanted) => data.filter(([word]) => word === wanted);

/** @param {string} time @param {string} name */
const parseAnswer = (time, name) => (time ? { time: Date.parse(time), name } : undefined);

/** @param {string[]} fields @returns {Summary} */
function parseSummary([, id, room, severity, rank, time, acknowledged, acknowledgedBy, resolved, resolvedBy, alert, ...text]) {
  return {
    id: Number(id),
    room,
    severity,
    rank: Number(rank),
    time: Date.parse(time),
    acknowledged: parseAnswer(acknowledged, acknowledgedBy),
    resolved: parseAnswer(resolved, resolvedBy),
    alert,
    text: text.join('|'),
  };
}

/** @param {string[][]} data @returns {Summary[]} */
function parseSummaries(data) {
  const held = new Map(linesOf(data, 'incident_held').map(([, id, millis]) => [Number(id), Number(millis)]));
  return linesOf(data, 'incident_summary')
    .map(parseSummary)
    .map((summary) => (held.has(summary.id) ? { ...summary, held: held.get(summary.id) } : summary));
}

/**
 * Returns the incidents, newest first. `isCut` says that the period has more.
 * @param {Session} session @param {string[]} rooms @param {{ from: number, until: number }} period @param {() => boolean} isWanted
 */
export async function readResolved(session, rooms, { from, until }, isWanted) {
  /** @type {Summary[]} */
  const incidents = [];
  let isCut = false;

  /**
   * @param {string} room @param {number} start @param {string} end a time, or where the last page has ended
   * @param {number} slices into how many parts the rest is cut if one page does not hold all
   */
  async function read(room, start, end, slices) {
    const { fields, data } = await ask(session, ['incidents', room, 'resolved', new Date(start).toISOString(), end]);
    const page = parseSummaries(data);
    isCut ||= incidents.length + page.length > INCIDENTS_MAX;
    if (isCut || !isWanted()) return;
    incidents.push(...page);
    if (!fields[4]) return;
    // Each page names the next, so they would take a round trip each. Periods that are likely to fill most of a page need not wait.
    const oldest = page.at(-1)?.time ?? start;
    const span = Math.ceil(SLICE_FILL * ((page[0]?.time ?? oldest) - oldest));
    const cuts = Array.from({ length: span && slices - 1 }, (_, at) => oldest - (at + 1) * span).filter((time) => time > start);
    const ends = [fields[4], ...cuts.map((time) => new Date(time).toISOString())];
    await Promise.all(ends.map((one, at) => read(room, cuts[at] ?? start, one, at === cuts.length ? slices : 1)));
  }

  await Promise.all(rooms.map((room) => read(room, from, new Date(until).toISOString(), SLICES)));
  return { incidents: incidents.sort((a, b) => b.time - a.time || b.id - a.id), isCut };
}

/**
 * Adds up each person's recorded duties and pages in each room.
 * @param {Session} session @param {string[]} rooms @param {{ from: number, until: number }} period @param {() => boolean} isWanted
 */
export async function readServices(session, rooms, { from, until }, isWanted) {
  /** @type {Map<string, Service>} */
  const services = new Map();
  /** @param {string} name @param {string} room @param {'onCall' | 'backup' | 'pages'} what @param {number} amount */
  function add(name, room, what, amount) {
    const service = services.get(`${name} ${room}`) ?? { name, room, onCall: 0, backup: 0, pages: 0 };
    service[what] += amount;
    if (name) services.set(`${name} ${room}`, service);
  }
  /** @param {string} room */
  async function read(room) {
    let next = new Date(from).toISOString();
    for (let asked = 0; next && asked < DUTY_REQUESTS_MAX && isWanted(); asked++) {
      const reply = await ask(session, ['schedule', room, 'past', next, new Date(until).toISOString()]);
      for (const [, onCall, backup, start, end] of linesOf(reply.data, 'duty')) {
        add(onCall, room, 'onCall', Date.parse(end) - Date.parse(start));
        add(backup, room, 'backup', Date.parse(end) - Date.parse(start));
      }
      for (const [, name, count] of linesOf(reply.data, 'pages')) add(name, room, 'pages', Number(count));
      next = reply.fields[4];
    }
  }
  await Promise.all(rooms.map(read));
  return [...services.values()].sort((a, b) => a.name.localeCompare(b.name) || a.room.localeCompare(b.room));
}

/** @param {Session} session @param {number} id @returns {Promise<Timeline>} */
export async function readTimeline(session, id) {
  const { fields, data } = await ask(session, ['incidents', id, 'timeline']);
  const [incident] = parseSummaries(data);
  /** @type {Entry[]} */
  const entries = [];
  for (const [word, ...values] of data) {
    const [time, what, name, outcome, ...reason] = values;
    if (word === 'incident_event') entries.push({ time: Date.parse(time), what, name, outcome, reason: reason.join('|') });
    if (word === 'incident_snooze') entries[entries.length - 1].until = Date.parse(values[0]);
    if (word === 'incident_hand_over') entries[entries.length - 1].to = values[0];
  }
  let next = '>0';
  for (let asked = 0; next && asked < REPLIES_MAX; asked += REPLIES_PER_REQUEST) {
    const thread = await ask(session, ['thread', id, next, REPLIES_PER_REQUEST]);
    for (const line of linesOf(thread.data, 'past').map(message)) {
      // A summary has only the beginning of the text.
      if (line.id === id) incident.text = line.text;
      else entries.push({ time: line.time, what: 'reply', name: line.from, text: line.text });
    }
    next = thread.fields[4];
  }
  entries.sort((a, b) => a.time - b.time);
  return { incident, entries, omitted: Number(fields[4]), isComplete: fields[5] === 'complete', hasMoreReplies: Boolean(next) };
}

/** @template T @param {T[]} values */
export function countEach(values) {
  /** @type {Map<T, number>} */
  const counts = new Map();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}
