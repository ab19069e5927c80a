// @ts-check
// The person has signed out at another address of the cluster: this removes the login that the browser has stored for this address.
// It answers with the hashes of the tickets, which that page has revoked; or with nothing, if a frame gets no storage here.

import { clear } from './features/login/ending.js';
import { Keep } from './store/keep.js';
import { clearWorker } from './features/notifications/browser-push.js';
import { fetchSites } from './connection/addresses.js';

/** The tickets must be revoked, also if the browser is slow to remove the worker. */
const WORKER_WAIT = 1000;

const isFrame = window.parent !== window;
const asker = isFrame ? window.parent : window.opener;

/** @param {Keep} keep */
async function leave(keep) {
  const endings = clear(keep);
  keep.clear();
  // The answer ends this page, so the notifications and the subscription of this address go first.
  await Promise.race([clearWorker(true).catch(() => {}), new Promise((end) => setTimeout(end, WORKER_WAIT))]);
  asker?.postMessage(endings, '*');
}

try {
  const keep = new Keep(localStorage);
  // Only addresses of the cluster may show this page in a frame, but every site can open a window.
  if (isFrame || !keep.names().length) leave(keep);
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
