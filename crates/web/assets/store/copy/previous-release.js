// @ts-check
// The few messages that release 0.10.0 has stored in `localStorage`. They can be read until a replica answers, and are then deleted. Pure.

import { Log } from '../log.js';

/** @import { Item } from '../item-types.js' */
/** @import { Keep } from '../keep.js' */

const LAST = 'last';
/** It has cut each text to this length, without a mark. */
export const CUT_AT = 1000;

/** Returns a log for each chat, that of the last open one at the end. @param {Keep} keep */
export function readOldLogs(keep) {
  return Object.entries(/** @type {Record<string, Item[]>} */ (keep.get(LAST, {}))).map(([chat, stored]) => {
    const log = new Log(chat);
    const lines = stored.filter(({ original }) => !original);
    log.lines = lines.map((line) => (line.text?.length === CUT_AT ? { ...line, isCut: true } : line));
    return log;
  });
}

/** An old tab may write them again, so this is repeated. @param {Keep} keep */
export function deleteOldLogs(keep) {
  for (const name of [LAST, 'people', 'groups']) keep.set(name);
}
