// @ts-check
// What introduces the open chat: the bar above it, and the row before its first message.

import { PAGER, inside } from '../connection/wire.js';
import { readInline } from '../store/text/inline.js';
import { chatIcon, drawChatLabel } from '../widgets/chat-label.js';
import { $, el, made, put, putAttribute } from '../widgets/dom.js';

/** Shows a topic with its links and emoji. @param {HTMLElement} element @param {string} topic */
export function drawTopic(element, topic) {
  const shown = readInline(topic).map(made);
  const text = shown.map((node) => (typeof node === 'string' ? node : node.textContent)).join('');
  // A link that is replaced would lose the focus.
  if (element.textContent !== text) element.replaceChildren(...shown);
}

/** @param {Talk} talk */
function drawStar(talk) {
  const star = $('star');
  const isStarred = talk.stars.all.has(talk.open);
  star.onclick = () => talk.stars.set(talk.open, !talk.stars.all.has(talk.open));
  putAttribute(star, 'aria-pressed', `${isStarred}`);
  putAttribute(star, 'title', isStarred ? 'Remove the star' : 'Star this chat');
}

/** @param {Talk} talk */
export function drawChatHeader(talk) {
  const { open } = talk;
  const { here, online } = talk.presence;
  const isRoom = open.startsWith('#');
  drawChatLabel($('title').firstChild, talk, open);
  drawStar(talk);
  drawTopic($('topic'), talk.chats.get(open)?.topic ?? '');
  put($('availability'), isRoom ? '' : talk.availability.describe(open));
  const count = here?.people.filter((person) => person.isHere).length;
  const presence = `${talk.logs.get(open)?.isUnmet(talk.me) ? 'new account, ' : ''}${online.has(open) ? 'online' : 'offline'}`;
  const pause = !isRoom && talk.people.get(open).pausedUntil > Date.now();
  put($('here'), isRoom ? `${count ?? 0} online` : [presence, pause && 'paused'].filter(Boolean).join(' · '));
  // Without a connection, nothing is known about the others.
  $('here').hidden = !talk.isIn || (isRoom && !here) || open === PAGER;
  $('here').classList.toggle('online', isRoom ? Boolean(count) : online.has(open));
  putAttribute($('message'), 'placeholder', `Message ${talk.groups.title(open)}`);
}

/** Says who can read a room. Empty until that is known. @param {Talk} talk @param {string} room */
export function describeAccess(talk, room) {
  if (talk.groups.has(room)) return `Only its members can read this group chat. Other clients show it as the room ${inside(room)}.`;
  if (!talk.directory.rooms.has(room)) return '';
  return talk.directory.isPrivate(room)
    ? 'This room is private: only its members can find and read it.'
    : 'This room is public: anyone on this server can join and read it.';
}

/** Creates the row before the first message of the open chat. @param {Talk} talk */
export function makeChatIntro(talk) {
  const { open } = talk;
  const title = talk.groups.title(open);
  const subject = title.startsWith('#') ? inside(title) : `your chat with ${inside(title)}`;
  const text = el(
    'div',
    {},
    el('p', { className: 'lead' }, `This is the beginning of ${subject}.`),
    el('p', {}, describeAccess(talk, open)),
  );
  return el('div', { className: 'top' }, el('span', { className: 'emblem', ariaHidden: 'true' }, chatIcon(talk, open)), text);
}
