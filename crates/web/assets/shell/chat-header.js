// @ts-check
// What introduces the open chat: the bar above it, and the row before its first message.

import { PAGER, inside } from '../connection/wire.js';
import { chatIcon, describeAccess, drawChatLabel, drawTopic } from '../widgets/chat-label.js';
import { $, el, put, putAttribute } from '../widgets/dom.js';
import { hasChanged } from '../store/inputs.js';
import { EMOJI } from '../store/text/emoji.js';

/** @import { Store } from '../store/store.js' */

/** @param {Pick<Store, 'chats' | 'logs' | 'me' | 'people' | 'presence'>} store */
function describePresence({ chats: { open }, logs, me, people, presence: { here, online } }) {
  if (open.startsWith('#')) {
    const count = here?.people.filter((person) => person.isHere).length ?? 0;
    return { text: `${count} online`, isOnline: count > 0 };
  }
  const state = `${logs.get(open)?.isUnmet(me) ? 'new account, ' : ''}${online.has(open) ? 'online' : 'offline'}`;
  return { text: people.get(open).pausedUntil > Date.now() ? `${state} · paused` : state, isOnline: online.has(open) };
}

/** @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'logs' | 'me' | 'people' | 'presence' | 'session' | 'stars' | 'traits'>} store */
export function drawChatHeader(store) {
  const { chats, stars } = store;
  const { open } = chats;
  drawChatLabel($('title').firstChild, store, open);
  const topic = chats.get(open)?.topic ?? '';
  const isStarred = stars.all.has(open);
  const presence = describePresence(store);
  // Without a connection, nothing is known about the others.
  const showsPresence = store.session.isLoggedIn && open !== PAGER && (!open.startsWith('#') || Boolean(store.presence.here));
  const title = store.groups.title(open);
  if (!hasChanged($('talk'), [open, title, topic, EMOJI.size, isStarred, presence, showsPresence])) return;

  $('star').onclick = () => stars.set(open, !stars.all.has(open));
  putAttribute($('star'), 'aria-pressed', `${isStarred}`);
  putAttribute($('star'), 'title', isStarred ? 'Remove the star' : 'Star this chat');
  drawTopic($('topic'), topic);
  put($('here'), presence.text);
  $('here').hidden = !showsPresence;
  $('here').classList.toggle('online', presence.isOnline);
  putAttribute($('message'), 'placeholder', `Message ${title}`);
}

/** Returns a text that changes with the row before the first message. @param {Pick<Store, 'chats' | 'directory' | 'groups'>} store */
export const describeIntro = (store) => `${store.groups.title(store.chats.open)} ${describeAccess(store, store.chats.open)}`;

/** Creates the row before the first message of the open chat. @param {Pick<Store, 'chats' | 'directory' | 'groups'>} store */
export function makeChatIntro(store) {
  const { open } = store.chats;
  const title = store.groups.title(open);
  const subject = title.startsWith('#') ? inside(title) : `your chat with ${inside(title)}`;
  const text = el(
    'div',
    {},
    el('p', { className: 'lead' }, `This is the beginning of ${subject}.`),
    el('p', {}, describeAccess(store, open)),
  );
  return el('div', { className: 'top' }, el('span', { className: 'emblem', ariaHidden: 'true' }, chatIcon(store, open)), text);
}
