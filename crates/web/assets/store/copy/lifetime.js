// @ts-check
// How long the stored copy lasts. It is valid only while `localStorage` has its random id, so whatever removes a login's chats from there
// also ends the copy, in any release. Pure.

/** @import { Keep } from '../keep.js' */

const ID = 'copy';
/** When a replica last answered this browser. */
const SERVED_AT = 'copyServedAt';
const UNSERVED_MAX = 30 * 86_400_000;
const STAMP_EVERY = 60_000;

/** @param {Keep} keep @returns {string} */
export const readCopyId = (keep) => keep.get(ID, '');

/** A replica has answered. Begins a copy if there is none. @param {Keep} keep @param {() => string} createKey */
export function renewCopy(keep, createKey) {
  if (Math.abs(Date.now() - keep.get(SERVED_AT, 0)) >= STAMP_EVERY) keep.set(SERVED_AT, Date.now());
  if (!readCopyId(keep) && keep.get(SERVED_AT)) keep.set(ID, createKey());
}

/** What release 0.10.0 has stored has no date, and counts from now. @param {Keep} keep */
export function startCopyClock(keep) {
  if (!keep.get(SERVED_AT)) keep.set(SERVED_AT, Date.now());
}

/** @param {Keep} keep */
export const isCopyExpired = (keep) => Date.now() - keep.get(SERVED_AT, Infinity) > UNSERVED_MAX;
