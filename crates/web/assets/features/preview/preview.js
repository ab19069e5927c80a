// @ts-check
// A message of a public room that the account has not joined, with its neighbours and its thread. Pure.

import { message } from '../../connection/wire.js';
import { Log, view } from '../../store/log.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** So many messages are fetched on each side, in the room and in the thread. */
const SIDE = 25;
/** Only members are told of changes, so the messages are fetched again after this time. */
const FRESH_FOR = 30_000;

export class Preview {
  /** @type {{ room: string, id: number, log: Log, replies: Set<number>, askedAt: number, isLoaded: boolean } | undefined} */
  #shown;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** Shows a message, or none. @param {string} [room] @param {number} [id] */
  show(room, id) {
    if (room === this.#shown?.room && id === this.#shown?.id) return;
    this.#shown = room && id ? { room, id, log: new Log(room), replies: new Set(), askedAt: -Infinity, isLoaded: false } : undefined;
  }

  get isLoaded() {
    return Boolean(this.#shown?.isLoaded);
  }

  /** The rows, with the replies of the message's thread directly below its root. @param {number} now */
  listItems(now) {
    if (!this.#shown) return [];
    const { log, replies } = this.#shown;
    return view(log, [], this.needs.me, undefined, now).map((item, at, items) => {
      const isReply = replies.has(item.id);
      const key = item.day ? `${item.key} ${items[at + 1].id}` : item.key;
      return { ...item, key, isReply, isNext: item.isNext && isReply === replies.has(items[at - 1]?.id) };
    });
  }

  /** The events about a message come before it. @param {string[]} event */
  onEvent([, room, , what, by, value]) {
    if (room === this.#shown?.room && (what === 'file' || what === 'edited')) this.#shown.log.learn(what, by, value);
  }

  /** Makes the next tick fetch the messages. */
  expire() {
    if (this.#shown) this.#shown.askedAt = -Infinity;
  }

  tick() {
    const shown = this.#shown;
    if (!shown || this.needs.session.now - shown.askedAt < FRESH_FOR) return;
    shown.askedAt = this.needs.session.now;
    this.#fetchAround('thread', shown.id, shown.id, (found, fields) => {
      // The address may name a message of another chat.
      const thread = found.filter(({ to }) => to === shown.room);
      const root = thread.length ? Number(fields[2]) : shown.id;
      this.#fetchAround('toplevel', shown.room, root, (lines) => {
        const replies = thread.filter(({ id }) => id !== root);
        shown.replies = new Set(replies.map(({ id }) => id));
        const others = lines.filter(({ id }) => !shown.replies.has(id));
        shown.log.lines = [...others.filter(({ id }) => id <= root), ...replies, ...others.filter(({ id }) => id > root)];
        shown.isLoaded = true;
      });
    });
  }

  /**
   * Fetches the pages on both sides of an id. `done` gets no lines if either is refused, and the fields of the last answer.
   * @param {string} op @param {string | number} subject @param {number} id @param {(lines: Line[], fields: string[]) => void} done
   */
  #fetchAround(op, subject, id, done) {
    const how = this.isLoaded ? 'poll' : 'ask';
    this.needs.session[how]([op, subject, id + 1, SIDE + 1], (older) => {
      this.needs.session[how]([op, subject, `>${id}`, SIDE], ({ code, data, fields = [] }) => {
        done(code || older.code ? [] : [...older.data, ...data].map(message), fields);
      });
    });
  }
}
