// @ts-check
// The rooms that take *callers*: people who are no members, and may still page them. Pure.

/** No event tells a caller of a handoff, so the list is fetched again at this interval while it is shown. */
const SHOWN_FRESH = 10_000;

export class CallableRooms {
  /** By their names. `name` is the person on call, if there is one. @type {{ room: string, name: string }[]} */
  rooms = [];
  /** Grows with every change. */
  version = 0;
  #askedAt = -Infinity;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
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
    const { isIn, now, schedule } = this.talk;
    if (!isIn || !schedule.views.has('on call') || now - this.#askedAt < SHOWN_FRESH) return;
    // No further request follows while this one waits for a majority.
    this.#askedAt = Infinity;
    this.talk.poll(['oncall'], (reply) => this.#onReply(reply));
  }

  /** @param {Reply} reply */
  #onReply({ code, data }) {
    this.#askedAt = this.talk.now;
    const rooms = data.filter(([word]) => word === 'callable').map(([, room, name]) => ({ room, name }));
    rooms.sort((a, b) => a.room.localeCompare(b.room));
    if (code || JSON.stringify(rooms) === JSON.stringify(this.rooms)) return;
    this.rooms = rooms;
    this.version++;
  }
}
