// @ts-check
// What is said about messages: edits, reactions, and erasing them. Pure.

import { asText, mayHoldPassword, pieces, sentence } from './wire.js';

/** Events about one message. */
const ABOUT = ['file', 'replied', 'mentioned', 'edited', 'reacted', 'unreacted'];
/** The other account has blocked this one. */
const BLOCKED = { FORBIDDEN: 'You may not write here.' };

export class About {
  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** Whether an event is about a message. @param {string[]} event @returns {boolean} */
  learned(event) {
    const { talk } = this;
    const [, name, , what, by, value] = event;
    if (what === 'notify') talk.alerts.levels.set(name, value);
    if (!ABOUT.includes(what)) return what === 'notify';
    if (what === 'mentioned') talk.alerts.mentions.add(parseInt(value));
    talk.requests.events.push(event);
    talk.logs.get(name)?.learn(what, by, value);
    return true;
  }

  /** Adds a reaction of this person, or takes it back. @param {number} id @param {string} kind */
  react(id, kind) {
    const { talk } = this;
    const log = talk.log;
    const isMine = log?.about.get(id)?.reactions.find((one) => one.kind === kind)?.names.includes(talk.me);
    const [op, other] = isMine ? ['unreact', 'react'] : ['react', 'unreact'];
    const show = (/** @type {string} */ what) => log?.learn(`${what}ed`, talk.me, `${id}|${kind}`);
    show(op);
    talk.act([op, id, kind], ({ code }) => {
      // A history that was asked for before may have hidden it.
      show(code ? other : op);
      if (code) talk.fail(sentence(code, BLOCKED));
    });
    talk.shell.changed();
  }

  /**
   * Corrects a message. If it cannot be, the text stays in the box.
   * @param {number} id @param {string} typed @returns {boolean}
   */
  edit(id, typed) {
    const { talk } = this;
    const text = asText(typed);
    const log = talk.log;
    const isLong = pieces(text).length > 1;
    const isSecret = mayHoldPassword(text);
    if (isLong || isSecret) talk.fail(`Not saved. ${isSecret ? 'Others would read the password.' : sentence('TOO_LONG')}`);
    if (!text || isLong || isSecret) return false;
    if (text === log?.lines.find((line) => line.id === id)?.text) return true;
    if (log) log.know(id).fresh = text;
    talk.shell.changed();
    talk.act(['edit', id, text], ({ code }) => {
      if (log) log.know(id).fresh = undefined;
      if (code) talk.fail(sentence(code, BLOCKED));
      else log?.learn('edited', talk.me, `${id}|${text}`);
    });
    return true;
  }

  /** @param {number} id */
  erase(id) {
    const { talk } = this;
    const log = talk.log;
    talk.act(['erase', id], ({ code }) => {
      if (code && code !== 'NO_SUCH_MESSAGE') talk.fail(sentence(code));
      else log?.remove([id]);
    });
  }
}
