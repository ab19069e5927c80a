// @ts-check
// The part of the worker that shows pushes, and opens the chat of a notification that is tapped.

/* global ROOT, Ring, acknowledge, acknowledgeTest, worker */

const ring = new Ring();

worker.addEventListener('push', (event) => event.waitUntil(showPush(event.data)));

worker.addEventListener('notificationclick', (event) => {
  const { notification, action } = event;
  if (notification.tag === Ring.TEST_PAGE_TAG) return event.waitUntil(acknowledgeTest(notification));
  const page = Ring.pageOf(notification);
  if (page && action === Ring.ACKNOWLEDGE) return event.waitUntil(acknowledge(page));
  notification.close();
  event.waitUntil(openChat(page ? Ring.addressOf(page) : (notification.data ?? '')));
});

/** Each push shows a notification, also one that cannot be read: otherwise Apple ends the permission. @param {PushMessageData | null} data */
async function showPush(data) {
  try {
    /** @type {News} */
    const news = data?.json();
    if (news.testPage) return await ring.showTestPage(worker.registration, news.text);
    const shown = news.page ? ring.showPage(worker.registration, news) : ring.show(worker.registration, news, true);
    if (news?.badge !== undefined) await navigator.setAppBadge?.(news.badge).catch(() => {});
    await shown;
  } catch {
    const note = { body: 'There is a new message.', tag: ' ', renotify: true, silent: false };
    await worker.registration.showNotification('plainsong', note);
  }
}

/** A page that was loaded before this worker, or by a hard reload, is not controlled by it. @param {string} address */
async function openChat(address) {
  const windows = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  // The one that had the focus last comes first. A file or `out.html` cannot show a chat.
  const page = windows.find(({ url, frameType }) => frameType !== 'nested' && [ROOT, `${ROOT}index.html`].includes(url.split(/[?#]/)[0]));
  if (!page) return worker.clients.openWindow(`./${address}`);
  page.postMessage(address);
  return page.focus();
}
