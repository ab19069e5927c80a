// @ts-check
// What a person can do with a message: one row of buttons, which moves to the line that has the pointer or the focus.

import { PAGER } from '../connection/wire.js';
import { showMenu } from '../widgets/dialogs.js';
import { $, all, around, isTouch, visible } from '../widgets/dom.js';

const LINE = '.line:not(.note)';

/** Both panes share the buttons. Returns the function that draws them. @param {Talk} talk @param {Pane} pane @param {Deeds} deeds */
export function setUpTools(talk, pane, deeds) {
  const box = pane.part('log');
  const tools = $('tools');

  /** On a touch screen, a tap shows the buttons below its line. @param {boolean} isPicked */
  function setPicked(isPicked) {
    tools.classList.toggle('picked', isPicked);
    for (const list of [$('log'), $('thread-log')]) list.classList.toggle('picking', isPicked && list === box);
  }

  /** Offers what has no button of its own. @param {Row} row @param {HTMLElement} opener */
  function openMenu({ item }, opener) {
    const has = (/** @type {string} */ look) => $('app').classList.contains(look);
    const isSaved = talk.saved.items.has(item.id);
    const entries = [
      { name: 'thread', label: 'Reply in thread', isOffered: !pane.isThread && !has('folding') && talk.open !== PAGER },
      { name: 'link', label: 'Copy link', isOffered: true },
      { name: 'later', label: isSaved ? 'Remind me…' : 'Save for later', icon: isSaved ? 'clock' : 'later', isOffered: Boolean(item.id) },
      { name: 'unsave', label: 'Remove from Later', icon: 'check', isOffered: isSaved },
      { name: 'pin', label: item.isPinned ? 'Unpin' : 'Pin', isOffered: has('pinning') },
      { name: 'unread', label: 'Mark unread', isOffered: !pane.isThread && !item.isMine },
      { name: 'edit', label: 'Edit', isOffered: item.isMine },
      { name: 'erase', label: 'Delete', icon: 'trash', isOffered: item.isMine || has('moderating') },
    ];
    const offered = entries.filter(({ isOffered }) => isOffered);
    showMenu('More actions', opener, offered, (name) => deeds[name](item, ''));
  }

  /** Puts the buttons into a line. Where they would cover its text, they stand above it, or below at the top. @param {Row} row */
  function place(row) {
    if (!row.contains(tools)) row.append(tools);
    const text = new Range();
    const [first] = all('.body > *', row);
    text.selectNodeContents(first);
    const isClear =
      !row.matches('.next') || first.matches('.picture') || text.getBoundingClientRect().right < tools.getBoundingClientRect().left;
    const hasRoom = row.offsetTop - box.scrollTop > tools.offsetHeight;
    if (isClear) tools.dataset.side = hasRoom ? 'edge' : '';
    else tools.dataset.side = hasRoom ? 'above' : 'below';
  }

  tools.addEventListener('focusin', (event) => box.contains(tools) && place(/** @type {Row} */ (around(event, LINE))));
  box.onpointerover = (event) => {
    const row = around(event, LINE);
    if (row && event.pointerType === 'mouse' && !tools.className) place(row);
  };
  box.onclick = (event) => {
    const row = around(event, LINE);
    // Browsers that translate a page put elements into its buttons.
    const button = around(event, 'button');
    if (!row) return;
    const isOpen = tools.className && row.contains(tools);
    if (button?.name === 'menu') openMenu(row, button);
    setPicked(false);
    if (button) return deeds[button.name]?.(row.item, button.value);
    if (around(event, '.who, .avatar') && !row.matches('.mine, .system')) return deeds.who(row.item, '');
    // On a touch screen there is no pointer that rests on a line.
    if (!isTouch() || around(event, 'a, summary')) return;
    const wasAtEnd = pane.part('down').hidden;
    row.append(tools);
    setPicked(!isOpen);
    if (wasAtEnd) box.scrollTop = box.scrollHeight;
    tools.scrollIntoView({ block: 'nearest' });
  };
  // The arrows go to all buttons of a line, and to those of the lines above and below.
  box.onkeydown = (event) => {
    const { key } = event;
    const row = around(event, LINE);
    const button = around(event, 'button');
    if (!row || !button || !key.startsWith('Arrow')) return;
    event.preventDefault();
    const own = visible('button', row);
    const side = { ArrowLeft: -1, ArrowRight: 1 }[key];
    if (side) return own[own.indexOf(button) + side]?.focus();
    const rows = all(LINE, box);
    const next = rows[rows.indexOf(row) + (key === 'ArrowUp' ? -1 : 1)];
    if (!next) return key === 'ArrowDown' && pane.part('message').focus();
    next.append(tools);
    const there = visible('button', tools);
    (there.includes(button) ? button : there[0])?.focus();
  };

  /** Shift+Tab goes to the newest line, unless another one is in use, perhaps by a dialog. */
  function rest() {
    const row = tools.closest('.line');
    if (!row?.isConnected) setPicked(false);
    const newest = [...box.children].findLast((one) => one.item);
    if (row === newest) return;
    if (!row?.isConnected || !(tools.className || row.matches(':hover, :focus-within') || all('dialog[open]')[0])) newest?.append(tools);
  }
  pane.part('message').addEventListener('focus', rest);
  // The buttons are one stop of the Tab key, and the arrows lead to the others.
  pane.part('message').addEventListener('keydown', ({ key }) => {
    if (key !== 'Tab') return;
    rest();
    const [stop] = visible('.named', tools);
    for (const button of all('button', tools)) button.tabIndex = button === stop ? 0 : -1;
  });
  // Moving the buttons costs as much as a new row, so a draw does that only if they have lost their line.
  return () => (box.contains(tools) && tools.closest('.line')) || rest();
}
