// @ts-check
// Which chats matter most, and so are fetched first and kept longest. Pure.

/** @import { Store } from '../store.js' */

/**
 * Lists the person's chats: the open one, those with a red count, the starred, the unread, and then the recent.
 * @param {Pick<Store, 'alerts' | 'chats' | 'stars'>} store
 */
export function rankChats({ alerts, chats, stars }) {
  const [red, starred] = [alerts.counts(true), stars.all];
  // The list of chats lacks a direct chat without recent messages.
  const quiet = [...starred].filter((name) => !name.startsWith('#') && !chats.get(name)).map((name) => ({ name, newest: 0, unread: 0 }));
  const own = [...chats.all.values(), ...quiet].filter(({ name }) => !name.startsWith('#') || chats.listed.has(name));
  const ranked = own.map(({ name, newest, unread }) => ({
    name,
    newest,
    rank: [name === chats.open, red.has(name), starred.has(name), unread > 0, true].indexOf(true),
  }));
  return ranked.sort((a, b) => a.rank - b.rank || b.newest - a.newest).map(({ name }) => name);
}

/**
 * Returns the first records that fit into a budget. One whose size is not known yet counts as empty.
 * @param {string[]} keys the most important first @param {Map<string, number>} sizes @param {number} budget
 */
export function chooseKept(keys, sizes, budget) {
  const firstLeftOut = keys.findIndex((key) => (budget -= sizes.get(key) ?? 0) < 0);
  return new Set(firstLeftOut < 0 ? keys : keys.slice(0, firstLeftOut));
}
