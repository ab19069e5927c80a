// @ts-check
// The chats that the person has starred. The cluster keeps them, and the changes that wait in the outbox count at once. Pure.

import { LIMITS } from './action-limits.js';

/** @import { Action, ActionKind } from './action-types.js' */
/** @import { Store } from './store.js' */

export class Stars {
  /** @type {Set<string>} */
  stored = new Set();
  /** @type {Action[]} */
  #waiting = [];
  /** The events that came while the list was being fetched, whose answer may be older. @type {Map<string, boolean>} */
  #overtaking = new Map();

  /** @type {Record<string, ActionKind>} */
  kinds = {
    star: {
      limit: LIMITS.day,
      describe: ({ isOn }) => (isOn ? 'Star the chat' : 'Remove the star'),
      refusals: { TOO_MANY: 'You have too many starred chats. Remove a star first.' },
      toRequest: ({ chat, isOn }) => ['star', chat, ...(isOn ? [] : ['off'])],
      // Another device may have changed the star since an earlier attempt.
      onDone: ({ chat, isOn = false }, _, { isRepeat }) => {
        this.learn(chat, isOn);
        if (isRepeat) this.fetch();
      },
      onChanged: (actions) => (this.#waiting = actions.filter(({ error }) => !error)),
    },
  };

  /** @param {Pick<Store, 'outbox' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** @returns {Set<string>} */
  get all() {
    const all = new Set(this.stored);
    for (const { chat, isOn } of this.#waiting) all[isOn ? 'add' : 'delete'](chat);
    return all;
  }

  fetch() {
    this.#overtaking.clear();
    this.store.session.ask(['star'], ({ code, data }) => {
      if (code) return;
      this.stored = new Set(data.map(([, chat]) => chat));
      this.#overtaking.forEach((isOn, chat) => this.learn(chat, isOn));
    });
  }

  /** @param {string} chat @param {boolean} isOn */
  set(chat, isOn) {
    this.store.outbox.add({ kind: 'star', chat, isOn });
  }

  /** @param {string} chat @param {boolean} isOn */
  learn(chat, isOn) {
    this.stored[isOn ? 'add' : 'delete'](chat);
    this.#overtaking.set(chat, isOn);
  }
}
