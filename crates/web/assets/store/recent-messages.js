// @ts-check
// The newest lines of some chats, stored in the browser: they can be read while no replica answers for them. A line is stored whole, or
// not at all.

/** @import { Line } from '../connection/wire.js' */
/** @import { Item } from './item-types.js' */
/** @import { Keep } from './keep.js' */
/** @import { Log } from './log.js' */

const CHATS = 20;
const LINES = 30;
/** The characters of a chat's lines, and of its folded replies. All chats together leave room in the storage for the outbox. */
const LINES_LETTERS = 45_000;
const REPLIES_LETTERS = 15_000;
/** Releases up to 0.10.0 cut each text to this length, without a mark. Their tabs also cut what this release has stored. */
export const CUT_AT = 1000;

/** By the names of their chats. @param {Keep} keep @returns {Record<string, Item[]>} */
export const saved = (keep) => keep.get('last', {});

/** Returns the stored lines of a chat, and marks those that may lack their end. @param {Keep} keep @param {string} name @returns {Item[]} */
export function restore(keep, name) {
  const lines = saved(keep)[name];
  return Array.isArray(lines) ? lines.map((line) => (line.text?.length === CUT_AT ? { ...line, isCut: true } : line)) : [];
}

/** Copies the newest lines that fit. @param {Item[]} lines @param {number} letters */
function copyNewest(lines, letters) {
  const newest = lines.slice(-LINES);
  const firstLeftOut = newest.findLastIndex(({ text }) => (letters -= text.length) < 0);
  return newest.slice(firstLeftOut + 1).map(({ id, from, to, time, text }) => ({ id, from, to, time, text }));
}

/** What is stored of a chat. Only its folded replies have their `original`. @param {Log} log @returns {Item[]} */
export function copyOf(log) {
  const messages = log.lines.filter((line) => line.from);
  const replies = copyNewest(log.folded, REPLIES_LETTERS).map((reply) => ({ ...reply, original: log.about.get(reply.id)?.original }));
  return [...copyNewest(messages, LINES_LETTERS), ...replies.filter(({ original }) => original)];
}

/**
 * The open chat comes last, and may take the place of the first. Another one is only renewed. Without lines, it is removed.
 * @param {Keep} keep @param {string} name @param {Line[]} [lines]
 */
export function save(keep, name, lines, isOpen = false) {
  const chats = saved(keep);
  if (!isOpen && !Object.hasOwn(chats, name)) return;
  if (isOpen || !lines) delete chats[name];
  if (lines) chats[name] = lines;
  keep.set('last', Object.fromEntries(Object.entries(chats).slice(-CHATS)));
}

/** These messages have a new text, or are erased. @param {Keep} keep @param {number[]} ids @param {string} [text] */
export function amend(keep, ids, text) {
  const amended = (/** @type {Line} */ line) => (!ids.includes(line.id) ? line : text ? { ...line, text } : []);
  for (const [name, lines] of Object.entries(saved(keep))) {
    if (lines.some(({ id }) => ids.includes(id))) save(keep, name, lines.flatMap(amended));
  }
}
