// @ts-check
// Elements, by `textContent` alone: what people write never becomes markup.

import { copyButton } from './copy-button.js';

/** @import { Item } from '../store/item-types.js' */
/** @import { Part } from '../store/text/text.js' */

/**
 * An element that the page has made: what is read of it is there.
 * @typedef {{
 *   firstChild: Row,
 *   lastChild: Row,
 *   children: HTMLCollectionOf<Row>,
 *   key?: string,
 *   value?: string,
 *         item: Item,
 *   getElementsByClassName(name: string): HTMLCollectionOf<Row>,
 * } & HTMLElement} Row
 */

/** @typedef {HTMLInputElement | HTMLTextAreaElement} Field */

/**
 * The elements of the page by their ids.
 * @typedef {{ [id: string]: Row, problem: Row & { timer?: number } } & {
 *   message: HTMLTextAreaElement,
 *   level: HTMLSelectElement,
 *   usual: HTMLSelectElement,
 *   manual: HTMLTemplateElement,
 *   more: HTMLDetailsElement,
 *   waitingactions: HTMLDetailsElement,
 * } & Record<'name' | 'password' | 'open' | 'query' | 'file' | 'facefile' | 'broadcast', HTMLInputElement> &
 *   Record<'open' | 'message', { oninput(event?: Event): void }> &
 *   Record<'in' | 'up' | 'company' | 'notify' | 'testpush' | 'asfile', HTMLButtonElement> &
 *   Record<'room' | 'account' | 'picture', HTMLDialogElement> &
 *   Record<'sign' | 'say' | 'find' | 'seek', HTMLFormElement>} Page
 */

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

/**
 * Calls a function when one of these elements changes its size, until the signal aborts.
 * @param {Element[]} elements @param {() => void} onResize @param {AbortSignal} signal
 */
export function watchSizes(elements, onResize, signal) {
  const observer = new ResizeObserver(onResize);
  for (const element of elements) observer.observe(element);
  signal.addEventListener('abort', () => observer.disconnect());
}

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

/** @param {number} count @param {string} one @param {string} many */
export const counting = (count, one, many = `${one}s`) => `${count} ${count === 1 ? one : many}`;

/** A line that unfolds. What is below it is made only then. @param {string} summary @param {() => (Node | string)[]} makeParts */
export function folded(summary, makeParts) {
  const details = el('details', { className: 'folded' }, el('summary', { dir: 'auto' }, summary));
  details.addEventListener('toggle', () => details.append(...makeParts()), { once: true });
  return details;
}
