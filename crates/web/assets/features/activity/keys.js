// @ts-check
// The keys for catching up: the next unread chat, and *Mark all as read*.

import { question } from '../../widgets/dialogs.js';
import { all, around, counting } from '../../widgets/dom.js';

/** @import { Needs } from './index.js' */
/** @import { Counted } from '../../store/order.js' */

/** @param {Needs} needs @param {() => void} showActivity  */
export function setUpCatchUpKeys(needs, showActivity) {
  /** Goes through the chats in the order of the sidebar. What is left in threads comes last. @param {boolean} isUpwards */
  function goToUnread(isUpwards) {
    const chats = isUpwards ? needs.listChats().reverse() : needs.listChats();
    const at = chats.findIndex(({ name }) => name === needs.chats.open) + 1;
    const counts = needs.alerts.counts(true);
    const isWanted = (/** @type {string} */ name) => counts.has(name) || needs.alerts.level(name) !== 'nothing';
    const isUnread = (/** @type {Counted} */ { name, unread }) =>
      name !== needs.chats.open && (needs.unreadMarks.all.has(name) || (unread && isWanted(name)));
    const next = [...chats.slice(at), ...chats.slice(0, at)].find(isUnread);
    if (next) needs.go(next.name);
    else if (needs.activity.unseen.size) showActivity();
    else needs.showNotice('No other chat has unread messages.');
  }

  async function markAllRead() {
    const count = needs.alerts.badge;
    if (count && !(await question('Mark all as read?', 'Mark all as read', [], `You have not seen ${counting(count, 'message')} for you.`)))
      return;
    needs.marks.markAllRead();
  }

  addEventListener(
    'keydown',
    (event) => {
      const { key, altKey, shiftKey } = event;
      // In a draft, these keys select paragraphs on a Mac.
      const isStep = altKey && (key === 'ArrowUp' || key === 'ArrowDown') && !around(event, 'textarea:not(:placeholder-shown)');
      if (!shiftKey || !(isStep || key === 'Escape') || all('dialog[open]').length) return;
      event.preventDefault();
      event.stopPropagation();
      if (isStep) goToUnread(key === 'ArrowUp');
      else markAllRead();
    },
    { capture: true, signal: needs.signal },
  );
}
