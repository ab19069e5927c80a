// @ts-check
// Finds the *storms* among a room's messages: many incidents of monitors in quick succession, with their recoveries. Pure.

import { titleOfText } from './titles.js';

const INCIDENTS_MIN = 4;
/** The longest time between two incidents of a storm. */
const GAP_MAX = 120_000;

/** Returns the messages of each storm. The first is an incident. @param {Item[]} items @param {(item: Item) => boolean} isAlert */
export function findStorms(items, isAlert) {
  /** @type {{ alerts: Item[], recoveries: Item[] }[]} */
  const runs = [];
  /** The last run of each sender and title. @type {Map<string, typeof runs[0]>} */
  const byTitle = new Map();
  const keyOf = (/** @type {Item} */ { from, text }) =>
    `${from} ${text.startsWith('FIRING ') || text.startsWith('RESOLVED ') ? titleOfText(text) : ''}`;
  for (const item of items) {
    if (item.text?.startsWith('RESOLVED ') && !isAlert(item)) byTitle.get(keyOf(item))?.recoveries.push(item);
    if (!item.text || !isAlert(item)) continue;
    if (item.time - (runs.at(-1)?.alerts.at(-1)?.time ?? -Infinity) > GAP_MAX) runs.push({ alerts: [], recoveries: [] });
    runs[runs.length - 1].alerts.push(item);
    byTitle.set(keyOf(item), runs[runs.length - 1]);
  }
  return runs.filter(({ alerts }) => alerts.length >= INCIDENTS_MIN).map(({ alerts, recoveries }) => [...alerts, ...recoveries]);
}
