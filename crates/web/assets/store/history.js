// @ts-check
// The lines of the chats that were open last: fetches the newest, older ones, and those that were missed. Pure.
//
// Each chat has a live log of its newest lines. While a person reads far back, the open chat shows a second log, the *window*, which
// grows in both directions. The open thread is a third. All of them follow edits and reactions, and none grows without limit.
//
// A line that was erased or corrected does not come back: not from the browser's storage, and not from an answer that its event
// has overtaken.

import { amend, copyOf, restore, save, saved } from './recent-messages.js';
import { Log } from './log.js';
import { message, sentence } from '../connection/wire.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Item } from './item-types.js' */
/** @import { Store } from './store.js' */

/** Lines of one history, of one that closes a gap, and those that are kept of a chat that is not open. */
const PAGE = 60;
const GAP = 500;
const KEPT = 200;
/** Chats whose lines are kept. */
const LOGS_MAX = 20;
/** A log with more lines keeps only so many on each side of the one in view. */
const SHOWN_MAX = 1000;
const SIDE = 350;
/** The most lines that the request `thread` gives. */
const THREAD_PAGE_MAX = 200;
/** Chats that are not open are checked so far apart: after a replica has failed, all its pages check theirs. */
const CHECK_EVERY = 2000;
/** So many erased messages are remembered. */
const ERASED_MAX = 2000;

export class Logs {
  /** The chat that was open last comes last. @type {Map<string, Log>} */
  all = new Map();
  /** @type {Log | undefined} */
  window;
  /** The next window, until its first lines are there. @type {Log | undefined} */
  sought;
  /** Changes when the open chat has to be stored again. */
  stored = '';
  /** Chats whose lines may have changed without an event. @type {Set<string>} */
  unchecked = new Set();
  checkedAt = 0;
  /** Their ids. @type {number[]} */
  erased = [];

  /** @param {Pick<Store, 'activity' | 'changed' | 'chats' | 'keep' | 'logs' | 'marks' | 'me' | 'notify' | 'quotes' | 'session' | 'threads'>} store */
  constructor(store) {
    this.store = store;
  }

  get = (/** @type {string} */ name) => this.all.get(name);

  /** The log that the open chat shows. @returns {Log | undefined} */
  get shown() {
    return this.window ?? this.get(this.store.chats.open);
  }

  /** The logs of one chat, or of all. @param {string} [name] */
  list(name) {
    const logs = [...this.all.values(), this.window, this.sought, this.store.threads.log];
    return logs.flatMap((log) => (log && (name === undefined || log.chat === name) ? [log] : []));
  }

  /** The log in which a person sees this line of the open chat. @param {number} id */
  holding(id) {
    const { threads } = this.store;
    const log = this.store.logs.shown;
    return threads.log?.find(id) && !log?.find(id) ? threads.log : log;
  }

  /** Makes room for the lines of a chat. @param {string} name */
  open(name) {
    // Older lines are fetched when they are looked for.
    const isFar = Number(this.store.chats.get(name)?.unread) > GAP;
    const log = (!isFar && this.get(name)) || new Log(name);
    this.all.delete(name);
    this.all.set(name, log);
    if (this.all.size > LOGS_MAX) this.all.delete([...this.all.keys()].find((other) => other !== this.store.chats.open) ?? '');
  }

  /** The open chat is left. */
  close() {
    this.window = this.sought = undefined;
    this.store.threads.close();
    this.store.logs.shown?.trim(KEPT);
  }

  /** The account cannot read this chat any more. @param {string} name */
  drop(name) {
    this.all.delete(name);
    this.unchecked.delete(name);
    save(this.store.keep, name);
  }

  /** A message was pushed or sent. @param {string} name @param {Item} line */
  add(name, line) {
    const { store } = this;
    const original = this.get(name)?.about.get(line.id)?.original;
    if (original && name === store.chats.open) store.threads.onReply(original);
    // A new message has no replies yet.
    else if (name === store.chats.open && this.get(name)?.from && !this.get(name)?.asked) store.threads.counted.add(line.id);
    for (const log of this.list(name)) {
      if (!log.asked && log.about.size > log.lines.length + 2 * SHOWN_MAX) log.prune(line.id - 1);
      if (line.isFolded && !log.root) {
        log.fold([line]);
        continue;
      }
      log.offer(line);
      if (log.asked && log.overtaking.push(line) > SHOWN_MAX) {
        log.overtaking = [];
        this.checkNext(name);
      }
      if (log === this.get(name) && log !== store.logs.shown) log.trim(KEPT);
      if (original && log.find(line.id)) this.fetchOriginals(log, [line]);
    }
  }

  /** These messages have a new text, or are erased: wherever the page has them. @param {number[]} ids @param {string} [text] */
  amend(ids, text) {
    if (!text) this.erased = [...this.erased, ...ids].slice(-ERASED_MAX);
    if (!text) this.store.threads.recount();
    this.list().forEach((log) => log.amend(ids, text));
    amend(this.store.keep, ids, text);
    this.store.notify('onAmended', ids, text);
    this.store.activity.amend(ids, text);
    this.store.quotes.amend(ids, text);
  }

  /**
   * Events may have been missed. The open chat is fetched again at once, and the others one by one.
   * @param {boolean} isAtLogin whether a login has just been answered. What is being fetched then is read after it, and so is up to date.
   */
  check(isAtLogin = false) {
    const { keep } = this.store;
    const { now } = this.store.session;
    const { open } = this.store.chats;
    for (const name of [...this.all.keys(), ...Object.keys(saved(keep))]) this.unchecked.add(name);
    for (const log of this.list()) {
      log.originals.clear();
      log.folded = [];
    }
    this.store.threads.recount();
    this.checkedAt ||= now;
    this.unchecked.delete(open);
    for (const log of this.list(open)) if (!isAtLogin || !log.asked) this.reload(log);
  }

  /** @param {string} name */
  checkNext(name) {
    this.unchecked = new Set([name, ...this.unchecked]);
  }

  tick() {
    const [name] = this.unchecked;
    if (!name || this.list(name).some((log) => log.asked) || this.store.session.now - this.checkedAt < CHECK_EVERY) return;
    this.checkedAt = this.store.session.now;
    if (name !== this.store.chats.open) this.open(name);
    this.refresh(name);
  }

  /** No answer comes to what was asked. */
  down() {
    for (const log of this.list()) {
      log.originals.forEach((line, id) => line === undefined && log.originals.delete(id));
      Object.assign(log, { asked: 0, events: [], overtaking: [] });
    }
  }

  /** Fetches what is new in a chat, and finds out what was erased. @param {string} name */
  refresh(name) {
    this.unchecked.delete(name);
    for (const log of this.list(name)) this.reload(log);
  }

  /** Fetches the first lines of a log, or its range again. @param {Log} log */
  reload(log) {
    // With two answers about the same lines on their way, it is not known which one an event has overtaken.
    if (log.asked) this.checkNext(log.chat);
    if (log.from !== undefined) this.fetchAgain(log, log.from, log.lines.length + GAP);
    else if (log.anchor === undefined) this.fetchNewest(log);
    else this.fetchAround(log, log.anchor);
  }

  /** @param {Log} log */
  fetchNewest(log) {
    const known = log.newest;
    const unread = (log === this.store.logs.shown && this.store.chats.get(log.chat)?.unread) || 0;
    const count = unread > KEPT ? PAGE : Math.max(PAGE, unread + 20);
    this.fetchPage(log, '', count, (lines, next) => {
      log.startAt(next);
      // Lines from the storage may have been added since this was asked.
      log.fill(lines, 0, Math.max(known, log.restored, lines.at(-1)?.id ?? 0));
    });
  }

  /** Fetches the lines on both sides of an id, in one round trip. @param {Log} log @param {number} id */
  fetchAround(log, id) {
    /** Where the older and the newer lines continue. A request that is repeated is answered late. @type {number[]} */
    const ends = [];
    const finish = () => {
      if (ends[0] === undefined || ends[1] === undefined) return;
      log.startAt(ends[0]);
      log.to = ends[1] || Infinity;
      log.fill([], log.to + 1, Infinity);
    };
    this.fetchPage(log, id + 1, PAGE, (lines, next) => {
      log.fill(lines, 0, id);
      ends[0] = next;
      finish();
    });
    this.fetchPage(log, `>${id}`, PAGE, (lines, next) => {
      log.fill(lines, id + 1, Infinity);
      ends[1] = next;
      finish();
    });
  }

  /** Fetches a log from an id to its end. After about `most` lines, the log ends there. @param {Log} log @param {number} from @param {number} most */
  fetchAgain(log, from, most) {
    const known = log.newest;
    const count = Math.min(log.root ? THREAD_PAGE_MAX : GAP, log.isLive ? Infinity : log.lines.length + 1);
    this.fetchPage(log, `>${from - 1}`, count, (lines, next) => {
      log.fill(
        lines.filter(({ id }) => id <= log.to),
        from,
        next || known,
      );
      if (!next || next >= log.to) return;
      if (most > count) return this.fetchAgain(log, next + 1, most - count);
      log.to = next;
      log.fill([], next + 1, Infinity);
      if (log !== this.get(log.chat)) return;
      // Too much was missed. Whoever reads these lines keeps them as the window.
      if (log === this.store.logs.shown) this.setWindow(log);
      const newest = new Log(log.chat);
      this.all.set(log.chat, newest);
      this.fetchNewest(newest);
    });
  }

  /** Fetches what was said before the oldest line. */
  older(log = this.store.logs.shown) {
    if (!this.store.session.isLoggedIn || !log?.from || log.isWhole || log.asked) return;
    const { from } = log;
    this.fetchPage(log, from, PAGE, (lines, next) => {
      // An earlier answer has moved the beginning: these lines would leave a gap.
      if (log.from !== from) return;
      log.startAt(next);
      lines.forEach((line) => log.add(line));
    });
  }

  /** Fetches what was said after the newest line. */
  newer(log = this.store.logs.shown) {
    if (!this.store.session.isLoggedIn || !log?.from || log.isLive || log.asked) return;
    const { to } = log;
    this.fetchPage(log, `>${to}`, PAGE, (lines, next) => {
      if (log.to !== to) return;
      log.to = next || Infinity;
      lines.forEach((line) => log.add(line));
    });
  }

  /** @param {Log} [log] */
  setWindow(log) {
    this.window = log;
    this.store.threads.recount();
    if (this.store.logs.shown) this.fetchOriginals(this.store.logs.shown);
  }

  /** Makes the open chat show the lines around an id, and returns whether it does yet. @param {number} [id] */
  reach(id) {
    const { isLoggedIn } = this.store.session;
    const { open } = this.store.chats;
    if (id === undefined) return false;
    const newest = this.get(open);
    const log = [this.window, newest, this.sought].find((one) => one?.covers(id));
    if (!log) {
      if (!isLoggedIn || this.sought?.anchor === id || id === Infinity) return false;
      this.sought = new Log(open, id);
      this.reload(this.sought);
      return false;
    }
    // An answer that is still to come may bring it.
    if (log.newest < id && (log.asked || !isLoggedIn)) return false;
    this.sought = undefined;
    if (log !== this.store.logs.shown) this.setWindow(log === newest ? undefined : log);
    return true;
  }

  /** Like `reach`, for the first unread line. The newest lines come first, because they usually include it. */
  reachUnread() {
    const { chats, marks } = this.store;
    const { open } = this.store.chats;
    const isFar = Number(chats.get(open)?.unread) > KEPT;
    return (isFar || !this.get(open)?.asked) && this.reach(marks.mark);
  }

  /** Whether the first unread line is not older than a log, if there is one. */
  isReached = (/** @type {Log} */ log) => log.isWhole || !(Number(log.from) > Number(this.store.marks.mark));

  /**
   * Fetches one page of a chat or thread. `done` gets the position of the next page in the same direction, or 0 at the end.
   * @param {Log} log @param {string | number} position @param {number} count @param {(lines: Line[], next: number) => void} done
   */
  fetchPage(log, position, count, done) {
    const { store } = this;
    const name = log.chat;
    log.asked++;
    const op = log.root ? 'thread' : store.threads.folds(name) ? 'toplevel' : 'history';
    store.session.ask(
      [op, log.root || name, position, count],
      ({ data, code, fields = [] }) => {
        log.asked = Math.max(0, log.asked - 1);
        if (!this.list(name).includes(log)) return;
        if (code === 'NOT_A_MEMBER') store.chats.stayOutside(name);
        if (code === 'NO_SUCH_ROOM') store.chats.gone(name, name === store.chats.open ? sentence(code) : '');
        if (code) return log.root && store.threads.onRefused(log);
        const lines = data.map(message);
        if (!log.renew(lines)) this.checkNext(name);
        if (log.root) {
          log.root = Number(fields[2]);
          store.threads.problem = '';
          done(lines, Number(fields[4]));
        } else if (op === 'toplevel') {
          done(lines, Number(fields[3]));
        } else {
          done(lines, lines.length < count ? 0 : lines[`${position}`.startsWith('>') ? count - 1 : 0].id);
        }
        const newest = lines.at(-1)?.id ?? 0;
        for (const line of log.overtaking) if (line.id > newest && !log.find(line.id)) log.offer(line);
        log.amend(this.erased);
        store.chats.newest = Math.max(store.chats.newest, log.newest);
        if (log.asked) return;
        log.overtaking = [];
        if (log === this.get(name) && !this.unchecked.has(name)) save(store.keep, name, copyOf(log));
        this.fetchOriginals(log);
      },
      { fills: log },
    );
  }

  /**
   * Forgets the lines of a long log that are far from the one in view, unless some are being fetched. At its end,
   * where messages arrive, that happens sooner, since each draw reads all lines.
   * @param {Log} log @param {number} [inView]
   */
  shorten(log, inView = Infinity) {
    if (log.lines.length <= (inView === Infinity ? SIDE + PAGE : SHOWN_MAX) || log.asked || !log.from) return;
    const at = log.lines.findLastIndex(({ id }) => id <= inView);
    if (log === this.get(log.chat) && at + SIDE < log.lines.length) {
      const window = log.copy();
      log.trim(KEPT);
      this.setWindow(window);
      log = window;
    }
    log.crop(at - SIDE, at + SIDE);
    log.prune(this.store.chats.newest);
    this.fetchOriginals(log);
  }

  /** Fetches the originals of replies that are older than the lines of a log, if it is shown. @param {Log} log */
  fetchOriginals(log, lines = log.lines) {
    const { store } = this;
    if (!store.session.isLoggedIn || (log !== store.logs.shown && log !== store.threads.log)) return;
    for (const { id } of lines) {
      const original = log.about.get(id)?.original;
      if (!original || !log.from || log.originals.has(original) || !log.mayLack(id)) continue;
      log.originals.set(original, undefined);
      store.session.ask(['history', log.chat, original + 1, 1], ({ data }) => {
        const line = data.map(message).find((found) => found.id === original && !this.erased.includes(original));
        log.originals.set(original, line ?? null);
      });
    }
  }

  /** Stores the newest lines of the open chat, or shows them without a majority. */
  remember() {
    const { store } = this;
    const log = this.get(store.chats.open);
    if (!log || store.keep.get('name') !== store.me) return;
    if (store.session.isServed) {
      // Only what is up to date: another tab may have removed an erased line from the storage.
      if (!log.from || log.asked || this.unchecked.has(store.chats.open)) return;
      const lines = copyOf(log);
      const stored = JSON.stringify([store.chats.open, lines]);
      if (stored !== this.stored) save(store.keep, store.chats.open, lines, true);
      this.stored = stored;
      return;
    }
    const lines = log.from || log.unfolded.length ? [] : restore(store.keep, store.chats.open);
    if (!lines.length) return;
    log.lines = lines.filter(({ original }) => !original);
    log.folded = lines.filter(({ original }) => original);
    for (const { id, original } of log.folded) log.know(id).original = original;
    log.restored = log.newest;
    store.chats.newest = Math.max(store.chats.newest, log.newest);
    store.changed();
  }
}
