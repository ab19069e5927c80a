// @ts-check
// A *pane* is a list of messages with a message field. There are two: the open chat, and the open thread.

import { $ } from './dom.js';

/** @import { Action } from '../store/action-types.js' */
/** @import { Attached } from '../store/item-types.js' */
/** @import { Store } from '../store/store.js' */
/** @import { Page } from './dom.js' */

/**
 * Messages whose pictures can be paged through, and the element that scrolls them. A pane is one.
 * @typedef {{ log?: { lines: { id: number }[], about: Map<number, { file?: Attached }> }, part(id: 'log'): HTMLElement }} Gallery
 */

export class Pane {
  /** @param {Pick<Store, 'chats' | 'logs' | 'messages' | 'outbox' | 'threads'>} store @param {boolean} isThread */
  constructor(store, isThread) {
    this.store = store;
    this.isThread = isThread;
  }

  /** Returns one of its elements, by the id that it has in the chat's pane. @template {string} K @param {K} id */
  part(id) {
    return /** @type {Page[K]} */ ($(this.isThread ? `thread-${id}` : id));
  }

  get log() {
    return this.isThread ? this.store.threads.log : this.store.logs.shown;
  }

  /** Names what it shows, for drafts and waiting files. It is empty while the pane is closed. */
  get key() {
    if (!this.isThread) return this.store.chats.open;
    return this.log ? `${this.log.chat} ${this.log.root}` : '';
  }

  /** Whether a message or a file in the outbox is shown here. @param {Action} action */
  shows(action) {
    const { chat, thread, isBroadcast } = action;
    const { outbox, threads } = this.store;
    const { open } = this.store.chats;
    // Its ids would lead to other messages.
    if (chat !== open || outbox.isOutdated(action)) return false;
    if (this.isThread) return Boolean(thread) && thread === this.log?.root;
    // A reply that is not sent must stay in sight after its thread is closed.
    return !thread || Boolean(isBroadcast) || thread !== threads.log?.root || !threads.folds(open);
  }

  /** Its messages that wait or were refused. */
  get unsent() {
    return this.store.messages.listUnsent(this.store.chats.open).filter((action) => this.shows(action));
  }

  /** Whether its next message is also sent to the room. */
  get isBroadcast() {
    return this.isThread && $('broadcast').checked;
  }

  /** In a narrow window, the thread covers the chat. */
  get isVisible() {
    return Boolean(this.key && this.part('log').offsetParent) && getComputedStyle(this.part('log')).visibility === 'visible';
  }
}
