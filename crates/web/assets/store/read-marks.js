// @ts-check
// How far the open chat was read, and where its *New* line stands. Nothing counts as read that was not in view. Pure.

import { COUNTED_MAX } from './order.js';

/** @import { Chat } from './chats.js' */
/** @import { Log } from './log.js' */
/** @import { Store } from './store.js' */

/** `read` is sent at most so often. */
const READ_EVERY = 1000;

/** What is known from the opening of a chat until it is left. Nothing of it holds for the next chat. */
class Visit {
  /** The *New* line stands behind this id. `Infinity`: there is none. Unknown until the chats are listed. @type {number | undefined} */
  mark;
  /** The read mark when the chat was opened. A later reply makes its thread look new. @type {number | undefined} */
  readBefore;
  /** The newest line that was in view. The replica may not know it yet. */
  seen = 0;
  /** Whether `mark` comes from the stored copy. */
  isStored = false;
  /** The `mark` whose line has been reached, and the one from which the person reads or skips downwards. */
  reached = NaN;
  readingFrom = NaN;
}

export class Marks {
  visit = new Visit();
  /** The chat whose read mark is to be sent. @type {Chat | null} */
  toRead = null;
  readAt = 0;
  /** What came while the page was asleep or without a connection is not counted yet. */
  isBehind = false;

  /** @param {Pick<Store, 'activity' | 'changed' | 'chats' | 'logs' | 'me' | 'session' | 'threads' | 'unreadMarks'>} store */
  constructor(store) {
    this.store = store;
  }

  /** Whether the *New* line is known. */
  get isCurrent() {
    return this.mark !== undefined && !this.visit.isStored;
  }

  get mark() {
    return this.visit.mark;
  }

  set mark(id) {
    Object.assign(this.visit, { mark: id, isStored: false });
  }

  /** Another chat is open. */
  open() {
    this.visit = new Visit();
    if (this.store.chats.isListed || this.store.chats.isRestored) this.onListed();
    this.returnToMark();
  }

  /** The counts of the chats are known. */
  onListed() {
    if (this.visit.isStored) this.visit.mark = this.visit.readBefore = undefined;
    this.visit.isStored = !this.store.chats.isListed && this.mark === undefined;
    this.visit.mark ??= this.unseen();
    this.visit.readBefore ??= this.store.chats.get(this.store.chats.open)?.read;
  }

  /** Puts the *New* line where the person has marked the open chat as unread, and removes that mark. */
  returnToMark() {
    const { unreadMarks } = this.store;
    const { open } = this.store.chats;
    const marked = unreadMarks.all.get(open);
    if (!marked || !unreadMarks.isKnown) return;
    this.mark = Math.min(marked - 1, this.unseen());
    unreadMarks.set(open);
  }

  /** Whether the open chat has no unread message before this one. @param {number} id */
  isReadBefore(id) {
    const { chats, me } = this.store;
    const log = this.store.logs.shown;
    const { open } = this.store.chats;
    const { read = 0, unread = 0 } = chats.get(open) ?? {};
    return (
      !unread ||
      Boolean(log?.covers(read + 1) && !log.lines.some((line) => line.from && line.from !== me && line.id > read && line.id < id))
    );
  }

  tick() {
    if (this.toRead && this.store.session.now - this.readAt >= READ_EVERY) this.tellRead();
  }

  /** A stored copy proves nothing: both the lines and the counts must come from this connection. @param {Log} log */
  #isChecked(log) {
    return log.isChecked && this.store.chats.isListed && !this.isBehind;
  }

  /** The newest line of the open chat is in view. */
  see() {
    const { store } = this;
    const chat = store.chats.get(store.chats.open);
    const log = store.logs.shown;
    if (!store.session.isLoggedIn || !chat || !log?.isLive || log.asked || !this.#isChecked(log)) return;
    const endsFolded = store.threads.folds(chat.name) && chat.newest > Math.max(chat.read, log.newest);
    if (chat.unread || endsFolded) this.advance(chat, chat.newest, 0);
  }

  /** The person has read from the *New* line down to this message. @param {number} id */
  seeUpTo(id) {
    const { chats, me } = this.store;
    const { isLoggedIn } = this.store.session;
    const log = this.store.logs.shown;
    const { open } = this.store.chats;
    const chat = chats.get(open);
    if (!isLoggedIn || !chat?.unread || !log?.covers(chat.read + 1) || !this.#isChecked(log)) return;
    const passed = log.lines.filter((line) => line.from && line.from !== me && line.id > chat.read && line.id <= id).length;
    // A count at the limit stands for any number. Only the end of the chat shows that nothing is left.
    if (passed) this.advance(chat, id, chat.unread > COUNTED_MAX ? chat.unread : Math.max(1, chat.unread - passed));
  }

  /** @param {Chat} chat @param {number} read @param {number} unread */
  advance(chat, read, unread) {
    Object.assign(chat, { read, unread });
    this.toRead = chat;
    this.visit.seen = read;
    this.store.changed();
  }

  /** Marks all chats and all items of the activity as read. */
  markAllRead() {
    const { store } = this;
    const items = [...store.activity.unseen.values()];
    for (const chat of store.chats.all.values()) {
      const own = items.filter((item) => item.chat === chat.name).map(({ id }) => id);
      if (!chat.unread && !own.length) continue;
      const newest = Math.max(chat.newest, ...own);
      store.session.act(['read', chat.name, newest], () => {
        const listed = store.chats.get(chat.name);
        if (listed) store.chats.wasRead(listed, newest);
        store.activity.forget(own);
      });
    }
    for (const chat of store.unreadMarks.all.keys()) store.unreadMarks.set(chat);
    store.changed();
  }

  /** Up to where the open chat was read, if there is more. */
  unseen() {
    const chat = this.store.chats.get(this.store.chats.open);
    return chat?.unread && chat.newest > this.visit.seen ? Math.max(chat.read, this.visit.seen) : Infinity;
  }

  /** The newest lines are not in view, or the window has no focus. */
  miss() {
    if (this.mark !== Infinity || this.unseen() === Infinity) return;
    this.mark = this.unseen();
    this.store.changed();
  }

  /** The window has the focus again: what came meanwhile is below the unread line. */
  back() {
    if (this.unseen() !== Infinity) this.mark = this.unseen();
  }

  /** The page has a connection again, or has slept. What came meanwhile was not seen, even if the window has had the focus. */
  resume() {
    const { chats } = this.store;
    if (this.isBehind || !chats.isListed) return chats.list();
    this.isBehind = true;
    chats.list(() => {
      this.isBehind = false;
      this.back();
    });
  }

  tellRead() {
    const { store } = this;
    const { name, read } = /** @type {Chat} */ (this.toRead);
    Object.assign(this, { toRead: null, readAt: store.session.now });
    if (!store.session.isLoggedIn) return;
    this.send(store.threads.folds(name) ? 'skim' : 'read', name, read);
  }

  /** Unlike `read`, `skim` leaves the items of the activity new. @param {'read' | 'skim'} op @param {string} name @param {number} read */
  send(op, name, read) {
    const { store } = this;
    const done = () => {
      // A list of chats that was asked for before has brought the old mark back.
      const chat = store.chats.get(name);
      if (!chat || chat.read >= read) return;
      store.chats.wasRead(chat, read);
      store.changed();
    };
    store.session[store.session.isLoggedIn ? 'ask' : 'act']([op, name, read], done, { isQuiet: true });
  }

  /** The open chat counts as unread from this message on, until it is opened again. @param {number} id */
  markUnread(id) {
    const { store } = this;
    store.unreadMarks.set(store.chats.open, id);
    this.mark = id - 1;
    store.changed();
  }
}
