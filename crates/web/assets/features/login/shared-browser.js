// @ts-check
// Remembers that somebody has signed out in this browser. Their session at the provider of the company login outlasts that, so from then on
// the provider must ask who is there.

/** It belongs to no account, and says nothing about one. */
const STORED_MARK = 'plainsong-signed-out';
/** With this in its address, `out.html` leaves the mark at another address of the cluster. */
export const MARK_HASH = '#company';

export function markSignOut() {
  try {
    localStorage.setItem(STORED_MARK, '1');
  } catch {
    // Without storage, no company login begins.
  }
}

export function hasSeenSignOut() {
  try {
    return localStorage.getItem(STORED_MARK) !== null;
  } catch {
    return false;
  }
}
