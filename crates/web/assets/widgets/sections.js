// @ts-check
// The building blocks of pages with settings and lists.

import { drawName } from './person-name.js';
import { avatar } from './avatar.js';
import { button, el, said, sync } from './dom.js';
import { hasChanged } from '../store/inputs.js';

/** @import { Store } from '../store/store.js' */
/** @import { Row } from './dom.js' */

/** @param {...(string | Node)} content */
export const hint = (...content) => el('p', { className: 'hint' }, ...content);
/** @param {Node[]} rows */
export const rowList = (rows) => el('ul', { className: 'rows' }, ...rows);
/** @param {Node} subject @param {string} detail @param {(Node | string)[]} more */
export const row = (subject, detail, ...more) => el('li', {}, el('div', {}, subject, ' ', el('small', {}, detail)), ...more);
/** @param {string} label @param {() => void} onclick */
export const removeButton = (label, onclick) => button('Remove', { className: 'bad quiet', ariaLabel: label, onclick });
/** @param {string} title @param {Node | string} action @param {(Node | string)[]} content */
export const section = (title, action, ...content) =>
  el('section', {}, el('div', { className: 'setting' }, el('h3', {}, title), action), ...content);

/** @param {Pick<Store, 'people'>} store @param {string} name */
export function person(store, name) {
  if (!name) return el('span', { className: 'label' }, 'Nobody');
  return el('span', { className: 'label' }, avatar(name), drawName(said('span', 'name', ''), store.people.get(name)));
}

/** Describes a section that is built again only if its data has changed. @param {string} name @param {unknown} data @param {() => HTMLElement} make */
export const part = (name, data, make) => ({ name, data, make });

/** If the section with the focus is built again, its button with the same label gets the focus, or else its first one. @param {HTMLElement} parent @param {ReturnType<typeof part>[]} parts */
export function drawParts(parent, parts) {
  const focused = [...parent.children].findIndex((child) => child.contains(document.activeElement));
  const label = document.activeElement?.ariaLabel;
  const keyed = parts.map((one, at) => ({
    ...one,
    key: `${one.name} ${parts.slice(0, at).filter(({ name }) => name === one.name).length}`,
  }));
  for (const child of /** @type {Row[]} */ ([...parent.children])) {
    if (hasChanged(child, keyed.find(({ key }) => key === child.key)?.data)) child.remove();
  }
  sync(parent, keyed, ({ data, make }) => {
    const made = make();
    hasChanged(made, data);
    return made;
  });
  if (focused < 0 || parent.contains(document.activeElement)) return;
  const buttons = [...(parent.children[focused]?.querySelectorAll('button') ?? [])];
  (buttons.find(({ ariaLabel }) => label && ariaLabel === label) ?? buttons[0] ?? parent.querySelector('button'))?.focus({
    preventScroll: true,
  });
}

/** Draws what stands between backticks as code. @param {string} text */
export const drawCode = (text) => text.split('`').map((piece, at) => (at % 2 ? el('code', {}, piece) : piece));

/** Makes a sentence of a text in the server's style, which has neither a capital nor a full stop. @param {string} text */
export const drawSentence = (text) => drawCode(`${text.replace(/^(?!ntfy)[a-z]/, (letter) => letter.toUpperCase())}.`);
