// @ts-check
// The list of an account's chats, and how many lines of each are unread. Pure.

import { chatOf } from '../connection/wire.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/** @typedef {{ name: string, newest: number, read: number, unread: number, topic: string }} Chat */

/** Chats in one answer: the most that a replica gives. Then it is asked for more. */
const CHATS = 1000;

export class Chats {
  /** @type {Map<string, Chat>} */
  all = new Map();
  /** The name of the open chat, if there is one. */
  open = '';
  /** A room that an address has led to, although the account is not in it. The page takes it, and offers to join. */
  outside = '';
  /** The greatest id that is known. */
  newest = 0;
  /** Lines that came since the list was asked for: its answer may not count them. @type {Line[]} */
  since = [];
  /** @type {(() => void)[]} */
  awaited = [];
  /** The chats of the last list. `all` also has those that only a message has named. @type {Set<string>} */
  listed = new Set();
  isListed = false;
  /** Whether the stored copy has told of the chats, which only suggests what is unread. */
  isRestored = false;
  isListing = false;
  /** Something has changed that the answer may not know. */
  isStale = false;

  /** @param {Pick<Store, 'activity' | 'alerts' | 'copy' | 'directory' | 'logs' | 'marks' | 'me' | 'notify' | 'places' | 'presence' | 'quotes' | 'session' | 'show' | 'showNotice' | 'stars' | 'threads' | 'unreadMarks'>} store */
  constructor(store) {
    this.store = store;
  }

  get = (/** @type {string} */ name) => this.all.get(name);

  /** Whether this or another page has shown it. */
  isRead = (/** @type {Line} */ line) => {
    const { activity, me } = this.store;
    return activity.seen.has(line.id) || (!activity.unseen.has(line.id) && line.id <= (this.all.get(chatOf(line, me))?.read ?? 0));
  };

  /**
   * Whether a message needs no notification any more: it is read or erased, or its room was left. A push can be ahead of the list of
   * chats, unless that `isFresh`.
   * @param {string} name @param {number} id
   */
  isSettled(name, id, isFresh = false) {
    const { activity, alerts, threads } = this.store;
    const { read = 0, unread = 0, newest = 0 } = this.all.get(name) ?? {};
    if (activity.unseen.has(id)) return false;
    // At this level a reply notifies, although it does not count as unread.
    const mayBeFolded = threads.folds(name) && alerts.level(name) === 'all' && id <= newest;
    return id <= read || activity.seen.has(id) || (!unread && !mayBeFolded && (isFresh || id <= this.newest));
  }

  /** A line that the list of chats does not know yet. @param {Line} line */
  count(line) {
    this.newest = Math.max(this.newest, line.id);
    const chat = this.meet(chatOf(line, this.store.me));
    if (line.id <= chat.newest) return;
    chat.newest = line.id;
    if (line.from !== this.store.me && !line.isFolded) chat.unread++;
  }

  /** The chat of this name, which may be new. @param {string} name */
  meet(name) {
    const chat = this.all.get(name) ?? { name, newest: 0, read: 0, unread: 0, topic: '' };
    this.all.set(name, chat);
    return chat;
  }

  /** Takes the chats of the stored copy. @param {[string, Chat][]} stored */
  restore(stored) {
    this.all = new Map([...this.all, ...stored]);
    this.isRestored = true;
    this.store.marks.onListed();
  }

  /** Another device has shown it. @param {Chat} chat @param {number} id */
  wasRead(chat, id) {
    chat.read = Math.max(chat.read, id);
    if (id >= chat.newest) chat.unread = 0;
    else this.list();
  }

  /** The room is none of mine any more. @param {string} name */
  gone(name, why = '') {
    const { store } = this;
    this.all.delete(name);
    this.listed.delete(name);
    this.doubt();
    this.#forget(name);
    if (why) store.showNotice(why);
    if (this.open === name) store.show('');
  }

  /** @param {string} name */
  #forget(name) {
    const { store } = this;
    store.logs.drop(name);
    store.quotes.drop(name);
    store.places.forget(name);
    store.copy.onChatGone(name);
    store.notify('onChatGone', name);
    store.activity.drop(({ chat }) => chat === name);
  }

  /** An address led to a room that one is not in. @param {string} name */
  stayOutside(name) {
    if (this.open === name) this.outside = name;
    this.gone(name);
  }

  /** A list that is on its way may be out of date. */
  doubt() {
    this.isStale = this.isListing;
  }

  /**
   * Fetches the list of chats. `done` when it is there. What changes meanwhile, however much, is fetched once more.
   * @param {() => void} [done]
   */
  list(done) {
    if (done) this.awaited.push(done);
    this.doubt();
    if (this.isListing) return;
    this.isListing = true;
    this.since = [];
    this.listFrom([], this.awaited.length);
  }

  /** @param {string[][]} before @param {number} waiting how many of `awaited` have asked before this list was begun */
  listFrom(before, waiting) {
    const { store } = this;
    const after = before.length ? [`>${before.at(-1)?.[1]}`] : [];
    store.session.ask(['chats', ...after, CHATS, 'toplevel'], ({ data: page, code }) => {
      const data = [...before, ...page];
      if (page.length === CHATS) return this.listFrom(data, waiting);
      this.isListing = false;
      if (code && !before.length) return;
      const known = this.all;
      const isAll = !code;
      const fresh = new Map(
        data.map(([, name, newest, , read, unread, topic]) => [
          name,
          { name, newest: Number(newest), read: Number(read), unread: Number(unread), topic },
        ]),
      );
      // A list that moves is hard to hit: those that were there stay where they are.
      const names = [...known.keys()].filter((name) => fresh.has(name) || !isAll);
      this.all = new Map([...names, ...fresh.keys()].map((name) => [name, /** @type {Chat} */ (fresh.get(name) ?? known.get(name))]));
      this.since.forEach((line) => this.count(line));
      this.all.forEach((chat) => (this.newest = Math.max(this.newest, chat.newest)));
      for (const name of known.keys()) if (name.startsWith('#') && !this.all.has(name)) this.#forget(name);
      const hasNewRoom = data.some(([, name]) => name.startsWith('#') && !this.listed.has(name));
      if (this.isListed && hasNewRoom) {
        store.directory.fetchArchived();
        store.stars.fetch();
        store.quotes.expire();
      }
      this.listed = new Set(fresh.keys());
      if (!this.isListed) Object.assign(store.alerts, { floor: this.newest, covered: this.listed });
      // A room that was joined may have a default of its own.
      else if (hasNewRoom) store.alerts.fetchLevels();
      // Some of the mentions that were counted may be read or erased.
      else if (store.alerts.isMentioned) store.alerts.count();
      store.notify('onChatsListed', { isComplete: isAll, hasNewRoom: this.isListed && hasNewRoom });
      this.isListed = true;
      if (this.open && !this.all.has(this.open)) {
        if (isAll && this.open.startsWith('#')) this.stayOutside(this.open);
        else this.meet(this.open);
      }
      store.marks.onListed();
      store.presence.lookAgain();
      const answered = this.awaited.splice(0, waiting);
      if (this.isStale) this.list();
      answered.forEach((done) => done());
    });
  }

  /** Unread lines in all chats but muted and archived ones, and the open one if `others`. */
  unread(others = false) {
    const silent = new Set([...this.store.alerts.muted, ...this.store.directory.archived]);
    const counted = [...this.all.values()].filter(({ name }) => !silent.has(name) && !(others && name === this.open));
    const items = this.store.activity.counts();
    const marked = this.store.unreadMarks.all;
    return counted.reduce((sum, chat) => sum + Math.max(chat.unread, items.get(chat.name) ?? 0, Number(marked.has(chat.name))), 0);
  }
}
