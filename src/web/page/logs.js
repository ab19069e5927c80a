// @ts-check
// The lines of the chats that were open last: fetches the newest, older ones, and those that were missed. Pure.

import { save, saved } from './last.js';
import { Log } from './log.js';
import { message, sentence } from './wire.js';

/** Lines of one history, of one that closes a gap, and those that are kept of a chat that is not open. */
const PAGE = 60;
const GAP = 500;
const KEPT = 200;
/** Chats whose lines are kept. */
const LOGS_MAX = 20;
/** More lines of the open chat are forgotten once the newest one is in view. */
const SHOWN_MAX = 1000;

export class Logs {
  /** The chat that was open last comes last. @type {Map<string, Log>} */
  all = new Map();
  /** Changes when the open chat has to be stored again. */
  stored = '';

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  get = (/** @type {string} */ name) => this.all.get(name);

  /** A chat is opened. @param {string} name */
  open(name) {
    // Older lines are fetched when they are looked for.
    const isFar = Number(this.talk.chats.get(name)?.unread) > GAP;
    const log = (!isFar && this.get(name)) || new Log();
    this.all.delete(name);
    this.all.set(name, log);
    if (this.all.size > LOGS_MAX) this.all.delete(this.all.keys().next().value ?? '');
  }

  /** The open chat is left. */
  close() {
    this.talk.log?.trim(KEPT);
  }

  /** No answer comes to what was asked. */
  down() {
    for (const log of this.all.values()) {
      log.originals.forEach((line, id) => line === undefined && log.originals.delete(id));
      log.asked = 0;
    }
  }

  /** Fetches what is new in a chat, and finds out what was erased, from its oldest line on. @param {string} name */
  refresh(name, from = this.all.get(name)?.from) {
    const log = this.all.get(name);
    if (!log) return;
    const known = log.newest;
    if (from === undefined) {
      const unread = this.talk.chats.get(name)?.unread ?? 0;
      const count = Math.min(Math.max(PAGE, unread + 20), GAP);
      // What is stored may have been erased.
      return this.history(log, [name, '', count], (lines) => {
        log.isWhole = lines.length < count;
        log.from = log.isWhole ? 1 : lines[0].id;
        log.fill(lines, 0, known);
      });
    }
    this.history(log, [name, `>${from - 1}`, GAP], (lines) => {
      const isAll = lines.length < GAP;
      log.fill(lines, from, isAll ? known : Number(lines.at(-1)?.id));
      if (!isAll) this.refresh(name, Number(lines.at(-1)?.id) + 1);
    });
  }

  /** Fetches what was said before the oldest line. */
  older() {
    const log = this.talk.log;
    if (this.talk.isIn && log?.from && !log.isWhole && !log.asked) this.before(log, PAGE);
  }

  /** @param {Log} log @param {number} count */
  before(log, count, done = () => {}) {
    this.history(log, [this.talk.open, log.from ?? '', count], (lines) => {
      log.isWhole = lines.length < count;
      log.from = lines[0]?.id ?? log.from;
      lines.forEach((line) => log.add(line));
      done();
    });
  }

  /** Fetches older lines until the one behind this id is there: the first unread one. @param {() => void} done */
  reach(done, id = this.talk.marks.mark, name = this.talk.open) {
    const { talk } = this;
    const log = this.all.get(name);
    if (!talk.isIn || !log?.from || name !== talk.open) return;
    if (this.isReached(log, id)) done();
    else this.before(log, GAP, () => this.reach(done, id, name));
  }

  /** Whether the first unread line is there, if there is one. */
  isReached = (/** @type {Log} */ log, id = this.talk.marks.mark) => log.isWhole || !(Number(log.from) > Number(id));

  /** @param {Log} log @param {Fields} fields @param {(lines: Line[]) => void} done */
  history(log, fields, done) {
    const { talk } = this;
    log.asked++;
    talk.ask(['history', ...fields], ({ data, events = [], code }) => {
      log.asked = Math.max(0, log.asked - 1);
      if (code === 'NOT_A_MEMBER') talk.chats.stayOutside(`${fields[0]}`);
      if (code === 'NO_SUCH_ROOM') talk.chats.gone(`${fields[0]}`, sentence(code));
      if (code) return;
      const lines = data.map(message);
      log.renew(lines, events);
      done(lines);
      this.fetchOriginals(`${fields[0]}`, log);
      talk.chats.newest = Math.max(talk.chats.newest, log.newest);
    });
  }

  /** The end of the open chat is in view, so older lines can be forgotten, unless they are being fetched. */
  shorten() {
    const log = this.talk.log;
    if (!log || log.asked || log.lines.length <= SHOWN_MAX) return;
    log.trim(SHOWN_MAX / 2);
    this.fetchOriginals(this.talk.open, log);
  }

  /** Fetches the originals of replies that are older than the lines of the log. @param {string} name @param {Log} log */
  fetchOriginals(name, log, lines = log.lines) {
    if (!this.talk.isIn) return;
    for (const { id } of lines) {
      const original = log.about.get(id)?.original;
      if (!original || !log.from || original >= log.from || log.originals.has(original)) continue;
      log.originals.set(original, undefined);
      this.talk.ask(['history', name, original + 1, 1], ({ data }) => {
        const line = data.map(message).find((found) => found.id === original);
        log.originals.set(original, line ?? null);
      });
    }
  }

  /** Stores the newest lines of the open chat, or shows them without a majority. */
  remember() {
    const { talk } = this;
    const log = talk.log;
    if (!log || talk.keep.get('name') !== talk.me) return;
    const stored = `${talk.open} ${log.newest} ${log.lines.length}`;
    if (log.from && stored !== this.stored) save(talk.keep, talk.open, log);
    this.stored = stored;
    const lines = saved(talk.keep)[talk.open];
    if (log.from || log.lines.length || !lines?.length || (talk.isIn && talk.hasQuorum)) return;
    Object.assign(log, { lines });
    talk.chats.newest = Math.max(talk.chats.newest, log.newest);
    talk.shell.changed();
  }
}
