// @ts-check
// The *Activity* view in the main pane. Its address is `#/activity`.

import { PAGER, addressOf, inside, viewIn } from '../../connection/wire.js';
import { drawName } from '../../widgets/person-name.js';
import { counted, formatBadge } from '../../store/order.js';
import { withLocalTimes } from '../../store/text/notices.js';
import { directionOf } from '../../store/text/direction.js';
import { flat } from '../../store/text/text.js';
import { avatar } from '../../widgets/avatar.js';
import { $, all, button, counting, el, isNarrow, put, putAttribute, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';

import { FILTERS, arrangeItems } from './rows.js';
import { clock, shortDay } from '../../store/dates.js';
import { hasChanged } from '../../store/inputs.js';
import { EMOJI } from '../../store/text/emoji.js';

/** @import { Filter, Needs } from './index.js' */
/** @import { ActivityRow } from '../../store/activity.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** So many rows are added at a time. To find them, at most so many pages are fetched. */
const ROWS = 30;
const PAGES_MAX = 10;
/** So many new rows are shown at once, because *Mark all as read* clears only those that are shown. */
const NEW_ROWS_MAX = 300;

/** @param {Needs} needs @param {Filter[]} others */
export function setUpActivity(needs, others) {
  const isShown = () => !needs.chats.open && viewIn(location.hash)[0] === 'activity';

  let filter = 'All';
  const findOther = () => others.find(({ name }) => name === filter);
  let rowsMax = ROWS;
  let pagesLeft = PAGES_MAX;
  /** @type {(ActivityRow & { newIds: number[], cause: string })[]} */
  let shownRows = [];
  let hasOlder = false;
  /** Whether the person has just signed in, and it is not known yet whether anything waits. */
  let isArriving = true;

  /** @param {number} rows */
  function extendTo(rows) {
    rowsMax = rows;
    pagesLeft = PAGES_MAX;
    needs.changed();
  }

  const show = () => needs.visit('#/activity');

  /** Opens the view in place of the welcome page, if something waits. A phone has its list there, which begins with such chats. */
  function arrive() {
    const { chats, activity, alerts } = needs;
    if (needs.chats.open || location.hash.length > 1 || isNarrow()) isArriving = false;
    if (isArriving && chats.isListed && activity.isKnown && alerts.isKnown) {
      isArriving = false;
      if (alerts.badge) show();
    }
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
    if (isMention) return needs.activity.isMentionEdited(row) ? 'edited a message that mentioned you' : 'mentioned you';
    if (unseen) return `· ${counting(unseen, 'new reply', 'new replies')}`;
    return `· ${counting(Math.max(ids.length, needs.threads.summaries.get(root)?.replies ?? 0), 'reply', 'replies')}`;
  }

  /** @param {Row} node @param {(typeof shownRows)[0]} row */
  function updateRow(node, row) {
    const { chat, from, time, text, root, subject, count, newIds, cause } = row;
    const isNew = Boolean(count || newIds.length);

    const where = chat.startsWith('#') ? inside(needs.groups.title(chat)) : count ? 'your direct chat' : 'a direct message';
    if (!hasChanged(node, [row.id, newIds, cause, where, text, subject, needs.people.get(from).displayName, EMOJI.size])) return;
    const [item, who, place, context, excerpt, dismiss] = all('button, .who, .place, .subject, .excerpt', node);
    // A chat opens at its first unread message by itself.
    const first = count ? undefined : (newIds.at(-1) ?? row.id);
    item.onclick = () => (root && needs.threads.folds(chat) ? needs.showThread(chat, root, first) : needs.go(chat, first));
    dismiss.onclick = () => {
      needs.activity.dismiss([row]);
      (count ? $('allread') : item).focus();
    };
    node.classList.toggle('fresh', isNew);
    dismiss.hidden = !isNew;
    item.firstChild.replaceWith(avatar(from));
    drawName(who, needs.people.get(from));
    put(place, `${cause} in ${where}${time ? ` · ${shortDay(time)}, ${clock(time)}` : ''}`);
    put(context, subject ? flat(subject) : root ? 'a deleted message' : '');
    excerpt.dir = directionOf(text);
    put(excerpt, flat(from === PAGER ? withLocalTimes(text) : text, Infinity));
  }

  /** @param {number} rows */
  function describeState(rows) {
    const { isPaging, next } = needs.activity;
    if (!needs.session.isServed) return 'Items may be missing here until the connection is back.';
    const other = findOther();
    if (other) return other.count() ? '' : other.describeEmpty();
    if (rows) return '';
    if (isPaging) return 'Loading…';
    return next
      ? 'None among the recent items.'
      : 'Nothing yet. Direct messages, mentions, and replies in threads that you follow, appear here.';
  }

  function update() {
    const { activity } = needs;
    arrive();
    if (!isShown()) activity.closeList();
    else if (!activity.listed) {
      activity.openList();
      extendTo(ROWS);
    }
    const other = findOther();
    const rows = activity.listed && !other ? arrangeItems(activity.listItems(), activity.listChats(), filter) : [];
    if (!other && (activity.next === Infinity || (rows.length < rowsMax && pagesLeft > 0)) && activity.fetchOlder()) pagesLeft--;
    const items = rows.filter(({ wasNew }, at) => at < (wasNew ? Math.max(rowsMax, NEW_ROWS_MAX) : rowsMax));
    shownRows = items.map((row) => {
      const newIds = activity.listNew(row);
      return { ...row, newIds, cause: describeCause(row, newIds.length) };
    });
    hasOlder = other ? other.count() > rowsMax : rows.length > items.length || Boolean(activity.next && activity.next !== Infinity);
    for (const { chat, id, count } of items) if (count) activity.fetchPreview(chat, id);
    if (isShown())
      needs.threads.fetchSummaries(
        items.flatMap((row) => (row.isMention ? [] : row.root)),
        true,
      );
  }

  function draw() {
    putAttribute($('nothing'), 'aria-busy', `${isArriving && needs.session.isServed}`);
    put($('activityentry').lastChild, formatBadge(needs.alerts.badge, needs.activity.unseen.size));
    if (!isShown() && $('activity').hidden) return;
    $('activityentry').ariaCurrent = isShown() ? 'true' : null;
    $('activity').hidden = !isShown();
    document.body.classList.toggle('catching-up', isShown());
    for (const choice of all('#filters button')) choice.ariaPressed = `${choice.textContent === filter}`;
    // An item that is dismissed keeps its place until the view is opened again.
    sync(
      $('newitems'),
      shownRows.filter(({ wasNew }) => wasNew),
      makeRow,
      updateRow,
    );
    sync(
      $('olditems'),
      shownRows.filter(({ wasNew }) => !wasNew),
      makeRow,
      updateRow,
    );
    put($('activitystate'), isShown() ? describeState(shownRows.length) : '');
    for (const other of others) other.draw(other === findOther() && isShown() ? rowsMax : 0);
    $('olderitems').hidden = !hasOlder;
    $('allread').hidden = Boolean(findOther());
  }

  $('activityentry').onclick = show;
  $('allread').onclick = () => {
    needs.activity.dismiss(shownRows);
    // Further new rows take the places of these.
    if (shownRows.filter(({ wasNew }) => wasNew).length >= NEW_ROWS_MAX) needs.activity.openList();
  };
  $('olderitems').onclick = () => extendTo((findOther() ? rowsMax : shownRows.length) + ROWS);
  $('olditems').after(...others.map(({ makeList }) => makeList()));
  for (const name of [...Object.keys(FILTERS), ...others.map((other) => other.name)]) {
    const onclick = () => {
      filter = name;
      extendTo(ROWS);
    };
    $('filters').append(button(name, { onclick }));
  }
  $('leaveactivity').onclick = () => needs.visit(addressOf(''));

  return { update, draw, show, isShown };
}
