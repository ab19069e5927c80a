// @ts-check
// Who is on call in the open room, now and in the coming shifts, and the room's job heartbeats. Pure.
//
// Only the server computes handoffs. The client follows them by asking for the order at the time of each next change.

import { change } from './requests.js';

/** The panel shows this many shifts. */
const SHIFTS_SHOWN = 6;
/** Changes that leave the same account on call take a request each. At most this many are followed. */
const SILENT_CHANGES_MAX = 8;
/** If this device's clock is ahead, the next change is asked for again, less often the longer it seems overdue. */
const ASK_AGAIN_MIN = 2000;
const ASK_AGAIN_MAX = 60_000;
/** No event tells of a report or a new push subscription, so an open panel is renewed at this interval. */
const PANEL_FRESH = 10_000;
/** These events can change the on-call order. */
const EVENTS = ['oncall', 'joined', 'left', 'removed'];

export class Schedule {
  /** What is known about the open room. @type {RoomSchedule | null} */
  current = null;
  /** Known only while the panel is open. @type {JobHeartbeat[] | null} */
  heartbeats = null;
  isPanelOpen = false;
  isStale = true;
  isFetching = false;
  /** When the last fetch began, by the wall clock. */
  fetchedAt = 0;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** Another chat was opened. */
  reset() {
    Object.assign(this, { current: null, heartbeats: null, isStale: true });
  }

  /** The connection is gone, and no reply will come. */
  down() {
    Object.assign(this, { isFetching: false, isStale: true });
  }

  /** @param {string[]} event */
  onEvent([, room, , what]) {
    if (room !== this.talk.open) return;
    // Members of a room without a rotation do not all ask whenever somebody joins.
    if (what === 'oncall' || (EVENTS.includes(what) && (this.current?.names.length || this.current?.overrides.length))) this.isStale = true;
  }

  /** Whether an account is in the open room's rotation, or has an override there. @param {string} name */
  includes(name) {
    return Boolean(this.current?.names.includes(name) || this.current?.overrides.some((override) => override.name === name));
  }

  /** @param {boolean} isOpen */
  showPanel(isOpen) {
    this.isPanelOpen = isOpen;
    this.isStale ||= isOpen;
  }

  /** Fetches the schedule if it may have changed. @param {number} now the wall clock */
  update(now) {
    const { isIn, open, incidents } = this.talk;
    if (!isIn || !open.startsWith('#') || !incidents.isSupported || this.isFetching) return;
    const age = Math.abs(now - this.fetchedAt);
    const overdue = now - (this.current?.nextChange ?? Infinity);
    const pause = Math.min(Math.max(overdue / 2, ASK_AGAIN_MIN), ASK_AGAIN_MAX);
    const isDue = (overdue >= 0 && age >= pause) || (this.isPanelOpen && age >= PANEL_FRESH);
    if (!this.isStale && !isDue) return;
    Object.assign(this, { isStale: false, isFetching: true, fetchedAt: now });
    this.talk.ask(['oncall', open], ({ code, data, fields = [] }) => {
      if (code) this.isFetching = false;
      else this.followShifts(open, readSchedule(data, fields), SILENT_CHANGES_MAX);
    });
    if (!this.isPanelOpen) return;
    this.talk.ask(['heartbeat', open], ({ code, data }) => {
      if (code || open !== this.talk.open) return;
      this.heartbeats = data.map(([, name, timeout, time, state]) => ({ name, timeout, reportedAt: Date.parse(time), isDown: state === 'down' }));
    });
  }

  /** Asks who follows the last known shift, until enough shifts are known. @param {string} room @param {RoomSchedule} schedule @param {number} silentLeft */
  followShifts(room, schedule, silentLeft) {
    const { talk } = this;
    const { shifts, order, overrides } = schedule;
    const last = shifts[shifts.length - 1];
    if (order.length < 2 && !overrides.length) last.until = Infinity;
    const wanted = this.isPanelOpen ? SHIFTS_SHOWN : 1;
    if (shifts.length > wanted || last.until === Infinity || !silentLeft || room !== talk.open) {
      this.isFetching = false;
      // Only the shift after it shows that a shift really ends.
      if (room === talk.open) this.current = { ...schedule, shifts: shifts.slice(0, wanted) };
      return;
    }
    talk.ask(['oncall', room, new Date(last.until).toISOString()], ({ code, data, fields = [] }) => {
      if (code) return this.followShifts(room, schedule, 0);
      const [next] = readSchedule(data, fields).shifts;
      const isSilent = next.name === last.name;
      if (isSilent) last.until = next.until;
      else shifts.push({ ...next, from: last.until });
      this.followShifts(room, schedule, silentLeft - Number(isSilent));
    });
  }

  /** Sends a change of the schedule or of a heartbeat. Returns why it was refused, if it was. @param {Fields} request @param {string} [account] */
  async change(request, account) {
    const { problem } = await change(this.talk, request, account);
    this.isStale = true;
    // Removing a heartbeat resolves its incident, and this connection gets no event for that.
    if (request[0] === 'heartbeat') this.talk.incidents.list(`${request[1]}`);
    this.talk.shell.changed();
    return problem;
  }
}

/** Parses the reply to `oncall`. @param {string[][]} data @param {string[]} final @returns {RoomSchedule} */
function readSchedule(data, final) {
  const linesOf = (/** @type {string} */ kind) => data.filter(([word]) => word === kind);
  const [[, names, shift, start, escalate, ackTimeout]] = linesOf('rotation');
  const order = linesOf('oncall').map(([, name, subscriptions]) => ({ name, hasPush: subscriptions !== '0' }));
  const overrides = linesOf('override').map(([, name, from, until]) => ({ name, from: Date.parse(from), until: Date.parse(until) }));
  const nextChange = final[3] === '-' ? Infinity : Date.parse(final[3]);
  const shifts = [{ name: order[0]?.name ?? '', from: 0, until: nextChange }];
  return { names: names ? names.split(',') : [], shift, start, escalate, ackTimeout, order, overrides, nextChange, shifts };
}
