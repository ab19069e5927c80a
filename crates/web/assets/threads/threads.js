// @ts-check
// The open thread, and the numbers of replies to old messages. A thread is a message, its *root*, with all replies below it. Pure.

import { Log } from '../store/log.js';

/** The most ids that the request `threads` takes. */
const IDS_MAX = 100;

export class Threads {
  /** The messages of the open thread, which belongs to the open chat. @type {Log | undefined} */
  log;
  /** Why the open thread cannot be fetched. */
  problem = '';
  /** The messages whose count in `Log.replyCounts` is up to date, or is being fetched. @type {Set<number>} */
  counted = new Set();
  /** Messages that have new replies, and may themselves be replies. @type {Set<number>} */
  answered = new Set();
  isCounting = false;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** Opens the thread that contains a message of the open chat, at that message or else at its end. @param {number} id */
  open(id, isAtEnd = false) {
    const { talk } = this;
    this.log = new Log(talk.open, isAtEnd ? undefined : id, talk.log?.findRoot(id) ?? id);
    this.problem = '';
    if (!talk.isIn || !talk.hasQuorum) this.copyFromChat(this.log);
    if (talk.isIn) talk.logs.reload(this.log);
  }

  close() {
    this.log = undefined;
  }

  /** Fills a thread with what the chat has of it, while no replica can send it. @param {Log} log */
  copyFromChat(log) {
    const chat = this.talk.log ?? new Log();
    const root = chat.originals.get(log.root);
    log.about = structuredClone(chat.about);
    for (const line of [...(root ? [root] : []), ...chat.lines]) log.offer(line);
  }

  /** The request `thread` was refused. @param {Log} log @param {string} code */
  onRefused(log, code) {
    log.lines = [];
    log.startAt(0);
    log.to = Infinity;
    this.problem = 'This thread does not exist any more.';
    if (code !== 'BAD_REQUEST') return;
    this.copyFromChat(log);
    const chat = this.talk.log;
    this.problem = chat?.isLive && chat.covers(log.root) ? '' : 'Replies may be missing here until the server is upgraded.';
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
    const { talk, log } = this;
    if (talk.log?.isLive || this.answered.size >= IDS_MAX) this.recount();
    else if (original >= Number(talk.log?.from)) this.answered.add(original);
    // Only the server knows whether the original is in the part of the thread that is not loaded.
    if (log?.isLive && original > log.root && original < Number(log.from)) talk.logs.checkNext(log.chat);
  }

  /** Any count may have changed. */
  recount() {
    this.counted.clear();
    this.answered.clear();
  }

  /** Fetches the counts that these rows lack. A live log needs none, because it has all replies to its lines. @param {Log} log @param {Item[]} rows */
  fetchCounts(log, rows) {
    if (log.isLive || !this.talk.isIn || this.isCounting) return;
    const roots = rows.filter(({ text, original }) => text && !original).map(({ id }) => id);
    this.counted = new Set(roots.filter((id) => this.counted.has(id)));
    const ids = [...this.answered, ...roots.filter((id) => !this.counted.has(id))].slice(0, IDS_MAX);
    if (!ids.length) return;
    this.answered.clear();
    for (const id of ids) this.counted.add(id);
    this.isCounting = true;
    this.talk.ask(['threads', ids.join(',')], ({ code, data }) => {
      this.isCounting = false;
      // With a replica of an earlier release, the replies that are loaded are counted.
      if (code) return;
      const counts = new Map(data.map(([, root, replies]) => [Number(root), Number(replies)]));
      for (const id of [...ids, ...counts.keys()]) if (log.covers(id)) log.replyCounts.set(id, counts.get(id) ?? 0);
    }, { lost: () => (this.isCounting = false) });
  }
}
