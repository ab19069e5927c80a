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
    const { outbox, open } = this.talk;
    return outbox.lines.filter(({ chat, thread }) => chat === open && (!this.isThread || thread === this.log?.root));
  }

  /** In a narrow window, the thread covers the chat. */
  get isVisible() {
    return Boolean(this.key) && getComputedStyle(this.part('log')).visibility === 'visible';
  }
}
