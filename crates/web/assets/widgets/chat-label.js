// @ts-check
// The label of a chat: a hash sign or a lock before the name of a room, and an avatar before that of a person. A group chat lists its people.

import { drawName } from './person-name.js';
import { avatar } from './avatar.js';
import { el, needsRedraw } from './dom.js';
import { icon } from './icons.js';

/** A group chat with more other people than this shows only their account names. */
const FULL_NAMES_MAX = 3;

/** @param {Store} talk @param {string} name */
export function chatIcon(talk, name) {
  if (!name.startsWith('#')) return avatar(name);
  if (talk.groups.has(name)) return el('span', { className: 'group-icon' }, icon('people', 'group'));
  return talk.directory.isPrivate(name) ? icon('lock', 'private') : icon('hash');
}

/** Fills `element` with the label of a chat, unless it already has that label. @param {HTMLElement} element @param {Store} talk @param {string} name */
export function drawChatLabel(element, talk, name) {
  const person = name.startsWith('#') ? undefined : talk.people.get(name);
  const others = talk.groups.others(name).map((other) => talk.people.get(other));
  const isBot = person && talk.traits.isBot(name);
  const shown = [
    talk.groups.title(name),
    [person, ...others].map((one) => one?.displayName),
    talk.directory.isPrivate(name),
    talk.groups.has(name),
    isBot,
  ];
  // A sign-out empties the elements of the page.
  if (!needsRedraw(element, shown) && element.firstChild) return;
  const text = el('span', others.length ? { className: 'name group' } : { className: 'name', dir: 'auto' });
  if (person) drawName(text, person);
  else if (others.length > FULL_NAMES_MAX) text.append(talk.groups.title(name));
  else if (others.length) text.append(...others.flatMap((other) => [', ', drawName(el('bdi'), other)]).slice(1));
  // The icon replaces the `#` only for the eye.
  else text.append(el('span', { className: 'mark' }, '#'), name.slice(1));
  element.replaceChildren(chatIcon(talk, name), text, ...(isBot ? [el('span', { className: 'badge' }, 'BOT')] : []));
}
