// @ts-check
// The *Activity* view in the main pane. Its address is `#/activity`.

import { PAGER, addressOf, inside, viewIn } from '../connection/wire.js';
import { drawName } from '../people/person-name.js';
import { clock, shortDay } from '../store/log.js';
import { counted } from '../store/order.js';
import { withLocalTimes } from '../text/notices.js';
import { flat } from '../text/text.js';
import { avatar } from '../views/avatar.js';
import { $, all, button, el, put, said, sync } from '../views/dom.js';
import { icon } from '../views/icons.js';

/** @param {Talk} talk @param {Acts} acts */
export function setUpActivity(talk, acts) {
  const isShown = () => !talk.open && viewIn(location.hash)[0] === 'activity';

  function show() {
    if (!isShown()) history.pushState({ of: talk.me }, '', '#/activity');
    talk.show('');
  }

  /** @param {ActivityItem} item */
  function makeRow({ id, chat, from, root }) {
    const open = () => (root && talk.threads.folds(chat) ? acts.showThread(chat, root, id) : acts.go(chat, id));
    const head = el('span', { className: 'head' }, said('b', 'who', from), ' ', el('small', { className: 'place' }));
    const item = el(
      'button',
      { className: 'item', onclick: open },
      avatar(from),
      head,
      ' ',
      said('small', 'subject', ''),
      ' ',
      said('span', 'excerpt', ''),
    );
    const dismiss = () => {
      talk.activity.see([id]);
      item.focus();
    };
    return el(
      'li',
      {},
      item,
      button(icon('check'), { className: 'icon', title: 'Mark as read', ariaLabel: 'Mark as read', onclick: dismiss }),
    );
  }

  /** @param {Row} row @param {ActivityItem} item */
  function updateRow(row, item) {
    const { chat, from, time, text, root, subject, isMention } = item;
    const isNew = talk.activity.isNew(item);
    const where = chat.startsWith('#') ? inside(talk.groups.title(chat)) : 'a direct message';
    const sign = JSON.stringify([isNew, where, text, subject, talk.people.get(from).displayName]);
    if (row.sign === sign) return;
    row.sign = sign;
    const [who, place, context, excerpt] = all('.who, .place, .subject, .excerpt', row);
    row.classList.toggle('fresh', isNew);
    row.lastChild.hidden = !isNew;
    drawName(who, talk.people.get(from));
    put(place, `${isMention ? 'mentioned you' : 'replied'} in ${where} · ${shortDay(time)}, ${clock(time)}`);
    put(context, subject ? flat(subject) : root ? 'a deleted message' : '');
    put(excerpt, flat(from === PAGER ? withLocalTimes(text) : text, Infinity));
  }

  function describeState() {
    const { listed, next } = talk.activity;
    if (!talk.threads.isSupported) return 'Activity is available once the server is upgraded.';
    if (!talk.isIn || !talk.hasQuorum) return 'Items may be missing here until the connection is back.';
    if (listed?.size) return '';
    return next === Infinity ? 'Loading…' : 'Nothing yet. Mentions, and replies in threads that you follow, appear here.';
  }

  function draw() {
    const { activity } = talk;
    $('activityentry').hidden = !talk.threads.isSupported;
    $('activityentry').ariaCurrent = isShown() ? 'true' : null;
    put($('activityentry').lastChild, counted(activity.unseen.size));
    $('activity').hidden = !isShown();
    document.body.classList.toggle('catching-up', isShown());
    if (!isShown()) activity.closeList();
    else if (!activity.listed) activity.openList();
    if (activity.next === Infinity) activity.fetchOlder();
    const items = [...(activity.listed?.values() ?? [])].map((item) => ({ key: `${item.id}`, ...item })).sort((a, b) => b.id - a.id);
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
    put($('activitystate'), isShown() ? describeState() : '');
    $('olderitems').hidden = !activity.next || activity.next === Infinity;
  }

  $('activityentry').onclick = show;
  $('allread').onclick = () => talk.marks.markAllRead();
  $('olderitems').onclick = () => talk.activity.fetchOlder();
  $('leaveactivity').onclick = () => {
    history.pushState({ of: talk.me }, '', addressOf(''));
    acts.changed();
  };

  return { draw, show, isShown };
}
