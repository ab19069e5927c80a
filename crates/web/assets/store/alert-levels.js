// @ts-check
// Which messages alert a person. Pure.

import { chatOf, message } from '../connection/wire.js';

/** @import { Done, Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

export class Alerts {
  /** Which messages of a chat alert, where it is not the default. @type {Map<string, string>} */
  levels = new Map();
  /** Ids of messages that mention this person. @type {Set<number>} */
  mentions = new Set();
  /** @type {Set<number>} */
  told = new Set();
  /** The newest id when the page was opened. */
  floor = Infinity;
  /** The unread mentions of each chat, as a replica has counted them. @type {Map<string, { count: number, newest: number }>} */
  counted = new Map();
  /** The chats of the mentions that came since, by their ids. @type {Map<number, string>} */
  since = new Map();
  /** The newest message of each chat whose notification is held back by a pause. @type {Map<string, Line>} */
  held = new Map();
  /** The newest message of each room that came before the room's level was known. @type {Map<string, Line>} */
  undecided = new Map();
  /** The chats whose levels are known. @type {Set<string>} */
  covered = new Set();
  isKnown = false;

  /** @param {Pick<Store, 'activity' | 'blocks' | 'chats' | 'groups' | 'keep' | 'logs' | 'me' | 'notify' | 'outbox' | 'profile' | 'session' | 'threads'>} store */
  constructor(store) {
    this.store = store;
  }

  /** `all`, `mentioned` or `nothing`. @param {string} name */
  level(name) {
    return this.levels.get(name) ?? (name.startsWith('#') ? 'mentioned' : 'all');
  }

  /** The chats that never alert. @returns {string[]} */
  get muted() {
    return [...this.levels].filter(([, level]) => level === 'nothing').map(([name]) => name);
  }

  /** @param {string} name @param {string} level */
  setLevel(name, level) {
    const { store } = this;
    this.levels.set(name, level);
    // Earlier releases of the page stored this in the browser.
    const old = store.keep.get('muted', []).filter((/** @type {string} */ other) => other !== name);
    store.keep.set('muted', old.length ? old : undefined);
    store.outbox.add({ kind: 'level', chat: name, value: level });
  }

  /** Fetches the levels. */
  fetchLevels() {
    const { store } = this;
    const { listed } = store.chats;
    // Whatever changes the default levels can also change the group chats.
    store.groups.isStale = true;
    this.count(({ data, code }) => {
      this.isKnown = true;
      if (code) return;
      this.levels = new Map(data.map(([, name, level]) => [name, level]));
      const waiting = [...this.undecided.values()];
      this.undecided.clear();
      this.covered = listed;
      waiting.forEach((line) => this.call(line));
      store.keep.get('muted', []).forEach((/** @type {string} */ name) => this.setLevel(name, 'nothing'));
      for (const [, name, , , id] of data.filter((line) => Number(line[3]) && !store.threads.folds(line[1]))) {
        // It may have come while no page was connected.
        store.session.ask(['history', name, `>${Number(id) - 1}`, 1], (reply) =>
          reply.data.map(message).forEach((line) => this.call(line)),
        );
      }
    });
  }

  /** Asks how many unread mentions each chat has. @param {Done} [done] */
  count(done) {
    const known = [...this.since.keys()];
    this.store.session.ask(['notify'], (reply) => {
      if (!reply.code) known.forEach((id) => this.since.delete(id));
      this.counted = new Map(reply.data.map(([, name, , count, id]) => [name, { count: Number(count), newest: Number(id) }]));
      done?.(reply);
    });
  }

  /** The unread mentions of each chat that has some. */
  unreadMentions() {
    const isUnread = (/** @type {string} */ name, /** @type {number} */ id) => id > (this.store.chats.get(name)?.read ?? Infinity);
    const all = new Map([...this.counted].filter(([name, { newest }]) => isUnread(name, newest)).map(([name, { count }]) => [name, count]));
    for (const [id, name] of this.since) {
      if (!isUnread(name, id)) this.since.delete(id);
      else if (id > (this.counted.get(name)?.newest ?? 0)) all.set(name, (all.get(name) ?? 0) + 1);
    }
    return all;
  }

  /** The number of mentions and followed replies in each chat that the person has not seen. */
  itemCounts() {
    const { activity, threads } = this.store;
    return new Map([...[...this.unreadMentions()].filter(([name]) => !threads.folds(name) || activity.isPartial), ...activity.counts()]);
  }

  get isMentioned() {
    return this.unreadMentions().size > 0;
  }

  /** How many unread messages of each chat alert. A push counts the same way. The sidebar also shows mentions in muted rooms. */
  counts(withMuted = false) {
    const items = this.itemCounts();
    /** @type {Map<string, number>} */
    const counts = new Map();
    for (const { name, unread } of this.store.chats.all.values()) {
      const forMe = items.get(name) ?? 0;
      const alsoUnread = forMe && this.store.threads.folds(name) ? this.store.activity.listUnread(name).length : forMe;
      const count = this.level(name) === 'all' ? Math.max(forMe, unread + forMe - alsoUnread) : forMe;
      if (count && (withMuted || this.level(name) !== 'nothing')) counts.set(name, count);
    }
    return counts;
  }

  /** The number for the title of the tab and the icon of the app. */
  get badge() {
    return [...this.counts().values()].reduce((sum, count) => sum + count, 0);
  }

  /** A line that is for this person stands out in the list of chats, and is told once. @param {Line} line */
  call(line) {
    const { store } = this;
    const name = chatOf(line, store.me);
    if (this.mentions.has(line.id) && store.threads.folds(name)) return store.activity.refresh(line.id - 1);
    if (this.mentions.has(line.id)) store.activity.fetchDirectMention(line.id);
    if (line.from === store.me || store.chats.isRead(line)) return;
    const isCall = this.mentions.has(line.id);
    if (!isCall && this.level(name) !== 'all') {
      if (name.startsWith('#') && !this.covered.has(name)) this.undecided.set(name, line);
      return;
    }
    store.blocks.unlessBlocked(line, isCall, () => this.alert(line, isCall));
  }

  /** Marks the chat of a message that alerts, and shows a notification. @param {Line} line @param {boolean} isCall */
  alert(line, isCall) {
    const { store } = this;
    const name = chatOf(line, store.me);
    if (!store.chats.get(name)) return;
    if (this.mentions.has(line.id)) this.since.set(line.id, name);
    if (isCall || this.level(name) === 'all') this.announce(line);
  }

  /** Shows a notification, unless the chat is muted. @param {Line} line */
  announce(line) {
    const { store } = this;
    const name = chatOf(line, store.me);
    // What was there before the page was opened is counted, and not told. After a login, messages can come twice.
    if (this.level(name) === 'nothing' || line.id <= this.floor || this.told.has(line.id)) return;
    this.told.add(line.id);
    if (store.profile.isPaused()) this.held.set(name, line);
    else store.notify('onAlert', line);
  }

  /** When a pause has ended, notifies about the messages that it held back and that are still unread. */
  tick() {
    const { chats, logs, profile, notify } = this.store;
    if (!this.held.size || profile.isPaused()) return;
    for (const [name, line] of this.held) {
      if (chats.get(name) && !chats.isRead(line) && !logs.erased.includes(line.id) && this.level(name) !== 'nothing')
        notify('onAlert', line);
    }
    this.held.clear();
  }
}
