// @ts-check
// Reads the resolved incidents of a period, and the timeline of one incident. Pure.

import { message, sentence } from '../connection/wire.js';

/** The most incidents and replies that are loaded. */
const INCIDENTS_MAX = 20_000;
const REPLIES_MAX = 1000;
const REPLIES_PER_REQUEST = 200;

const UPGRADE = 'The look back is available once all servers are upgraded.';
const UNAVAILABLE = 'The servers cannot answer right now.';

/** Who did something, and when. @typedef {{ name: string, time: number }} Answer */
/**
 * `alert` is equal for the incidents of a recurring alert, and `acknowledged` is the first acknowledgement.
 * @typedef {{
 *   id: number, room: string, severity: string, rank: number, time: number, acknowledged?: Answer, resolved?: Answer, alert: string, text: string,
 * }} Summary
 */
/** An event, or a `reply` with its `text`. @typedef {Answer & { what: string, outcome?: string, reason?: string, text?: string }} Entry */
/** @typedef {{ incident: Summary, entries: Entry[], omitted: number, isComplete: boolean, hasMoreReplies: boolean }} Timeline */

/** A read that has failed. Its message is a sentence for people. */
export class ReadError extends Error {}

/** @param {Talk} talk @param {Fields} request @returns {Promise<{ fields: string[], data: string[][] }>} */
function ask(talk, request) {
  return new Promise((resolve, reject) => {
    const lost = () => reject(new ReadError(UNAVAILABLE));
    /** @param {Reply} reply */
    function done({ code, isForNow, fields = [], data }) {
      if (!code) resolve({ fields, data });
      else if (code === 'UPGRADING' || code === 'BAD_REQUEST') reject(new ReadError(UPGRADE));
      else reject(new ReadError(isForNow ? UNAVAILABLE : sentence(code)));
    }
    if (talk.isIn) talk.ask(request, done, { isOnce: true, lost });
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

/**
 * Returns the incidents, newest first. `isCut` says that the period has more.
 * @param {Talk} talk @param {string[]} rooms @param {{ from: number, until: number }} period @param {() => boolean} isWanted
 */
export async function readResolved(talk, rooms, { from, until }, isWanted) {
  /** @type {Summary[]} */
  const incidents = [];
  let isCut = false;
  for (const room of rooms) {
    let next = new Date(until).toISOString();
    while (next && incidents.length < INCIDENTS_MAX && isWanted()) {
      const { fields, data } = await ask(talk, ['incidents', room, 'resolved', new Date(from).toISOString(), next]);
      incidents.push(...linesOf(data, 'incident_summary').map(parseSummary));
      next = fields[4];
    }
    isCut ||= Boolean(next);
  }
  return { incidents: incidents.sort((a, b) => b.time - a.time || b.id - a.id), isCut };
}

/** @param {Talk} talk @param {number} id @returns {Promise<Timeline>} */
export async function readTimeline(talk, id) {
  const { fields, data } = await ask(talk, ['incidents', id, 'timeline']);
  const [incident] = linesOf(data, 'incident_summary').map(parseSummary);
  /** @type {Entry[]} */
  const entries = linesOf(data, 'incident_event').map(([, time, what, name, outcome, ...reason]) => (
    { time: Date.parse(time), what, name, outcome, reason: reason.join('|') }
  ));
  let next = '>0';
  for (let asked = 0; next && asked < REPLIES_MAX; asked += REPLIES_PER_REQUEST) {
    const thread = await ask(talk, ['thread', id, next, REPLIES_PER_REQUEST]);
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
