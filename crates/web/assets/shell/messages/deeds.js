// @ts-check
// What the buttons of a message do.

import { addressOf } from '../../connection/wire.js';
import { confirmLoss, pickEmoji } from '../../widgets/dialogs.js';
import { all } from '../../widgets/dom.js';

/** @import { Router } from '../router.js' */
/** @import { Action } from '../../store/action-types.js' */
/** @import { Item } from '../../store/item-types.js' */
/** @import { Store } from '../../store/store.js' */
/** @import { Pane } from '../../widgets/panes.js' */

/** By the names of the buttons. Each gets its button's value. @typedef {Record<string, (item: Item, value: string) => void>} Deeds */

/**
 * Deletes one's own message after a question. Resolves with whether the answer was yes.
 * @param {Pick<Store, 'chats' | 'messages'>} store @param {{ id: number, to: string }} line
 */
export async function confirmErasure({ chats, messages }, { id, to }) {
  const [chat, isRoom] = [chats.open, to.startsWith('#')];
  const note = 'This cannot be undone. The text stays in the log of the server, so if it had a password, change that password.';
  const isSure = await confirmLoss(`Delete this message for ${isRoom ? 'everyone' : 'both of you'}?`, 'Delete', note);
  if (isSure) messages.erase(id, isRoom ? 'erase' : 'unsend', chat);
  return Boolean(isSure);
}

/**
 * @param {Pick<Store, 'chats' | 'marks' | 'messages' | 'outbox' | 'showNotice' | 'threads'>} store @param {Pane} pane
 * @param {{ router: Router, composer: { answer(item: Item): void, correct(item: Item): void }, moveToDraft(action: Action): void, openChat(name: string): void }} shell
 * @returns {Deeds}
 */
export function listDeeds(store, pane, { router, composer, moveToDraft, openChat }) {
  const { chats, marks, messages, outbox, threads } = store;

  /** @param {Item} item */
  const openThread = ({ id, summary }) =>
    threads.findFirstNew(summary?.root ?? id, summary?.isUnread, (first) => router.goToThread(first ?? id));

  /** @param {Item} item */
  async function copyLink({ id }) {
    history.replaceState(history.state, '', addressOf(chats.open, id));
    // Only pages with HTTPS may copy.
    const isCopied = await navigator.clipboard?.writeText(location.href).then(
      () => true,
      () => false,
    );
    store.showNotice(isCopied ? 'Link copied.' : 'Copy the link to this message from the address bar.');
  }

  /** @param {Item} item @param {string} original */
  function showOriginal(item, original) {
    if (pane.isThread) router.goToThread(Number(original));
    else if (threads.folds(chats.open)) router.goToThread(item.id ?? Number(original));
    else router.go(chats.open, Number(original));
  }

  return {
    erase: (item) => confirmErasure(store, item),
    drop: (item, key) => outbox.discard(key),
    redraft: (item, key) => outbox.refused.filter((action) => action.key === key).forEach(moveToDraft),
    again: (item, key) => outbox.retry(key),
    react: ({ id }, kind) => messages.react(id, kind),
    more: ({ id }) => pickEmoji('Add a reaction', all('#tools [name=more]')[0], (kind) => messages.react(id, kind)),
    replies: openThread,
    thread: openThread,
    reply: composer.answer,
    edit: composer.correct,
    unread: ({ id }) => marks.markUnread(id),
    link: copyLink,
    quote: showOriginal,
    who: ({ from }) => openChat(from),
  };
}
