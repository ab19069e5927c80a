// @ts-check
// What remains of a login after *Sign out*: which tickets are still to be revoked, because no replica has answered. Pure.
//
// A ticket is named by its SHA-256, which is of no use for a login.

import { sha256 } from './sha256.js';

/** @import { Keep } from '../../store/keep.js' */

/** A ticket to be revoked. @typedef {[name: string, hash: string]} Ending */

/** Whether a secret is a ticket, and not a password. @param {string | undefined} secret */
export const isTicket = (secret) => Boolean(secret?.startsWith('ticket-'));

/** @param {Keep} keep @returns {Ending[]} */
export const endings = (keep) => keep.get('ending', []);

/** Stores tickets that are to be revoked. @param {Keep} keep @param {Ending[]} more */
export function addEndings(keep, more) {
  const all = new Map([...endings(keep), ...more].map((ending) => [ending[1], ending]));
  keep.set('ending', all.size ? [...all.values()] : undefined);
}

/** A replica has answered for this ticket. @param {Keep} keep @param {Ending} ending */
export function ended(keep, [, hash]) {
  const others = endings(keep).filter((other) => other[1] !== hash);
  keep.set('ending');
  addEndings(keep, others);
}

/**
 * Removes all that the browser has stored for an account, but for which tickets are to be revoked.
 * @param {Keep} keep @returns {Ending[]}
 */
export function clear(keep) {
  const [name, ticket] = [keep.get('name'), keep.get('ticket')];
  const all = endings(keep);
  if (isTicket(ticket)) all.push([name, sha256(ticket)]);
  keep.clear();
  addEndings(keep, all);
  return endings(keep);
}
