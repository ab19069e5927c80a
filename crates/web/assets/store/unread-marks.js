// @ts-check
// The chats that the person has marked as unread, each with the first message to read again. The cluster keeps the marks. Pure.

/** @import { Action } from './action-types.js' */
/** @import { Store } from './store.js' */

export class UnreadMarks {
  /** @type {Map<string, number>} */
  stored = new Map();
  isKnown = false;
  /** The changes that are in the outbox. @type {Action[]} */
  waiting = [];

  /** @param {Pick<Store, 'marks' | 'outbox' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** @returns {Map<string, number>} */
  get all() {
    const all = new Map(this.stored);
    for (const { chat, target } of this.waiting) {
      if (target) all.set(chat, target);
      else all.delete(chat);
    }
    return all;
  }

  fetch() {
    this.store.session.ask(['unread'], ({ data }) => {
      this.stored = new Map(data.map(([, chat, id]) => [chat, Number(id)]));
      if (this.isKnown) return;
      this.isKnown = true;
      this.store.marks.returnToMark();
    });
  }

  /** Sets a chat's mark, or removes it without an id. @param {string} chat @param {number} [id] */
  set(chat, id) {
    this.store.outbox.add({ kind: 'unread', chat, target: id });
  }

  /** @param {string} chat @param {number | undefined} id */
  learn(chat, id) {
    if (id) this.stored.set(chat, id);
    else this.stored.delete(chat);
  }
}
