// Keeps a copy of the page, so that it can be reloaded while the replica that served it is down. It knows nothing of any chat.
//
// Behind a proxy, each file can come from another replica, and during an upgrade from another release. So a page gets all its files
// from one set, which has all files of one release, and a cache of its own.

const ROOT = new URL('./', self.location).href;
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
const sets = new Map();
const releaseOf = (answer) => answer.ok && answer.headers.get('plainsong-release');

self.addEventListener('install', (event) => {
  event.waitUntil(get(ROOT).then((answer) => store(ROOT, answer)));
  self.skipWaiting();
});

self.addEventListener('fetch', (event) => {
  const { request } = event;
  const url = request.url.split(/[?#]/)[0];
  if (request.method !== 'GET') return;
  if (request.mode === 'navigate' && [ROOT, `${ROOT}out.html`].includes(url)) event.respondWith(open(url, event));
  else if (['script', 'style'].includes(request.destination)) event.respondWith(load(url, event, sets.get(event.clientId)));
});

/** On a phone, notifications belong to the worker. */
self.addEventListener('notificationclick', (event) => {
  event.notification.close();
  event.waitUntil(show(event.notification.data));
});

async function show(address) {
  const [page] = await self.clients.matchAll({ type: 'window' });
  if (!page) return self.clients.openWindow(`./${address}`);
  page.postMessage(address);
  return page.focus();
}

/** Chooses the set for a page: that of the replica which answers, or else the newest that is stored. */
async function open(url, event) {
  const answer = await fetch(url, { redirect: 'manual', signal: AbortSignal.timeout(PATIENCE) }).catch(() => null);
  // A refusal, or a proxy's own page. Replicas of 0.3.0 name no release, and are known by their policy.
  if (answer && !DOWN.includes(answer.status) && !answer.headers.get('content-security-policy')?.includes("form-action 'none'")) {
    sets.set(event.resultingClientId, '');
    return answer;
  }
  const stored = answer && releaseOf(answer) ? store(url, answer).catch(() => null) : null;
  event.waitUntil(stored);
  const set = (await Promise.race([stored, new Promise((end) => setTimeout(end, SET_WAIT))])) ?? (await newest());
  sets.set(event.resultingClientId, set);
  return load(url, event, set);
}

async function load(url, { request }, set) {
  return (await caches.match(url, { cacheName: set ?? (await newest()) })) ?? fetch(request);
}

/** The page itself is stored last. */
const isWhole = (cacheName) => caches.match(ROOT, { cacheName });

async function newest() {
  for (const set of (await caches.keys()).reverse()) if (set.startsWith(SET) && (await isWhole(set))) return set;
  return '';
}

/** A file of this release, or of any that has a name. */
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

/** Stores all files of the release that has given this answer, and gives their set. */
async function store(url, answer) {
  const release = releaseOf(answer);
  const set = SET + release;
  const page = new Response(await answer.blob(), answer);
  if (!(await isWhole(set))) {
    const urls = [...answer.headers.get('plainsong-files').split(' ').map((name) => ROOT + name), ROOT];
    const files = await Promise.all(urls.map((file) => get(file, release)));
    // Another tab may be loading the set before.
    const kept = [set, await newest()];
    const cache = await caches.open(set);
    for (const file of urls) await cache.put(file, files.shift());
    for (const old of await caches.keys()) if (old.startsWith('plainsong') && !kept.includes(old)) await caches.delete(old);
  }
  // Its policy names the replicas, which can change.
  if (await isWhole(set)) await (await caches.open(set)).put(url, page);
  return set;
}
