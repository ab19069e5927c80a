// @ts-check
// The rooms that take *callers*: people who are no members, and may still page them. Pure.

/** @import { Reply } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** No event tells a caller of a handoff, so the list is fetched again at this interval while it is shown. */
const SHOWN_FRESH = 10_000;

export class CallableRooms {
  /** By their names. `name` is the person on call, if there is one. @type {{ room: string, name: string }[]} */
  rooms = [];
  #askedAt = -Infinity;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** @param {string} name */
  has(name) {
    return this.rooms.some(({ room }) => room === name);
  }

  /** Fetches the list at once, if it is shown. */
  refresh() {
    this.#askedAt = -Infinity;
    this.tick();
  }

  tick() {
    const { schedule } = this.needs;
    const { isLoggedIn, now } = this.needs.session;
    if (!isLoggedIn || !schedule.views.has('on call') || now - this.#askedAt < SHOWN_FRESH) return;
    // No further request follows while this one waits for a majority.
    this.#askedAt = Infinity;
    this.needs.session.poll(['oncall'], (reply) => this.#onReply(reply));
  }

  /** @param {Reply} reply */
  #onReply({ code, data }) {
    this.#askedAt = this.needs.session.now;
    const rooms = data.filter(([word]) => word === 'callable').map(([, room, name]) => ({ room, name }));
    rooms.sort((a, b) => a.room.localeCompare(b.room));
    if (!code) this.rooms = rooms;
  }
}
