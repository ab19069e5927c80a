// @ts-check
// The messages to which links lead. Each is fetched with the reader's own permissions while its quote is in view, and is never stored. Pure.

import { chatOf, message } from '../connection/wire.js';
import { addressOfMessage } from './text/message-links.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/** A quote in view is fetched again after this time, because only the members of a room are told of its edits and erasures. */
const FRESH_FOR = 30_000;
const ASKING_MAX = 10;
const CACHED_MAX = 500;

/** @typedef {import('./text/message-links.js').MessageLink} MessageLink */

export class Quotes {
  /**
   * By id, the one that was asked for last at the end. `line` is `null` if the message is gone or may not be read. An entry that is
   * replaced does not take the answer that is on its way.
   * @type {Map<number, { line?: Line | null, askedAt: number }>}
   */
  #entries = new Map();
  #asking = 0;
  /** The ids of the quotes that are in view. @type {number[]} */
  inView = [];

  /** @param {Pick<Store, 'changed' | 'chats' | 'me' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /**
   * Returns the message of a link, `null` if there is none for this reader, or nothing until that is known. A link to a direct message
   * may name either of its two people.
   * @param {MessageLink} link
   */
  find({ chat, id }) {
    const line = this.#entries.get(id)?.line;
    if (!line) return line;
    return line.to === chat || (line.from === chat && !line.to.startsWith('#')) ? line : null;
  }

  /** The address at which this account reads a message. @param {Line} line */
  addressOf(line) {
    const { chats, me } = this.store;
    return addressOfMessage(chatOf(line, me), line.id, chats.all.has(line.to));
  }

  /** Fetches the quotes in view that are missing or old. */
  tick() {
    const { now } = this.store.session;
    for (const id of this.inView) {
      if (this.#asking >= ASKING_MAX) return;
      if (now - (this.#entries.get(id)?.askedAt ?? -Infinity) >= FRESH_FOR) this.#fetch(id);
    }
  }

  /** @param {number} id */
  #fetch(id) {
    const entry = { line: this.#entries.get(id)?.line, askedAt: this.store.session.now };
    this.#entries.delete(id);
    this.#entries.set(id, entry);
    if (this.#entries.size > CACHED_MAX) this.#entries.delete([...this.#entries.keys()][0]);
    this.#asking++;
    this.store.session.ask(
      ['thread', id, id + 1, 1],
      ({ data }) => {
        this.#asking--;
        const before = JSON.stringify(entry.line);
        entry.line = data.map(message).find((line) => line.id === id) ?? null;
        if (JSON.stringify(entry.line) !== before) this.store.changed();
      },
      { isQuiet: true, lost: () => this.#asking-- },
    );
  }

  /** Events may have been missed, or a room was joined. */
  expire() {
    for (const entry of this.#entries.values()) entry.askedAt = -Infinity;
  }

  /** These messages have a new text, or are erased. @param {number[]} ids @param {string} [text] */
  amend(ids, text) {
    for (const id of ids) {
      const entry = this.#entries.get(id);
      if (entry) this.#entries.set(id, { line: text ? entry.line && { ...entry.line, text } : null, askedAt: -Infinity });
    }
  }

  /** The account has lost a room. Only the server knows whether it may still read it. @param {string} room */
  drop(room) {
    for (const [id, { line }] of this.#entries) if (!line || line.to === room) this.#entries.delete(id);
  }
}
