// @ts-check
// The row of a message, a day or a note: how it is made, and how it follows its item.

import { PAGER, inside } from '../../connection/wire.js';
import { labelRetry } from '../../store/action-limits.js';
import { clock, formatDate, shortDay } from '../../store/dates.js';
import { hasChanged } from '../../store/inputs.js';
import { isFromBot } from '../../store/text/bots.js';
import { directionOf } from '../../store/text/direction.js';
import { EMOJI, withEmoji } from '../../store/text/emoji.js';
import { highlightMentions } from '../../store/text/mention-highlights.js';
import { linkIncidents, linkSchedule, withLocalTimes } from '../../store/text/notices.js';
import { flat, isAction, isNotice, shape } from '../../store/text/text.js';
import { avatar } from '../../widgets/avatar.js';
import { all, button, counting, el, folded, made, said } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { drawName } from '../../widgets/person-name.js';
import { makeQuotes } from '../../widgets/quotes.js';

/** @import { Item, Reaction } from '../../store/item-types.js' */
/** @import { Part } from '../../store/text/text.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** The text of a line, of which at first only so much is shown. @param {Item} item @param {string} me */
function body(item, me) {
  const isFromPager = item.from === PAGER;
  const { first, last, count, isTall, all } = shape(isFromPager ? withLocalTimes(item.text) : item.text);
  const withLinks = (/** @type {Part[]} */ parts) => (isFromPager ? linkIncidents(parts, item.to, item.titles ?? {}) : parts);
  const show = (/** @type {Part[]} */ parts) =>
    highlightMentions(withLinks(parts), item.mentioned ?? [], me, item.everyone, item.teams).map(made);
  const text = said('div', 'text', '');
  const place = isAction(item.text) ? said('span', '', '') : text;
  place.dir = directionOf(item.text);
  place.append(...show(first));
  if (isFromPager && !last.length) place.append(...linkSchedule(item.text, item.to).map(made));
  if (place !== text) text.append(said('b', '', item.from), ' ', place);
  if (!last.length && !isTall) return [text];
  text.classList.toggle('tall', isTall);
  const more = button(isTall ? 'Show all' : `Show all ${count} lines`, { className: 'all' });
  more.onclick = () => {
    place.replaceChildren(...show(all()));
    text.classList.remove('tall');
    more.remove();
    const list = /** @type {HTMLElement | null} */ (text.closest('[role=log]'));
    list?.focus({ preventScroll: true });
    // The newest line may be out of view now.
    list?.dispatchEvent(new Event('scroll'));
  };
  if (isTall) return [text, more];
  place.append(more, ...show(last));
  return [text];
}

/** A line of the conversation, a day, the unread line, or where a new account begins. @param {Item} item @param {string} chat */
export function makeRow(item, chat) {
  if (item.day) return el('div', { className: 'day' }, el('span', {}, item.day));
  if (item.isNew) return el('div', { className: 'new', role: 'separator', ariaLabel: 'New' }, 'New');
  if (item.begun) {
    const text = `${inside(chat)} is a new account. Earlier messages were exchanged with a deleted one.`;
    return el('div', { className: 'begun', role: 'separator', ariaLabel: text }, el('span', {}, text));
  }
  if (item.note) {
    // An English sentence, also if it begins with a name in Hebrew.
    const text = el('div', { className: 'text', dir: 'ltr' }, item.note);
    return el('div', { className: 'line note' }, text, el('time', {}, clock(item.time)));
  }
  // Not *you* for one's own: an account can have that name.
  const head = el('div', { className: 'head' }, said('b', 'who', item.from), ' ', el('time'));
  const content = el('div', { className: 'body' });
  return el('div', {}, avatar(item.from), head, ' ', content, ' ', el('span', { className: 'tail' }));
}

/** One line of another message, which leads to it. @param {Item['quoted']} line */
function quote(line) {
  const text = line ? `${inside(line.from)}: ${flat(line.text)}` : line === null ? 'a deleted message' : '…';
  return button(text, { className: 'quote', name: 'quote', value: `${line?.id}`, disabled: !line, tabIndex: -1 });
}

/** @param {Reaction[]} reactions @param {string} me */
function kinds(reactions, me) {
  return el(
    'div',
    { className: 'kinds' },
    ...reactions.map(({ kind, names, others }) => {
      const title = [...names, ...(others ? [`${others} more`] : [])].join(', ');
      const [sign, count] = [withEmoji(kind), names.length + others];
      const ariaLabel = `${sign} ${counting(count, 'reaction')}: ${title}`;
      return button(`${sign} ${count}`, {
        name: 'react',
        value: kind,
        title,
        ariaLabel,
        ariaPressed: `${names.includes(me)}`,
        tabIndex: -1,
      });
    }),
  );
}

/** The server counts no more replies of a thread. */
const REPLIES_MAX = 1000;

/** Opens the thread of a message. An incident has this button even without replies. @param {number} replies @param {Item['summary']} summary */
function threadButton(replies, summary) {
  const count = replies < REPLIES_MAX ? counting(replies, 'reply', 'replies') : `${REPLIES_MAX - 1}+ replies`;
  const { names = [], unseen, isUnread, time } = summary ?? {};
  const faces = names.length ? names.map(avatar) : [icon('thread')];
  return el(
    'div',
    { className: 'replies' },
    el('button', { type: 'button', name: 'replies', title: names.join(', ') }, ...faces, replies ? count : 'Reply in thread'),
    unseen ? el('span', { className: 'count urgent' }, `${unseen} new`) : isUnread ? el('span', { className: 'count' }, 'new') : '',
    time ? el('small', {}, `Last: ${shortDay(time)}, ${clock(time)}`) : '',
  );
}

/**
 * The nodes of each row's text. They stay while the text does, and with them what was unfolded or selected.
 * @type {WeakMap<Row, Node[]>}
 */
const texts = new WeakMap();

/** @param {Row} content @param {Item} item @param {string} me */
function drawText(content, item, me) {
  const { text, gist, file, hasCard, mentioned, everyone, teams, titles } = item;
  if (hasChanged(content, [text, text.includes(':') && EMOJI.size, gist, file?.name, hasCard, mentioned, everyone, teams, titles])) {
    if (hasCard || file?.name === text) texts.set(content, []);
    else texts.set(content, gist ? [folded(gist, () => body(item, me))] : [...body(item, me), ...makeQuotes(item)]);
  }
  return texts.get(content) ?? [];
}

/** @param {Item} item */
function listLooks({ state, isNext, isMine, isCall, isEdited, isRoot, from, text }) {
  const isSystem = from === PAGER;
  const looks = {
    next: isNext,
    mine: isMine,
    call: isCall && !isSystem,
    action: isAction(text),
    notice: isNotice(text),
    edited: isEdited,
    root: isRoot,
    system: isSystem,
  };
  return ['line', ...(state ? [state] : []), ...Object.entries(looks).flatMap(([look, isOn]) => (isOn ? look : []))];
}

/**
 * Makes a row show its item.
 * @param {Row} node @param {Item} item @param {string} me @param {(item: Item) => Node} showFile
 * @param {HTMLElement} [card] stands for the text
 */
export function updateRow(node, item, me, showFile, card) {
  if (!item.text) return;
  if (!hasChanged(node, [item, EMOJI.size]) && (!card || card.parentNode)) return;
  const { state, time, error, original, quoted, file, reactions = [], replies, marks = [] } = item;
  const [content] = node.getElementsByClassName('body');
  const [focused] = /** @type {HTMLButtonElement[] & Row[]} */ (node.item ? all('button:focus', content) : []);
  content.replaceChildren(
    original ? quote(quoted) : '',
    ...drawText(content, item, me),
    card ?? '',
    item.isCut ? el('div', { className: 'cutmark' }, '… The rest of this message is not stored on this device.') : '',
    file ? (content.querySelector('.file') ?? showFile(item)) : '',
    ...marks.map((mark) => el('div', { className: `rowmark ${mark.look}` }, icon(mark.icon), mark.label)),
    reactions.length ? kinds(reactions, me) : '',
    replies === undefined ? '' : threadButton(replies, item.summary),
  );
  // A button that was made again keeps the focus.
  const isTwin = (/** @type {HTMLButtonElement} */ { name, value }) => name === focused.name && value === focused.value;
  if (focused) [...content.querySelectorAll('button')].find(isTwin)?.focus({ preventScroll: true });
  Object.assign(node, { className: listLooks(item).join(' '), item });
  const who = drawName(node.getElementsByClassName('who')[0], { name: item.from, displayName: item.displayName });
  const kind = item.from === PAGER ? 'SYSTEM' : (item.isBot || isFromBot(item)) && 'BOT';
  if (kind && !node.querySelector('.head > .badge')) who.after(' ', el('span', { className: 'badge' }, kind));
  const [stamp] = node.getElementsByTagName('time');
  stamp.textContent = clock(time);
  stamp.title = formatDate(time, { dateStyle: 'short', timeStyle: 'medium' });
  const [tail] = node.getElementsByClassName('tail');
  if (state !== 'failed') return tail.replaceChildren(item.waitingLabel ?? (state ? 'sending…' : ''));
  const value = item.key;
  tail.replaceChildren(
    el('span', {}, `Not sent: ${error}`),
    button(labelRetry(item), { name: 'again', value }),
    button('Move to draft', { name: 'redraft', value }),
    button('Delete', { name: 'drop', value }),
  );
}
