// @ts-check
// The sections of the sidebar: which chats each has at present, and which are folded. Screens differ, so each browser has its own folds.

import { arrangeSections, chooseRaised } from '../store/chat-sections.js';
import { $, all, putAttribute } from '../widgets/dom.js';

/** @import { Named } from '../store/order.js' */
/** @import { Store } from '../store/store.js' */

/** No row moves to the top or back until the pointer has rested this long, because the person may be aiming at one. */
const AIMING_TAKES = 700;
const FOLDED_AT_FIRST = ['muted'];

/**
 * @param {Pick<Store, 'alerts' | 'chats' | 'directory' | 'groups' | 'keep' | 'stars' | 'unreadMarks'>} store @param {() => void} changed
 */
export function setUpSections(store, changed) {
  /** @type {Set<string>} */
  const folded = new Set(store.keep.get('foldedSections', FOLDED_AT_FIRST));
  /** @type {Set<string>} */
  let raised = new Set();
  let aimingTimer = 0;

  /** The buttons that fold a section, by the id of its list. */
  const toggles = new Map(all('#lists [aria-controls]').map((toggle) => [`${toggle.getAttribute('aria-controls')}`, toggle]));
  for (const [id, toggle] of toggles) {
    toggle.onclick = () => {
      if (!folded.delete(id)) folded.add(id);
      store.keep.set('foldedSections', [...folded]);
      changed();
    };
  }
  $('lists').onpointermove = $('lists').onpointerdown = () => {
    clearTimeout(aimingTimer);
    aimingTimer = window.setTimeout(() => {
      aimingTimer = 0;
      changed();
    }, AIMING_TAKES);
  };

  /** Returns all chats by section. @param {Iterable<string>} counted the chats with a red count */
  function arrange(counted) {
    if (!aimingTimer) raised = chooseRaised(counted, raised, store.chats.open);
    return arrangeSections(store, raised);
  }

  /**
   * Draws the heading of a section, and returns the chats to show below it. A folded one keeps only the open chat, and has a dot if it
   * hides an unread one.
   * @template {Named & { isUnread: boolean }} T @param {string} id @param {T[]} chats
   */
  function fold(id, chats) {
    const toggle = toggles.get(id);
    if (!toggle) return chats;
    const isFolded = folded.has(id);
    const hidesUnread = isFolded && chats.some((chat) => chat.name !== store.chats.open && chat.isUnread);
    putAttribute(toggle, 'aria-expanded', `${!isFolded}`);
    putAttribute(toggle, 'title', hidesUnread ? 'Has unread chats' : '');
    toggle.classList.toggle('hides-unread', hidesUnread);
    return isFolded ? chats.filter(({ name }) => name === store.chats.open) : chats;
  }

  /** Lists all chats from top to bottom, also those of folded sections. */
  const listChats = () => Object.values(arrangeSections(store, raised)).flat();

  return { arrange, fold, folded, listChats };
}
