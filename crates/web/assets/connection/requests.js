// @ts-check
// The requests of a conversation that have no answer yet. What is refused for now is asked again. Pure.

import { PAGER_SECONDS_MIN, countDown } from './durations.js';
import { request } from './wire.js';

/** What was refused for now is asked again after this time. */
const AGAIN = 1000;
/** A change with a `typedAt` is given up after this time. */
const CHANGE_WAIT_MAX = 15 * 60_000;
/** Here another replica serves. */
const ELSEWHERE = ['DRAINING', 'NOT_READY', 'DISK_FULL'];
/** The codes of a replica that cannot reach a leader. */
export const CUT_OFF = ['NO_LEADER', 'NO_QUORUM'];
/** A replica answers these without a majority. */
const LOCAL = ['ack', 'ping', 'status', 'typing', 'who'];
/** The replies to so many polled requests are remembered. */
const POLLED_MAX = 100;

/** Returns the fields with which a request is sent now, or nothing if it is too late for it. @param {Fields} fields @param {Partial<Flight>} flight */
function updateFields(fields, { typedAt, duration }) {
  const age = typedAt ? Math.abs(Date.now() - typedAt) : 0;
  if (age > CHANGE_WAIT_MAX) return undefined;
  if (!duration) return fields;
  const left = countDown(duration, age, PAGER_SECONDS_MIN);
  return left === undefined ? undefined : [...fields.slice(0, -1), left];
}

export class Requests {
  /** Those that were written, in their order. @type {Flight[]} */
  flights = [];
  /** Those that wait for their time, or for a login. @type {Flight[]} */
  later = [];
  /** The data lines of the next answer. @type {string[][]} */
  data = [];
  /** The last reply to each request that is polled. @type {Map<string, string>} */
  polled = new Map();
  /** A reply has differed. The polls that are on their way draw too, because they may be further pages of the same list. */
  hasPolledNews = false;

  /** @param {Store} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** The connection is gone. What a person has asked for goes on at the next replica; the rest is asked after each login. */
  down() {
    const open = [...this.flights, ...this.later];
    const later = open.filter((flight) => flight.isAct).map((flight) => ({ ...flight, due: 0 }));
    open.forEach((flight) => flight.lost?.());
    Object.assign(this, { flights: [], data: [], later, polled: new Map() });
  }

  /** Asks again for what is due. */
  tick() {
    const { now, isIn } = this.talk;
    const due = this.later.filter((flight) => Number(flight.due) <= now && (isIn || flight.isEntry));
    this.later = this.later.filter((flight) => !due.includes(flight));
    for (const { fields, done, ...more } of due) {
      const current = updateFields(fields, more);
      if (current) this.ask(current, done, more);
      else done({ code: 'TOO_LATE', data: [] });
    }
  }

  /**
   * `done(reply)` gets `fields`, the `data` lines, and the `code` if it was refused. What `isOnce` is not asked again. The reply
   * causes a draw, unless the request `isQuiet`.
   * @param {Fields} fields @param {Done} done @param {Partial<Flight>} more
   */
  ask(fields, done = () => {}, more = {}) {
    const flight = { fields, done, key: '', ...more };
    const line = (flight.key && `@${flight.key}|`) + request(...fields);
    this.flights.push(flight);
    this.talk.shell.write(line);
  }

  /**
   * Like `ask`, for a read that is repeated from time to time. Its reply causes a draw only if it differs from the last one.
   * @param {Fields} fields @param {Done} done @param {Partial<Flight>} more
   */
  poll(fields, done, more = {}) {
    const line = request(...fields);
    const onReply = (/** @type {Reply} */ reply) => {
      const json = JSON.stringify(reply);
      this.hasPolledNews ||= this.polled.get(line) !== json;
      if (this.hasPolledNews) this.talk.shell.changed();
      if (this.polled.size >= POLLED_MAX) this.polled.clear();
      this.polled.set(line, json);
      done(reply);
      this.hasPolledNews &&= this.flights.some(({ isPoll }) => isPoll);
    };
    this.ask(fields, onReply, { ...more, isQuiet: true, isPoll: true });
  }

  /** Whether a reply has begun whose end will cause a draw. */
  get isReceiving() {
    return this.data.length > 0 && !this.flights[0]?.isQuiet;
  }

  /**
   * Like `ask`, but once, whatever happens to the connection. It ends with the page: what must outlast that belongs in the outbox.
   * @param {Fields} fields @param {Done} done @param {Partial<Flight>} more
   */
  act(fields, done = () => {}, more = {}) {
    const flight = { fields, done, key: this.talk.shell.key(), isAct: true, ...more };
    // Of two changes to a setting, the last one counts: none may overtake another.
    const before = this.later.filter((other) => other.isAct).map((other) => Number(other.due));
    if (this.talk.isIn && !before.length) this.ask(fields, done, flight);
    else this.later.push({ ...flight, due: Math.max(0, ...before) });
  }

  /** Answers come in the order of the requests. @param {string} word @param {string[]} fields */
  answered(word, fields) {
    const data = this.data.splice(0);
    this.talk.onReply(data);
    const flight = /** @type {Flight} */ (this.flights.shift());
    if (!flight.isQuiet || word !== 'ok' || !this.talk.hasQuorum) this.talk.shell.changed();
    // An upgrade can take days, so nothing waits for one.
    if ((word === 'retry' && fields[1] !== 'UPGRADING') || fields[1] === 'NOT_LOGGED_IN') return this.refused(flight, fields[1]);
    if (word === 'ok' && !LOCAL.includes(`${flight.fields[0]}`)) this.talk.hasQuorum = true;
    flight.done(word === 'ok' ? { fields, data } : { code: fields[1], reason: fields[2], data: [] });
  }

  /** Not done, and it may work later. @param {Flight} flight @param {string} code */
  refused(flight, code) {
    const { talk } = this;
    talk.onRefusedForNow(flight, code);
    if (flight.isOnce) flight.done({ code, data: [], isForNow: true });
    else this.later.push({ ...flight, due: talk.now + AGAIN });
    if (CUT_OFF.includes(code)) talk.cutOff(code);
    if (ELSEWHERE.includes(code)) talk.shell.leave();
  }
}
