// @ts-check
// The chats that the person has marked as unread, each with the first message to read again. The cluster keeps the marks, and this browser
// keeps those that have no reply yet. Pure.

import { sentence } from '../connection/wire.js';

export class UnreadMarks {
  /** @type {Map<string, number>} */
  stored = new Map();
  isKnown = false;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** @returns {Map<string, number>} */
  get all() {
    return new Map([...Object.entries(this.talk.keep.get('marked', {})), ...this.stored]);
  }

  fetch() {
    this.talk.ask(['unread'], ({ data }) => {
      this.stored = new Map(data.map(([, chat, id]) => [chat, Number(id)]));
      if (!this.isKnown) this.talk.marks.returnToMark();
      this.isKnown = true;
    });
  }

  /** Sets a chat's mark, or removes it without an id. @param {string} chat @param {number} [id] */
  set(chat, id) {
    const { talk } = this;
    const keepLocally = (/** @type {number | undefined} */ value) =>
      talk.keep.set('marked', { ...talk.keep.get('marked', {}), [chat]: value });
    keepLocally(id);
    this.learn(chat, undefined);
    talk.act(['unread', chat, id ?? 'off'], ({ code }) => {
      this.learn(chat, code ? undefined : id);
      keepLocally(undefined);
      if (code && id) talk.fail(sentence(code));
    });
  }

  /** @param {string} chat @param {number | undefined} id */
  learn(chat, id) {
    if (id) this.stored.set(chat, id);
    else this.stored.delete(chat);
  }
}
