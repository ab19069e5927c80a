// @ts-check
// Confirms the direct messages that this connection has received, and fetches those that came while there was none. Pure.

/** @import { Session } from '../connection/session.js' */
/** @import { Done } from '../connection/wire.js' */

/** So many messages are fetched at a time. */
const BATCH = 200;

export class Delivery {
  #session;
  #received = 0;
  #confirmed = 0;

  /** @param {Session} session */
  constructor(session) {
    this.#session = session;
  }

  get isBusy() {
    return this.#received > this.#confirmed;
  }

  /** @param {number} id */
  onReceived(id) {
    this.#received = Math.max(this.#received, id);
  }

  tick() {
    if (this.isBusy) this.#confirm();
  }

  /** Fetches the undelivered messages, until there are no more. They wait in the histories, too. */
  fetch() {
    this.#session.ask(['deliver', BATCH], ({ fields }) => {
      // Also when a newer one was confirmed: an `ack` counts only for what was shown before it.
      if (fields && fields[2] !== '0') this.#confirm(() => this.fetch());
    });
  }

  /** @param {Done} [done] */
  #confirm(done) {
    this.#confirmed = this.#received;
    this.#session.ask(['ack', this.#received], done, { isQuiet: true });
  }

  onDisconnected() {
    this.#received = this.#confirmed = 0;
  }
}
