// @ts-check
// The *Activity* view in the main pane. Its address is `#/activity`.

import { PAGER, addressOf, inside, viewIn } from '../../connection/wire.js';
import { drawName } from '../../widgets/person-name.js';
import { clock, shortDay } from '../../store/log.js';
import { counted, formatBadge } from '../../store/order.js';
import { withLocalTimes } from '../../store/text/notices.js';
import { directionOf } from '../../store/text/direction.js';
import { flat } from '../../store/text/text.js';
import { avatar } from '../../widgets/avatar.js';
import { $, all, button, counting, el, isNarrow, put, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { setUpSavedList } from '../later/list.js';
import { FILTERS, arrangeItems } from './rows.js';

/** So many rows are added at a time. To find them, at most so many pages are fetched. */
const ROWS = 30;
const PAGES_MAX = 10;
/** So many new rows are shown at once, because *Mark all as read* clears only those that are shown. */
const NEW_ROWS_MAX = 300;
/** The filter that lists the saved messages in place of the items. */
const LATER = 'Later';

/** @param {Talk} talk @param {Acts} acts */
export function setUpActivity(talk, acts) {
  const isShown = () => !talk.open && viewIn(location.hash)[0] === 'activity';

  let filter = 'All';
  const drawSaved = setUpSavedList(talk, acts);
  let rowsMax = ROWS;
  let pagesLeft = PAGES_MAX;
  /** @type {ActivityRow[]} */
  let shownRows = [];
  /** Whether the person has just signed in, and it is not known yet whether anything waits. */
  let isArriving = false;

  /** @param {number} rows */
  function extendTo(rows) {
    rowsMax = rows;
    pagesLeft = PAGES_MAX;
    acts.changed();
  }

  function show() {
    if (!isShown()) history.pushState({ of: talk.me }, '', '#/activity');
    talk.show('');
  }

  /** Opens the view in place of the welcome page, if something waits. A phone has its list there, which begins with such chats. */
  function arrive() {
    const { chats, activity, alerts } = talk;
    if (talk.open || location.hash.length > 1 || isNarrow()) isArriving = false;
    if (isArriving && chats.isListed && activity.isKnown && alerts.isKnown) {
      isArriving = false;
      if (alerts.badge) show();
    }
    $('nothing').ariaBusy = `${isArriving && talk.isIn && talk.hasQuorum}`;
  }

  function makeRow() {
    const head = el('span', { className: 'head' }, said('b', 'who', ''), ' ', el('small', { className: 'place' }));
    const item = el('button', { className: 'item' }, el('span'), head, ' ', said('small', 'subject', ''), ' ', said('span', 'excerpt', ''));
    return el('li', {}, item, button(icon('check'), { className: 'icon', title: 'Mark as read', ariaLabel: 'Mark as read' }));
  }

  /** @param {ActivityRow} row @param {number} unseen */
  function describeCause(row, unseen) {
    const { isMention, root, ids, count } = row;
    if (count) return `· ${counted(count)} new ${count > 1 ? 'messages' : 'message'}`;
    if (isMention) return talk.activity.isMentionEdited(row) ? 'edited a message that mentioned you' : 'mentioned you';
    if (unseen) return `· ${counting(unseen, 'new reply', 'new replies')}`;
    return `· ${counting(Math.max(ids.length, talk.threads.summaries.get(root)?.replies ?? 0), 'reply', 'replies')}`;
  }

  /** @param {Row} node @param {ActivityRow} row */
  function updateRow(node, row) {
    const { chat, from, time, text, root, subject, count } = row;
    const newIds = talk.activity.listNew(row);
    const isNew = Boolean(count || newIds.length);
    const cause = describeCause(row, newIds.length);
    const where = chat.startsWith('#') ? inside(talk.groups.title(chat)) : count ? 'your direct chat' : 'a direct message';
    const sign = JSON.stringify([row.id, newIds, cause, where, text, subject, talk.people.get(from).displayName]);
    if (node.sign === sign) return;
    node.sign = sign;
    const [item, who, place, context, excerpt, dismiss] = all('button, .who, .place, .subject, .excerpt', node);
    // A chat opens at its first unread message by itself.
    const first = count ? undefined : (newIds.at(-1) ?? row.id);
    item.onclick = () => (root && talk.threads.folds(chat) ? acts.showThread(chat, root, first) : acts.go(chat, first));
    dismiss.onclick = () => {
      talk.activity.dismiss([row]);
      (count ? $('allread') : item).focus();
    };
    node.classList.toggle('fresh', isNew);
    dismiss.hidden = !isNew;
    item.firstChild.replaceWith(avatar(from));
    drawName(who, talk.people.get(from));
    put(place, `${cause} in ${where}${time ? ` · ${shortDay(time)}, ${clock(time)}` : ''}`);
    put(context, subject ? flat(subject) : root ? 'a deleted message' : '');
    excerpt.dir = directionOf(text);
    put(excerpt, flat(from === PAGER ? withLocalTimes(text) : text, Infinity));
  }

  /** @param {number} rows */
  function describeState(rows) {
    const { isPaging, next } = talk.activity;
    if (!talk.isIn || !talk.hasQuorum) return 'Items may be missing here until the connection is back.';
    if (filter === LATER && talk.saved.items.size) return '';
    if (filter === LATER) return talk.saved.isKnown ? 'Nothing is saved. Choose Save for later in the menu of a message.' : 'Loading…';
    if (rows) return '';
    if (isPaging) return 'Loading…';
    return next
      ? 'None among the recent items.'
      : 'Nothing yet. Direct messages, mentions, and replies in threads that you follow, appear here.';
  }

  function draw() {
    const { activity } = talk;
    $('activityentry').ariaCurrent = isShown() ? 'true' : null;
    put($('activityentry').lastChild, formatBadge(talk.alerts.badge, activity.unseen.size));
    $('activity').hidden = !isShown();
    document.body.classList.toggle('catching-up', isShown());
    if (!isShown()) activity.closeList();
    else if (!activity.listed) {
      activity.openList();
      extendTo(ROWS);
    }
    const isLater = filter === LATER;
    const rows = activity.listed && !isLater ? arrangeItems(activity.listed.values(), activity.listChats(), filter) : [];
    if (!isLater && (activity.next === Infinity || (rows.length < rowsMax && pagesLeft > 0)) && activity.fetchOlder()) pagesLeft--;
    const items = rows.filter(({ wasNew }, at) => at < (wasNew ? Math.max(rowsMax, NEW_ROWS_MAX) : rowsMax));
    shownRows = items;
    for (const { chat, id, count } of items) if (count) activity.fetchPreview(chat, id);
    if (isShown())
      talk.threads.fetchSummaries(
        items.flatMap((row) => (row.isMention ? [] : row.root)),
        true,
      );
    for (const choice of all('#filters button')) choice.ariaPressed = `${choice.textContent === filter}`;
    // An item that is dismissed keeps its place until the view is opened again.
    sync(
      $('newitems'),
      items.filter(({ wasNew }) => wasNew),
      makeRow,
      updateRow,
    );
    sync(
      $('olditems'),
      items.filter(({ wasNew }) => !wasNew),
      makeRow,
      updateRow,
    );
    put($('activitystate'), isShown() ? describeState(items.length) : '');
    drawSaved(isLater && isShown() ? rowsMax : 0);
    const hasOlder = rows.length > items.length || (activity.next && activity.next !== Infinity);
    $('olderitems').hidden = isLater ? talk.saved.items.size <= rowsMax : !hasOlder;
    $('allread').hidden = isLater;
  }

  $('activityentry').onclick = show;
  $('allread').onclick = () => {
    talk.activity.dismiss(shownRows);
    // Further new rows take the places of these.
    if (shownRows.filter(({ wasNew }) => wasNew).length >= NEW_ROWS_MAX) talk.activity.openList();
  };
  $('olderitems').onclick = () => extendTo((filter === LATER ? rowsMax : shownRows.length) + ROWS);
  for (const name of [...Object.keys(FILTERS), LATER]) {
    const onclick = () => {
      filter = name;
      extendTo(ROWS);
    };
    $('filters').append(button(name, { onclick }));
  }
  $('leaveactivity').onclick = () => {
    history.pushState({ of: talk.me }, '', addressOf(''));
    acts.changed();
  };

  return { draw, show, isShown, arrive, onSignedIn: () => (isArriving = true) };
}
