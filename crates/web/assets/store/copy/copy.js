// @ts-check
// The *stored copy*: the sidebar, the people, the activity, and the logs of chats and recent threads, on the device. It is loaded into the
// store at the start, and follows the store from then on. upkeep.js makes the store follow the cluster. Pure.
//
// Promises
// - Only a log that is checked on this connection is written, so a tab without one never brings back what another has removed.
// - A text that this tab knows to be gone or changed leaves the device at once.
// - Each key begins with the copy's id (lifetime.js). A record with another id is never read, and is deleted.

import { hasChanged } from '../inputs.js';
import { readCopyId, renewCopy, startCopyClock } from './lifetime.js';
import { deleteOldLogs, readOldLogs } from './previous-release.js';
import { chooseKept, rankChats } from './ranking.js';
import { amendRecord, describeLog, describePeople, describeSidebar, keyOf, restoreLog, restorePeople, restoreSidebar } from './records.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Database } from './database.js' */
/** @import { SidebarParts } from './records.js' */
/** @import { Log } from '../log.js' */
/** @import { Store } from '../store.js' */

export const COPY_BYTES_MAX = 20 * 1024 * 1024;
/** The name of the chat that was open last is stored under this key, because the first screen cannot wait for it. */
export const LAST_CHAT = 'lastChat';
/** Changes are written together, this often. */
const WRITE_EVERY = 1000;
/** So many records are read at a time. All but the first screen's wait for that to be shown, but no longer than `LOAD_AFTER`. */
const READ_MAX = 10;
const LOAD_AFTER = 500;
/** A database that has not answered by then counts as empty. */
const LOAD_WITHIN = 5000;
/** The threads rank after so many chats. */
const CHATS_BEFORE_THREADS = 10;

/**
 * A record that is no log. `describe` returns nothing while the store is not sure of it.
 * @typedef {{ describe(): unknown, restore(record: any): void }} Section
 */
/**
 * What a feature stores with each log.
 * @typedef {{ describe(log: Log, lines: Line[]): unknown, restore(log: Log, record: any): void }} Annex
 */

/** A browser needs up to two bytes for a character. @param {string} text */
const sizeOf = (text) => 2 * text.length;

export class Copy {
  #store;
  #database;
  /** @type {Record<string, Section>} */
  #sections;
  /** @type {Record<string, Annex>} */
  #annexes = {};
  #id = '';
  /** The records that have been read or written, or are being read. @type {Set<string>} */
  #known = new Set();
  /** The records that are still to be read. @type {string[]} */
  #unread = [];
  #reads = 0;
  /** Also of the records that were left out. @type {Map<string, number>} */
  #sizes = new Map();
  /** @type {Set<string>} */
  #leftOut = new Set();
  /** The sections as they were written last. @type {Map<string, object>} */
  #written = new Map();
  #budget = COPY_BYTES_MAX;
  /** Whether the database was deleted, perhaps to make room for a file. */
  #isYielding = false;
  /** @type {number | undefined} */
  #openedAt;
  #writtenAt = -Infinity;

  /**
   * @param {SidebarParts & Pick<Store, 'activity' | 'changed' | 'keep' | 'logs' | 'me' | 'outbox' | 'people' | 'session' | 'threads' | 'traits'>} store
   * @param {(onLost: () => void) => Database} openDatabase
   */
  constructor(store, openDatabase) {
    this.#store = store;
    this.#database = openDatabase(() => this.#onLost());
    const { activity, alerts, chats, session } = store;
    this.#sections = {
      people: { describe: () => describePeople(store), restore: (record) => restorePeople(store, record) },
      sidebar: {
        describe: () => (chats.isListed && !chats.isListing && alerts.isKnown ? describeSidebar(store) : undefined),
        // After the login, the replica's own answers are on their way.
        restore: (record) => session.isLoggedIn || chats.isListed || restoreSidebar(store, record),
      },
      activity: { describe: () => activity.describe(), restore: (record) => activity.restore(record) },
    };
  }

  /** @param {string} name @param {Section} section */
  addSection(name, section) {
    this.#sections[name] = section;
  }

  /** @param {string} name @param {Annex} annex */
  addAnnex(name, annex) {
    this.#annexes[name] = annex;
  }

  /** Whether the store has all that the device has. */
  get isLoaded() {
    return !this.#unread.length && (!this.#reads || this.#store.session.now - Number(this.#openedAt) >= LOAD_WITHIN);
  }

  /** Whether a log is worth fetching ahead. @param {Pick<Log, 'chat' | 'root'>} log */
  hasRoomFor(log) {
    return !this.#leftOut.has(keyOf(log));
  }

  open() {
    const { chats, keep, logs } = this.#store;
    startCopyClock(keep);
    this.#id = readCopyId(keep);
    if (this.#id) {
      this.#read(Object.keys(this.#sections));
      this.findRecords();
      return;
    }
    this.#database.delete();
    for (const log of readOldLogs(keep)) {
      chats.meet(log.chat);
      logs.adopt(log);
    }
  }

  close() {
    this.#id = '';
    this.#database.close();
  }

  /** Reads the record of a chat before all others. @param {string} chat */
  load(chat) {
    this.#read([keyOf({ chat, root: 0 })]);
  }

  /** Looks for records that this tab does not have. Another tab may have written them, and may be closed by now. */
  findRecords() {
    const prefix = `${this.#id} `;
    if (!this.#id || this.#isYielding) return;
    this.#reads++;
    this.#database.listKeys((keys) => {
      this.#reads--;
      if (prefix !== `${readCopyId(this.#store.keep)} `) return;
      const foreign = keys.filter((key) => !key.startsWith(prefix));
      if (foreign.length) this.#database.write(new Map(foreign.map((key) => [key, undefined])), () => {});
      this.#unread = keys.flatMap((key) => (key.startsWith(prefix) ? key.slice(prefix.length) : [])).filter((key) => !this.#known.has(key));
    });
  }

  /** @param {string[]} wanted */
  #read(wanted) {
    const id = this.#id;
    const keys = wanted.filter((key) => !this.#known.has(key));
    if (!id || !keys.length) return;
    for (const key of keys) this.#known.add(key);
    this.#reads++;
    this.#database.read(
      keys.map((key) => `${id} ${key}`),
      (texts) => {
        this.#reads--;
        if (id !== this.#id || id !== readCopyId(this.#store.keep)) return;
        for (const [at, key] of keys.entries()) this.#restore(key, texts[at]);
        this.#store.changed();
      },
    );
  }

  /** @param {string} key @param {string | undefined} text */
  #restore(key, text) {
    if (!text) return void (this.#sizes.has(key) || this.#known.delete(key));
    const { logs, threads } = this.#store;
    this.#sizes.set(key, sizeOf(text));
    const record = JSON.parse(text);
    if (!key.includes(' ')) return this.#sections[key]?.restore(record);
    const log = restoreLog(record, threads.summaries);
    if (!logs.adopt(log)) return undefined;
    for (const [name, annex] of Object.entries(this.#annexes)) if (record.annexes[name]) annex.restore(log, record.annexes[name]);
  }

  /** Something has changed in a chat. @param {string} chat */
  touch(chat) {
    for (const log of this.#store.logs.list(chat)) log.isSaved = false;
  }

  /**
   * These messages have a new text, or are erased. The records that cannot be written from a checked log are edited.
   * @param {number[]} ids @param {string} [text]
   */
  onAmended(ids, text) {
    const { keep, logs } = this.#store;
    this.save();
    if (this.#isOwn()) deleteOldLogs(keep);
    if (!this.#isWritable()) return;
    const unsaved = logs.listStorable().flatMap((log) => (log.isSaved ? [] : keyOf(log)));
    for (const key of [...unsaved, ...this.#unread].filter((key) => key.includes(' ')))
      this.#database.edit(`${this.#id} ${key}`, (stored) => amendRecord(stored, ids, text));
  }

  /** The account cannot read a chat any more. @param {string} chat */
  onChatGone(chat) {
    const { keep } = this.#store;
    if (keep.get(LAST_CHAT) === chat) keep.set(LAST_CHAT);
    this.#writtenAt = -Infinity;
  }

  /** Deletes the record of a log at once. @param {Pick<Log, 'chat' | 'root'>} log */
  remove(log) {
    const key = keyOf(log);
    this.#known.delete(key);
    this.#unread = this.#unread.filter((other) => other !== key);
    if (!this.#leftOut.has(key)) this.#sizes.delete(key);
    this.#write(new Map([[key, undefined]]));
  }

  /** Deletes a section at once. It is written again when the store is sure of it. @param {string} name */
  removeSection(name) {
    this.#written.delete(name);
    this.#write(new Map([[name, undefined]]));
  }

  /** Deletes the copy, so that a file of the outbox fits. It is written again when no file waits. */
  giveWay() {
    this.#onLost();
    return this.#database.delete();
  }

  #onLost() {
    this.#isYielding = true;
    this.#unread = [];
    this.#forgetWritten();
  }

  #forgetWritten() {
    this.#written.clear();
    for (const log of this.#store.logs.list()) log.isSaved = false;
  }

  /** A replica has answered on this connection, for this account and cluster. */
  onServed() {
    const { keep, session } = this.#store;
    if (!this.#isOwn()) return;
    renewCopy(keep, session.createKey);
    deleteOldLogs(keep);
  }

  /** Another tab may have signed out, signed in as somebody else, or met a restored cluster. */
  #isOwn() {
    const { keep, me, session } = this.#store;
    return keep.get('name') === me && keep.get('cluster') === session.cluster;
  }

  tick() {
    const { logs, session } = this.#store;
    this.#openedAt ??= session.now;
    const isShown = logs.shown?.isChecked || session.now - this.#openedAt >= LOAD_AFTER;
    if (isShown && !this.#reads) this.#read(this.#unread.splice(0, READ_MAX));
    if (session.now - this.#writtenAt >= WRITE_EVERY) this.save();
  }

  /** Writes what has changed. Call it also before the connection or the page ends. */
  save() {
    const { chats, keep, logs, outbox, session } = this.#store;
    if (!session.isServed || !chats.isListed) return;
    this.#writtenAt = session.now;
    this.#isYielding &&= outbox.actions.some(({ file }) => file);
    if (this.#isYielding) return;
    const id = readCopyId(keep);
    if (id !== this.#id) this.#forgetWritten();
    this.#id = id;
    const changes = new Map([...this.#describeSections(), ...this.#describeLogs()]);
    const isOpenStored = logs.shown?.isChecked && this.#sizes.has(keyOf(logs.shown));
    if (isOpenStored && this.#isOwn() && keep.get(LAST_CHAT) !== chats.open) keep.set(LAST_CHAT, chats.open);
    if (!changes.size) return;
    for (const [key, text] of changes) {
      this.#sizes.set(key, sizeOf(`${text}`));
      this.#known.add(key);
    }
    this.#fit(changes);
    this.#write(changes);
  }

  /** @returns {Generator<[string, string | undefined]>} */
  *#describeSections() {
    for (const [name, { describe }] of Object.entries(this.#sections)) {
      const record = describe();
      const owner = this.#written.get(name) ?? {};
      this.#written.set(name, owner);
      if (record && hasChanged(owner, record)) yield [name, JSON.stringify(record)];
    }
  }

  /** @returns {Generator<[string, string | undefined]>} */
  *#describeLogs() {
    const { chats, logs, threads } = this.#store;
    for (const log of logs.listStorable()) {
      if (log.isSaved || !log.isChecked || (log.chat.startsWith('#') && !chats.listed.has(log.chat))) continue;
      log.isSaved = true;
      const record = describeLog(log, threads.summaries);
      const annexes = Object.fromEntries(Object.entries(this.#annexes).map(([name, annex]) => [name, annex.describe(log, record.lines)]));
      yield [keyOf(log), JSON.stringify({ ...record, annexes })];
    }
  }

  /** Leaves out what exceeds the budget, also from the memory. @param {Map<string, string | undefined>} changes */
  #fit(changes) {
    const { logs, threads } = this.#store;
    const total = [...this.#sizes.values()].reduce((sum, size) => sum + size, 0);
    if (total <= this.#budget && !this.#leftOut.size) return;
    const chats = rankChats(this.#store).map((chat) => keyOf({ chat, root: 0 }));
    const recent = [...threads.recent.values()].reverse().map(keyOf);
    const keys = [...Object.keys(this.#sections), ...chats.toSpliced(CHATS_BEFORE_THREADS, 0, ...recent)];
    const kept = chooseKept(keys, this.#sizes, this.#budget);
    const before = this.#leftOut;
    this.#leftOut = new Set(keys.filter((key) => !kept.has(key)));
    for (const key of this.#leftOut) if (changes.has(key) || !before.has(key)) changes.set(key, undefined);
    for (const log of logs.listStorable()) {
      if (this.hasRoomFor(log)) log.isSaved &&= !before.has(keyOf(log));
      else logs.release(log);
    }
  }

  #isWritable() {
    return Boolean(this.#id) && !this.#isYielding && this.#id === readCopyId(this.#store.keep) && this.#isOwn();
  }

  /** @param {Map<string, string | undefined>} changes */
  #write(changes) {
    const id = this.#id;
    if (!this.#isWritable()) return;
    this.#database.write(new Map([...changes].map(([key, text]) => [`${id} ${key}`, text])), () => {
      const stored = [...this.#sizes].reduce((sum, [key, size]) => sum + (this.#leftOut.has(key) ? 0 : size), 0);
      this.#budget = Math.min(this.#budget, stored) / 2;
    });
  }
}
