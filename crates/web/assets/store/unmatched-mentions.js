// @ts-check
// Warns the writer of a message about `@names` that notify no one, or an account in place of a person on call. Pure.

import { inside } from '../connection/wire.js';
import { ON_CALL, ON_CALL_PREFIX, isOnCallName, isPerson, knowsRoom, mayMentionOnCall, roomOnCall } from './team-mentions.js';
import { findMentions } from './text/mentions.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/** A warning lists at most this many names of each kind. */
const NAMES_MAX = 5;

/** @param {string[]} names */
const listNames = (names) =>
  names.slice(0, NAMES_MAX).map(inside).join(', ') + (names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '');

/** Says that people cannot read a message, because they are not in its chat. @param {string[]} names @param {string} chat */
function describeOutsiders(names, chat) {
  const subject = `${listNames(names)} ${names.length > 1 ? 'are' : 'is'}`;
  if (!chat.startsWith('#')) return `${subject} not in this chat, and cannot read this.`;
  return `${subject} not in ${inside(chat)}, and cannot read this. Add them with /invite, or by clicking the room's name.`;
}

/**
 * Says why the name of a team has reached nobody, or nothing if it is another name.
 * @param {Pick<Store, 'chats' | 'directory'>} store @param {string[]} line @param {string} chat
 */
function describeTeam(store, [, name, kind], chat) {
  if (isPerson(store, name)) return '';
  const room = isOnCallName(name) ? roomOnCall(name, chat) : `#${name}`;
  if (kind === 'unknown') return isOnCallName(name) && knowsRoom(store, room) ? `Sent, but nobody is on call in ${inside(room)}.` : '';
  if (isOnCallName(name)) return `The person on call in ${inside(room)} is not in this chat, and cannot read this.`;
  return knowsRoom(store, room) ? `Nobody else from ${inside(room)} is in this chat, so they cannot read this.` : '';
}

/** Says that an account has kept the name of a person on call for itself. @param {string[]} line */
function describeShadowed([, name, room]) {
  const remedy = name === ON_CALL ? ` To mention them, write ${inside(`@${ON_CALL_PREFIX}${room.slice(1)}`)}.` : '';
  return `Sent, but ${inside(`@${name}`)} means the account of that name, and not the person on call in ${inside(room)}.${remedy}`;
}

/**
 * Asks which names in a message that was just sent match no one in its chat, and tells the writer.
 * @param {Pick<Store, 'chats' | 'directory' | 'session' | 'showNotice'>} store @param {Line} line
 */
export function warnAboutMentions(store, { id, to, text }) {
  if (!findMentions(text).length) return;
  // The writer's connection has not got the event that says who was on call.
  if (mayMentionOnCall(text)) store.session.ask(['thread', id, id + 1, 1]);
  store.session.ask(['mentions', id], ({ data }) => {
    const shadowed = data.filter(([word]) => word === 'shadowed');
    const unmatched = data.filter(([word, name]) => word === 'unmatched' && !shadowed.some((line) => line[1] === name));
    const teams = unmatched.map((line) => describeTeam(store, line, to));
    const others = unmatched.filter((_, at) => !teams[at]);
    const [unknown, outside] = ['unknown', 'outside'].map((kind) => others.filter((line) => line[2] === kind).map(([, name]) => name));
    const warnings = [...shadowed.map(describeShadowed), ...teams.filter(Boolean)].slice(0, NAMES_MAX);
    if (unknown.length)
      warnings.push(`Sent, but ${listNames(unknown.map((name) => `@${name}`))} ${unknown.length > 1 ? 'match' : 'matches'} no one.`);
    if (outside.length) warnings.push(describeOutsiders(outside, to));
    if (warnings.length) store.showNotice(warnings.join(' '));
  });
}
