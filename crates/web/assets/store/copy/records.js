// @ts-check
// What the records of the stored copy hold. Each is JSON: one for each chat and thread, and a few for all else. Pure.

import { KEPT, Log } from '../log.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Store } from '../store.js' */
/** @import { Threads } from '../threads.js' */

/** So many people are stored: those who were looked up last. */
const PEOPLE_MAX = 1000;
/** So many replies of threads that nobody has opened are stored with their chat. */
const FOLDED_MAX = 30;

/** @param {Pick<Log, 'chat' | 'root'>} log */
export const keyOf = ({ chat, root }) => (root ? `thread ${root}` : `chat ${chat}`);

/** @param {Line} line @returns {Line} */
const copyLine = ({ id, from, to, time, text }) => ({ id, from, to, time, text });

/** @param {Log} log @param {Threads['summaries']} summaries */
export function describeLog(log, summaries) {
  const { chat, root, version, upTo, openedAt, accounts, messages } = log;
  const lines = messages.slice(-KEPT).map(copyLine);
  const folded = log.folded.slice(-FOLDED_MAX).map(copyLine);
  const isCut = lines.length < messages.length;
  const roots = root ? [root] : lines.map(({ id }) => log.about.get(id)?.original ?? id);
  /** @type {<T>(ids: number[], table: Map<number, T>) => [number, T][]} */
  const select = (ids, table) => ids.flatMap((id) => (table.has(id) ? [[id, /** @type {any} */ (table.get(id))]] : []));
  return {
    chat,
    root,
    version,
    upTo,
    openedAt,
    accounts,
    start: isCut ? lines[0].id : log.isWhole ? 0 : Number(log.from),
    lines,
    folded,
    about: select(
      [...lines, ...folded].map(({ id }) => id),
      log.about,
    ),
    summaries: select(roots, summaries).filter(([, { replies }]) => replies || root),
    uncounted: [...log.uncounted],
  };
}

/** @param {ReturnType<typeof describeLog>} record @param {Threads['summaries']} summaries gets those that it lacks */
export function restoreLog(record, summaries) {
  const { chat, root, version, upTo, openedAt, accounts, lines, folded } = record;
  const log = Object.assign(new Log(chat, undefined, root), { version, upTo, openedAt, accounts, lines, folded, isSaved: true });
  log.startAt(record.start);
  log.about = new Map(record.about);
  log.uncounted = new Set(record.uncounted);
  for (const [id, summary] of record.summaries) if (!summaries.has(id)) summaries.set(id, summary);
  return log;
}

/**
 * Returns the record of a log in which these messages have a new text, or are erased. The features' annexes may quote them, and are dropped.
 * @param {string} stored @param {number[]} ids @param {string} [text]
 */
export function amendRecord(stored, ids, text) {
  const summaries = new Map();
  const log = restoreLog(JSON.parse(stored), summaries);
  return log.amend(ids, text) ? JSON.stringify({ ...describeLog(log, summaries), annexes: {} }) : stored;
}

/** @typedef {Pick<Store, 'alerts' | 'chats' | 'directory' | 'groups' | 'stars' | 'unreadMarks'>} SidebarParts */

/** It names no room that the account is not in. @param {SidebarParts} store */
export function describeSidebar({ alerts, chats, directory, groups, stars, unreadMarks }) {
  const isOwn = (/** @type {string} */ name) => !name.startsWith('#') || chats.listed.has(name);
  /** @type {<T>(table: Map<string, T>) => [string, T][]} */
  const select = (table) => [...table].filter(([name]) => isOwn(name));
  return {
    chats: select(chats.all),
    stars: [...stars.stored].filter(isOwn),
    marks: select(unreadMarks.stored),
    levels: select(alerts.levels),
    mentions: select(alerts.counted),
    groups: select(groups.all),
    rooms: select(directory.rooms),
    archived: [...directory.archived].filter(isOwn),
    people: [...directory.people],
  };
}

/** @param {SidebarParts} store @param {ReturnType<typeof describeSidebar>} record */
export function restoreSidebar({ alerts, chats, directory, groups, stars, unreadMarks }, record) {
  stars.stored = new Set(record.stars);
  unreadMarks.stored = new Map(record.marks);
  alerts.levels = new Map([...record.levels, ...alerts.levels]);
  alerts.counted = new Map(record.mentions);
  groups.all = new Map(record.groups);
  directory.rooms = new Map(record.rooms);
  directory.archived = new Set(record.archived);
  directory.addPeople(record.people);
  chats.restore(record.chats);
}

/** @param {Pick<Store, 'people' | 'traits'>} store */
export const describePeople = ({ people, traits }) =>
  [...people.cache.values()].slice(-PEOPLE_MAX).map(({ person }) => ({ person, words: traits.cache.get(person.name)?.words }));

/** @param {Pick<Store, 'people' | 'traits'>} store @param {ReturnType<typeof describePeople>} record */
export function restorePeople({ people, traits }, record) {
  // JSON has no `Infinity`.
  for (const { person } of record) if (person.status) person.status.until ??= Infinity;
  people.restore(record.map(({ person }) => person));
  for (const { person, words } of record)
    if (words && !traits.cache.has(person.name)) traits.cache.set(person.name, { words, fetchedAt: -Infinity });
}
