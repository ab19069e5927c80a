// @ts-check
// Keeps the open chat and the page's address in step, so that links, *Back* and a reload work. The open thread is part of
// the browser's history entry, and not of the address.

import { addressOf, messageIn, nameIn, sentence, viewIn } from '../connection/wire.js';

/**
 * `seek` and `seekInThread` scroll to a message, and `opened` is told of each chat that is opened.
 * @param {Talk} talk @param {{ seek(id?: number): void, seekInThread(id?: number): void, opened(name: string): void }} view
 */
export function setUpRouter(talk, view) {
  /** The message at which the thread was opened. @type {number | undefined} */
  let threadId;
  /** The address when the last thread was opened or closed. */
  let threadAddress = '';

  /** Opens a chat. The address says which one, so that *Back* and a reload work. @param {string} name @param {number} [id] */
  function go(name, id) {
    const isThere = name === talk.open && id === messageIn(location.hash) && !history.state?.thread;
    if (!isThere) history.pushState({ of: talk.me }, '', addressOf(name, id));
    route();
  }

  /** Opens the thread of a message, or closes the open one. The chat stays where it is. @param {number} [id] */
  function goToThread(id) {
    if (id !== history.state?.thread) history.pushState({ of: talk.me, thread: id }, '');
    showThread(id);
  }

  /** @param {number} [id] */
  function showThread(id) {
    threadId = id;
    threadAddress = location.hash;
    if (id && talk.open) talk.threads.open(id);
    else talk.threads.close();
    view.seekInThread(id);
  }

  /** Opens a chat at the root of a thread, and the thread at a reply. *Back* leaves both. @param {string} name @param {number} root @param {number} id */
  function goToReply(name, root, id) {
    history.pushState({ of: talk.me, thread: id }, '', addressOf(name, root));
    route();
  }

  /** The chat does not show a message that was sought, so it is gone, or is a reply in a thread. @param {number} id */
  function seekElsewhere(id) {
    if (talk.threads.log) return;
    talk.threads.findRoot(id, (root) => {
      if (!root) return talk.fail(sentence('NO_SUCH_MESSAGE'));
      history.replaceState({ of: talk.me, thread: id }, '', addressOf(talk.open, root));
      showThread(id);
      view.seek(root);
    });
  }

  /** *Back* or *Forward* was used. If that only closes or opens a thread, the chat must not scroll. */
  function travel() {
    const { of, thread } = history.state ?? {};
    if (of === talk.me && thread !== threadId && location.hash === threadAddress && nameIn(location.hash) === talk.open) showThread(thread);
    else route();
  }

  /** A notification was tapped. Before the login is accepted, its address waits in that of the page. @param {string} address */
  function follow(address) {
    if (!talk.me) return history.replaceState(null, '', address);
    document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
    go(nameIn(address), messageIn(address));
  }

  /** Opens the chat that the address names. */
  function route() {
    const { of = talk.me } = history.state ?? {};
    const name = of === talk.me ? nameIn(location.hash) : '';
    // At once: the address belongs to another account.
    if (of !== talk.me) history.replaceState(null, '', location.pathname);
    view.seek(messageIn(location.hash));
    if (!talk.me) return;
    if (name !== talk.open) {
      talk.show(name);
      view.opened(name);
    }
    if (history.state?.thread !== threadId || !talk.threads.log) showThread(history.state?.thread);
    talk.shell.changed();
  }

  /** After a login, returns to the chat that was open when the account's last login in this tab ended. */
  function resume() {
    const open = talk.tab.get('open');
    talk.tab.set('open');
    if (open && !location.hash) history.replaceState(null, '', open);
    route();
  }

  /** Makes the address name the open chat, which may have been deleted. *Back* must not lead the next account to it. */
  function updateAddress() {
    const isThere = nameIn(location.hash) === talk.open;
    const isView = isThere && viewIn(location.hash).length > 0;
    const address = isView ? location.hash : addressOf(talk.open, isThere ? messageIn(location.hash) : 0);
    if (!isThere || history.state?.of !== talk.me) history.replaceState({ of: talk.me }, '', address);
  }

  addEventListener('popstate', travel);
  addEventListener('hashchange', route);
  navigator.serviceWorker?.addEventListener('message', ({ data }) => follow(data));
  return { go, goToThread, goToReply, seekElsewhere, follow, route, resume, updateAddress };
}
