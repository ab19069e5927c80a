// @ts-check
// In which order chats are listed, and their counts. Pure.

/** @import { Store } from './store.js' */

/** @typedef {{ name: string }} Named */

/** A chat in a list, with its counts. @typedef {{ name: string, unread: number }} Counted */

/** The server counts no more unread lines of a chat. */
export const COUNTED_MAX = 999;

const ALPHABET = new Intl.Collator('en', { numeric: true });

/**
 * Rooms and people are each sorted by name, whatever is unread, because a list that moves is hard to hit. Group chats are among
 * the people.
 * @template {Counted} T @param {T[]} chats @param {Store['groups']} [groups]
 */
export function arrange(chats, groups) {
  const titleOf = (/** @type {T} */ { name }) => groups?.title(name) ?? name;
  const isRoom = (/** @type {T} */ { name }) => name.startsWith('#') && !groups?.has(name);
  const sorted = chats.toSorted((a, b) => ALPHABET.compare(titleOf(a), titleOf(b)));
  return { rooms: sorted.filter(isRoom), people: sorted.filter((chat) => !isRoom(chat)) };
}

/** A count as it is shown. @param {number} count */
export const counted = (count) => (count > COUNTED_MAX ? `${COUNTED_MAX}+` : `${count || ''}`);

/** A badge: the number of messages that alert, or a dot for any other unread ones. @param {number} count @param {unknown} hasOthers */
export const formatBadge = (count, hasOthers) => counted(count) || (hasOthers ? '•' : '');
