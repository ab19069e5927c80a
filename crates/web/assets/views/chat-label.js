// @ts-check
// The label of a chat: a hash sign or a lock before the name of a room, and an avatar before that of a person.

import { drawName } from '../people/person-name.js';
import { avatar } from './avatar.js';
import { el } from './dom.js';
import { icon } from './icons.js';

/** @param {Talk} talk @param {string} name */
export function chatIcon(talk, name) {
  if (!name.startsWith('#')) return avatar(name);
  return talk.directory.isPrivate(name) ? icon('lock', 'private') : icon('hash');
}

/** Fills `element` with the label of a chat, unless it already has that label. @param {HTMLElement} element @param {Talk} talk @param {string} name */
export function drawChatLabel(element, talk, name) {
  const person = name.startsWith('#') ? undefined : talk.people.get(name);
  const shown = `${name} ${person?.displayName ?? talk.directory.isPrivate(name)}`;
  if (element.dataset.shown === shown) return;
  element.dataset.shown = shown;
  // The icon replaces the `#` only for the eye.
  const text = el('span', { className: 'name', dir: 'auto' });
  if (person) drawName(text, person);
  else text.append(el('span', { className: 'mark' }, '#'), name.slice(1));
  element.replaceChildren(chatIcon(talk, name), text);
}
