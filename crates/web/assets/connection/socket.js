// @ts-check
// The WebSocket to a replica. `Link` decides when to dial, ping and leave; this file does it, and passes the lines on.

import { isAnswering } from './addresses.js';

/** @import { Link } from './link.js' */
/** @import { Session } from './session.js' */

/**
 * @typedef {object} ConnectionHost
 * @property {() => Session} getSession
 * @property {() => boolean} isWanted whether a replica is needed
 * @property {() => boolean} hasAccount whether somebody is signed in, or is signing in
 * @property {() => boolean} hasSlowRequest whether a healthy replica may take ten seconds for its next reply
 * @property {(now: number) => void} onConnected
 * @property {() => void} onDisconnected
 * @property {() => void} onWoken the device has slept, and kept its connection
 * @property {(now: number) => number} tick is called at least every few seconds, and returns how long it has nothing to do
 * @property {() => void} changed asks for a draw
 */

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

  /** @param {Link} link @param {ConnectionHost} host */
  constructor(link, host) {
    this.link = link;
    this.host = host;
    addEventListener('online', () => this.step());
  }

  /** Sends a line, if the socket is open. @param {string} line */
  write(line) {
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(line);
  }

  /** Whether every address has been tried in vain since the last login, and there is still no connection. */
  get isUnreachable() {
    return !this.host.getSession().isUp && this.link.tries > Math.max(2, this.link.doors.length);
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
    const { host, link } = this;
    this.failed.add(address);
    const socket = new WebSocket(`${address.replace(/^http/, 'ws')}/lines`);
    this.socket = socket;
    socket.onopen = () => {
      if (socket !== this.socket) return;
      this.failed.delete(address);
      link.came(now());
      host.onConnected(now());
      this.step();
    };
    socket.onmessage = ({ data }) => {
      if (socket !== this.socket) return;
      link.came(now());
      if (Date.now() - this.heardAt > SLEEP && document.hasFocus()) host.onWoken();
      this.heardAt = Date.now();
      host.getSession().onLine(data, now());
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
    if (this.host.getSession().isLoggedIn) this.lostAt = now();
    this.link.lost(now());
    this.host.onDisconnected();
    this.host.changed();
  }

  /** Begins anew at once, for another login. */
  restart() {
    // The old connection may still be revoking the previous account's ticket.
    if (this.socket) this.leave();
    this.link.due = 0;
    this.link.tries = 0;
    this.host.changed();
  }

  /** Keeps `isOffline` up to date. */
  watchOffline() {
    if (this.host.getSession().isLoggedIn || !this.host.hasAccount()) {
      clearTimeout(this.offlineTimer);
      this.offlineTimer = 0;
      if (this.isOffline) this.host.changed();
      this.isOffline = false;
    } else {
      this.offlineTimer ||= window.setTimeout(() => {
        this.isOffline = true;
        this.host.changed();
      }, OFFLINE);
    }
  }

  /** Does what is due, and sets a timer for the next step. */
  step() {
    const { host, link } = this;
    clearTimeout(this.timer);
    this.watchOffline();
    if (!host.isWanted()) return;
    if (this.isLate !== link.isLate(now())) {
      this.isLate = !this.isLate;
      this.host.changed();
    }
    link.hasSlowRequest = host.hasSlowRequest();
    const next = link.next(now());
    if (next === 'dial') this.dial();
    if (next === 'leave') this.leave();
    if (next === 'ping') {
      link.ping(now());
      if (host.getSession().flights.length)
        fetch(`${link.door}/health`, { mode: 'no-cors' }).then(
          () => link.lives(),
          () => {},
        );
      host.getSession().ask(['ping'], undefined, { isQuiet: true });
    }
    const idle = host.tick(now());
    this.timer = window.setTimeout(() => this.step(), Math.min(link.wait(now()), idle));
  }
}
