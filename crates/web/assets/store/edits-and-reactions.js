// @ts-check
// What is said about messages: edits, reactions, and erasing them. Pure.

import { plain } from './log.js';
import { BLOCKED, asText, mayHoldPassword, sentence } from '../connection/wire.js';
import { pieces } from './text/pieces.js';

/** Events about one message. */
const ABOUT = ['file', 'replied', 'broadcast', 'mentioned', 'edited', 'reacted', 'unreacted'];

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
    for (const log of talk.logs.list(name)) log.learn(what, by, value);
    // In a history, `edited` has no text.
    const [, id, text] = (what === 'edited' && value.match(/^(\d+)\|(.+)/s)) || [];
    if (text) talk.logs.amend([Number(id)], text);
    // The events of an answer for another log would look like changes.
    const filling = talk.requests.flights[0]?.log;
    for (const log of talk.logs.list(name)) if (log.asked && (filling ?? log) === log) log.events.push(event);
    return true;
  }

  /** Adds a reaction of this person, spelled as others have spelled it, or takes it back. @param {number} id @param {string} kind */
  react(id, kind) {
    const { logs, me } = this.talk;
    const same =
      logs
        .holding(id)
        ?.about.get(id)
        ?.reactions.filter((one) => plain(one.kind) === plain(kind) && one.names.length + one.others) ?? [];
    const own = same.filter(({ names }) => names.includes(me));
    own.forEach((one) => this.change(id, one.kind, 'unreact', 'react'));
    if (!own.length) this.change(id, same[0]?.kind ?? kind, 'react', 'unreact');
  }

  /** @param {number} id @param {string} kind @param {string} op @param {string} other what undoes it */
  change(id, kind, op, other) {
    const { talk } = this;
    const { open } = talk;
    const show = (/** @type {string} */ what) => talk.logs.list(open).forEach((log) => log.learn(`${what}ed`, talk.me, `${id}|${kind}`));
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
    const { open } = talk;
    const isLong = pieces(text).length > 1;
    const isSecret = mayHoldPassword(text);
    if (isLong || isSecret) talk.fail(`Not saved. ${isSecret ? 'Others would read the password.' : sentence('TOO_LONG')}`);
    if (!text || isLong || isSecret) return false;
    const before = talk.logs.holding(id)?.find(id)?.text;
    if (text === before) return true;
    for (const log of talk.logs.list(open)) log.know(id).fresh = text;
    talk.shell.changed();
    talk.act(['edit', id, text], ({ code }) => {
      for (const log of talk.logs.list(open)) log.know(id).fresh = undefined;
      if (code) return talk.fail(sentence(code, BLOCKED));
      for (const log of talk.logs.list(open)) log.learn('edited', talk.me, `${id}`);
      talk.logs.amend([id], text);
      talk.search.checkEdit(before ?? '', text);
    });
    return true;
  }

  /** `unsend` also removes a direct message from the other mailbox. @param {number} id @param {'erase' | 'unsend'} op */
  erase(id, op = 'erase') {
    const { talk } = this;
    const { open } = talk;
    talk.act([op, id], ({ code }) => {
      if (!code) talk.threads.onErased(open, [id]);
      if (code && code !== 'NO_SUCH_MESSAGE') talk.fail(`Not deleted. ${sentence(code)}`);
      else talk.logs.amend([id]);
    });
  }
}
