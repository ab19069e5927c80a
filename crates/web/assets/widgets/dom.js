// @ts-check
// Elements, by `textContent` alone: what people write never becomes markup.

import { labelRetry } from '../store/action-limits.js';
import { avatar } from './avatar.js';
import { copyButton } from './copy-button.js';
import { icon } from './icons.js';
import { drawName } from './person-name.js';
import { makeQuotes } from './quotes.js';
import { isFromBot } from '../store/text/bots.js';
import { highlightMentions } from '../store/text/mention-highlights.js';
import { directionOf } from '../store/text/direction.js';
import { withEmoji } from '../store/text/emoji.js';
import { linkIncidents, linkSchedule, withLocalTimes } from '../store/text/notices.js';
import { clock, shortDay } from '../store/log.js';
import { flat, isAction, isNotice, shape } from '../store/text/text.js';
import { PAGER, inside } from '../connection/wire.js';

/** @template {string} K @param {K} id */
export const $ = (id) => /** @type {Page[K]} */ (document.getElementById(id));

/** @param {string} selector @param {ParentNode} root */
export const all = (selector, root = document) => /** @type {Row[]} */ ([...root.querySelectorAll(selector)]);

/** The element of an event, or one around it. @param {Event} event @param {string} selector */
export const around = ({ target }, selector) => /** @type {Row & HTMLButtonElement | null} */ (/** @type {Element} */ (target).closest(selector));

/** Each of these follows the window by itself. @type {Record<string, MediaQueryList>} */
const mediaQueries = {};
const matchesMedia = (/** @type {string} */ query) => (mediaQueries[query] ??= matchMedia(query)).matches;

/** Whether one pane fills the window, as in `style.css`. */
export const isNarrow = () => matchesMedia('(max-width: 700px)');

export const isTouch = () => matchesMedia('(pointer: coarse)');

/** Safari ends a composition before the key that accepts it, which has this code. @param {KeyboardEvent} event */
export const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** Those that are shown. @param {string} selector @param {ParentNode} [root] */
export const visible = (selector, root) => all(selector, root).filter((one) => one.offsetParent);

/**
 * An element with properties and children.
 * @template {keyof HTMLElementTagNameMap} T @param {T} tag @param {Partial<HTMLElementTagNameMap[T]>} properties
 * @param {...(string | Node)} children @returns {HTMLElementTagNameMap[T]}
 */
export function el(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/** @param {string | Node} content @param {Partial<HTMLButtonElement>} [properties] */
export const button = (content, properties) => el('button', { type: 'button', ...properties }, content);

/** Sets a text that differs: a screen reader would read the same one again. @param {Node} element @param {string} text */
export function put(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** Sets an attribute that differs: even the same value would have styles computed again. @param {Element} element @param {string} name @param {string} value */
export function putAttribute(element, name, value) {
  if (element.getAttribute(name) !== value) element.setAttribute(name, value);
}

/** The JSON from which each node was last drawn. @type {WeakMap<Node, string>} */
const drawnFrom = new WeakMap();

/**
 * Records that a node is drawn from `data`, and returns whether it was last drawn from anything else.
 * @param {Node} node @param {unknown} data all that the node shows. It is compared as JSON, which does not look into a `Map` or a `Set`.
 */
export function needsRedraw(node, data) {
  const json = JSON.stringify(data);
  if (drawnFrom.get(node) === json) return false;
  drawnFrom.set(node, json);
  return true;
}

/**
 * Text from people, which may be written from right to left, and stays in its place.
 * @param {'a' | 'b' | 'p' | 'h2' | 'div' | 'span' | 'small'} tag @param {string} className @param {string} text
 */
export const said = (tag, className, text) => el(tag, { className, dir: 'auto', textContent: text });

/**
 * Makes the children of `parent` those of `items`, by their `key`, and touches only what differs.
 * @template {{ key?: string }} T @param {Element} parent @param {T[]} items @param {(item: T) => HTMLElement} make
 * @param {(node: Row, item: T) => void} [update]
 */
export function sync(parent, items, make, update) {
  const old = new Map(/** @type {Row[]} */ ([...parent.children]).map((child) => [child.key, child]));
  const nodes = items.map((item) => {
    const node = old.get(item.key) ?? /** @type {Row} */ (Object.assign(make(item), { key: item.key }));
    old.delete(item.key);
    update?.(node, item);
    return node;
  });
  old.forEach((node) => node.remove());
  /** @type {Node | null} */
  let at = parent.firstChild;
  for (const node of nodes) {
    if (node === at) at = at.nextSibling;
    else parent.insertBefore(node, at);
  }
}

/** Remembers an element with all that is in it. Gives what makes them so again, with their handlers. @param {Element} root */
export function remember(root) {
  const all = [root, ...root.querySelectorAll('*')].map((node) => ({
    node,
    children: [...node.childNodes],
    attributes: new Map([...node.attributes].map(({ name, value }) => [name, value])),
  }));
  return () => {
    root.querySelectorAll('dialog').forEach((dialog) => dialog.close());
    for (const { node, children, attributes } of all) {
      for (const name of node.getAttributeNames()) if (!attributes.has(name)) node.removeAttribute(name);
      for (const [name, value] of attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
      node.replaceChildren(...children);
    }
    root.querySelectorAll('form').forEach((form) => form.reset());
  };
}

/** @param {Part} part @returns {Node | string} */
export function made(part) {
  if (typeof part === 'string') return part;
  const { tag, look = '', link, width, code, inside, ...more } = part;
  const element = el(tag, { className: look, ...more }, ...inside.map(made));
  // Keys can scroll it.
  if (look === 'block') element.tabIndex = 0;
  if (width) element.style.width = `${width}ch`;
  // A room opens in the page.
  const away = link?.[0] !== '#' && { target: '_blank', rel: 'noopener noreferrer' };
  if (link) Object.assign(element, { href: link, dir: 'ltr' }, away);
  return code ? el('span', { className: 'snippet' }, element, copyButton(code, 'Copy the code')) : element;
}

/** The text of a line, of which at first only so much is shown. @param {Item} item @param {string} me */
function body(item, me) {
  const isFromPager = item.from === PAGER;
  const { first, last, count, isTall, all } = shape(isFromPager ? withLocalTimes(item.text) : item.text);
  const withLinks = (/** @type {Part[]} */ parts) => (isFromPager ? linkIncidents(parts, item.to, item.titles ?? {}) : parts);
  const show = (/** @type {Part[]} */ parts) => highlightMentions(withLinks(parts), item.mentioned ?? [], me, item.everyone, item.teams).map(made);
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
export function makeItem(item, chat) {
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

/** @param {number} count @param {string} one @param {string} many */
export const counting = (count, one, many = `${one}s`) => `${count} ${count === 1 ? one : many}`;

/** @param {Reaction[]} reactions @param {string} me */
function kinds(reactions, me) {
  return el('div', { className: 'kinds' }, ...reactions.map(({ kind, names, others }) => {
    const title = [...names, ...(others ? [`${others} more`] : [])].join(', ');
    const [sign, count] = [withEmoji(kind), names.length + others];
    const ariaLabel = `${sign} ${counting(count, 'reaction')}: ${title}`;
    return button(`${sign} ${count}`, { name: 'react', value: kind, title, ariaLabel, ariaPressed: `${names.includes(me)}`, tabIndex: -1 });
  }));
}

/** The server counts no more replies of a thread. */
const REPLIES_MAX = 1000;

/** Opens the thread of a message. An incident has this button even without replies. @param {number} replies @param {Item['summary']} summary */
function threadButton(replies, summary) {
  const count = replies < REPLIES_MAX ? counting(replies, 'reply', 'replies') : `${REPLIES_MAX - 1}+ replies`;
  const { names = [], unseen, isUnread, time } = summary ?? {};
  const faces = names.length ? names.map(avatar) : [icon('thread')];
  return el('div', { className: 'replies' },
    el('button', { type: 'button', name: 'replies', title: names.join(', ') }, ...faces, replies ? count : 'Reply in thread'),
    unseen ? el('span', { className: 'count urgent' }, `${unseen} new`) : isUnread ? el('span', { className: 'count' }, 'new') : '',
    time ? el('small', {}, `Last: ${shortDay(time)}, ${clock(time)}`) : '');
}

/** A coloured label for the state of an incident. @param {{ state: string, label: string }} incident */
export function incidentState({ state, label }) {
  const element = el('span', { className: 'incident-state' }, label);
  element.dataset.state = state;
  return element;
}

/** A line that unfolds. What is below it is made only then. @param {string} summary @param {() => (Node | string)[]} makeParts */
export function folded(summary, makeParts) {
  const details = el('details', { className: 'folded' }, el('summary', { dir: 'auto' }, summary));
  details.addEventListener('toggle', () => details.append(...makeParts()), { once: true });
  return details;
}

/** A step of an incident as an item of a list. @param {StepLabel} step */
export const stepRow = ({ label, isFailure }) => (isFailure ? el('li', { className: 'failure' }, icon('warning'), label) : el('li', {}, label));

/**
 * What can change of a line: its state, its time, and whether it goes on from the one before.
 * @param {Row} node @param {Item} item @param {string} me @param {(item: Item) => Node} showFile @param {HTMLElement} [card] stands for the text of an incident
 */
export function updateItem(node, item, me, showFile, card) {
  if (!item.text) return;
  if (!needsRedraw(node, item) && (!card || card.parentNode)) return;
  const { state, isNext, isMine, isCall, text, time, error, isEdited, original, quoted, file, reactions = [], replies, gist } = item;
  const look = ['line', state, isNext && 'next', isMine && 'mine', isCall && item.from !== PAGER && 'call', isAction(text) && 'action', isNotice(text) && 'notice', isEdited && 'edited'];
  if (item.isRoot) look.push('root');
  if (item.from === PAGER) look.push('system');
  const [content] = node.getElementsByClassName('body');
  // What was unfolded or selected stays so, unless the text changed.
  const isSame = node.item?.text === text && !node.item.isIncident && node.item.gist === gist && !node.item.file === !file && `${node.item.mentioned}` === `${item.mentioned}` && `${node.item.everyone}` === `${item.everyone}`
    && `${node.item.teams}` === `${item.teams}` && JSON.stringify(node.item.titles) === JSON.stringify(item.titles);
  const makeText = () => (gist ? [folded(gist, () => body(item, me))] : [...body(item, me), ...makeQuotes(item)]);
  const same = card ? [card] : isSame ? [...content.children].filter(({ className }) => !/quote|kinds|file|replies|pinmark|savedmark|cutmark/.test(className)) : file?.name === text ? [] : makeText();
  const [focused] = /** @type {HTMLButtonElement[] & Row[]} */ (all('button:focus', content));
  content.replaceChildren(
    original ? quote(quoted) : '',
    ...same,
    item.isCut ? el('div', { className: 'cutmark' }, '… The rest of this message is not stored on this device.') : '',
    file ? content.querySelector('.file') ?? showFile(item) : '',
    item.isPinned ? el('div', { className: 'pinmark' }, icon('pin'), 'Pinned') : '',
    item.savedLabel ? el('div', { className: 'savedmark' }, icon('later'), item.savedLabel) : '',
    reactions.length ? kinds(reactions, me) : '',
    replies === undefined ? '' : threadButton(replies, item.summary),
  );
  // A button that was made again keeps the focus.
  const isTwin = (/** @type {HTMLButtonElement} */ { name, value }) => name === focused.name && value === focused.value;
  if (focused) [...content.querySelectorAll('button')].find(isTwin)?.focus({ preventScroll: true });
  Object.assign(node, { className: look.filter(Boolean).join(' '), item });
  const who = drawName(node.getElementsByClassName('who')[0], { name: item.from, displayName: item.displayName });
  const kind = item.from === PAGER ? 'SYSTEM' : (item.isBot || isFromBot(item)) && 'BOT';
  if (kind && !node.querySelector('.head > .badge')) who.after(' ', el('span', { className: 'badge' }, kind));
  const [stamp] = node.getElementsByTagName('time');
  stamp.textContent = clock(time);
  stamp.title = new Date(time).toLocaleString('en-GB');
  const [tail] = node.getElementsByClassName('tail');
  if (state !== 'failed') return tail.replaceChildren(item.waitingLabel ?? (state ? 'sending…' : ''));
  const value = item.key;
  tail.replaceChildren(el('span', {}, `Not sent: ${error}`), button(labelRetry(item), { name: 'again', value }), button('Move to draft', { name: 'redraft', value }), button('Delete', { name: 'drop', value }));
}
