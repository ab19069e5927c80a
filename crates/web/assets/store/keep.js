// @ts-check
// What the page stores in the browser. Never a password.
//
// For all pages: name, ticket, addresses of the replicas, chats marked as unread, whether to notify, whether the cluster may push, the id
// of the stored copy (copy/copy.js), pins, the outbox, the cluster's id, the drafts of closed pages. For one page, until it is closed:
// drafts, and the account to which they belong.

/** @import { Texts } from '../connection/wire.js' */

const MINE = 'plainsong.';

export class Keep {
  /** A storage of the browser, or an object where it gives none. @param {Texts} storage */
  constructor(storage) {
    this.storage = storage;
  }

  /** @param {string} name @param {any} [otherwise] */
  get(name, otherwise) {
    try {
      return JSON.parse(this.storage[MINE + name] ?? 'null') ?? otherwise;
    } catch {
      return otherwise;
    }
  }

  /** Stores a value, or removes it. @param {string} name @param {unknown} [value] */
  set(name, value) {
    try {
      if (value === undefined || value === '' || JSON.stringify(value) === '{}') delete this.storage[MINE + name];
      else this.storage[MINE + name] = JSON.stringify(value);
    } catch {
      // It is full, or forbidden: the page works on, and forgets with the next reload.
    }
  }

  /** Returns how many characters a stored value takes. @param {string} name */
  sizeOf(name) {
    return this.storage[MINE + name]?.length ?? 0;
  }

  names() {
    return Object.keys(this.storage).filter((name) => name.startsWith(MINE)).map((name) => name.slice(MINE.length));
  }

  clear() {
    this.names().forEach((name) => this.set(name));
  }
}
