// @ts-check
// Leaves this page for the provider of the company login, and notices the return.

import { webAddressesIn } from '../../connection/wire.js';
import { startWorker } from '../notifications/browser-push.js';
import { askCompany, authorizationUrl, hasIgnoredPrompt, readCallback, unexpired } from './company-flow.js';
import { readLoss } from './lost-login.js';
import { hasSeenSignOut } from './shared-browser.js';
import { createKey } from '../../connection/keys.js';

/** @import { Site } from '../../connection/site.js' */
/** @import { Keep } from '../../store/keep.js' */

/** All tabs share the attempts, because a provider may continue in a new one. Unlike other keys, this one belongs to no account. */
const STORED_ATTEMPTS = 'plainsong-company';
const WORKER_WAIT = 5000;

/** @typedef {import('./company-flow.js').Attempt} Attempt */

/** Replaces the stored attempts, and drops the expired ones. Returns whether the browser allows that. @param {(stored: Attempt[]) => Attempt[]} change */
function updateAttempts(change) {
  try {
    const attempts = change(unexpired(JSON.parse(localStorage.getItem(STORED_ATTEMPTS) ?? '[]'), Date.now()));
    if (attempts.length) localStorage.setItem(STORED_ATTEMPTS, JSON.stringify(attempts));
    else localStorage.removeItem(STORED_ATTEMPTS);
    return true;
  } catch {
    return false;
  }
}

/** @param {Site} site */
export const providerName = (site) => site.provider || 'your company';

/**
 * Goes to the provider, or resolves with the reason why not.
 * @param {{ site: Site, keep: Keep }} needs @param {import('./company-flow.js').Purpose} purpose
 */
export async function goToProvider({ site, keep }, purpose, wantsAnother = false) {
  const uri = `${location.origin}/`;
  const { fields, problem } = await askCompany(async () => {
    const [status, start] = await site.exchange([['status'], ['company', 'start', uri]]);
    if (!status.code) site.learnDoors(webAddressesIn(status.data));
    return start;
  });
  if (!fields) return problem;
  // With the other addresses and a copy of the page, the return also works if this host dies meanwhile.
  await Promise.race([startWorker().catch(() => {}), new Promise((resolve) => setTimeout(resolve, WORKER_WAIT))]);
  const random = () => createKey() + createKey() + createKey();
  // A confirmation is accepted only for the account that is signed in.
  const mustAsk = purpose.kind !== 'confirm' && (hasSeenSignOut() || Boolean(readLoss(keep)));
  /** @type {Attempt} */
  const attempt = { purpose, state: random(), verifier: random(), uri, hash: location.hash, provider: site.provider, began: Date.now() };
  if (mustAsk) attempt.historyLength = history.length;
  if (!updateAttempts((stored) => [...stored, attempt])) return 'Allow this site to store data, and try again.';
  location.assign(authorizationUrl(fields[3], attempt, wantsAnother || mustAsk));
  return '';
}

/** Takes the provider's answer out of the address, once. Call this before anything else reads the address. @param {Site} site */
export function takeCallback(site) {
  const state = new URLSearchParams(location.search).get('state');
  /** @type {Attempt | undefined} */
  let attempt;
  updateAttempts((stored) => {
    attempt = stored.find((other) => other.state === state);
    return stored.filter((other) => other !== attempt);
  });
  const callback = readCallback(location.search, attempt);
  if (callback) history.replaceState(null, '', location.pathname + (attempt?.hash ?? ''));
  site.provider = attempt?.provider;
  return callback && { ...callback, isUnasked: hasIgnoredPrompt(attempt, history.length) };
}
