// @ts-check
// The conversation of one login with the replicas: its requests, their replies, and whether it is served. What is refused for now is asked
// again. Each login has a session of its own, so no late reply reaches the next account. Pure: it is told the time.

import { PAGER_SECONDS_MIN, countDown } from './durations.js';
import { message, read, request } from './wire.js';

/** @import { Done, Fields, Line, Reply } from './wire.js' */

/**
 * A request without a reply.
 * @typedef {object} Flight
 * @property {Fields} fields
 * @property {Done} done
 * @property {string} key its idempotency key, or empty
 * @property {() => void} [lost] is called if the connection ends first
 * @property {number} [due] when it is sent again
 * @property {boolean} [isAct] it outlasts the connection
 * @property {boolean} [isEntry] it needs no login
 * @property {boolean} [isOnce] a refusal for now is its reply
 * @property {boolean} [isQuiet] its reply causes no draw
 * @property {boolean} [isPoll]
 * @property {number} [typedAt] for a change that must not come late: when it was made, by this device's clock
 * @property {string | number} [duration] its last field, if that counts from `typedAt`
 * @property {object} [fills] what the messages of its reply are for
 */
/**
 * @typedef {object} SessionHost
 * @property {(line: string) => void} write
 * @property {() => string} createKey
 * @property {() => void} leave ends the connection
 * @property {() => boolean} moveOn leaves a replica without a leader if another one is worth a try, and returns whether it has
 * @property {() => void} changed asks for a draw
 * @property {(line: Line) => void} onMessage
 * @property {(event: string[]) => void} onEvent
 * @property {(code: string, reason: string) => void} onNote
 * @property {(data: string[][]) => void} onReply gets the data lines of each reply
 * @property {(flight: Flight, code: string) => void} onRefusedForNow may change the fields with which the request is repeated
 * @property {() => void} onCutOff the replica cannot reach a leader, and no other one serves
 */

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
/** After all addresses were tried in vain, the page stays this long with each. Behind a proxy, one address leads to other replicas. */
const QUORUM_WAIT = 10_000;

/** Returns the fields with which a request is sent now, or nothing if it is too late for it. @param {Fields} fields @param {Partial<Flight>} flight */
function updateFields(fields, { typedAt, duration }) {
  const age = typedAt ? Math.abs(Date.now() - typedAt) : 0;
  if (age > CHANGE_WAIT_MAX) return undefined;
  if (!duration) return fields;
  const left = countDown(duration, age, PAGER_SECONDS_MIN);
  return left === undefined ? undefined : [...fields.slice(0, -1), left];
}

export class Session {
  /** The time of the last line or tick. */
  now = 0;
  isUp = false;
  isLoggedIn = false;
  hasQuorum = true;
  /** The id of the replica that has greeted last, and that of its cluster, if it knows it yet. */
  replica = 0;
  greetedCluster = '';
  /** Those that were written, in their order. @type {Flight[]} */
  flights = [];
  /** Those that wait for their time, or for a login. @type {Flight[]} */
  postponed = [];
  #host;
  #isClosed = false;
  /** Since when this replica has had no majority. */
  #cutOffAt = 0;
  /** The data lines of the next reply. @type {string[][]} */
  #data = [];
  /** The last reply to each request that is polled. @type {Map<string, string>} */
  #polled = new Map();
  /** A reply has differed. The polls that are on their way draw too, because they may be further pages of the same list. */
  #hasPolledNews = false;

  /** @param {SessionHost} host @param {string} cluster the id of the cluster to which all known ids belong. A restore changes it. */
  constructor(host, cluster) {
    this.#host = host;
    this.cluster = cluster;
    this.createKey = host.createKey;
  }

  /** Whether a request can be expected to get its answer. */
  get isServed() {
    return this.isLoggedIn && this.hasQuorum;
  }

  /** `connected`, `connecting`, or why not. */
  get state() {
    if (!this.hasQuorum) return 'Too many servers are down. You can read; what you write is sent when they are back.';
    return this.isLoggedIn ? 'connected' : 'connecting';
  }

  /** Whether the next tick should come soon. */
  get isBusy() {
    return this.postponed.length > 0 || !this.hasQuorum;
  }

  /**
   * Sends a request. Without a connection, it waits for the next one, and is lost if that fails. `done` gets the `fields` and `data` of the reply, or the `code` of a refusal.
   * @param {Fields} fields @param {Done} done @param {Partial<Flight>} more
   */
  ask(fields, done = () => {}, more = {}) {
    if (this.#isClosed) return;
    const flight = { fields, done, key: '', ...more };
    const line = (flight.key && `@${flight.key}|`) + request(...fields);
    if (!this.isUp) return void this.postponed.push({ ...flight, due: 0 });
    this.flights.push(flight);
    this.#host.write(line);
  }

  /**
   * Like `ask`, for a read that is repeated from time to time. Its reply causes a draw only if it differs from the last one.
   * @param {Fields} fields @param {Done} done @param {Partial<Flight>} more
   */
  poll(fields, done, more = {}) {
    const line = request(...fields);
    const onReply = (/** @type {Reply} */ reply) => {
      const json = JSON.stringify(reply);
      this.#hasPolledNews ||= this.#polled.get(line) !== json;
      if (this.#hasPolledNews) this.#host.changed();
      if (this.#polled.size >= POLLED_MAX) this.#polled.clear();
      this.#polled.set(line, json);
      done(reply);
      this.#hasPolledNews &&= this.flights.some(({ isPoll }) => isPoll);
    };
    this.ask(fields, onReply, { ...more, isQuiet: true, isPoll: true });
  }

  /**
   * Like `ask`, but once, whatever happens to the connection. It ends with the page: what must outlast that belongs in the outbox.
   * @param {Fields} fields @param {Done} done @param {Partial<Flight>} more
   */
  act(fields, done = () => {}, more = {}) {
    const flight = { fields, done, key: this.createKey(), isAct: true, ...more };
    // Of two changes to a setting, the last one counts: none may overtake another.
    const before = this.postponed.filter((other) => other.isAct).map((other) => Number(other.due));
    if (this.isLoggedIn && !before.length) this.ask(fields, done, flight);
    else this.postponed.push({ ...flight, due: Math.max(0, ...before) });
  }

  /** @param {number} now */
  onConnected(now) {
    this.now = this.#cutOffAt = now;
    this.isUp = true;
    // Before the login: not one message may count as delivered because a kernel or a proxy has it.
    this.ask(['ack', 0]);
  }

  /** What a person has asked for goes on at the next replica. The rest is asked again after each login. */
  onDisconnected() {
    const open = [...this.flights, ...this.postponed];
    this.isUp = this.isLoggedIn = false;
    this.flights = [];
    this.postponed = open.filter((flight) => flight.isAct).map((flight) => ({ ...flight, due: 0 }));
    this.#data = [];
    this.#polled.clear();
    for (const flight of open) flight.lost?.();
  }

  /** The login has ended. Nothing is sent or answered any more. */
  close() {
    this.#isClosed = true;
    this.isUp = this.isLoggedIn = false;
  }

  /** @param {string} line @param {number} now */
  onLine(line, now) {
    this.now = now;
    const { word, fields } = read(line);
    if (word === 'ok' || word === 'err' || word === 'retry') return this.#onFinalLine(word, fields);
    if (word === 'msg') this.#host.onMessage(message(fields));
    else if (word === 'event') this.#host.onEvent(fields);
    else if (word === 'note') this.#onNote(fields[1], fields[2] ?? '');
    else if (word === 'bye') this.#host.leave();
    else if (word === 'hello') Object.assign(this, { replica: Number(fields[2]), greetedCluster: fields[4] === '-' ? '' : fields[4] });
    else return void this.#data.push(fields);
    // A page of messages has hundreds of events, and its end causes a draw.
    const [next] = this.flights;
    const endsWithDraw = next && !next.isQuiet && (this.#data.length > 0 || (word === 'event' && next.fills));
    if (!endsWithDraw) this.#host.changed();
  }

  /** Asks again for what is due. @param {number} now */
  tick(now) {
    this.now = now;
    const due = this.postponed.filter((flight) => Number(flight.due) <= now && (this.isLoggedIn || flight.isEntry));
    this.postponed = this.postponed.filter((flight) => !due.includes(flight));
    for (const { fields, done, ...more } of due) {
      const current = updateFields(fields, more);
      if (current) this.ask(current, done, more);
      else done({ code: 'TOO_LATE', data: [] });
    }
    if (this.isUp && !this.hasQuorum && now - this.#cutOffAt >= QUORUM_WAIT) this.#host.leave();
  }

  /** @param {string} code @param {string} reason */
  #onNote(code, reason) {
    if (CUT_OFF.includes(code)) this.#onCutOff(code);
    else if (code === 'QUORUM_BACK') this.hasQuorum = true;
    else this.#host.onNote(code, reason);
  }

  /** The replica cannot reach a leader. Another one may. @param {string} code */
  #onCutOff(code) {
    const hasMoved = this.#host.moveOn();
    // Most replicas are up, so there is no outage to report.
    if (hasMoved && code === 'NO_LEADER') return;
    this.#host.onCutOff();
    if (this.hasQuorum) this.#cutOffAt = this.now;
    this.hasQuorum = false;
  }

  /** Replies come in the order of the requests. @param {string} word @param {string[]} fields */
  #onFinalLine(word, fields) {
    const data = this.#data.splice(0);
    this.#host.onReply(data);
    const flight = /** @type {Flight} */ (this.flights.shift());

    // An upgrade can take days, so nothing waits for one.
    const isForNow = (word === 'retry' && fields[1] !== 'UPGRADING') || fields[1] === 'NOT_LOGGED_IN';
    if (!flight.isQuiet || isForNow || !this.hasQuorum) this.#host.changed();
    if (isForNow) return this.#onRefusedForNow(flight, fields[1]);
    if (word === 'ok' && !LOCAL.includes(`${flight.fields[0]}`)) this.hasQuorum = true;
    flight.done(word === 'ok' ? { fields, data } : { code: fields[1], reason: fields[2], data: [] });
  }

  /** @param {Flight} flight @param {string} code */
  #onRefusedForNow(flight, code) {
    this.#host.onRefusedForNow(flight, code);
    if (flight.isOnce) flight.done({ code, data: [], isForNow: true });
    else this.postponed.push({ ...flight, due: this.now + AGAIN });
    if (CUT_OFF.includes(code)) this.#onCutOff(code);
    if (ELSEWHERE.includes(code)) this.#host.leave();
  }
}
