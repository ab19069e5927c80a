// @ts-check
// Hands each pushed message and each event to the parts of the store that it concerns. Pure.

import { chatOf, inside } from '../connection/wire.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/** These events change a stored message, but not its text. */
const MESSAGE_CHANGES = ['reacted', 'unreacted', 'created'];

/** @param {Store} store @param {Line} line */
export function takeMessage({ alerts, chats, delivery, logs, me, threads, typing }, line) {
  if (line.id === threads.lastReply && threads.folds(line.to)) line.isFolded = true;
  if (chats.isListing) chats.since.push(line);
  logs.add(chatOf(line, me), line, true);
  chats.count(line);
  typing.onMessage(line);
  if (line.to === me) delivery.onReceived(line.id);
  alerts.call(line);
}

/** @param {Store} store @param {string[]} event */
export function takeEvent(store, event) {
  const [, name, , what, , value] = event;
  if (what === 'typing') return store.typing.onEvent(event);
  store.threads.onEvent(event);
  if (MESSAGE_CHANGES.includes(what)) store.copy.touch(name);
  if (store.activity.onEvent(event) || store.about.learned(event)) return;
  // The event may overtake a list of chats that does not know it.
  if (['erased', 'read', 'topic'].includes(what)) store.chats.doubt();
  const chat = store.chats.get(name);
  if (what === 'star') store.stars.learn(name, value === 'on');
  else if (what === 'unread') store.unreadMarks.learn(name, Number(value));
  else if (what === 'profile') store.profile.fetch();
  else if (what === 'erased') takeErasure(store, name, value.split(',').map(Number));
  else if (what === 'created') for (const log of store.logs.list(name)) log.begin(Number(value));
  else if (what !== 'read') takeRoomEvent(store, event);
  else if (chat) store.chats.wasRead(chat, Number(value));
}

/** @param {Store} store @param {string} name @param {number[]} ids */
function takeErasure({ chats, logs, threads }, name, ids) {
  threads.onErased(name, ids);
  logs.amend(ids);
  // It may have counted as unread.
  if (chats.get(name)?.unread) chats.list();
}

/** @param {Store} store @param {string[]} event */
function takeRoomEvent({ chats, directory, groups, logs, me, presence }, [, name, time, what, by, value]) {
  if (['joined', 'left', 'removed', 'ended'].includes(what)) groups.onMembers(name);
  const isMe = (value || by) === me;
  if (what === 'joined' && isMe) return chats.list();
  if (what === 'ended') return chats.gone(name, `${by} has deleted ${name}.`);
  if (what === 'removed' && isMe) return chats.gone(name, `${by} has removed you from ${name}.`);
  if (what === 'left' && isMe) return chats.gone(name);
  const chat = chats.get(name);
  if (what === 'topic' && chat) chat.topic = value;
  if (what === 'archived') directory.archived.add(name);
  if (what === 'unarchived') directory.archived.delete(name);
  if (what === 'access') directory.setAccess(name, value);
  const note = describeChange(what, by, value);
  for (const log of logs.list(name).filter(({ isLive, root }) => isLive && !root)) {
    if (what === 'joined') log.joined(value || by, value && by, Date.parse(time));
    if (note) log.note(note, Date.parse(time));
  }
  if (name === chats.open) presence.lookSoon();
}

/** Words a change of a room, if its messages show it. @param {string} what @param {string} by @param {string} value */
function describeChange(what, by, value) {
  const [who, whom] = [inside(by), inside(value)];
  return {
    left: `${who} left`,
    removed: `${who} removed ${whom}`,
    topic: value ? `${who} set the topic: ${whom}` : `${who} removed the topic`,
    access: `${who} made the room ${value === 'closed' ? 'private' : 'public'}`,
    archived: `${who} archived the room`,
    unarchived: `${who} reopened the room`,
    owner: `${whom} owns the room now`,
  }[what];
}
