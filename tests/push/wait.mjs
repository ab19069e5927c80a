// @ts-check
// How the tests wait: for an event, with a deadline that only a fault reaches.

import { setTimeout as sleep } from 'node:timers/promises';

/** Milliseconds for something that must come: enough for a slow and busy machine. */
export const WITHIN = 60_000;

/**
 * Looks again and again until `look` returns something true, and returns that.
 * @template T
 * @param {string} what is awaited
 * @param {() => T | Promise<T>} look
 * @returns {Promise<Exclude<NonNullable<T>, false>>}
 */
export async function until(what, look) {
  const deadline = Date.now() + WITHIN;
  for (;;) {
    const found = await look();
    if (found) return /** @type {Exclude<NonNullable<T>, false>} */ (found);
    if (Date.now() > deadline) throw new Error(`not within ${WITHIN / 1000} s: ${what}`);
    await sleep(50);
  }
}
