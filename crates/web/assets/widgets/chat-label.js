// @ts-check
// The label of a chat: a hash sign or a lock before the name of a room, and an avatar before that of a person. A group chat lists its people.

import { drawName } from './person-name.js';
import { avatar } from './avatar.js';
import { el, made } from './dom.js';
import { icon } from './icons.js';
import { hasChanged } from '../store/inputs.js';
import { inside } from '../connection/wire.js';
import { readInline } from '../store/text/inline.js';

/** @import { Store } from '../store/store.js' */

/** A group chat with more other people than this shows only their account names. */
const FULL_NAMES_MAX = 3;

/** @param {Pick<Store, 'directory' | 'groups'>} store @param {string} name */
export function chatIcon(store, name) {
  if (!name.startsWith('#')) return avatar(name);
  if (store.groups.has(name)) return el('span', { className: 'group-icon' }, icon('people', 'group'));
  return store.directory.isPrivate(name) ? icon('lock', 'private') : icon('hash');
}

/**
 * Returns all that the label of a chat shows.
 * @param {Pick<Store, 'directory' | 'groups' | 'people' | 'traits'>} store @param {string} name
 */
export function describeChatLabel({ directory, groups, people, traits }, name) {
  const describe = (/** @type {string} */ account) => ({ name: account, displayName: people.get(account).displayName });
  const person = name.startsWith('#') ? undefined : describe(name);
  const isBot = person && traits.isBot(name);
  return {
    title: groups.title(name),
    person,
    isBot,
    others: groups.others(name).map(describe),
    isPrivate: directory.isPrivate(name),
    isGroup: groups.has(name),
  };
}

/**
 * Fills `element` with the label of a chat, unless it already has that label.
 * @param {HTMLElement} element @param {Pick<Store, 'directory' | 'groups' | 'people' | 'traits'>} store @param {string} name
 */
export function drawChatLabel(element, store, name) {
  const label = describeChatLabel(store, name);
  if (!hasChanged(element, label)) return;
  const { person, others, isBot } = label;
  const text = el('span', others.length ? { className: 'name group' } : { className: 'name', dir: 'auto' });
  if (person) drawName(text, person);
  else if (others.length > FULL_NAMES_MAX) text.append(store.groups.title(name));
  else if (others.length) text.append(...others.flatMap((other) => [', ', drawName(el('bdi'), other)]).slice(1));
  // The icon replaces the `#` only for the eye.
  else text.append(el('span', { className: 'mark' }, '#'), name.slice(1));
  element.replaceChildren(chatIcon(store, name), text, ...(isBot ? [el('span', { className: 'badge' }, 'BOT')] : []));
}

/** Shows a topic with its links and emoji. @param {HTMLElement} element @param {string} topic */
export function drawTopic(element, topic) {
  const shown = readInline(topic).map(made);
  const text = shown.map((node) => (typeof node === 'string' ? node : node.textContent)).join('');
  // A link that is replaced would lose the focus.
  if (element.textContent !== text) element.replaceChildren(...shown);
}

/** Says who can read a room. Empty until that is known. @param {Pick<Store, 'directory' | 'groups'>} store @param {string} room */
export function describeAccess(store, room) {
  if (store.groups.has(room)) return `Only its members can read this group chat. Other clients show it as the room ${inside(room)}.`;
  if (!store.directory.rooms.has(room)) return '';
  return store.directory.isPrivate(room)
    ? 'This room is private: only its members can find and read it.'
    : 'This room is public: anyone on this server can join and read it.';
}
