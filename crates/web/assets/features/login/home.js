// @ts-check
// Leads a link to a message to the address at which this browser is signed in, if several replicas share one host name.
//
// Each port has a storage of its own, but they share their cookies. The cookie names only a port, so no login leaves its address.

import { fetchSites, isAnswering } from '../../connection/addresses.js';
import { messageIn } from '../../connection/wire.js';

const COOKIE = 'plainsong-home';
const COOKIE_SECONDS = 400 * 24 * 60 * 60;

function readCookie() {
  const [, port, copy] = document.cookie.match(new RegExp(`(?:^|; )${COOKIE}=(\\d*)(-copy)?(?:;|$)`)) ?? [];
  return { port, hasCopy: Boolean(copy) };
}

/** With a stored copy of the page, this address also works while its replica is down. @param {string[]} sites @param {boolean} hasCopy */
export function rememberHome(sites, hasCopy) {
  const isShared = sites.some((site) => site !== location.origin && new URL(site).hostname === location.hostname);
  if (isShared) document.cookie = `${COOKIE}=${location.port}${hasCopy ? '-copy' : ''};max-age=${COOKIE_SECONDS};samesite=strict`;
}

export function forgetHome() {
  if (readCookie().port === location.port) document.cookie = `${COOKIE}=;max-age=0`;
}

/** Call this if no login is stored here. */
export async function goHome() {
  forgetHome();
  const { port, hasCopy } = readCookie();
  const { hash } = location;
  if (port === undefined || !messageIn(hash)) return;
  const { origin } = Object.assign(new URL(location.origin), { port });
  // Any other program on this host can set the cookie too.
  if ((await fetchSites()).includes(origin) && (hasCopy || (await isAnswering(origin)))) location.replace(`${origin}/${hash}`);
}
