// @ts-check
// The *Activity* view in the main pane. Its address is `#/activity`.

import { PAGER, addressOf, inside, viewIn } from '../connection/wire.js';
import { drawName } from '../people/person-name.js';
import { clock, shortDay } from '../store/log.js';
import { formatBadge } from '../store/order.js';
import { withLocalTimes } from '../text/notices.js';
import { flat } from '../text/text.js';
import { avatar } from '../views/avatar.js';
import { $, all, button, counting, el, put, said, sync } from '../views/dom.js';
import { icon } from '../views/icons.js';
import { FILTERS, arrangeItems } from './rows.js';

/** @typedef {import('./rows.js').ActivityRow} ActivityRow */

/** So many rows are added at a time. To find them, at most so many pages are fetched. */
const ROWS = 30;
const PAGES_MAX = 10;

/** @param {Talk} talk @param {Acts} acts */
export function setUpActivity(talk, acts) {
  const isShown = () => !talk.open && viewIn(location.hash)[0] === 'activity';

  let filter = 'All';
  let rowsMax = ROWS;
  let pagesLeft = PAGES_MAX;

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

  /** Returns the ids of a row's new items, the newest first. @param {ActivityRow} row */
  const listNew = (row) => row.ids.filter((id) => talk.activity.isNew({ ...row, id }));

  function makeRow() {
    const head = el('span', { className: 'head' }, said('b', 'who', ''), ' ', el('small', { className: 'place' }));
    const item = el('button', { className: 'item' }, el('span'), head, ' ', said('small', 'subject', ''), ' ', said('span', 'excerpt', ''));
    return el('li', {}, item, button(icon('check'), { className: 'icon', title: 'Mark as read', ariaLabel: 'Mark as read' }));
  }

  /** @param {ActivityRow} row @param {number} unseen */
  function describeCause({ isMention, root, ids }, unseen) {
    if (isMention) return 'mentioned you';
    if (unseen) return `· ${counting(unseen, 'new reply', 'new replies')}`;
    return `· ${counting(Math.max(ids.length, talk.threads.summaries.get(root)?.replies ?? 0), 'reply', 'replies')}`;
  }

  /** @param {Row} node @param {ActivityRow} row */
  function updateRow(node, row) {
    const { chat, from, time, text, root, subject } = row;
    const newIds = listNew(row);
    const cause = describeCause(row, newIds.length);
    const where = chat.startsWith('#') ? inside(talk.groups.title(chat)) : 'a direct message';
    const sign = JSON.stringify([row.id, newIds, cause, where, text, subject, talk.people.get(from).displayName]);
    if (node.sign === sign) return;
    node.sign = sign;
    const [item, who, place, context, excerpt, dismiss] = all('button, .who, .place, .subject, .excerpt', node);
    const first = newIds.at(-1) ?? row.id;
    item.onclick = () => (root && talk.threads.folds(chat) ? acts.showThread(chat, root, first) : acts.go(chat, first));
    dismiss.onclick = () => {
      talk.activity.see(newIds);
      item.focus();
    };
    node.classList.toggle('fresh', newIds.length > 0);
    dismiss.hidden = !newIds.length;
    item.firstChild.replaceWith(avatar(from));
    drawName(who, talk.people.get(from));
    put(place, `${cause} in ${where} · ${shortDay(time)}, ${clock(time)}`);
    put(context, subject ? flat(subject) : root ? 'a deleted message' : '');
    put(excerpt, flat(from === PAGER ? withLocalTimes(text) : text, Infinity));
  }

  /** @param {number} rows */
  function describeState(rows) {
    const { isPaging, next } = talk.activity;
    if (!talk.threads.isSupported) return 'Activity is available once the server is upgraded.';
    if (!talk.isIn || !talk.hasQuorum) return 'Items may be missing here until the connection is back.';
    if (rows) return '';
    if (isPaging) return 'Loading…';
    return next ? 'None among the recent items.' : 'Nothing yet. Mentions, and replies in threads that you follow, appear here.';
  }

  function draw() {
    const { activity } = talk;
    $('activityentry').hidden = !talk.threads.isSupported;
    $('activityentry').ariaCurrent = isShown() ? 'true' : null;
    const alerting = [...activity.unseen.values()].filter(({ chat }) => talk.alerts.level(chat) !== 'nothing');
    put($('activityentry').lastChild, formatBadge(alerting.length, activity.unseen.size));
    $('activity').hidden = !isShown();
    document.body.classList.toggle('catching-up', isShown());
    if (!isShown()) activity.closeList();
    else if (!activity.listed) {
      activity.openList();
      extendTo(ROWS);
    }
    const rows = arrangeItems(activity.listed?.values() ?? [], filter);
    if ((activity.next === Infinity || (rows.length < rowsMax && pagesLeft > 0)) && activity.fetchOlder()) pagesLeft--;
    const items = rows.slice(0, rowsMax);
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
    $('olderitems').hidden = rows.length <= rowsMax && (!activity.next || activity.next === Infinity);
  }

  $('activityentry').onclick = show;
  $('allread').onclick = () => talk.marks.markAllRead();
  $('olderitems').onclick = () => extendTo(rowsMax + ROWS);
  for (const name of Object.keys(FILTERS)) {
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

  return { draw, show, isShown };
}
