// @ts-check
// Keeps unread chats in sight. Those with red counts stay at the top of the sidebar while it scrolls, unless they would fill half of it.
// Buttons at its edges point to any others that are out of view.

import { $, all, put, watchSizes } from '../widgets/dom.js';

/** @import { Row } from '../widgets/dom.js' */

/** Returns the function that draws the buttons. @param {AbortSignal} signal */
export function setUpUnreadHints(signal) {
  const lists = $('lists');
  const first = $('first');
  let pinnedHeight = 0;

  /** @param {Row} hint @param {Row[]} rows the unread chats beyond this edge, the nearest first @param {string} arrow */
  function drawHint(hint, rows, arrow) {
    const urgent = rows.find((row) => row.matches('.urgent'));
    const target = urgent ?? rows[0];
    hint.hidden = !target;
    hint.classList.toggle('urgent', Boolean(urgent));
    put(hint, target ? `${arrow} ${urgent ? 'Unread for you' : 'More unread'}` : '');
    hint.onclick = () => {
      target.scrollIntoView({ block: 'center' });
      target.focus();
    };
  }

  function draw() {
    const unread = $('open').value ? [] : all('.unread:not(.muted, .pinned *), .urgent:not(.pinned *)', lists);
    const middle = (/** @type {Row} */ row) => row.offsetTop + row.offsetHeight / 2 - lists.scrollTop;
    const above = unread.filter((row) => middle(row) < pinnedHeight).reverse();
    const below = unread.filter((row) => middle(row) > lists.clientHeight);
    lists.classList.toggle('scrolled', lists.scrollTop > 0);
    drawHint($('above'), above, '↑');
    drawHint($('below'), below, '↓');
  }

  function onResize() {
    pinnedHeight = first.offsetHeight <= lists.clientHeight / 2 ? first.offsetHeight : 0;
    first.classList.toggle('pinned', pinnedHeight > 0);
    $('listframe').style.setProperty('--pinned', `${pinnedHeight}px`);
    draw();
  }
  watchSizes([lists, first, $('more')], onResize, signal);
  lists.onscroll = draw;
  return draw;
}
