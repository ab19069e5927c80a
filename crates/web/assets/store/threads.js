// @ts-check
// The open thread, and a summary of each other one. A thread is a message, its *root*, with all replies below it. In a room, a reply is
// *folded*: it is shown only in its thread, unless it was broadcast. Pure.

import { LIMITS } from './action-limits.js';
import { KEPT, Log } from './log.js';

/** @import { Reply } from '../connection/wire.js' */
/** @import { ActionKind } from './action-types.js' */
/** @import { Item } from './item-types.js' */
/** @import { Store } from './store.js' */

/**
 * `newest` and `time` are those of the last reply, and `names` begins with its sender.
 * @typedef {{ replies: number, newest: number, time: number, names: string[], isFollowing?: boolean }} ThreadSummary
 */

/** The most ids that the request `threads` takes. */
const IDS_MAX = 100;
/** With more summaries, those that no log needs are forgotten when a chat is opened. */
const SUMMARIES_MAX = 5000;
/** So many threads are kept after they were opened. */
const RECENT_MAX = 20;

export class Threads {
  /** The messages of the open thread, which belongs to the open chat. @type {Log | undefined} */
  log;
  /** The live logs of the threads that were opened last, by their roots, the last one at the end. @type {Map<number, Log>} */
  recent = new Map();
  /** Why the open thread cannot be fetched. */
  problem = '';
  /** By the roots of their threads. @type {Map<number, ThreadSummary>} */
  summaries = new Map();
  /** The newest reply that this tab has shown of each thread. @type {Map<number, number>} */
  shown = new Map();
  /** The last message of which an event has said that it is a reply, and none that it is a broadcast. */
  lastReply = 0;
  /** The messages whose summary is up to date, or is being fetched. @type {Set<number>} */
  counted = new Set();
  /** Messages that have new replies, and may themselves be replies. @type {Set<number>} */
  answered = new Set();
  isCounting = false;

  /** @type {Record<string, ActionKind>} */
  kinds = {
    follow: {
      limit: LIMITS.day,
      describe: ({ isOn }) => (isOn ? 'Follow a thread' : 'Unfollow a thread'),
      refusals: { TOO_MANY: 'This thread cannot have more followers.' },
      toRequest: ({ isOn, target = 0 }) => [isOn ? 'follow' : 'unfollow', target],
      onDone: ({ target = 0 }) => this.counted.delete(target),
    },
  };

  /** @param {Pick<Store, 'activity' | 'chats' | 'copy' | 'logs' | 'marks' | 'me' | 'outbox' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** Whether the replies in a chat stay in their threads. @param {string} chat */
  folds = (chat) => chat.startsWith('#');

  /** The events about a message come directly before it. @param {string[]} event */
  onEvent([, , , what, , value]) {
    if (what === 'replied') this.lastReply = parseInt(value);
    if (what === 'broadcast') this.lastReply = 0;
  }

  /** Opens the thread that contains a message of the open chat, at that message or else at its end. @param {number} id */
  open(id, isAtEnd = false) {
    const { store } = this;
    this.close();
    this.counted.delete(id);
    const { open } = store.chats;
    const root = this.#findKnownRoot(id) ?? id;
    const known = this.recent.get(root);
    const fits = known?.from && known.chat === open && known.isLive && (isAtEnd || known.covers(id) || !store.session.isServed);
    this.log = fits ? known : new Log(open, isAtEnd ? undefined : id, root);
    this.problem = '';
    if (fits) this.remember(known);
    else if (!store.session.isServed) this.copyFromChat(this.log);
    store.logs.refresh();
  }

  /** Returns the root of a message of the open chat, if a log tells that it has one. @param {number} id */
  #findKnownRoot(id) {
    const logs = this.store.logs.list(this.store.chats.open);
    const root = logs.find((log) => log.root && log.from && log.find(id))?.root ?? Math.min(id, ...logs.map((log) => log.findRoot(id)));
    return root === id ? undefined : root;
  }

  /** A thread has been opened. If its log does not reach its end, the upkeep fetches another. @param {Log} log */
  remember(log) {
    const { chat, root } = log;
    const known = [log, this.recent.get(root)].find((one) => one?.isLive) ?? new Log(chat, undefined, root);
    this.#keep(Object.assign(known, { openedAt: Date.now(), isSaved: false }));
  }

  /** Takes a log of the stored copy. @param {Log} log */
  adopt(log) {
    this.#keep(log);
    const shown = this.log;
    if (shown && !shown.from && !shown.asked && shown.chat === log.chat && (shown.root === log.root || log.find(shown.root)))
      this.log = log;
  }

  /** @param {Log} log */
  #keep(log) {
    this.recent.delete(log.root);
    const all = [...this.recent.values(), log].sort((a, b) => a.openedAt - b.openedAt);
    this.recent = new Map(all.map((one) => [one.root, one]));
    for (const old of all.slice(0, -RECENT_MAX)) this.forget(old);
  }

  /** @param {Log} log */
  forget(log) {
    this.recent.delete(log.root);
    this.store.copy.remove(log);
  }

  close() {
    const { log } = this;
    const chat = log?.isChecked && !log.isInDoubt && this.folds(log.chat) && this.store.logs.get(log.chat);
    if (chat) chat.fold(log.lines.filter(({ id }) => id !== log.root));
    this.log = undefined;
    if (log && this.recent.get(log.root) === log) {
      log.trim(KEPT);
      if (!log.isLive) this.remember(log);
    }
  }

  /** Another chat is open. */
  onChatOpened() {
    this.recount();
    if (this.summaries.size <= SUMMARIES_MAX) return;
    const needed = new Set(this.store.logs.list().flatMap(({ lines }) => lines.map(({ id }) => id)));
    this.summaries = new Map([...this.summaries].filter(([root, { replies }]) => replies && needed.has(root)));
  }

  /** Finds the root of a message that the open chat does not show, or 0 if it is in no thread. @param {number} id @param {(root: number) => void} done */
  findRoot(id, done) {
    const { store } = this;
    const { open } = store.chats;
    if (!this.folds(open) || !store.session.isServed) return done(this.folds(open) ? (this.#findKnownRoot(id) ?? 0) : 0);
    store.session.ask(['threads', id], ({ data }) => open === store.chats.open && done(Number(data[0]?.[1] ?? 0)));
  }

  /** Up to where the replies of a thread in the open chat do not look new. @param {number} root */
  readUpTo(root) {
    return Math.max(this.store.marks.visit.readBefore ?? Infinity, this.shown.get(root) ?? 0);
  }

  /** Finds a thread's first new reply, if it has one. @param {number} root @param {boolean | undefined} isUnread @param {(id?: number) => void} done */
  findFirstNew(root, isUnread, done) {
    const { store } = this;
    const { visit } = store.marks;
    const [item] = store.activity.inThread(root);
    if (item || !isUnread || !store.session.isServed) return done(item);
    store.session.ask(
      ['thread', root, `>${this.readUpTo(root)}`, 1],
      ({ data }) => visit === store.marks.visit && done(Number(data[0]?.[1]) || undefined),
      { isOnce: true },
    );
  }

  /** @param {number} root @param {boolean} follows */
  setFollowing(root, follows) {
    this.store.outbox.add({ kind: 'follow', chat: this.store.chats.open, target: root, isOn: follows });
  }

  /** Fills a thread with what the chat has of it, while no replica can send it. @param {Log} log */
  copyFromChat(log) {
    const chat = this.store.logs.shown ?? new Log();
    const root = chat.originals.get(log.root);
    log.about = structuredClone(chat.about);
    for (const line of [...(root ? [root] : []), ...chat.unfolded]) log.offer(line);
  }

  /** The request `thread` was refused. @param {Log} log */
  onRefused(log) {
    this.forget(log);
    if (log === this.log) this.problem = 'This thread does not exist any more.';
  }

  /** The message to which the thread's field replies. Only a message that still exists can be replied to. */
  get target() {
    const { log } = this;
    if (!log) return undefined;
    const isRootGone = log.isWhole ? !log.find(log.root) : log.originals.get(log.root) === null;
    return (isRootGone && log.lines[0]?.id) || log.root;
  }

  /** A message of the open chat has a new reply. @param {number} original */
  onReply(original) {
    if (this.answered.size >= IDS_MAX) this.recount();
    else this.answered.add(original);
  }

  /** If an erased message had replies, one of those takes its place in the room. @param {string} chat @param {number[]} ids */
  onErased(chat, ids) {
    const hadNone = (/** @type {number} */ id) =>
      this.counted.has(id) && !this.isCounting && !this.answered.size && !this.summaries.get(id)?.replies;
    if (this.folds(chat) && this.store.logs.get(chat) && !ids.every(hadNone)) this.store.logs.checkNext(chat);
  }

  /** Any count may have changed. */
  recount() {
    this.counted.clear();
    this.answered.clear();
  }

  /** Adds to the rows of the open chat what is known about their threads. @param {Log} log @param {Item[]} rows */
  annotate(log, rows) {
    const { activity, me } = this.store;
    const folds = this.folds(log.chat);
    // Such a log has all replies to its lines.
    if (log.isLive && !folds) return;
    const roots = this.log ? [this.log.root] : [];
    const placed = new Set();
    for (const row of rows) {
      // The first reply whose original is gone stands for its thread. Later ones are in the room because they were broadcast.
      const root = row.original ? folds && row.quoted === null && row.original : row.text && row.id;
      if (!root || placed.has(root)) continue;
      placed.add(root);
      roots.push(root);
      const summary = this.summaries.get(root);
      if (!summary) continue;
      row.replies = summary.replies || undefined;
      if (!folds || !row.replies) continue;
      const isUnread = summary.names[0] !== me && summary.newest > this.readUpTo(root) && !activity.seen.has(summary.newest);
      row.summary = { root, names: summary.names, time: summary.time, unseen: activity.inThread(root).length, isUnread };
    }
    this.fetchSummaries(roots, folds);
  }

  /** Fetches those summaries that are missing or out of date. @param {number[]} roots @param {boolean} withDetails */
  fetchSummaries(roots, withDetails) {
    if (!this.store.session.isLoggedIn || this.isCounting) return;
    this.counted = new Set(roots.filter((id) => this.counted.has(id)));
    const ids = [...this.answered, ...roots.filter((id) => !this.counted.has(id)).reverse()].slice(0, IDS_MAX);
    if (!ids.length) return;
    this.answered.clear();
    for (const id of ids) this.counted.add(id);
    this.isCounting = true;
    this.#ask(this.store.chats.open, ids, withDetails, () => (this.isCounting = false));
  }

  /**
   * Brings the summaries of a stored chat up to date. Most messages have no replies, so only the others get their details.
   * @param {Log} log
   */
  countReplies(log) {
    const ids = [...log.uncounted].slice(0, IDS_MAX);
    for (const id of ids) log.uncounted.delete(id);
    const lost = () => ids.forEach((id) => log.uncounted.add(id));
    /** @param {Reply} reply */
    const onReply = ({ code, data }) => {
      const roots = data.map(([, root]) => Number(root));
      log.isSaved = false;
      for (const id of code ? [] : ids) if (!roots.includes(id) && this.summaries.get(id)?.replies) this.summaries.delete(id);
      if (roots.length) this.#ask(log.chat, roots, true, (isLost) => isLost && lost());
    };
    this.store.session.ask(['threads', ids.join(',')], onReply, { lost });
  }

  /** @param {string} chat @param {number[]} ids @param {boolean} withDetails @param {(isLost: boolean) => void} onEnd */
  #ask(chat, ids, withDetails, onEnd) {
    /** @param {Reply} reply */
    const onReply = ({ code, data }) => {
      onEnd(false);
      if (code) return;
      for (const id of ids) this.summaries.delete(id);
      for (const [word, root, ...fields] of data) {
        if (word === 'thread') this.summaries.set(Number(root), { replies: Number(fields[0]), newest: 0, time: 0, names: [] });
        if (word !== 'thread_details') continue;
        const [state, newest, time, names] = fields;
        const details = {
          isFollowing: state === 'following',
          newest: Number(newest),
          time: Date.parse(time) || 0,
          names: names.split(' ').filter(Boolean),
        };
        Object.assign(this.summaries.get(Number(root)) ?? {}, details);
      }
      this.store.copy.touch(chat);
    };
    this.store.session.ask(['threads', ids.join(','), ...(withDetails ? ['details'] : [])], onReply, { lost: () => onEnd(true) });
  }
}
