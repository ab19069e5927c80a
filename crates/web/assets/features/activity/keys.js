// @ts-check
// The keys for catching up: the next unread chat, and *Mark all as read*.

import { question } from '../../widgets/dialogs.js';
import { all, around, counting } from '../../widgets/dom.js';

/** @param {Talk} talk @param {Acts} acts @param {() => void} showActivity @param {() => Counted[]} listChats in the order of the sidebar */
export function setUpCatchUpKeys(talk, acts, showActivity, listChats) {
  /** Goes through the chats in the order of the sidebar. What is left in threads comes last. @param {boolean} isUpwards */
  function goToUnread(isUpwards) {
    const chats = isUpwards ? listChats().reverse() : listChats();
    const at = chats.findIndex(({ name }) => name === talk.open) + 1;
    const counts = talk.alerts.counts(true);
    const isWanted = (/** @type {string} */ name) => counts.has(name) || talk.alerts.level(name) !== 'nothing';
    const isUnread = (/** @type {Counted} */ { name, unread }) =>
      name !== talk.open && (talk.unreadMarks.all.has(name) || (unread && isWanted(name)));
    const next = [...chats.slice(at), ...chats.slice(0, at)].find(isUnread);
    if (next) acts.go(next.name);
    else if (talk.activity.unseen.size) showActivity();
    else acts.showNotice('No other chat has unread messages.');
  }

  async function markAllRead() {
    const count = talk.alerts.badge;
    if (count && !(await question('Mark all as read?', 'Mark all as read', [], `You have not seen ${counting(count, 'message')} for you.`)))
      return;
    talk.marks.markAllRead();
  }

  addEventListener(
    'keydown',
    (event) => {
      const { key, altKey, shiftKey } = event;
      // In a draft, these keys select paragraphs on a Mac.
      const isStep = altKey && (key === 'ArrowUp' || key === 'ArrowDown') && !around(event, 'textarea:not(:placeholder-shown)');
      if (!shiftKey || !(isStep || key === 'Escape') || !talk.me || all('dialog[open]').length) return;
      event.preventDefault();
      event.stopPropagation();
      if (isStep) goToUnread(key === 'ArrowUp');
      else markAllRead();
    },
    true,
  );
}
