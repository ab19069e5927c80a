// @ts-check
// The *version* of a chat changes with each edit, reaction, erasure and expiry in it, but not with a new message. A log is stamped with the
// version that was read before it was fetched, so one short reply tells whether it is still right. Pure.

/** @import { Reply } from '../../connection/wire.js' */
/** @import { Store } from '../store.js' */

/** One request names at most this many chats. */
const CHATS_MAX = 200;

/** `newest` is the id of the chat's newest message, which may be a reply. @typedef {{ version: string, newest: number }} Stamp */

export class Versions {
  /** Whether the cluster knows the request. Until it does, every chat is fetched again after each login. */
  isSupported = true;
  /** What this connection has read. @type {Map<string, Stamp>} */
  #stamps = new Map();
  #store;

  /** @param {Pick<Store, 'session'>} store */
  constructor(store) {
    this.#store = store;
  }

  /** Replies come in order, so this was read before the reply that is being handled. @param {string} chat */
  get(chat) {
    return this.#stamps.get(chat);
  }

  /** Events may have been missed. */
  forget() {
    this.#stamps.clear();
    this.isSupported = true;
  }

  /**
   * Reads the versions of some chats, one request at a time. A room that the account is not in has none.
   * @param {string[]} chats @param {() => void} [done]
   */
  fetch(chats, done) {
    const asked = chats.slice(0, CHATS_MAX);
    if (!asked.length) return done?.();
    /** @param {Reply} reply */
    const onReply = ({ code, data }) => {
      if (code !== 'BAD_NAME') this.isSupported = !code;
      for (const chat of asked) this.#stamps.delete(chat);
      for (const [, chat, version, newest] of data) this.#stamps.set(chat, { version, newest: Number(newest) });
      this.fetch(chats.slice(CHATS_MAX), done);
    };
    return this.#store.session.ask(['versions', asked.join()], onReply, { isQuiet: true });
  }
}
