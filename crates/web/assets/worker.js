// @ts-check
// Keeps a copy of the page, so that it starts without a network, or while the replica that served it is down. `show-push.js` handles
// pushes and taps, `acknowledge.js` the button of an on-call page, and `renew-subscription.js` a subscription that has changed.
//
// Behind a proxy, each file can come from another replica, and during an upgrade from another release. So a page gets all its files
// from one set, which has all files of one release, and a cache of its own.

const worker = /** @type {ServiceWorkerGlobalScope} */ (/** @type {unknown} */ (self));
const ROOT = new URL('./', location.href).href;
const SET = 'plainsong ';
/** A replica that hangs answers nothing. */
const PATIENCE = 3000;
/** A page waits so long for the files of a new release, and then takes the stored ones. */
const SET_WAIT = 5000;
const FILE_WAIT = 60_000;
/** A file is asked for so often, until a replica of the right release answers. */
const TRIES = 16;
/** A replica turns visitors away, or a proxy reaches none. */
const DOWN = [502, 503, 504];

/** The set of each page that is being loaded, by its id. The browser ends an idle worker, and this with it. */
/** @type {Map<string, string>} */
const sets = new Map();
/** The sets that are being fetched. A reload on a slow link must not begin again. @type {Map<string, Promise<void>>} */
const downloads = new Map();
const releaseOf = (/** @type {Response} */ answer) => (answer.ok && answer.headers.get('plainsong-release')) || '';

/* global Ring */
importScripts('features/notifications/chat-notification.js', 'service-worker/show-push.js', 'service-worker/renew-subscription.js');
importScripts('service-worker/send-request.js', 'service-worker/acknowledge.js');

worker.addEventListener('install', (event) => {
  event.waitUntil(get(ROOT).then((answer) => store(ROOT, answer)));
  worker.skipWaiting();
});

worker.addEventListener('fetch', (event) => {
  const { request } = event;
  const url = request.url.split(/[?#]/)[0];
  if (request.method !== 'GET') return;
  const isPart = ['script', 'style', 'manifest', 'image'].includes(request.destination) || url === `${ROOT}emoji.txt`;
  if (request.mode === 'navigate' && [ROOT, `${ROOT}out.html`].includes(url)) event.respondWith(open(url, event));
  else if (isPart) event.respondWith(load(url, event, sets.get(event.clientId)));
});

/**
 * Chooses the set for a page. At a reload, it is that of the replica which answers, or else the newest that is stored.
 * @param {string} url @param {FetchEvent} event
 */
async function open(url, event) {
  // Only a reload waits for the network. Any other visit starts from the stored copy, which is renewed for the next one.
  const copy = ['no-cache', 'reload'].includes(event.request.cache) ? '' : await newest();
  if (copy) {
    event.waitUntil(fetch(url, { redirect: 'manual' }).then((answer) => releaseOf(answer) && store(url, answer)).catch(() => {}));
    sets.set(event.resultingClientId, copy);
    return load(url, event, copy);
  }
  const answer = await fetch(url, { redirect: 'manual', signal: AbortSignal.timeout(PATIENCE) }).catch(() => null);
  // A refusal, or a proxy's own page.
  if (answer && !DOWN.includes(answer.status) && !releaseOf(answer)) {
    sets.set(event.resultingClientId, '');
    return answer;
  }
  const stored = answer && releaseOf(answer) ? store(url, answer).catch(() => null) : null;
  if (stored) event.waitUntil(stored);
  const set = (await Promise.race([stored, new Promise((end) => setTimeout(end, SET_WAIT))])) ?? (await newest());
  sets.set(event.resultingClientId, set);
  return load(url, event, set);
}

/** @param {string} url @param {FetchEvent} event @param {string} [set] */
async function load(url, { request }, set) {
  return (await caches.match(url, { cacheName: set ?? (await newest()) })) ?? fetch(request);
}

/** The page itself is stored last. */
const isWhole = (/** @type {string} */ cacheName) => caches.match(ROOT, { cacheName });

async function newest(except = '') {
  for (const set of (await caches.keys()).reverse()) if (set !== except && set.startsWith(SET) && (await isWhole(set))) return set;
  return '';
}

/** A file of this release, or of any that has a name. @param {string} url @param {string} [release] */
async function get(url, release) {
  for (let left = TRIES; left > 0; left--) {
    const answer = await fetch(url, { signal: AbortSignal.timeout(FILE_WAIT) });
    // An answer that is not read keeps its connection.
    const body = await answer.blob();
    const named = releaseOf(answer);
    if (named && named === (release ?? named)) return new Response(body, answer);
  }
  throw new Error(`no replica has ${url} of this release`);
}

/** Stores all files of the release that has given this answer, and gives their set. @param {string} url @param {Response} answer */
async function store(url, answer) {
  const set = SET + releaseOf(answer);
  const page = new Response(await answer.blob(), answer);
  if (!(await isWhole(set))) {
    if (!downloads.has(set)) downloads.set(set, download(set, url, page).finally(() => downloads.delete(set)));
    await downloads.get(set);
  }
  // Its policy names the replicas, which can change.
  if (await isWhole(set)) await (await caches.open(set)).put(url, page);
  return set;
}

/** @param {string} set @param {string} url @param {Response} page */
async function download(set, url, page) {
  const release = releaseOf(page);
  const urls = [...`${page.headers.get('plainsong-files')}`.split(' ').map((name) => ROOT + name), ROOT];
  // The page has loaded its files under these URLs, so they come from the browser's cache.
  const files = await Promise.all(urls.map((file) => (file === url ? page.clone() : get(`${file}?release=${release}`, release))));
  // Another tab may be loading the set before.
  const kept = [set, await newest(set), Ring.CACHE, Ring.LOGIN_CACHE];
  const cache = await caches.open(set);
  for (const [at, file] of urls.entries()) await cache.put(file, files[at]);
  for (const old of await caches.keys()) if (old.startsWith('plainsong') && !kept.includes(old)) await caches.delete(old);
}
