// @ts-check
// Keeps the open chat and the page's address in step, so that links, *Back* and a reload work. The open thread is part of the browser's
// history entry, and not of the address. So is a key, under which the reader's place is remembered.

import { addressOf, messageIn, nameIn, sentence, viewIn } from '../connection/wire.js';

/** @import { Goal } from './messages/list.js' */
/** @import { Place } from '../store/places.js' */
/** @import { Store } from '../store/store.js' */

/** @typedef {ReturnType<typeof setUpRouter>} Router */

/**
 * `seek` scrolls the chat to a goal, and is told the message that the address names. `notePlace` is called before the reader leaves.
 * @param {Pick<Store, 'changed' | 'chats' | 'me' | 'places' | 'session' | 'show' | 'showNotice' | 'tab' | 'threads' | 'unreadMarks'>} store
 * @param {AbortSignal} signal
 * @param {{ notePlace(): void, seek(goal: Goal | undefined, id?: number): void, seekInThread(id?: number): void, onOpened(name: string): void }} view
 */
export function setUpRouter(store, signal, view) {
  const { chats, me, places, threads } = store;
  /** The message at which the thread was opened. @type {number | undefined} */
  let threadId;
  /** The address when the last thread was opened or closed. */
  let threadAddress = '';

  /** Gives the present entry of the history its key, unless it has one. */
  function enter() {
    if (!history.state?.entry) history.replaceState({ ...history.state, of: me, entry: store.session.createKey() }, '');
    places.entry = history.state.entry;
  }

  /** Opens what an address names. @param {string} address @param {object} [state] is kept in the entry of the history */
  function visit(address, state, replacesEntry = address === location.hash && !history.state?.thread) {
    // A question may have outlasted its login.
    if (signal.aborted) return;
    history[replacesEntry ? 'replaceState' : 'pushState']({ of: me, ...state }, '', address);
    route();
  }

  /** Opens a chat, perhaps at a message. @param {string} name @param {number} [id] */
  function go(name, id) {
    const isThere = name === chats.open && id === messageIn(location.hash) && !history.state?.thread;
    if (isThere && !signal.aborted) route();
    else visit(addressOf(name, id), undefined, false);
  }

  /** Opens the thread of a message, or closes the open one. The chat stays where it is. @param {number} [id] */
  function goToThread(id) {
    if (id !== history.state?.thread) history.pushState({ of: me, thread: id }, '');
    openThread(id);
  }

  /**
   * Opens a chat at a message, together with its thread. With a `reply`, *Back* leaves both.
   * @param {string} chat @param {number} id @param {number} [reply]
   */
  function showThread(chat, id, reply) {
    if (reply) return visit(addressOf(chat, id), { thread: reply }, false);
    go(chat, id);
    goToThread(id);
  }

  /** @param {number} [id] */
  function openThread(id) {
    enter();
    threadId = id;
    threadAddress = location.hash;
    if (id && chats.open) threads.open(id);
    else threads.close();
    view.seekInThread(id);
  }

  /** The chat does not show a message that was sought, so it is gone, or is a reply in a thread. @param {number} id */
  function seekElsewhere(id) {
    if (threads.log) return;
    threads.findRoot(id, (root) => {
      if (!root) return store.showNotice(sentence('NO_SUCH_MESSAGE'));
      history.replaceState({ of: me, thread: id }, '', addressOf(chats.open, root));
      openThread(id);
      view.seek(root, root);
    });
  }

  /** *Back*, *Forward* or a link was used. If that only closes or opens a thread, the chat must not scroll. */
  function travel() {
    const { of, thread, entry } = history.state ?? {};
    if (entry === places.entry && nameIn(location.hash) === chats.open) return;
    if (of === me && thread !== threadId && location.hash === threadAddress && nameIn(location.hash) === chats.open) openThread(thread);
    else route(places.ofEntry(entry));
  }

  /** A notification was tapped. @param {string} address */
  function follow(address) {
    document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
    go(nameIn(address), messageIn(address));
  }

  /**
   * Chooses where a chat is shown. Without a goal, one that is opened shows its first unread message.
   * @param {string} name @param {Place} [returnsTo]
   */
  function chooseGoal(name, returnsTo) {
    const isOpen = name === chats.open;
    if (returnsTo !== undefined) return returnsTo ?? (isOpen ? 'end' : undefined);
    const leftAt = isOpen || store.unreadMarks.all.has(name) ? undefined : places.ofChat(name);
    return messageIn(location.hash) ?? leftAt ?? undefined;
  }

  /** Opens the chat that the address names. @param {Place} [returnsTo] where the reader was at this entry of the history */
  function route(returnsTo) {
    view.notePlace();
    // At once: the address belongs to another account.
    if ((history.state?.of ?? me) !== me) history.replaceState(null, '', location.pathname);
    enter();
    const name = nameIn(location.hash);
    view.seek(chooseGoal(name, returnsTo), messageIn(location.hash));
    if (name !== chats.open) {
      store.show(name);
      view.onOpened(name);
    }
    if (history.state.thread !== threadId || !threads.log) openThread(history.state.thread);
    store.changed();
  }

  /** After a login, returns to the chat that was open when the account's last login in this tab ended. */
  function resume() {
    const open = store.tab.get('open');
    store.tab.set('open');
    if (open && !location.hash) history.replaceState(null, '', open);
    route();
  }

  /** Makes the address name the open chat, which may have been deleted. *Back* must not lead the next account to it. */
  function updateAddress() {
    const isThere = nameIn(location.hash) === chats.open;
    if (isThere && history.state?.of === me) return;
    const isView = isThere && viewIn(location.hash).length > 0;
    history.replaceState(null, '', isView ? location.hash : addressOf(chats.open, isThere ? messageIn(location.hash) : 0));
    enter();
  }

  addEventListener('popstate', travel, { signal });
  addEventListener('hashchange', travel, { signal });

  return { go, visit, goToThread, showThread, seekElsewhere, follow, resume, updateAddress };
}
