// @ts-check
// The *pass* of a company login, which stands for the password for some minutes. Each tab has its own. Pure.

/** @import { Keep } from '../../store/keep.js' */

/** A pass lasts ten minutes, and is dropped a little earlier. */
const PASS_KEPT = 570_000;

/** @param {Keep} tab @returns {string} */
export function currentPass(tab) {
  const { text = '', until = 0 } = tab.get('pass', {});
  return Date.now() < until ? text : '';
}

/** @param {Keep} tab @param {string} text */
export const storePass = (tab, text) => tab.set('pass', { text, until: Date.now() + PASS_KEPT });
