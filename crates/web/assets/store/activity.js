// @ts-check
// The mentions of this person, and the replies in the threads that they follow. Only the server knows which messages those are, so an
// event is merely a reason to ask it. Pure.

import { PAGER, message } from '../connection/wire.js';
import { mayMentionOwnTeam } from './team-mentions.js';
import { EVERYONE, mayMention } from './text/mentions.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/**
 * A mention or a followed reply, with a shortened text. `subject` is the text of its `root`, and `wasNew` its state when it was fetched.
 * @typedef {Line & { chat: string, isMention: boolean, wasNew: boolean, root: number, subject?: string }} ActivityItem
 */

/**
 * A row shows its newest item. `ids` has all of them, the newest first. The row of a chat has none, but the `count` of its unread
 * messages.
 * @typedef {ActivityItem & { key: string, ids: number[], count?: number }} ActivityRow
 */

/**
 * A chat with `count` unread messages that alert. `id` is its newest one, and `line` the newest that has been fetched.
 * @typedef {{ chat: string, id: number, count: number, line?: Line }} WaitingChat
 */

/** The most items in one answer, and the most ids in one `seen`. */
const ITEMS_MAX = 1000;
const SEEN_MAX = 100;
/** The search for new items ends after so many answers. */
const ANSWERS_MAX = 30;
/** The number of items that the view fetches at a time. */
const PAGE = 100;
/** So many top-level messages are fetched at a time, to find the replies among them. */
const TOP_LEVEL_PAGE = 100;
/** So many seen items are remembered, because an answer that is on its way may still call them new. */
const REMEMBERED_MAX = 2000;

export class Activity {
  /** The new items of all rooms. @type {Map<number, ActivityItem>} */
  unseen = new Map();
  /** The items that the open view lists. @type {Map<number, ActivityItem> | undefined} */
  listed;
  /** Where the older items of the view continue: 0 at the end, and `Infinity` before the first page. */
  next = Infinity;
  isPaging = false;
  /** The newest items, for the stored copy. The view shows them until its first page has come. @type {Map<number, ActivityItem>} */
  recent = new Map();
  /** The version of each item's chat at which its items were right. @type {Map<string, string>} */
  #stamps = new Map();
  /** Whether an item may have a text that the cluster has not, and whether `recent` may lack items. */
  isInDoubt = false;
  lacksRecent = true;
  /** Whether the items have been compared with the versions on this connection, and whether `recent` was ever filled. */
  #isChecked = false;
  #hasRecent = false;
  /** Up to this id, `recent` lacks nothing. */
  #recentUpTo = 0;
  /** @type {Set<number>} */
  seen = new Set();
  /** The seen items of which no replica knows yet. @type {number[]} */
  unsent = [];
  /** The new items after this id must be fetched again. */
  staleAfter = Infinity;
  isFetching = false;
  /** Whether `unseen` was fetched on this connection. */
  isKnown = false;
  /** Whether there are older new items than those in `unseen`. */
  isPartial = false;
  /** For the open view, the newest message of each chat that it lists. @type {Map<string, { newest: number, line?: Line }>} */
  previews = new Map();
  /** Whether a new reply is also shown in its room, and so counts as unread. Known only where every message alerts. @type {Map<number, boolean>} */
  topLevel = new Map();
  isSortingReplies = false;
  /** For the open view, whether a mention that no longer names this person was edited. @type {Map<number, boolean>} */
  edited = new Map();

  /** @param {Pick<Store, 'alerts' | 'changed' | 'chats' | 'copy' | 'logs' | 'marks' | 'me' | 'session' | 'threads' | 'versions'>} store */
  constructor(store) {
    this.store = store;
  }

  /** Events may have been missed. */
  check() {
    this.#isChecked = false;
    this.lacksRecent = true;
    if (this.listed) this.openList();
    this.refresh();
  }

  /** Returns what the stored copy holds, unless that is not known to be right. */
  describe() {
    if (!this.isKnown || !this.#isChecked || !this.#hasRecent || this.isInDoubt || this.isFetching) return undefined;
    return { unseen: [...this.unseen.values()], recent: [...this.recent.values()], stamps: [...this.#stamps], upTo: this.#recentUpTo };
  }

  /** @param {NonNullable<ReturnType<Activity['describe']>>} record */
  restore({ unseen, recent, stamps, upTo }) {
    if (this.#hasRecent) return;
    this.#hasRecent = true;
    this.#recentUpTo = upTo;
    this.#stamps = new Map([...this.#stamps, ...stamps]);
    this.#isChecked = false;
    for (const item of recent) if (!this.recent.has(item.id)) this.recent.set(item.id, item);
    for (const item of this.isKnown ? [] : unseen) for (const all of [this.unseen, this.listed]) all?.set(item.id, item);
  }

  /** The versions of all chats have been read. */
  compare() {
    const chats = new Set([...this.unseen.values(), ...this.recent.values()].map(({ chat }) => chat));
    for (const chat of this.#stamps.keys()) if (!chats.has(chat)) this.#stamps.delete(chat);
    this.isInDoubt ||= [...chats].some((chat) => {
      const stamp = this.store.versions.get(chat);
      return stamp ? stamp.version !== this.#stamps.get(chat) : !this.#isChecked;
    });
    this.#isChecked = true;
  }

  /** Fetches the newest items: all of them, or those that are missing. */
  fetchRecent() {
    const isWhole = this.isInDoubt || !this.#hasRecent;
    const position = isWhole ? '' : `>${this.#recentUpTo}`;
    this.store.session.ask(['activity', position, PAGE], ({ data }) => {
      if (isWhole) this.recent.clear();
      if (this.isInDoubt) this.#stamps.clear();
      if (this.isInDoubt && this.unseen.size) this.refresh();
      for (const { chat } of this.unseen.values()) this.#stamp(chat);
      this.#addRecent(this.readItems(data));
      this.isInDoubt = this.lacksRecent = false;
      this.#hasRecent = true;
      this.#recentUpTo = Math.max(0, ...this.recent.keys());
    });
  }

  /** @param {string} chat */
  #stamp(chat) {
    if (!this.#stamps.has(chat)) this.#stamps.set(chat, this.store.versions.get(chat)?.version ?? '');
  }

  /** @param {ActivityItem[]} items */
  #addRecent(items) {
    for (const item of items) {
      this.#stamp(item.chat);
      this.recent.set(item.id, item);
    }
    if (this.recent.size > PAGE) this.recent = new Map([...this.recent].sort(([a], [b]) => b - a).slice(0, PAGE));
  }

  /** The items could not be checked in time, and leave the device. */
  abandon() {
    this.recent.clear();
    this.store.copy.removeSection('activity');
  }

  /** The items of the open view. */
  listItems() {
    const stored = this.next === Infinity ? [...this.recent.values()].filter(({ id }) => !this.listed?.has(id)) : [];
    return [...(this.listed?.values() ?? []), ...stored.map((item) => ({ ...item, wasNew: this.isNew(item) }))];
  }

  /** Fetches the new items after an id. */
  refresh(after = 0) {
    this.staleAfter = Math.min(this.staleAfter, after);
    if (this.isFetching || this.staleAfter === Infinity || !this.store.session.isLoggedIn) return;
    this.isFetching = true;
    this.fetchUnseen(this.staleAfter, `>${this.staleAfter}`, [], ANSWERS_MAX);
    this.staleAfter = Infinity;
  }

  /** @param {number} after @param {string} position @param {ActivityItem[]} earlier the items of earlier answers @param {number} answersLeft */
  fetchUnseen(after, position, earlier, answersLeft) {
    const { store } = this;
    store.session.ask(['activity', position, ITEMS_MAX, 'new'], ({ data, fields = [] }) => {
      const found = [...earlier, ...this.readItems(data)];
      if (fields[3] && answersLeft > 1) return this.fetchUnseen(after, fields[3], found, answersLeft - 1);
      const erased = new Set(store.logs.erased);
      const items = found.filter(({ id }) => !this.seen.has(id) && !erased.has(id));
      this.isPartial = Boolean(fields[3]) || (after > 0 && this.isPartial);
      Object.assign(this, { isFetching: false, isKnown: true });
      const arrived = items.filter(({ id }) => !this.unseen.has(id));
      for (const id of this.unseen.keys()) if (id > after) this.unseen.delete(id);
      for (const item of items) for (const all of [this.unseen, this.listed]) all?.set(item.id, item);
      this.#addRecent(items);
      // A room has one notification, which shows its newest item.
      for (const item of new Map(arrived.reverse().map((one) => [one.chat, one])).values()) store.alerts.announce(item);
      this.refresh(Infinity);
      this.findTopLevelReplies();
    });
  }

  /** Adds a mention in a direct chat to the open view. The new items of the server are only those of rooms. @param {number} id */
  fetchDirectMention(id) {
    const { listed } = this;
    this.lacksRecent = true;
    if (!listed) return;
    this.store.session.ask(['activity', id + 1, 1], ({ data }) => {
      for (const item of this.readItems(data)) if (!listed.has(item.id)) listed.set(item.id, item);
    });
  }

  /** Finds out, one room at a time, which new replies were broadcast or stand for a deleted root. */
  findTopLevelReplies() {
    const { store, topLevel, unseen } = this;
    if (this.isSortingReplies || !store.session.isLoggedIn) return;
    for (const id of topLevel.keys()) if (!unseen.has(id)) topLevel.delete(id);
    const unknown = [...unseen.values()].filter(({ id, chat, root }) => root && !topLevel.has(id) && store.alerts.level(chat) === 'all');
    if (!unknown.length) return;
    const { chat } = unknown[0];
    const ids = unknown.flatMap((item) => (item.chat === chat ? item.id : [])).sort((a, b) => a - b);
    this.isSortingReplies = true;
    store.session.ask(['toplevel', chat, `>${ids[0] - 1}`, Math.min(TOP_LEVEL_PAGE, ids.length)], ({ data, fields = [] }) => {
      const found = new Set(data.map((line) => message(line).id));
      const end = Number(fields[3]) || Infinity;
      for (const id of ids) if (id <= end) topLevel.set(id, found.has(id));
      this.isSortingReplies = false;
      this.findTopLevelReplies();
    });
  }

  /** Lists the new items of a room that are also among its unread messages. @param {string} chat */
  listUnread(chat) {
    const read = this.store.chats.get(chat)?.read ?? 0;
    return [...this.unseen.values()].filter((item) => item.chat === chat && item.id > read && (!item.root || this.topLevel.get(item.id)));
  }

  /** Whether a mention was edited, and does not name this person now. If that is not known, it asks. @param {ActivityItem} item */
  isMentionEdited({ id, chat, from, text }) {
    const { store } = this;
    if (from === PAGER || [store.me, ...EVERYONE].some((name) => mayMention(text, name)) || mayMentionOwnTeam(store, text)) return false;
    // The name may be in the part of the text that an item leaves out. An edited message comes with an event.
    if (!this.edited.has(id) && store.session.isLoggedIn) {
      this.edited.set(id, false);
      store.session.ask(['history', chat, id + 1, 1], undefined, { lost: () => this.edited.delete(id) });
    }
    return this.edited.get(id) === true;
  }

  /** Reads an answer to `activity`, without the messages that were erased meanwhile. @param {string[][]} lines */
  readItems(lines) {
    /** @type {ActivityItem[]} */
    const items = [];
    for (const [word, id, ...fields] of lines) {
      if (word === 'activity') {
        const [chat, kind, state] = fields;
        const to = chat.startsWith('#') ? chat : this.store.me;
        items.push({
          id: Number(id),
          chat,
          to,
          isMention: kind === 'mention',
          wasNew: state === 'new',
          root: 0,
          from: '',
          time: 0,
          text: '',
        });
      } else if (word === 'activity_message') {
        const [root, from, time, text] = fields;
        Object.assign(items[items.length - 1], { root: Number(root), from, time: Date.parse(time), text });
      } else if (word === 'activity_root') {
        items[items.length - 1].subject = fields[1];
      }
    }
    const erased = new Set(this.store.logs.erased);
    for (const item of items) if (erased.has(item.root)) delete item.subject;
    return items.filter(({ id }) => !erased.has(id));
  }

  openList() {
    Object.assign(this, { listed: new Map(this.unseen), next: Infinity, isPaging: false });
  }

  closeList() {
    this.listed = undefined;
    this.previews.clear();
    this.edited.clear();
  }

  /** Lists the chats whose red counts include more than items, each as its newest message. @returns {WaitingChat[]} */
  listChats() {
    const { alerts, chats } = this.store;
    const items = this.counts();
    return [...alerts.counts(true)].flatMap(([name, count]) => {
      const chat = chats.get(name);
      if (!chat?.unread || (items.has(name) && alerts.level(name) !== 'all')) return [];
      // The row of a thread stands for its replies.
      const others = chat.unread - this.listUnread(name).filter(({ root }) => root).length;
      return others > 0 ? { chat: name, id: chat.newest, count: Math.min(count, others), line: this.#findNewest(name) } : [];
    });
  }

  /** @param {string} chat */
  #findNewest(chat) {
    const log = this.store.logs.get(chat);
    return (!log?.isChecked && this.previews.get(chat)?.line) || log?.messages.at(-1);
  }

  /** Fetches the newest message of a chat, unless it is known. @param {string} chat @param {number} id */
  fetchPreview(chat, id) {
    const { store } = this;
    if (store.logs.get(chat)?.isChecked) this.previews.delete(chat);
    if (store.logs.get(chat)?.isChecked || this.previews.get(chat)?.newest === id || !store.session.isLoggedIn) return;
    const preview = { newest: id, line: this.previews.get(chat)?.line };
    this.previews.set(chat, preview);
    store.session.ask([store.threads.folds(chat) ? 'toplevel' : 'history', chat, id + 1, 1], ({ data }) => {
      preview.line = data.map(message).find((found) => !store.logs.erased.includes(found.id));
    });
  }

  /** Marks these rows of the view as read, and nothing that they do not stand for. @param {ActivityRow[]} rows */
  dismiss(rows) {
    const { chats, marks, threads } = this.store;
    const ids = rows.flatMap((row) => this.listNew(row));
    for (const { chat, id, count } of rows) if (count) marks.send(threads.folds(chat) ? 'skim' : 'read', chat, id);
    // A room whose unread messages are all replies in these rows has no row of its own.
    for (const chat of new Set(rows.map((row) => row.chat))) {
      const replies = this.listUnread(chat).flatMap(({ id, root }) => (root && ids.includes(id) ? id : []));
      if (replies.length && replies.length === chats.get(chat)?.unread) marks.send('skim', chat, Math.max(...replies));
    }
    this.see(ids);
  }

  /** Returns the ids of a row's new items, the newest first. @param {ActivityRow} row */
  listNew(row) {
    return row.ids.filter((id) => this.isNew({ ...row, id }));
  }

  /** Fetches the next page of the view. Returns whether it has asked for one. */
  fetchOlder() {
    const { store, listed, next } = this;
    if (!listed || !next || this.isPaging || !store.session.isLoggedIn) return false;
    this.isPaging = true;
    store.session.ask(['activity', next === Infinity ? '' : next, PAGE], ({ data, fields = [] }) => {
      if (listed !== this.listed) return;
      Object.assign(this, { isPaging: false, next: Number(fields[3] ?? 0) });
      for (const item of this.readItems(data)) if (!listed.has(item.id)) listed.set(item.id, item);
    });
    return true;
  }

  /** @param {ActivityItem} item */
  isNew(item) {
    return item.chat.startsWith('#') ? this.unseen.has(item.id) : item.wasNew && !this.store.chats.isRead(item);
  }

  /** The number of new items in each room that has some. */
  counts() {
    /** @type {Map<string, number>} */
    const counts = new Map();
    for (const { chat } of this.unseen.values()) counts.set(chat, (counts.get(chat) ?? 0) + 1);
    return counts;
  }

  /** The ids of the new items in a thread, the oldest first. @param {number} root */
  inThread(root) {
    return [...this.unseen.values()]
      .filter((item) => item.root === root)
      .map(({ id }) => id)
      .sort((a, b) => a - b);
  }

  /** The person has seen or dismissed these items. @param {number[]} ids */
  see(ids) {
    if (!ids.length) return;
    this.unsent.push(...ids);
    this.forget(ids);
    this.sendSeen();
    this.store.changed();
  }

  /** These items are not new any more. @param {number[]} ids */
  forget(ids) {
    for (const id of ids) this.unseen.delete(id);
    this.seen = new Set([...this.seen, ...ids].slice(-REMEMBERED_MAX));
  }

  sendSeen() {
    while (this.store.session.isLoggedIn && this.unsent.length) {
      const ids = this.unsent.splice(0, SEEN_MAX);
      this.store.session.ask(['seen', ids.join(',')], undefined, { lost: () => this.unsent.push(...ids) });
    }
  }

  /** Handles an event that may change the items. Returns whether it means nothing else. @param {string[]} event */
  onEvent([, chat, , what, , value]) {
    if (what === 'edited' && this.listed?.has(parseInt(value))) this.edited.set(parseInt(value), true);
    else if (what === 'followed') this.refresh(Number(value) - 1);
    else if (what === 'seen' && value) this.forget(value.split(',').map(Number));
    // The event of a `skim` looks like that of a `read`.
    else if ((what === 'seen' || what === 'read') && (this.isFetching || this.counts().has(chat))) this.refresh();
    return what === 'followed' || what === 'seen';
  }

  /** These messages have a new text, or are erased. @param {number[]} ids @param {string} [text] */
  amend(ids, text) {
    const items = [...this.unseen.values(), ...this.recent.values(), ...(this.listed?.values() ?? [])];
    if (items.some(({ id, root }) => ids.includes(id) || ids.includes(root))) this.store.copy.removeSection('activity');
    for (const item of items) {
      if (ids.includes(item.root)) item.subject = text;
      if (ids.includes(item.id)) item.text = text ?? '';
    }
    for (const [chat, { line }] of this.previews) if (line && ids.includes(line.id)) this.previews.delete(chat);
    this.drop((item) => !item.text);
    // A reply may take the place of an erased message.
    if (!text) this.topLevel.clear();
  }

  /** Removes items that the person must not be shown any more. @param {(item: ActivityItem) => boolean} isGone */
  drop(isGone) {
    for (const items of [this.unseen, this.recent, this.listed]) items?.forEach((item, id) => isGone(item) && items.delete(id));
    // An answer that is on its way may still have them.
    if (this.isFetching) this.refresh();
    if (this.isPaging) this.openList();
  }

  down() {
    Object.assign(this, { isFetching: false, isPaging: false, isKnown: false, isSortingReplies: false });
    for (const preview of this.previews.values()) preview.newest = 0;
  }
}
