// @ts-check
// The bar at the top that shows the outbox wherever the person is: the refused and overdue actions that are not in sight anyway,
// and during an outage, all that waits.

import { BREAK, inside } from '../connection/wire.js';
import { labelRetry } from '../store/action-limits.js';
import { copyButton } from '../widgets/copy-button.js';
import { $, all, button, counting, el, put, said, sync } from '../widgets/dom.js';

/** @import { Action } from '../store/action-types.js' */
/** @import { Store } from '../store/store.js' */

/** Each list shows this many actions. The others move up as these go. */
const SHOWN_MAX = 50;

/**
 * Returns the function that draws the bar.
 * @param {Pick<Store, 'changed' | 'chats' | 'groups' | 'outbox' | 'showNotice'>} store @param {(action: Action) => void} moveToDraft
 * @param {(action: Action) => boolean} isInSight whether a pane shows the action itself
 */
export function setUpOutboxBar(store, moveToDraft, isInSight) {
  const { changed, outbox, showNotice } = store;
  $('waitingactions').addEventListener('toggle', changed);

  /** @param {Action} action */
  function describe(action) {
    const what = outbox.kindOf(action).describe(action);
    return action.chat ? `${inside(store.groups.title(action.chat))}: ${what}` : what;
  }

  /** @param {Action} action */
  const toPlainText = ({ text }) => text.replaceAll(BREAK, '\n');

  /** @param {Action} action */
  const makeText = (action) => (action.text ? Object.assign(said('p', 'unsent', toPlainText(action)), { tabIndex: 0 }) : '');

  /** @param {Action} action */
  const makeDraftButton = (action) => button('Move to draft', { onclick: () => moveToDraft(action) });

  /** @param {Action} action */
  function makeRefusedRow(action) {
    const { key, text, chat, error } = action;
    const reason = `${outbox.kindOf(action).failure ?? 'Not done'}: ${error}`;
    // An open dialog covers the bar.
    if (all('dialog[open]').length) showNotice(reason);
    const buttons = [
      outbox.isOutdated(action) || action.isFinal ? '' : button(labelRetry(action), { onclick: () => outbox.retry(key) }),
      text && (store.chats.get(chat) ? makeDraftButton(action) : copyButton(toPlainText(action), 'Copy the text')),
      button('Discard', { onclick: () => outbox.discard(key) }),
    ];
    const summary = el('p', { role: 'alert' }, el('b', {}, `${describe(action)}.`), ' ', el('span', {}, reason));
    return el('li', {}, el('div', {}, summary, makeText(action)), el('div', { className: 'choices' }, ...buttons));
  }

  /** @param {Action} action */
  const makeWaitingRow = (action) => el('li', {}, el('div', {}, el('p', {}, describe(action)), makeText(action)));

  /** @param {boolean} isOutage */
  return function draw(isOutage) {
    const rank = (/** @type {Action} */ action) => (outbox.kindOf(action).isUrgent ? 0 : 1);
    // A phone shows only two rows at a time, and a page that was not sent must be one of them.
    const refused = outbox.refused.filter((action) => !isInSight(action)).sort((a, b) => rank(a) - rank(b));
    $('refusedactions').hidden = !refused.length;
    // A row is made again when its reason or its buttons change.
    const rows = refused
      .slice(0, SHOWN_MAX)
      .map((action) => ({ key: `${action.key} ${action.order} ${action.error} ${Boolean(store.chats.get(action.chat))}`, action }));
    sync($('refusedactions'), rows, ({ action }) => makeRefusedRow(action));

    const waiting = isOutage ? outbox.waiting : [];
    const details = $('waitingactions');
    details.hidden = !waiting.length;
    $('outbox').hidden = !waiting.length && !refused.length;
    put(all('summary', details)[0], waiting.length ? `${counting(waiting.length, 'action is', 'actions are')} waiting` : '');
    sync(all('ul', details)[0], details.open ? waiting.slice(0, SHOWN_MAX) : [], makeWaitingRow);
  };
}
