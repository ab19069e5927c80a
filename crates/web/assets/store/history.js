// @ts-check
// The logs of the chats. Pure.
//
// Each chat has a live log of its newest lines. While a person reads far back, the open chat shows a second log, the *window*, which
// grows in both directions. The open thread and the recent ones have further logs. All of them follow messages, edits and reactions, and
// none grows without limit.

import { KEPT, Log } from './log.js';
import { PAGE, Paging } from './paging.js';

/** @import { Item } from './item-types.js' */
/** @import { Store } from './store.js' */

/** A log with more lines keeps only so many on each side of the one in view. */
const SHOWN_MAX = 1000;
const SIDE = 350;
/** So many erased messages are remembered. */
const ERASED_MAX = 2000;

export class Logs {
  /** The live logs, by their chats. @type {Map<string, Log>} */
  all = new Map();
  /** @type {Log | undefined} */
  window;
  /** The next window, until its first lines are there. @type {Log | undefined} */
  sought;
  /** Their ids. @type {number[]} */
  erased = [];
  #store;
  #paging;

  /** @param {Pick<Store, 'activity' | 'changed' | 'chats' | 'copy' | 'logs' | 'marks' | 'notify' | 'people' | 'quotes' | 'session' | 'threads' | 'versions'>} store */
  constructor(store) {
    this.#store = store;
    this.#paging = new Paging(store);
  }

  get = (/** @type {string} */ name) => this.all.get(name);

  /** The log that the open chat shows. @returns {Log | undefined} */
  get shown() {
    return this.window ?? this.get(this.#store.chats.open);
  }

  /** @param {Log} log */
  isShown(log) {
    return log === this.shown || log === this.#store.threads.log;
  }

  /** The logs of one chat, or of all. @param {string} [name] @returns {Log[]} */
  list(name) {
    const { log: thread, recent } = this.#store.threads;
    const live = name === undefined ? this.all.values() : [this.get(name)];
    const logs = new Set([...live, this.window, this.sought, thread, ...recent.values()]);
    return /** @type {Log[]} */ ([...logs].filter((log) => log && (name === undefined || log.chat === name)));
  }

  /** The logs that belong in the stored copy. @returns {Log[]} */
  listStorable() {
    return [...this.all.values(), ...this.#store.threads.recent.values()].filter((log) => log.isLive);
  }

  /** The log in which a person sees this line of the open chat. @param {number} id */
  holding(id) {
    const thread = this.#store.threads.log;
    return thread?.find(id) && !this.shown?.find(id) ? thread : this.shown;
  }

  /** Returns the live log of a chat, which may be new. @param {string} name */
  open(name) {
    const log = this.get(name) ?? new Log(name);
    this.all.set(name, log);
    return log;
  }

  /** Takes a log of the stored copy, unless the cluster has been faster. Returns whether it has. @param {Log} log */
  adopt(log) {
    const { chats, threads } = this.#store;
    if ((log.root ? threads.recent.get(log.root) : this.get(log.chat))?.from) return false;
    log.amend(this.erased);
    if (log.root) threads.adopt(log);
    else this.all.set(log.chat, log);
    chats.newest = Math.max(chats.newest, log.newest);
    if (this.isShown(log)) this.refresh();
    return true;
  }

  /** The open chat is left. */
  close() {
    this.window = this.sought = undefined;
    this.#store.threads.close();
    this.shown?.trim(KEPT);
  }

  /** Forgets a log, unless the open chat needs it. @param {Log} log */
  release(log) {
    if (log.root) this.#store.threads.recent.delete(log.root);
    else if (log.chat !== this.#store.chats.open) this.all.delete(log.chat);
  }

  /** A log could not be checked in time, and loses its texts. @param {Log} log */
  abandon(log) {
    const { chats, copy, threads } = this.#store;
    copy.remove(log);
    log.isSaved = true;
    if (log.root) threads.recent.set(log.root, Object.assign(new Log(log.chat, undefined, log.root), { openedAt: log.openedAt }));
    else if (log.chat !== chats.open) this.all.delete(log.chat);
  }

  /** The account cannot read this chat any more. @param {string} name */
  drop(name) {
    const { copy, threads } = this.#store;
    this.all.delete(name);
    copy.remove({ chat: name, root: 0 });
    for (const log of threads.recent.values()) if (log.chat === name) threads.forget(log);
  }

  /** A message was pushed, or has been sent from here. @param {string} name @param {Item} line */
  add(name, line, isPushed = false) {
    const { chats, threads } = this.#store;
    const live = this.get(name);
    const original = live?.about.get(line.id)?.original;
    if (original && name === chats.open) threads.onReply(original);
    // A new message has no replies yet.
    else if (name === chats.open && live?.from && !live.asked) threads.counted.add(line.id);
    if (original && threads.folds(name) && live.uncounted.size < SHOWN_MAX) live.uncounted.add(original);
    for (const log of this.list(name)) this.#addTo(log, line, isPushed);
  }

  /** @param {Log} log @param {Item} line @param {boolean} isPushed */
  #addTo(log, line, isPushed) {
    const original = log.about.get(line.id)?.original ?? 0;
    // Only the server knows whether the original is in the part of the thread that is not loaded.
    if (log.root && log.isLive && original > log.root && original < Number(log.from)) log.lacks ||= 'newer';
    if (isPushed && log.isChecked && log.lacks !== 'newer') log.upTo = Math.max(log.upTo, line.id);
    log.isSaved = false;
    if (!log.asked && log.about.size > log.lines.length + 2 * SHOWN_MAX) log.prune(line.id - 1);
    if (line.isFolded && !log.root) return log.fold([line]);
    log.offer(line);
    if (log.asked && log.overtaking.push(line) > SHOWN_MAX) {
      log.overtaking = [];
      log.doubt(true);
    }
    if (log.isLive && !this.isShown(log)) log.trim(KEPT);
    if (original && log.find(line.id)) this.#paging.fetchOriginals(log, [line]);
  }

  /** These messages have a new text, or are erased: wherever the page has them. @param {number[]} ids @param {string} [text] */
  amend(ids, text) {
    const { activity, copy, notify, quotes, threads } = this.#store;
    if (!text) this.erased = [...this.erased, ...ids].slice(-ERASED_MAX);
    if (!text) threads.recount();
    const amended = this.list().filter((log) => log.amend(ids, text));
    notify('onAmended', ids, text);
    activity.amend(ids, text);
    quotes.amend(ids, text);
    for (const log of amended) log.isSaved = false;
    copy.onAmended(ids, text);
  }

  /** Events may have been missed. The open chat is checked at once, and the others by the upkeep. */
  check() {
    for (const log of this.list()) log.doubt();
    this.#store.threads.recount();
    this.refresh();
  }

  /** The logs of a chat may be wrong, although no event was missed. @param {string} name */
  checkNext(name) {
    for (const log of this.list(name)) log.doubt(true);
  }

  /** No answer comes to what was asked. */
  down() {
    this.#store.threads.recount();
    for (const log of this.list()) {
      log.originals.forEach((line, id) => line === undefined && log.originals.delete(id));
      Object.assign(log, { asked: 0, events: [], overtaking: [] });
      log.doubt();
    }
  }

  /** Checks the logs that the open chat shows, unless that has been done on this connection. */
  refresh() {
    const { chats, session, threads, versions } = this.#store;
    // Reads may follow a login without waiting for its answer.
    if (!session.isLoggedIn && !session.flights.some(({ fields }) => fields[0] === 'login')) return;
    const shown = this.list(chats.open).filter((log) => !log.root || log === threads.log);
    const due = shown.filter((log) => !log.asked && (!log.isChecked || log.lacks === 'newer'));
    if (due.length && versions.isSupported) versions.fetch([chats.open]);
    for (const log of shown) {
      if (due.includes(log)) this.fetch(log);
      else if (!log.asked) this.#paging.fetchOriginals(log);
    }
  }

  /** Brings a log up to date. @param {Log} log */
  fetch(log) {
    this.#paging.fetchRound(log);
  }

  /** All lines of a log have been fetched, because they were new to this page or may have changed. @param {Log} log */
  onFetchedAgain(log) {
    if (log.chat === this.#store.chats.open) this.#store.threads.recount();
    this.#store.notify('onLogFetched', log);
  }

  /** Too much was missed for a log to reach the end of its chat. Whoever reads its lines keeps them as the window. @param {Log} log */
  onLeftBehind(log) {
    if (log !== this.get(log.chat)) return;
    if (log === this.shown) this.setWindow(log);
    this.all.delete(log.chat);
    this.fetch(this.open(log.chat));
  }

  /** Fetches what was said before the oldest line. */
  older(log = this.shown, count = PAGE) {
    if (!this.#store.session.isLoggedIn || !log?.from || log.isWhole || log.asked) return;
    const { from } = log;
    this.#paging.fetchPage(log, from, count, (lines, next) => {
      // An earlier answer has moved the beginning: these lines would leave a gap.
      if (log.from !== from) return;
      const isKept = !log.root && this.#store.threads.folds(log.chat) && log.isLive && log.messages.length < KEPT;
      log.startAt(next);
      for (const line of lines) {
        log.add(line);
        if (isKept) log.uncounted.add(line.id);
      }
      this.#store.people.meet(lines.map((line) => line.from));
    });
  }

  /** Fetches what was said after the newest line. */
  newer(log = this.shown) {
    if (!this.#store.session.isLoggedIn || !log?.from || log.isLive || log.asked) return;
    const { to } = log;
    this.#paging.fetchPage(log, `>${to}`, PAGE, (lines, next) => {
      if (log.to !== to) return;
      log.to = next || Infinity;
      lines.forEach((line) => log.add(line));
    });
  }

  /** @param {Log} [log] */
  setWindow(log) {
    this.window = log;
    this.#store.threads.recount();
    if (this.shown) this.#paging.fetchOriginals(this.shown);
  }

  /** Makes the open chat show the lines around an id, and returns whether it does yet. @param {number} [id] */
  reach(id) {
    const { chats, session } = this.#store;
    if (id === undefined) return false;
    const newest = this.get(chats.open);
    const log = [this.window, newest, this.sought].find((one) => one?.covers(id));
    if (!log) {
      if (!session.isLoggedIn || this.sought?.anchor === id || id === Infinity) return false;
      this.sought = new Log(chats.open, id);
      this.fetch(this.sought);
      return false;
    }
    // An answer that is still to come may bring it.
    if (id > log.upTo && !log.find(id) && (log.asked || !log.isChecked)) return false;
    this.sought = undefined;
    if (log !== this.shown) this.setWindow(log === newest ? undefined : log);
    return true;
  }

  /** Like `reach`, for the first unread line. The newest lines come first, because they usually include it. */
  reachUnread() {
    const { chats, marks } = this.#store;
    const log = this.get(chats.open);
    const isFar = Number(chats.get(chats.open)?.unread) > KEPT;
    return (isFar || !log?.asked || log.covers(Number(marks.mark))) && this.reach(marks.mark);
  }

  /** Whether the first unread line is not older than a log, if there is one. */
  isReached = (/** @type {Log} */ log) => log.isWhole || !(Number(log.from) > Number(this.#store.marks.mark));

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
    log.prune(this.#store.chats.newest);
    this.#paging.fetchOriginals(log);
  }
}
