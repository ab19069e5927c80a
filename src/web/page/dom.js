// @ts-check
// Elements, by `textContent` alone: what people write never becomes markup.

import { clock } from './log.js';
import { isAction, isCalled, shape } from './text.js';
import { BREAK, inside } from './wire.js';

/** @template {string} K @param {K} id */
export const $ = (id) => /** @type {Page[K]} */ (document.getElementById(id));

/** @param {string} selector @param {ParentNode} root */
export const all = (selector, root = document) => /** @type {Row[]} */ ([...root.querySelectorAll(selector)]);

/** The element of an event, or one around it. @param {Event} event @param {string} selector */
export const around = ({ target }, selector) => /** @type {Row & HTMLButtonElement | null} */ (/** @type {Element} */ (target).closest(selector));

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

/** Sets a text that differs: a screen reader would read the same one again. @param {Node} element @param {string} text */
export function put(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * Text from people, which may be written from right to left, and stays in its place.
 * @param {'a' | 'b' | 'p' | 'div' | 'span' | 'small'} tag @param {string} className @param {string} text
 */
export const said = (tag, className, text) => el(tag, { className, dir: 'auto', textContent: text });

/**
 * Makes the children of `parent` those of `items`, by their `key`, and touches only what differs.
 * @template {{ key?: string }} T @param {Row} parent @param {T[]} items @param {(item: T) => HTMLElement} make
 * @param {(node: Row, item: T) => void} [update]
 */
export function sync(parent, items, make, update) {
  const old = new Map([...parent.children].map((child) => [child.key, child]));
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

/** A name in a colour that is always its own. @param {string} className @param {string} name */
function person(className, name) {
  const element = said('b', className, name);
  let hue = 0;
  for (const letter of name) hue = (hue * 37 + Number(letter.codePointAt(0))) % 359;
  element.style.setProperty('--hue', `${hue}`);
  return element;
}

/** @param {Part} part @returns {Node | string} */
function made(part) {
  if (typeof part === 'string') return part;
  const { tag, look = '', link, width, inside } = part;
  const element = el(tag, { className: look }, ...inside.map(made));
  if (width) element.style.width = `${width}ch`;
  // A room opens in the page.
  const away = link?.[0] !== '#' && { target: '_blank', rel: 'noopener noreferrer' };
  if (link) Object.assign(element, { href: link, dir: 'ltr' }, away);
  return element;
}

/** The text of a line, of which at first only so much is shown. @param {Item} item */
function body(item) {
  const { first, last, count, isTall, all } = shape(item.text);
  const text = said('div', 'text', '');
  const place = isAction(item.text) ? said('span', '', '') : text;
  place.append(...first.map(made));
  if (place !== text) text.append(person('', item.from), ' ', place);
  if (!last.length && !isTall) return [text];
  text.classList.toggle('tall', isTall);
  const more = el('button', { className: 'all', textContent: isTall ? 'Show all' : `Show all ${count} lines` });
  more.onclick = () => {
    place.replaceChildren(...all().map(made));
    text.classList.remove('tall');
    more.remove();
    $('log').focus({ preventScroll: true });
    // The newest line may be out of view now.
    $('log').dispatchEvent(new Event('scroll'));
  };
  if (isTall) return [text, more];
  place.append(more, ...last.map(made));
  return [text];
}

/** A line of the conversation, a day, the unread line, or where a new account begins. @param {Item} item @param {string} chat */
export function makeItem(item, chat) {
  if (item.day) return el('div', { className: 'day', textContent: item.day });
  if (item.isNew) return el('div', { className: 'new', textContent: 'New', role: 'separator', ariaLabel: 'New' });
  if (item.begun) {
    const text = `${inside(chat)} is a new account. Earlier messages were exchanged with a deleted one.`;
    return el('div', { className: 'begun', role: 'separator', ariaLabel: text }, el('span', { textContent: text }));
  }
  if (item.note) {
    // An English sentence, also if it begins with a name in Hebrew.
    const text = el('div', { className: 'text', dir: 'ltr', textContent: item.note });
    return el('div', { className: 'line note' }, el('time', { textContent: clock(item.time) }), text);
  }
  // Not *you* for one's own: an account can have that name.
  const name = person('who', item.from);
  name.title = item.from;
  const content = el('div', { className: 'body' });
  return el('div', {}, el('time'), ' ', name, ' ', content, ' ', el('span', { className: 'tail' }));
}

/** One line of the message that is answered. @param {Item['quoted']} line */
function quote(line) {
  const text = line ? `${inside(line.from)}: ${line.text.replaceAll(BREAK, ' ').slice(0, 200)}` : line === null ? 'an erased message' : '…';
  return el('button', { className: 'quote', name: 'quote', textContent: `↪ ${text}`, disabled: !line, tabIndex: -1 });
}

/** @param {Item['reactions'] & {}} reactions @param {string} me */
function kinds(reactions, me) {
  return el('div', { className: 'kinds' }, ...reactions.map(({ kind, names, others }) => {
    const title = [...names, ...(others ? [`${others} more`] : [])].join(', ');
    const ariaPressed = `${names.includes(me)}`;
    return el('button', { name: 'react', value: kind, title, ariaPressed, tabIndex: -1, textContent: `${kind} ${names.length + others}` });
  }));
}

/**
 * What can change of a line: its state, its time, and whether it goes on from the one before.
 * @param {Row} node @param {Item} item @param {string} me @param {(item: Item) => Node} showFile
 */
export function updateItem(node, item, me, showFile) {
  if (!item.text) return;
  const { id, state, isNext, isMine, text, time, error, isEdited, original, quoted, file, reactions = [] } = item;
  const sign = JSON.stringify([id, state, isNext, time, error, text, isEdited, quoted, file, reactions]);
  if (node.sign === sign) return;
  const isCall = !isMine && (item.isCall || isCalled(text, me));
  const look = ['line', state, isNext && 'next', isMine && 'mine', isCall && 'call', isAction(text) && 'action', isEdited && 'edited'];
  const [content] = node.getElementsByClassName('body');
  // What was unfolded or selected stays so, unless the text changed.
  const isSame = node.item?.text === text && !node.item.file === !file;
  const same = isSame ? [...content.children].filter(({ className }) => !/quote|kinds|file/.test(className)) : file?.name === text ? [] : body(item);
  const files = file ? [content.getElementsByClassName('file')[0] ?? showFile(item)] : [];
  content.replaceChildren(...(original ? [quote(quoted)] : []), ...same, ...files, ...(reactions.length ? [kinds(reactions, me)] : []));
  Object.assign(node, { sign, className: look.filter(Boolean).join(' '), item });
  const [stamp] = node.getElementsByTagName('time');
  stamp.textContent = clock(time);
  stamp.title = new Date(time).toLocaleString('en-GB');
  const [tail] = node.getElementsByClassName('tail');
  if (state !== 'failed') return tail.replaceChildren(state ? 'sending…' : '');
  const button = (/** @type {string} */ textContent, /** @type {string} */ name) => el('button', { textContent, name, value: item.key });
  tail.replaceChildren(el('span', { textContent: `not sent: ${error}` }), button('Try again', 'again'), button('Delete', 'drop'));
}
