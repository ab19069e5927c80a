// @ts-check
// A *pane* is a list of messages with a message field. There are two: the open chat, and the open thread.

import { $ } from './dom.js';

export class Pane {
  /** @param {Talk} talk @param {boolean} isThread */
  constructor(talk, isThread) {
    this.talk = talk;
    this.isThread = isThread;
  }

  /** Returns one of its elements, by the id that it has in the chat's pane. @template {string} K @param {K} id */
  part(id) {
    return /** @type {Page[K]} */ ($(this.isThread ? `thread-${id}` : id));
  }

  get log() {
    return this.isThread ? this.talk.threads.log : this.talk.log;
  }

  /** Names what it shows, for drafts and waiting files. It is empty while the pane is closed. */
  get key() {
    if (!this.isThread) return this.talk.open;
    return this.log ? `${this.log.chat} ${this.log.root}` : '';
  }

  /** Its messages that have no answer yet. */
  get unsent() {
    const { outbox, open, threads } = this.talk;
    const own = outbox.lines.filter(({ chat }) => chat === open);
    if (this.isThread) return own.filter(({ thread }) => thread === this.log?.root);
    // A reply that is not sent must stay in sight after its thread is closed.
    return own.filter(({ thread, isBroadcast }) => !thread || isBroadcast || thread !== threads.log?.root || !threads.folds(open));
  }

  /** Whether its next message is also sent to the room. */
  get isBroadcast() {
    return this.isThread && $('broadcast').checked;
  }

  /** In a narrow window, the thread covers the chat. */
  get isVisible() {
    return Boolean(this.key) && getComputedStyle(this.part('log')).visibility === 'visible';
  }
}
