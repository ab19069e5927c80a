// @ts-check
// The buttons at the edges of the sidebar that point to unread chats out of view. The list never reorders itself to show them.

import { $, all, put } from '../widgets/dom.js';

/** Returns the function that draws the buttons. */
export function setUpUnreadHints() {
  const lists = $('lists');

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
    const unread = $('open').value ? [] : all('.unread:not(.muted), .urgent', lists);
    const middle = (/** @type {Row} */ row) => row.offsetTop + row.offsetHeight / 2 - lists.scrollTop;
    drawHint($('above'), unread.filter((row) => middle(row) < 0).reverse(), '↑');
    drawHint(
      $('below'),
      unread.filter((row) => middle(row) > lists.clientHeight),
      '↓',
    );
  }

  lists.onscroll = draw;
  addEventListener('resize', draw);
  return draw;
}
