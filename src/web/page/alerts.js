// @ts-check
// Which messages alert a person. Pure.

import { isCalled } from './text.js';
import { chatOf, message } from './wire.js';

export class Alerts {
  /** Which messages of a chat alert, where it is not the default. @type {Map<string, string>} */
  levels = new Map();
  /** Ids of messages that mention this person. @type {Set<number>} */
  mentions = new Set();
  /** @type {Set<number>} */
  told = new Set();
  /** The newest id when the page was opened. */
  floor = Infinity;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** `all`, `mentioned` or `nothing`. @param {string} name */
  level(name) {
    return this.levels.get(name) ?? (name.startsWith('#') ? 'mentioned' : 'all');
  }

  /** The chats that alert nobody. @returns {string[]} */
  get muted() {
    return [...this.levels].filter(([, level]) => level === 'nothing').map(([name]) => name);
  }

  /** @param {string} name @param {string} level */
  setLevel(name, level) {
    const { talk } = this;
    this.levels.set(name, level);
    talk.act(['notify', name, level], ({ code }) => {
      // Earlier releases of the page stored this in the browser.
      const old = talk.keep.get('muted', []).filter((/** @type {string} */ other) => other !== name);
      talk.keep.set('muted', old.length ? old : undefined);
      if (code) this.fetchLevels();
    });
    talk.shell.changed();
  }

  /** Fetches the levels. The answer also shows whether the replica knows these requests. */
  fetchLevels() {
    const { talk } = this;
    talk.ask(['notify'], ({ data, code }) => {
      talk.canReact = !code;
      if (code) return;
      this.levels = new Map(data.map(([, name, level]) => [name, level]));
      talk.keep.get('muted', []).forEach((/** @type {string} */ name) => this.setLevel(name, 'nothing'));
      for (const [, name, , , id] of data.filter((line) => Number(line[3]))) {
        // It may have come while no page was connected.
        talk.chats.meet(name).calls = Number(id);
        talk.ask(['history', name, `>${Number(id) - 1}`, 1], (reply) => reply.data.map(message).forEach((line) => this.call(line)));
      }
    });
  }

  /** A line that is for this person stands out in the list of chats, and is told once. @param {Line} line */
  call(line) {
    const { talk } = this;
    const name = chatOf(line, talk.me);
    const chat = talk.chats.get(name);
    if (!chat || line.id <= chat.read || line.from === talk.me) return;
    // Replicas of the release before do not say whom a message mentions.
    const isCall = this.mentions.has(line.id) || isCalled(line.text, talk.me);
    if (isCall) chat.calls = Math.max(chat.calls ?? 0, line.id);
    const level = this.level(name);
    // What was there before the page was opened is counted, and not told. After a login, messages can come twice.
    if (level === 'nothing' || (level !== 'all' && !isCall) || line.id <= this.floor || this.told.has(line.id)) return;
    this.told.add(line.id);
    talk.shell.tell(line);
  }
}
