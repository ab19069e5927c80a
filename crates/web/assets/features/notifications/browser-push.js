// @ts-check
// What the browser does for Web Push: the permission, the worker, and the subscription at the push service.

/* global Ring */
import './chat-notification.js';

/** @import { Keep } from '../../store/keep.js' */

/** Whether notifications are wanted, and the browser shows them. @param {Keep} keep */
export const canNotify = (keep) => 'Notification' in window && Notification.permission === 'granted' && keep.get('notify', true);

/** iPhones and iPads have push only for a page on the home screen. An iPad calls itself a Mac. */
export const needsInstalling = () =>
  !window.PushManager && (/iPhone|iPad/.test(navigator.userAgent) || (navigator.userAgent.includes('Mac') && navigator.maxTouchPoints > 1));

/** The worker of this address, if it has one. */
export const findWorker = async () => navigator.serviceWorker?.getRegistration().catch(() => undefined);

/** Starts the worker, and gives it once it is active. `serviceWorker.ready` would give the one that *Sign out* has removed. */
export async function startWorker() {
  const worker = await navigator.serviceWorker.register('worker.js');
  while (!worker.active) {
    const next = /** @type {ServiceWorker} */ (worker.installing ?? worker.waiting);
    await new Promise((done) => next.addEventListener('statechange', done, { once: true }));
  }
  return worker;
}

/**
 * Gives the fields for the request `push`. A subscription for another key is replaced.
 * @param {string} key the public key of the cluster, in base64url
 */
export async function subscribe(key) {
  // To register again could wait for a replica that hangs.
  const found = await findWorker();
  const worker = found?.active ? found : await startWorker();
  const { pushManager } = worker;
  const applicationServerKey = Ring.decodeKey(key);
  const old = await pushManager.getSubscription();
  const isSame = `${new Uint8Array(old?.options?.applicationServerKey ?? [])}` === `${applicationServerKey}`;
  if (!isSame) await old?.unsubscribe();
  const { keys = {}, endpoint } = (
    (isSame && old) ||
    (await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey }))
  ).toJSON();
  return [keys.p256dh, keys.auth, `${endpoint}`];
}

/** Ends the subscription at the push service. That needs no replica. */
export function unsubscribe() {
  window.caches?.delete(Ring.LOGIN_CACHE).catch(() => {});
  return findWorker()
    .then(async (worker) => (await worker?.pushManager.getSubscription())?.unsubscribe())
    .catch(() => {});
}

/** Stores the login with which the worker sends requests while no page is open. @param {WorkerLogin} login */
export function storeLogin(login) {
  window.caches
    ?.open(Ring.LOGIN_CACHE)
    .then((cache) => cache.put(Ring.LOGIN_CACHE, new Response(JSON.stringify(login))))
    .catch(() => {});
}

/** The number on the icon of the installed page. @param {number} count */
export const setBadge = (count) => navigator.setAppBadge?.(count).catch(() => {});

/** Removes all that notifications have left of an account. `isForGood`: also the worker, its subscription and its copy of the page. */
export async function clearWorker(isForGood = false) {
  setBadge(0);
  const worker = await findWorker();
  (await worker?.getNotifications?.().catch(() => []))?.forEach((note) => note.close());
  if (isForGood) await worker?.unregister();
  const names = (await window.caches?.keys().catch(() => [])) ?? [];
  for (const name of names) if (name.startsWith(isForGood ? 'plainsong' : 'plainsong-')) await caches.delete(name);
}
