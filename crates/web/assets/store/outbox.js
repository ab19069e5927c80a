// @ts-check
// What was typed and has no answer yet. Pure.
//
// Promises
// - A line that was typed is stored before it is sent, and goes out under one key until it is answered: it is there once.
// - One line is on its way at a time, so they are there in the order in which they were typed, whatever is refused for now.
// - Lines and files of a chat keep their order, too. Only a file that is slow on a working connection lets later lines pass.

import { BLOCKED, asText, commandIn, isTooLong, mayHoldPassword, sentence } from '../connection/wire.js';
import { pieces } from './text/pieces.js';
import { warnAboutMentions } from './unmatched-mentions.js';

export class Outbox {
  /** @type {Unsent[]} */
  lines = [];
  /** @type {Unsent | null} */
  sending = null;
  /** The command that was refused last. */
  unknown = '';

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /**
   * Whether it is on its way. Otherwise it stays in the box. It may reply to the message `original`, in the panel of a `thread`.
   * @param {string} typed @param {number} time @param {number} [original] @param {number} [thread]
   */
  say(typed, time, original, thread, isBroadcast = false) {
    const text = this.checked(typed);
    // An answer shows that the chat was read.
    if (text && !thread) this.talk.marks.mark = Infinity;
    if (text) this.queue(text, this.talk.open, time, original, thread, isBroadcast);
    return Boolean(text);
  }

  /** What was typed, as the text of a message. Nothing if it must not be sent. @param {string} typed */
  checked(typed) {
    const { talk } = this;
    const text = asText(typed);
    if (!text || !talk.open || !talk.me) return '';
    // Meant for one person perhaps, it must not reach a room.
    const command = commandIn(text);
    const isSecret = mayHoldPassword(text);
    if (isSecret || command || isTooLong(text)) {
      this.unknown = command;
      const unknown = command
        ? `Unknown command: ${command}. Type /help for the commands, or begin with // to send this as a message.`
        : sentence('TOO_LONG');
      talk.problem = `Not sent. ${isSecret ? 'This looks like a command with a password, and others would read it.' : unknown}`;
      talk.shell.changed();
      return '';
    }
    // `//TODO` is code, unless `/TODO` was refused before.
    const isAgain = this.unknown && commandIn(text.slice(1)) === this.unknown;
    return isAgain ? text.slice(1) : text;
  }

  /** Sends a text to a chat, in parts if it is long. @param {string} text @param {string} chat @param {number} time @param {number} [original] @param {number} [thread] */
  queue(text, chat, time, original, thread, isBroadcast = false) {
    for (const piece of pieces(text)) {
      this.lines.push({
        key: this.talk.shell.key(),
        chat,
        text: piece,
        after: this.talk.chats.newest,
        time,
        original,
        thread,
        ...(isBroadcast && { isBroadcast }),
      });
      if (!thread) original = undefined;
    }
    this.store();
  }

  /** Sends the text that was too long to go with a file, ahead of all that was sent after that file. @param {string} text @param {string} chat @param {number} time */
  queueAfterFile(text, chat, time) {
    const lines = pieces(text).map((piece) => ({ key: this.talk.shell.key(), chat, text: piece, after: this.talk.chats.newest, time }));
    this.lines.unshift(...lines);
    for (const upload of this.talk.uploads) if (upload.chat === chat) upload.earlierLines?.push(...lines.map(({ key }) => key));
    this.store();
  }

  /** Whether a line must wait for a file that was sent to its chat before it. @param {Unsent} line */
  isBehindFile(line) {
    for (const { chat, isSent, isRefused, error, earlierLines, isSlow, isInterrupted } of this.talk.uploads) {
      if (!isSent || isRefused) continue;
      // This file and those after it wait until the person tries again or cancels.
      if (error) return false;
      if (chat === line.chat && !earlierLines?.includes(line.key) && (isInterrupted || !isSlow)) return true;
    }
    return false;
  }

  /** Whether a file must wait for a line that was sent to its chat before it. @param {Upload} upload */
  isBehindLine(upload) {
    return this.lines.some(({ key, error }) => !error && upload.earlierLines?.includes(key));
  }

  /** What one has said last in the open chat or in a thread of it, to correct it. @param {Log} [thread] */
  last(thread) {
    const { talk } = this;
    const unsent = this.lines.filter((line) => line.chat === talk.open && (!thread || line.thread === thread.root));
    /** @type {Partial<Item>[]} */
    const lines = [...((thread ?? talk.logs.get(talk.open))?.lines ?? []), ...unsent];
    return lines.findLast((line) => line.text && (line.from ?? talk.me) === talk.me);
  }

  store() {
    this.talk.tab.set('lines', this.lines);
    this.pump();
    this.talk.shell.changed();
  }

  pump() {
    const line = this.lines.find((own) => !own.error && !this.isBehindFile(own));
    if (!this.talk.isIn || this.sending || !line) return;
    this.sending = line;
    line.isBegun = true;
    const to = line.original ? [line.isBroadcast ? 'broadcast' : 'reply', line.original] : ['send', line.chat];
    this.talk.ask([...to, line.text], (reply) => this.said(line, reply), { key: line.key });
  }

  /** @param {Unsent} line @param {Reply} reply */
  said(line, { fields, code }) {
    const { talk } = this;
    this.sending = null;
    if (code) {
      line.error = sentence(code, BLOCKED);
      if (code === 'NO_SUCH_MESSAGE') line.original = undefined;
      // Refused for good, so nothing was stored: the next try is a line of its own.
      line.key = talk.shell.key();
    } else {
      const [, , to, id, time] = fields ?? [];
      /** @type {Item} */
      const said = { id: Number(id), from: talk.me, to, time: Date.parse(time), text: line.text, key: line.key };
      this.lines = this.lines.filter((own) => own !== line);
      // Those behind it are sent only now: an older line of the same text is none of them.
      this.lines.forEach((own) => (own.after = Math.max(own.after, said.id)));
      if (line.original) for (const log of talk.logs.list(to)) log.learn('replied', talk.me, `${id}|${line.original}`);
      if (line.original && line.isBroadcast) for (const log of talk.logs.list(to)) log.learn('broadcast', talk.me, id);
      else if (line.original && talk.threads.folds(to)) said.isFolded = true;
      talk.logs.add(to, said);
      // After a lost connection, this can answer a repeat of a message that another device has since erased or edited.
      if (talk.logs.get(to)?.asked) talk.logs.checkNext(to);
      talk.chats.count(said);
      warnAboutMentions(talk, said);
    }
    this.store();
  }

  /** @param {string} key */
  again(key) {
    const line = /** @type {Unsent} */ (this.lines.find((own) => own.key === key));
    this.lines = [...this.lines.filter((own) => own !== line), { ...line, error: undefined, after: this.talk.chats.newest }];
    this.store();
  }

  /** @param {string} key */
  drop(key) {
    this.lines = this.lines.filter((own) => own.key !== key);
    this.store();
  }

  /** Takes a line out that no replica has yet, to correct it. @param {string} key @returns {boolean} */
  takeBack(key) {
    const line = this.lines.find((own) => own.key === key);
    if (!line || (line.isBegun && !line.error)) return false;
    this.drop(key);
    return true;
  }
}
