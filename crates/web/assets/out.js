// @ts-check
// The person has signed out at another address of the cluster: this removes the login that the browser has stored for this address.
// It answers with the hashes of the tickets, which that page has revoked; or with nothing, if a frame gets no storage here.
//
// With `#check`, the cluster has ended the login at that address. The login here is another one, and goes only if it is refused too.

import { clear } from './features/login/ending.js';
import { SIGNED_OUT, endLoss, readLoss, recordLoss } from './features/login/lost-login.js';
import { MARK_HASH, markSignOut } from './features/login/shared-browser.js';
import { deleteAllFiles } from './features/attachments/file-storage.js';
import { Keep } from './store/keep.js';
import { clearWorker } from './features/notifications/browser-push.js';
import { fetchSites } from './connection/addresses.js';
import { createExchange } from './connection/exchange.js';
import { Link } from './connection/link.js';
import { deleteEndedCopy } from './features/login/ended-copy.js';

/** The tickets must be revoked, also if the browser is slow to remove the worker. */
const WORKER_WAIT = 1000;
/** A login is tried this often while it is refused for now. */
const ATTEMPTS_MAX = 5;
const ATTEMPT_PAUSE = 1000;

const isFrame = window.parent !== window;
const asker = isFrame ? window.parent : window.opener;

/** @param {Keep} keep */
async function leave(keep) {
  endLoss(keep, '');
  const endings = clear(keep);
  keep.clear();
  if (location.hash === MARK_HASH) markSignOut();
  // The answer ends this page, so the notifications and the subscription of this address go first.
  await Promise.race([Promise.all([clearWorker(true).catch(() => {}), deleteAllFiles(), deleteEndedCopy(keep)]), new Promise((end) => setTimeout(end, WORKER_WAIT))]);
  asker?.postMessage(endings, '*');
}

/** @param {Keep} keep */
async function check(keep) {
  const [name, ticket] = [keep.get('name'), keep.get('ticket')];
  const link = new Link(location.origin, Math.random);
  link.learn(keep.get('doors', []));
  const exchange = createExchange(link);
  for (let attempt = 0; attempt < ATTEMPTS_MAX && ticket; attempt++) {
    const [{ code, isForNow }] = await exchange([['login', name, ticket]]);
    if (!code || keep.get('ticket') !== ticket) break;
    if (!isForNow) {
      recordLoss(keep, SIGNED_OUT, code === 'FORBIDDEN');
      break;
    }
    await new Promise((end) => setTimeout(end, ATTEMPT_PAUSE));
  }
  if (readLoss(keep)) await Promise.all([clearWorker().catch(() => {}), deleteEndedCopy(keep)]);
  asker.postMessage([], '*');
}

try {
  const keep = new Keep(localStorage);
  // Only addresses of the cluster may show this page in a frame, but every site can open a window.
  if (isFrame && location.hash === '#check') check(keep);
  else if (isFrame || !keep.names().length) leave(keep);
  else {
    addEventListener('message', async ({ origin, data }) => {
      // `localhost` is let in wherever 127.0.0.1 is.
      const isIn = (/** @type {string[]} */ sites) => sites.includes(origin) || sites.includes(origin.replace('//localhost:', '//127.0.0.1:'));
      if (data === 'out' && (isIn([...keep.get('doors', []), ...keep.get('sites', [])]) || isIn(await fetchSites()))) leave(keep);
    });
    asker.postMessage('ready', '*');
  }
} catch {
  asker?.postMessage(null, '*');
}
