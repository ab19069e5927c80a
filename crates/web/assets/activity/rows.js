// @ts-check
// The rows of *Activity*: one for each mention, and one for all other replies of a thread. Pure.

/** A row shows its newest item. `ids` has all of them, the newest first. @typedef {ActivityItem & { key: string, ids: number[] }} ActivityRow */

/** @type {Record<string, (item: ActivityItem) => unknown>} */
export const FILTERS = { All: () => true, Mentions: (item) => item.isMention, Threads: (item) => item.root };

/** Returns the new mentions, then the threads with new replies, and then the rest. @param {Iterable<ActivityItem>} items @param {string} filter */
export function arrangeItems(items, filter) {
  /** @type {Map<string, ActivityRow>} */
  const rows = new Map();
  for (const item of [...items].filter(FILTERS[filter]).sort((a, b) => b.id - a.id)) {
    const isMention = item.isMention && filter !== 'Threads';
    const key = isMention ? `${item.id}` : `thread ${item.root}`;
    const row = rows.get(key) ?? { ...item, isMention, key, ids: [] };
    row.ids.push(item.id);
    row.wasNew ||= item.wasNew;
    rows.set(key, row);
  }
  const rank = (/** @type {ActivityRow} */ { wasNew, isMention }) => Number(wasNew) + Number(wasNew && isMention);
  return [...rows.values()].sort((a, b) => rank(b) - rank(a));
}
