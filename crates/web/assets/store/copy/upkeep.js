// @ts-check
// Makes the logs follow the cluster, also those that nobody opens, and fetches chats ahead. Pure.
//
// The versions of all chats are read after each login and then at an interval, because no event tells of an expiry. What has to be fetched
// is a list of *chores*. Replies come in order, so a chore would delay what the person asks for: only one runs at a time, on an idle
// connection, and after a pause. Texts whose chore has not come in time are dropped.

import { hashOf } from '../../connection/wire.js';
import { KEPT } from '../log.js';
import { rankChats } from './ranking.js';

/** @import { Log } from '../log.js' */
/** @import { Store } from '../store.js' */

const CHECK_EVERY = 20_000;
/**
 * With these limits, no text is kept for a minute of being served without being right. One that was checked has also waited for
 * `CHECK_EVERY`.
 */
const UNCHECKED_MAX = 50_000;
const CHANGED_MAX = UNCHECKED_MAX - CHECK_EVERY;
/** The pause after a chore. It is at least as long as the chore took, so a busy cluster gets fewer. */
const PAUSE = 200;
/** Without versions, all pages fetch all their chats after a replica has failed. */
const PAUSE_WITHOUT_VERSIONS = 2000;
/** After a login, pages begin at different moments. */
const START_SPREAD = 1000;
/** Without a chore, the next is looked for after this time. */
const LOOK_EVERY = 1000;

/** Sends one request, or a few that follow each other. @typedef {() => void} Chore */

export class Upkeep {
  #store;
  /** They return the next chore of a feature for a log, if it has one. @type {((log: Log) => Chore | undefined)[]} */
  #sources = [];
  /** When the versions were last asked for. */
  #checkedAt = -Infinity;
  #dueAt = 0;
  /** When the running chore began. @type {number | undefined} */
  #begunAt;
  /** The time of the last tick at which the session was served. @type {number | undefined} */
  #servedAt;
  /** How long the texts of a log or the activity have been in doubt while the session was served. @type {WeakMap<object, number>} */
  #doubtedFor = new WeakMap();
  isBusy = false;

  /** @param {Pick<Store, 'activity' | 'alerts' | 'changed' | 'chats' | 'copy' | 'logs' | 'me' | 'session' | 'stars' | 'threads' | 'versions'>} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {(log: Log) => Chore | undefined} source */
  addSource(source) {
    this.#sources.push(source);
  }

  /** Events may have been missed. */
  restart() {
    const { me, session } = this.#store;
    this.#checkedAt = -Infinity;
    this.#dueAt = session.now + PAUSE + hashOf(me, START_SPREAD);
    this.#begunAt = this.#servedAt = undefined;
    this.isBusy = true;
  }

  tick() {
    const { chats, copy, session, versions } = this.#store;
    const { now } = session;
    if (!session.isServed) return void (this.#servedAt = undefined);
    this.#dropOverdue(now - (this.#servedAt ?? now));
    this.#servedAt = now;
    if (session.flights.length || !chats.isListed || !copy.isLoaded) return;
    if (this.#begunAt !== undefined)
      this.#dueAt = now + Math.max(now - this.#begunAt, versions.isSupported ? PAUSE : PAUSE_WITHOUT_VERSIONS);
    this.#begunAt = undefined;
    if (now - this.#checkedAt >= CHECK_EVERY) return this.#checkAll();
    if (now < this.#dueAt) return;
    const chore = this.#findChore();
    this.isBusy = Boolean(chore);
    if (chore) this.#begunAt = now;
    else this.#dueAt = now + LOOK_EVERY;
    chore?.();
  }

  /** Reads all versions, and finds out what each log lacks. */
  #checkAll() {
    const { activity, chats, copy, logs, session, versions } = this.#store;
    this.#checkedAt = session.now;
    const names = rankChats(this.#store);
    const own = new Set(names);
    for (const chat of new Set(logs.listStorable().map((log) => log.chat))) if (!own.has(chat) && chat !== chats.open) logs.drop(chat);
    // One that is loaded later has not got the events until then.
    const compared = logs.list();
    versions.fetch(names, () => {
      copy.onServed();
      copy.findRecords();
      const wasChecked = logs.shown?.isChecked;
      for (const log of compared) if (!log.asked) log.compare(versions.get(log.chat));
      activity.compare();
      if (versions.isSupported && names.some((name) => name.startsWith('#') && !versions.get(name))) chats.list();
      if (logs.shown?.isChecked !== wasChecked) this.#store.changed();
    });
  }

  /** What may be wrong comes before what is merely missing. @returns {Chore | undefined} */
  #findChore() {
    const { activity, copy, logs, threads } = this.#store;
    const names = rankChats(this.#store);
    const ranked = [
      ...new Set([...logs.list(this.#store.chats.open), ...names.flatMap((name) => logs.get(name) ?? []), ...threads.recent.values()]),
    ];
    const held = ranked.filter((log) => log.hasLines && !log.asked);
    if (held.some((log) => !log.isChecked && !log.lacks)) return () => this.#checkAll();
    const changed = held.find((log) => log.lacks === 'all');
    if (activity.isInDoubt) return () => activity.fetchRecent();
    if (changed) return () => logs.fetch(changed);
    for (const chat of names) {
      if (!copy.hasRoomFor({ chat, root: 0 })) break;
      const log = logs.get(chat);
      const chore = log ? this.#findChoreOf(log) : () => logs.fetch(logs.open(chat));
      if (chore) return chore;
    }
    if (activity.lacksRecent) return () => activity.fetchRecent();
    return ranked.map((log) => copy.hasRoomFor(log) && this.#findChoreOf(log)).find(Boolean) || undefined;
  }

  /** @param {Log} log @returns {Chore | undefined} */
  #findChoreOf(log) {
    const { logs, threads } = this.#store;
    if (log.asked) return undefined;
    if (!log.from || log.lacks) return () => logs.fetch(log);
    const missing = log.isLive && !log.isWhole ? KEPT - log.messages.length : 0;
    if (missing > 0) return () => logs.older(log, missing);
    if (log.uncounted.size) return () => threads.countReplies(log);
    return this.#sources.map((source) => source(log)).find(Boolean);
  }

  /** @param {number} elapsed */
  #dropOverdue(elapsed) {
    const { activity, logs } = this.#store;
    /** @param {object} holder @param {boolean} isInDoubt @param {boolean} wasChecked */
    const isOverdue = (holder, isInDoubt, wasChecked) => {
      const time = isInDoubt ? (this.#doubtedFor.get(holder) ?? -elapsed) + elapsed : 0;
      const isOver = time >= (wasChecked ? CHANGED_MAX : UNCHECKED_MAX);
      if (isInDoubt && !isOver) this.#doubtedFor.set(holder, time);
      else this.#doubtedFor.delete(holder);
      return isOver;
    };
    for (const log of logs.listStorable()) if (isOverdue(log, log.hasLines && log.isInDoubt, log.isChecked)) logs.abandon(log);
    if (isOverdue(activity, activity.isInDoubt, true)) activity.abandon();
  }
}
