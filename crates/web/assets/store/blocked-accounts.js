// @ts-check
// The accounts that this person has blocked. Their messages in a shared room are shown, but do not alert. Pure.

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/** No event reports a block from another device. So the list is fetched for each mention, and this often for other messages. */
const FRESH_FOR = 10_000;

export class Blocks {
  /** @type {Set<string>} */
  names = new Set();
  fetchedAt = -Infinity;
  /** What runs when the list has arrived. @type {(() => void)[]} */
  waiting = [];

  /** @param {Pick<Store, 'activity' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** Stores the answer to the request `block`. @param {string[][]} data */
  learn(data) {
    this.names = new Set(data.map(([, name]) => name));
    this.fetchedAt = this.store.session.now;
    if (this.names.size) this.store.activity.drop(({ from }) => this.names.has(from));
  }

  /**
   * Runs `alert` unless the sender is blocked, in the order of the messages. If no replica answers, the last known list decides.
   * @param {Line} line @param {boolean} isMention @param {() => void} alert
   */
  unlessBlocked({ from, to }, isMention, alert) {
    // The server refuses direct messages from a blocked account.
    const isRoom = to.startsWith('#');
    const decide = () => {
      if (!isRoom || !this.names.has(from)) alert();
    };
    const needsList = isRoom && (isMention || this.store.session.now - this.fetchedAt >= FRESH_FOR);
    if (!needsList && !this.waiting.length) return decide();
    this.waiting.push(decide);
    if (this.waiting.length > 1) return;
    const decideAll = () => this.waiting.splice(0).forEach((waiting) => waiting());
    this.store.session.ask(
      ['block'],
      ({ code, data }) => {
        if (!code) this.learn(data);
        decideAll();
      },
      { isOnce: true, lost: decideAll },
    );
  }
}
