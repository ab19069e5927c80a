// @ts-check
// Hands a file to the browser, which saves it.

import { el } from './dom.js';

/** The browser has this long to begin saving a file. */
const SAVE_WITHIN = 60_000;

/** @param {string} name @param {Blob} blob */
export function save(name, blob) {
  const href = URL.createObjectURL(blob);
  el('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), SAVE_WITHIN);
}
