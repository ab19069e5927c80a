// Keeps a copy of the page, so that it can be reloaded while the replica that served it is down. It knows nothing of any chat.

const FILES = [
  ...['./', 'style.css', 'main.js', 'about.js', 'dom.js', 'ending.js', 'files.js', 'keep.js', 'last.js', 'left.js', 'link.js', 'log.js', 'login.js'],
  ...['names.js', 'notes.js', 'order.js', 'out.html', 'out.js', 'panels.js', 'search.js', 'sha256.js', 'side.js', 'talk.js', 'text.js', 'tools.js', 'wire.js', 'write.js'],
  ...['alerts.js', 'chats.js', 'logs.js', 'marks.js', 'outbox.js', 'presence.js', 'requests.js'],
];
const ALL = FILES.map((file) => new URL(file, self.location).href);
/** A replica that hangs answers nothing. */
const PATIENCE = 3000;

self.addEventListener('install', (event) => {
  event.waitUntil(caches.open('plainsong').then((cache) => cache.addAll(ALL)));
  self.skipWaiting();
});

self.addEventListener('fetch', (event) => {
  const url = event.request.url.split(/[?#]/)[0];
  if (event.request.method === 'GET' && ALL.includes(url)) event.respondWith(load(url));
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

async function load(url) {
  const cache = await caches.open('plainsong');
  try {
    const answer = await fetch(url, { signal: AbortSignal.timeout(PATIENCE) });
    if (answer.ok) await cache.put(url, answer.clone());
    return answer;
  } catch {
    return (await cache.match(url)) ?? Response.error();
  }
}
