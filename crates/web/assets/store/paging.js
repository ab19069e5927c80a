// @ts-check
// Fetches the lines of logs. Pure.
//
// A *round* brings a log up to date, and stamps it with its chat's version. A line that was erased or corrected does not come back with a
// reply that its event has overtaken.

import { message, sentence } from '../connection/wire.js';
import { KEPT } from './log.js';

/** @import { Line, Reply } from '../connection/wire.js' */
/** @import { Stamp } from './copy/versions.js' */
/** @import { Log } from './log.js' */
/** @import { Store } from './store.js' */

/** Lines of one page, and of one that closes a gap. */
export const PAGE = 60;
const GAP = 500;
/** The most lines that the request `thread` gives. */
const THREAD_PAGE_MAX = 200;

/**
 * Gets the lines of a page, and the position of the next one in the same direction, or 0 at the end.
 * @typedef {(lines: Line[], next: number) => void} TakePage
 */
/** `onPage` is called for each of its pages, and `finish` after the last. @typedef {{ onPage(): void, finish(): void }} Round */

export class Paging {
  #store;

  /** @param {Pick<Store, 'chats' | 'copy' | 'logs' | 'people' | 'session' | 'threads' | 'versions'>} store */
  constructor(store) {
    this.#store = store;
  }

  /** Fetches what a log lacks. If that is not known, it hopes that only newer messages are missing. @param {Log} log */
  fetchRound(log) {
    const { logs, versions } = this.#store;
    const isWhole = !log.from || !log.version || log.lacks === 'all' || !versions.isSupported;
    const round = this.#beginRound(log, isWhole);
    if (!log.from && log.anchor !== undefined) this.#fetchAround(log, log.anchor, round);
    else if (!log.from || (isWhole && log.isLive && !logs.isShown(log))) this.#fetchNewest(log, round);
    else if (isWhole) this.#fetchAgain(log, log.from, log.lines.length + GAP, round);
    else this.#fetchAgain(log, Math.max(log.from, Math.min(log.upTo, log.to) + 1), logs.isShown(log) ? GAP : KEPT, round);
  }

  /** @param {Log} log @param {boolean} isWhole whether all its lines are fetched @returns {Round} */
  #beginRound(log, isWhole) {
    const { chats, logs, people, threads, versions } = this.#store;
    const { doubts } = log;
    const listed = chats.get(log.chat)?.newest ?? 0;
    /** What was known before the first page. @type {{ stamp?: Stamp } | undefined} */
    let before;
    return {
      onPage: () => void (before ??= { stamp: versions.get(log.chat) }),
      finish: () => {
        const { version = '', newest = 0 } = before?.stamp ?? {};
        if (log.doubts !== doubts) return;
        if (!isWhole && version !== log.version) {
          log.lacks = 'all';
          if (logs.isShown(log)) this.fetchRound(log);
          return;
        }
        if (isWhole) {
          log.originals.clear();
          if (log.version !== version || !version) log.folded = [];
        }
        Object.assign(log, { version, lacks: '', isChecked: true, upTo: Math.max(log.upTo, listed, newest) });
        if (!log.root && threads.folds(log.chat)) log.uncounted = new Set(log.messages.slice(-KEPT).map(({ id }) => id));
        if (log === threads.log) threads.remember(log);
        people.meet(log.messages.map(({ from }) => from));
        if (isWhole) logs.onFetchedAgain(log);
      },
    };
  }

  /** @param {Log} log @param {Round} round */
  #fetchNewest(log, round) {
    const { chats, logs } = this.#store;
    const known = log.newest;
    const unread = (log === logs.shown && chats.get(log.chat)?.unread) || 0;
    // The first screen must not wait for more.
    const first = unread > KEPT ? PAGE : Math.max(PAGE, unread + 20);
    this.fetchPage(log, '', logs.isShown(log) ? first : KEPT, (lines, next) => {
      round.onPage();
      log.startAt(next);
      log.fill(lines, 0, Math.max(known, lines.at(-1)?.id ?? 0));
      log.lines = log.lines.filter(({ id }) => log.covers(id));
      round.finish();
    });
  }

  /** Fetches the lines on both sides of an id, in one round trip. @param {Log} log @param {number} id @param {Round} round */
  #fetchAround(log, id, round) {
    /** Where the older and the newer lines continue. A request that is repeated is answered late. @type {number[]} */
    const ends = [];
    /** @param {number} side @param {number} next */
    const onEnd = (side, next) => {
      round.onPage();
      ends[side] = next;
      if (ends[0] === undefined || ends[1] === undefined) return;
      log.startAt(ends[0]);
      log.to = ends[1] || Infinity;
      log.fill([], log.to + 1, Infinity);
      round.finish();
    };
    this.fetchPage(log, id + 1, PAGE, (lines, next) => {
      log.fill(lines, 0, id);
      onEnd(0, next);
    });
    this.fetchPage(log, `>${id}`, PAGE, (lines, next) => {
      log.fill(lines, id + 1, Infinity);
      onEnd(1, next);
    });
  }

  /**
   * Fetches a log from an id to its end. After about `most` lines, the log ends there.
   * @param {Log} log @param {number} from @param {number} most @param {Round} round
   */
  #fetchAgain(log, from, most, round) {
    const known = log.newest;
    const count = Math.min(log.root ? THREAD_PAGE_MAX : GAP, most, log.isLive ? Infinity : log.lines.length + 1);
    this.fetchPage(log, `>${from - 1}`, count, (lines, next) => {
      round.onPage();
      const own = lines.filter(({ id }) => id <= log.to);
      log.fill(own, from, next || known);
      if (!next || next >= log.to) return round.finish();
      if (most > count) return this.#fetchAgain(log, next + 1, most - count, round);
      log.to = next;
      log.fill([], next + 1, Infinity);
      round.finish();
      this.#store.logs.onLeftBehind(log);
    });
  }

  /**
   * Fetches one page of a chat or thread.
   * @param {Log} log @param {string | number} position @param {number} count @param {TakePage} take
   */
  fetchPage(log, position, count, take) {
    const { chats, logs, session, threads } = this.#store;
    const name = log.chat;
    const op = log.root ? 'thread' : threads.folds(name) ? 'toplevel' : 'history';
    /** @param {Reply} reply */
    const onReply = ({ data, code, fields = [] }) => {
      log.asked = Math.max(0, log.asked - 1);
      if (!logs.list(name).includes(log)) return;
      if (code) return this.#onRefused(log, code);
      const lines = data.map(message);
      const isOvertaken = !log.renew(lines);
      if (log.root) log.root = Number(fields[2]);
      if (log === threads.log) threads.problem = '';
      const edge = lines.length < count ? 0 : lines[`${position}`.startsWith('>') ? count - 1 : 0].id;
      take(lines, op === 'history' ? edge : Number(fields[log.root ? 4 : 3]));
      if (isOvertaken) log.doubt(true);
      const newest = lines.at(-1)?.id ?? 0;
      for (const line of log.overtaking) if (line.id > newest && !log.find(line.id)) log.offer(line);
      log.amend(logs.erased);
      log.isSaved = false;
      chats.newest = Math.max(chats.newest, log.newest);
      if (log.asked) return;
      log.overtaking = [];
      if (!logs.isShown(log)) log.trim(KEPT);
      this.fetchOriginals(log);
    };
    log.asked++;
    session.ask([op, log.root || name, position, count], onReply, { fills: log });
  }

  /** @param {Log} log @param {string} code */
  #onRefused(log, code) {
    const { chats, copy, threads } = this.#store;
    if (code === 'NOT_A_MEMBER') chats.stayOutside(log.chat);
    if (code === 'NO_SUCH_ROOM') chats.gone(log.chat, log.chat === chats.open ? sentence(code) : '');
    // It is asked for again only when its version changes.
    Object.assign(log, { lines: [], folded: [], to: Infinity, lacks: '', isChecked: true, isSaved: true });
    log.startAt(0);
    copy.remove(log);
    if (log.root) threads.onRefused(log);
  }

  /** Fetches the originals of replies that are older than the lines of a log, if it is shown. @param {Log} log */
  fetchOriginals(log, lines = log.lines) {
    const { logs, session } = this.#store;
    if (!session.isLoggedIn || !logs.isShown(log)) return;
    for (const { id } of lines) {
      const original = log.about.get(id)?.original;
      if (!original || !log.from || log.originals.has(original) || !log.mayLack(id)) continue;
      log.originals.set(original, undefined);
      session.ask(['history', log.chat, original + 1, 1], ({ data }) => {
        const line = data.map(message).find((found) => found.id === original && !logs.erased.includes(original));
        log.originals.set(original, line ?? null);
      });
    }
  }
}
