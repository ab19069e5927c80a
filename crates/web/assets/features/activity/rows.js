// @ts-check
// The rows of *Activity*: one for each mention, one for all other replies of a thread, and one for each chat whose every message alerts. Pure.

/** @import { ActivityItem, ActivityRow, WaitingChat } from '../../store/activity.js' */

/** @type {Record<string, (item: ActivityItem) => unknown>} */
export const FILTERS = { All: () => true, Mentions: (item) => item.isMention, Threads: (item) => item.root };

/**
 * Returns the new mentions and direct messages, then the threads with new replies, and then the rest.
 * @param {Iterable<ActivityItem>} items @param {WaitingChat[]} chats @param {string} filter
 */
export function arrangeItems(items, chats, filter) {
  /** @type {Map<string, ActivityRow>} */
  const rows = new Map();
  for (const { chat, id, count, line } of filter === 'All' ? chats : []) {
    const { from = chat, time = 0, text = '' } = line ?? {};
    rows.set(chat, { key: chat, chat, id, ids: [], count, from, to: chat, time, text, root: 0, isMention: true, wasNew: true });
  }
  for (const item of [...items].filter(FILTERS[filter]).sort((a, b) => b.id - a.id)) {
    // The row of a direct chat stands for its new items too.
    if (item.wasNew && !item.chat.startsWith('#') && rows.has(item.chat)) continue;
    const isMention = item.isMention && filter !== 'Threads';
    const key = isMention ? `mention ${item.id}` : `thread ${item.root}`;
    const row = rows.get(key) ?? { ...item, isMention, key, ids: [] };
    row.ids.push(item.id);
    row.wasNew ||= item.wasNew;
    rows.set(key, row);
  }
  const rank = (/** @type {ActivityRow} */ { wasNew, isMention }) => Number(wasNew) + Number(wasNew && isMention);
  return [...rows.values()].sort((a, b) => rank(b) - rank(a) || b.id - a.id);
}
