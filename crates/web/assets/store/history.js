// @ts-check
// The lines of the chats that were open last: fetches the newest, older ones, and those that were missed. Pure.
//
// A line that was erased or corrected does not come back: not from the browser's storage, and not from an answer that its event
// has overtaken.

import { amend, copyOf, save, saved } from './recent-messages.js';
import { Log } from './log.js';
import { message, sentence } from '../connection/wire.js';

/** Lines of one history, of one that closes a gap, and those that are kept of a chat that is not open. */
const PAGE = 60;
const GAP = 500;
const KEPT = 200;
/** Chats whose lines are kept. */
const LOGS_MAX = 20;
/** More lines of the open chat are forgotten once the newest one is in view. */
const SHOWN_MAX = 1000;
/** Chats that are not open are checked so far apart: after a replica has failed, all its pages check theirs. */
const CHECK_EVERY = 2000;
/** So many erased messages are remembered. */
const ERASED_MAX = 2000;

export class Logs {
  /** The chat that was open last comes last. @type {Map<string, Log>} */
  all = new Map();
  /** Changes when the open chat has to be stored again. */
  stored = '';
  /** Chats whose lines may have changed without an event. @type {Set<string>} */
  unchecked = new Set();
  checkedAt = 0;
  /** Their ids. @type {number[]} */
  erased = [];

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  get = (/** @type {string} */ name) => this.all.get(name);

  /** Makes room for the lines of a chat. @param {string} name */
  open(name) {
    // Older lines are fetched when they are looked for.
    const isFar = Number(this.talk.chats.get(name)?.unread) > GAP;
    const log = (!isFar && this.get(name)) || new Log();
    this.all.delete(name);
    this.all.set(name, log);
    if (this.all.size > LOGS_MAX) this.all.delete([...this.all.keys()].find((other) => other !== this.talk.open) ?? '');
  }

  /** The open chat is left. */
  close() {
    this.talk.log?.trim(KEPT);
  }

  /** The account cannot read this chat any more. @param {string} name */
  drop(name) {
    this.all.delete(name);
    this.unchecked.delete(name);
    save(this.talk.keep, name);
  }

  /** A message was pushed. @param {string} name @param {Line} line */
  add(name, line) {
    const log = this.get(name);
    log?.add(line);
    if (name === this.talk.open) this.fetchOriginals([line]);
    else log?.trim(KEPT);
  }

  /** These messages have a new text, or are erased: wherever the page has them. @param {number[]} ids @param {string} [text] */
  amend(ids, text) {
    if (!text) this.erased = [...this.erased, ...ids].slice(-ERASED_MAX);
    this.all.forEach((log) => log.amend(ids, text));
    amend(this.talk.keep, ids, text);
    this.talk.incidents.amend(ids, text);
    this.talk.pins.amend(ids, text);
  }

  /** Events may have been missed. The open chat is fetched again at once, and the others one by one. */
  check() {
    const { keep, open, now } = this.talk;
    for (const name of [...this.all.keys(), ...Object.keys(saved(keep))]) this.unchecked.add(name);
    this.all.forEach((log) => log.originals.clear());
    this.checkedAt ||= now;
    this.refresh(open);
  }

  /** @param {string} name */
  checkNext(name) {
    this.unchecked = new Set([name, ...this.unchecked]);
  }

  tick() {
    const [name] = this.unchecked;
    if (!name || this.get(name)?.asked || this.talk.now - this.checkedAt < CHECK_EVERY) return;
    this.checkedAt = this.talk.now;
    if (name !== this.talk.open) this.open(name);
    this.refresh(name);
  }

  /** No answer comes to what was asked. */
  down() {
    for (const log of this.all.values()) {
      log.originals.forEach((line, id) => line === undefined && log.originals.delete(id));
      Object.assign(log, { asked: 0, events: [] });
    }
  }

  /** Fetches what is new in a chat, and finds out what was erased, from its oldest line on. @param {string} name */
  refresh(name, from = this.all.get(name)?.from) {
    const log = this.all.get(name);
    if (!log) return;
    if (from === log.from) this.unchecked.delete(name);
    const known = log.newest;
    if (from === undefined) {
      const unread = (name === this.talk.open && this.talk.chats.get(name)?.unread) || 0;
      const count = Math.min(Math.max(PAGE, unread + 20), GAP);
      return this.history(log, [name, '', count], (lines) => {
        log.isWhole = lines.length < count;
        log.from = log.isWhole ? 1 : lines[0].id;
        // Lines from the storage may have been added since this was asked.
        log.fill(lines, 0, Math.max(known, log.restored, lines.at(-1)?.id ?? 0));
      });
    }
    this.history(log, [name, `>${from - 1}`, GAP], (lines) => {
      const isAll = lines.length < GAP;
      log.fill(lines, from, isAll ? known : Number(lines.at(-1)?.id));
      if (!isAll) this.refresh(name, Number(lines.at(-1)?.id) + 1);
    });
  }

  /** Fetches what was said before the oldest line. */
  older(count = PAGE) {
    const log = this.talk.log;
    if (!this.talk.isIn || !log?.from || log.isWhole || log.asked) return;
    const { from } = log;
    this.history(log, [this.talk.open, from, count], (lines) => {
      // An earlier answer has moved the beginning: these lines would leave a gap.
      if (log.from !== from) return;
      log.isWhole = lines.length < count;
      log.from = lines[0]?.id ?? log.from;
      lines.forEach((line) => log.add(line));
    });
  }

  /** Whether the open chat has its lines from this id on. If not, the next older ones are fetched. @param {number} [id] */
  reach(id) {
    const log = this.talk.log;
    if (!log?.from) return false;
    // An answer that is on its way may bring it.
    if (this.isReached(log, id)) return !log.asked || log.lines.some((line) => line.id === id);
    this.older(GAP);
    return false;
  }

  /** Whether the first unread line is there, if there is one. */
  isReached = (/** @type {Log} */ log, id = this.talk.marks.mark) => log.isWhole || !(Number(log.from) > Number(id));

  /** @param {Log} log @param {Fields} fields @param {(lines: Line[]) => void} done */
  history(log, fields, done) {
    const { talk } = this;
    const name = `${fields[0]}`;
    // With two answers on their way, it is not known which one an event has overtaken.
    if (log.asked++) this.checkNext(name);
    talk.ask(['history', ...fields], ({ data, code }) => {
      log.asked = Math.max(0, log.asked - 1);
      if (log !== this.get(name)) return;
      if (code === 'NOT_A_MEMBER') talk.chats.stayOutside(name);
      if (code === 'NO_SUCH_ROOM') talk.chats.gone(name, name === talk.open ? sentence(code) : '');
      if (code) return;
      const lines = data.map(message);
      if (!log.renew(lines)) this.checkNext(name);
      done(lines);
      log.amend(this.erased);
      talk.chats.newest = Math.max(talk.chats.newest, log.newest);
      if (log.asked) return;
      if (!this.unchecked.has(name)) save(talk.keep, name, copyOf(log));
      if (name === talk.open) this.fetchOriginals();
    });
  }

  /** The end of the open chat is in view, so older lines can be forgotten, unless they are being fetched. */
  shorten() {
    const log = this.talk.log;
    if (!log || log.lines.length <= SHOWN_MAX) return;
    log.trim(SHOWN_MAX / 2);
    this.fetchOriginals();
  }

  /** Fetches the originals of replies that are older than the lines of the open chat. */
  fetchOriginals(lines = this.talk.log?.lines ?? []) {
    const { isIn, open, log } = this.talk;
    if (!isIn || !log) return;
    for (const { id } of lines) {
      const original = log.about.get(id)?.original;
      if (!original || !log.from || original >= log.from || log.originals.has(original)) continue;
      log.originals.set(original, undefined);
      this.talk.ask(['history', open, original + 1, 1], ({ data }) => {
        const line = data.map(message).find((found) => found.id === original && !this.erased.includes(original));
        log.originals.set(original, line ?? null);
      });
    }
  }

  /** Stores the newest lines of the open chat, or shows them without a majority. */
  remember() {
    const { talk } = this;
    const log = talk.log;
    if (!log || talk.keep.get('name') !== talk.me) return;
    if (talk.isIn && talk.hasQuorum) {
      // Only what is up to date: another tab may have removed an erased line from the storage.
      if (!log.from || log.asked || this.unchecked.has(talk.open)) return;
      const lines = copyOf(log);
      const stored = JSON.stringify([talk.open, lines]);
      if (stored !== this.stored) save(talk.keep, talk.open, lines, true);
      this.stored = stored;
      return;
    }
    const lines = !log.from && !log.lines.length && saved(talk.keep)[talk.open];
    if (!Array.isArray(lines) || !lines.length) return;
    log.lines = lines;
    log.restored = log.newest;
    talk.chats.newest = Math.max(talk.chats.newest, log.newest);
    talk.shell.changed();
  }
}
