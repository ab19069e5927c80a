// @ts-check
// Finds the *storms* among a room's messages: many incidents of monitors in quick succession, with their recoveries. Pure.

import { PAGER } from '../../connection/wire.js';
import { parseAlertLine } from '../../store/text/alerts.js';
import { isFromBot } from '../../store/text/bots.js';
import { titleOfText } from './titles.js';

/** @import { Item } from '../../store/item-types.js' */

const INCIDENTS_MIN = 4;
/** The longest time between two incidents of a storm. */
const GAP_MAX = 120_000;

/** Returns the messages of each storm. The first is an incident. @param {Item[]} items @param {(item: Item) => boolean} isAlert */
export function findStorms(items, isAlert) {
  /** @type {{ alerts: Item[], recoveries: Item[] }[]} */
  const runs = [];
  /** The last run of each sender and title. @type {Map<string, typeof runs[0]>} */
  const byTitle = new Map();
  const keyOf = (/** @type {Item} */ { from, text }) => `${from} ${parseAlertLine(text) ? titleOfText(text) : ''}`;
  let lastAlertAt = -Infinity;
  for (const item of items) {
    if (!item.text) continue;
    const line = parseAlertLine(item.text);
    if (line && !line.isFiring && !isAlert(item)) byTitle.get(keyOf(item))?.recoveries.push(item);
    // After a person has written, new incidents must not vanish into a row further up.
    if (!isAlert(item) && item.from !== PAGER && !isFromBot(item)) lastAlertAt = -Infinity;
    if (!isAlert(item)) continue;
    if (item.time - lastAlertAt > GAP_MAX) runs.push({ alerts: [], recoveries: [] });
    lastAlertAt = item.time;
    runs[runs.length - 1].alerts.push(item);
    byTitle.set(keyOf(item), runs[runs.length - 1]);
  }
  return runs.filter(({ alerts }) => alerts.length >= INCIDENTS_MIN).map(({ alerts, recoveries }) => [...alerts, ...recoveries]);
}
