// @ts-check
// What a person can do with a message: one row of buttons, which moves to the line that has the pointer or the focus.

import { PAGER } from '../../connection/wire.js';
import { showMenu } from '../../widgets/dialogs.js';
import { $, all, around, isTouch, visible } from '../../widgets/dom.js';

/** @import { MenuEntry } from '../../features/feature.js' */
/** @import { Deeds } from './deeds.js' */
/** @import { Item } from '../../store/item-types.js' */
/** @import { Store } from '../../store/store.js' */
/** @import { Row } from '../../widgets/dom.js' */
/** @import { Pane } from '../../widgets/panes.js' */

const LINE = '.line:not(.note)';

/**
 * Both panes share the buttons. Returns the function that draws them.
 * @param {Pick<Store, 'chats' | 'threads'>} store @param {Pane} pane @param {Deeds} deeds @param {(item: Item) => MenuEntry[]} listMore
 */
export function setUpTools(store, pane, deeds, listMore) {
  const box = pane.part('log');
  const tools = $('tools');

  /** On a touch screen, a tap shows the buttons below its line. @param {boolean} isPicked */
  function setPicked(isPicked) {
    tools.classList.toggle('picked', isPicked);
    for (const list of [$('log'), $('thread-log')]) list.classList.toggle('picking', isPicked && list === box);
  }

  /** Offers what has no button of its own. @param {Row} row @param {HTMLElement} opener */
  function openMenu({ item }, opener) {
    const { open } = store.chats;
    const more = listMore(item);
    /** @type {(name: string, label: string, isOffered: unknown, icon?: string) => MenuEntry[]} */
    const offer = (name, label, isOffered, icon) => (isOffered ? [{ name, label, icon, run: () => deeds[name](item, '') }] : []);
    const entries = [
      ...offer('thread', 'Reply in thread', !pane.isThread && !store.threads.folds(open) && open !== PAGER),
      ...offer('link', 'Copy link', true),
      ...more.filter(({ isLast }) => !isLast),
      ...offer('unread', 'Mark unread', !pane.isThread && !item.isMine),
      ...offer('edit', 'Edit', item.isMine),
      ...offer('erase', 'Delete', item.isMine, 'trash'),
      ...more.filter(({ isLast }) => isLast),
    ];
    showMenu('More actions', opener, entries, (name) => entries.find((entry) => entry.name === name)?.run());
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
