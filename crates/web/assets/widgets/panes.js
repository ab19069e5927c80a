// @ts-check
// A *pane* is a list of messages with a message field. There are two: the open chat, and the open thread.

import { $ } from './dom.js';

export class Pane {
  /** @param {Store} talk @param {boolean} isThread */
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

  /** Whether a message or a file in the outbox is shown here. @param {Action} action */
  shows(action) {
    const { chat, thread, isBroadcast } = action;
    const { open, outbox, threads } = this.talk;
    // Its ids would lead to other messages.
    if (chat !== open || outbox.isOutdated(action)) return false;
    if (this.isThread) return Boolean(thread) && thread === this.log?.root;
    // A reply that is not sent must stay in sight after its thread is closed.
    return !thread || Boolean(isBroadcast) || thread !== threads.log?.root || !threads.folds(open);
  }

  /** Its messages that wait or were refused. */
  get unsent() {
    return this.talk.messages.listUnsent(this.talk.open).filter((action) => this.shows(action));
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
