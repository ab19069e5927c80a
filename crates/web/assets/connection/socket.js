// @ts-check
// The WebSocket to a replica. `Link` decides when to dial, ping and leave; this file does it, and passes lines to and from `Talk`.

import { isAnswering } from './addresses.js';

/** A page that is in use hears its replica every few seconds. After a longer silence, the device has slept. */
const SLEEP = 10_000;
/** After this time without a login at any replica, the client counts as offline. */
const OFFLINE = 5000;

const now = () => performance.now();

export class Connection {
  /** @type {WebSocket | null} */
  socket = null;
  /** The addresses to which the last socket did not open. @type {Set<string>} */
  failed = new Set();
  timer = 0;
  /** When the last connection with a login was lost. */
  lostAt = -Infinity;
  /** When the last line came, by the wall clock, because `performance.now()` may stand still while the device sleeps. */
  heardAt = 0;
  /** Whether the replica has not answered for a while. */
  isLate = false;
  /** Whether an account has been without a replica for five seconds or more. A change causes a redraw. */
  isOffline = false;
  /** The timer that sets `isOffline`, or 0. */
  offlineTimer = 0;

  /** @param {Talk} talk @param {Link} link @param {() => void} changed @param {() => void} onTick is called at least every few seconds */
  constructor(talk, link, changed, onTick) {
    this.talk = talk;
    this.link = link;
    this.changed = changed;
    this.onTick = onTick;
    addEventListener('online', () => this.step());
  }

  /** Sends a line, if the socket is open. @param {string} line */
  write(line) {
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(line);
  }

  /** Whether every address has been tried in vain since the last login, and there is still no connection. */
  get isUnreachable() {
    return !this.talk.isUp && this.link.tries > Math.max(2, this.link.doors.length);
  }

  /**
   * Connects to the next replica. After each WebSocket that fails, Firefox delays the next one to the same address longer, up to a
   * minute. So an address that has failed must answer a plain request first.
   */
  async dial() {
    const { link } = this;
    const address = link.dial(now());
    if (this.failed.has(address)) {
      const { dials } = link;
      const isBack = await isAnswering(address);
      if (dials !== link.dials || link.state !== 'dialing') return;
      if (!isBack) return this.leave();
      link.since = now();
    }
    this.open(address);
  }

  /** Opens the socket. @param {string} address */
  open(address) {
    const { talk, link } = this;
    this.failed.add(address);
    const socket = new WebSocket(`${address.replace(/^http/, 'ws')}/lines`);
    this.socket = socket;
    socket.onopen = () => {
      if (socket !== this.socket) return;
      this.failed.delete(address);
      link.came(now());
      talk.up(now());
      this.step();
    };
    socket.onmessage = ({ data }) => {
      if (socket !== this.socket) return;
      link.came(now());
      if (talk.isIn && Date.now() - this.heardAt > SLEEP && document.hasFocus()) talk.marks.resume();
      this.heardAt = Date.now();
      talk.heard(data, now());
      // The next replica is dialled without a timer, which a hidden tab would delay.
      if (!this.socket || this.isLate) this.step();
    };
    socket.onclose = () => {
      if (socket === this.socket) this.leave();
    };
  }

  /** Leaves the current replica without waiting for the socket to close, because one that hangs never does. */
  leave() {
    const old = this.socket;
    this.socket = null;
    old?.close();
    if (this.talk.isIn) this.lostAt = now();
    this.link.lost(now());
    this.talk.down();
    this.changed();
  }

  /** Logs in or signs up on a new connection. @param {string} op @param {string} name @param {string} secret */
  signIn(op, name, secret) {
    // The old connection may still be revoking the previous account's ticket.
    if (this.socket) this.leave();
    this.talk.login.sign(op, name, secret);
    this.link.due = 0;
    this.link.tries = 0;
    this.changed();
  }

  /** Keeps `isOffline` up to date. */
  watchOffline() {
    if (this.talk.isIn || !this.talk.login.account) {
      clearTimeout(this.offlineTimer);
      this.offlineTimer = 0;
      if (this.isOffline) this.changed();
      this.isOffline = false;
    } else {
      this.offlineTimer ||= window.setTimeout(() => {
        this.isOffline = true;
        this.changed();
      }, OFFLINE);
    }
  }

  /** Does what is due, and sets a timer for the next step. */
  step() {
    const { talk, link } = this;
    clearTimeout(this.timer);
    this.watchOffline();
    if (!talk.isWaiting) return;
    if (this.isLate !== link.isLate(now())) {
      this.isLate = !this.isLate;
      this.changed();
    }
    link.hasSlowRequest = talk.push.isTesting;
    const next = link.next(now());
    if (next === 'dial') this.dial();
    if (next === 'leave') this.leave();
    if (next === 'ping') {
      link.ping(now());
      if (talk.requests.flights.length)
        fetch(`${link.door}/health`, { mode: 'no-cors' }).then(
          () => link.lives(),
          () => {},
        );
      talk.ask(['ping'], undefined, { isQuiet: true });
    }
    talk.tick(now());
    this.onTick();
    this.timer = window.setTimeout(() => this.step(), Math.min(link.wait(now()), talk.wait()));
  }
}
