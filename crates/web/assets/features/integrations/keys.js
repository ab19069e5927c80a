// @ts-check
// Creates, lists and revokes the integration keys of a room.

import { sentence } from '../../connection/wire.js';
import { PASSWORD_REFUSALS } from '../passwords/with-password.js';
import { explain, submit } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Reply, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** @typedef {'page' | 'post' | 'calendar'} Purpose */
/** How a key's `first` request was understood, and what it stored. The numbers are 0 for none. @typedef {{ first: string, message: number, recovered: number }} Readings */
/**
 * A listed key. `used` is 0 until its first request.
 * @typedef {{ id: string, purpose: string, name: string, creator: string, created: number, used: number, readings?: Readings }} Integration
 */

/** A key is requested at most this often while the outcome is unknown. */
const ATTEMPTS_MAX = 3;
const ATTEMPT_PAUSE = 1000;
/** @type {Texts} */
const REFUSALS = {
  ...PASSWORD_REFUSALS,
  NAME_TAKEN: 'An account has this name, or it is reserved. Choose another one.',
  FORBIDDEN: 'Only the owner of the room, or an admin in it, can manage its integrations.',
  UNKNOWN: 'The servers did not confirm it. Try again.',
};

/**
 * Fetches the keys of a room, the oldest first.
 * @param {Session} session @param {string} room @returns {Promise<{ keys: Integration[], problem: string }>}
 */
export async function listKeys(session, room) {
  const { data, problem } = await submit(session, ['integration', room, 'readings'], REFUSALS);
  const parseTime = (/** @type {string} */ field) => (field === '-' ? 0 : Date.parse(field));
  /** @type {Integration[]} */
  const keys = [];
  for (const [word, id, ...fields] of data) {
    if (word === 'integration')
      keys.push({ id, purpose: fields[0], name: fields[1], creator: fields[2], created: parseTime(fields[3]), used: parseTime(fields[4]) });
    const key = keys.at(-1);
    if (word === 'reading' && key) key.readings = { first: fields[0], message: Number(fields[1]), recovered: parseTime(fields[2]) };
  }
  return { keys, problem };
}

/** Revokes a key, and resolves with the reason if that has failed. @param {Session} session @param {string} room @param {string} id */
export async function revokeKey(session, room, id) {
  return (await submit(session, ['integration', room, 'revoke', id], { ...REFUSALS, BAD_REQUEST: 'This key was already revoked.' }))
    .problem;
}

/**
 * Creates a key on a connection of its own, which logs in with the password. The result has the `key` if that has worked.
 * @param {Needs} needs @param {string} password @param {string} room @param {Purpose} purpose
 * @param {string} name is empty if what was typed is no name
 * @returns {Promise<{ id?: string, key?: string, problem: string }>}
 */
export async function createKey(needs, password, room, purpose, name) {
  if (!name) return { problem: sentence('BAD_NAME') };
  if (!needs.session.isServed) return { problem: 'Keys cannot be created while the servers are out of reach.' };
  const { me } = needs;
  const before = await listKeys(needs.session, room);
  if (before.problem) return { problem: before.problem };
  /** @type {Reply} */
  let reply = { data: [] };
  let mayHaveLostKey = false;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    if (attempt) await new Promise((resolve) => setTimeout(resolve, ATTEMPT_PAUSE));
    [reply] = await needs.passwords.exchange(password, [['integration', room, 'create', purpose, name]]);
    mayHaveLostKey ||= reply.code === 'UNKNOWN';
    if (reply.code !== 'UNKNOWN') break;
  }
  const [, , id, key] = reply.fields ?? [];
  if (mayHaveLostKey && needs.me === me) revokeLostKeys(needs, room, name, [id, ...before.keys.map((known) => known.id)]);
  return { id, key, problem: explain(reply, REFUSALS) };
}

/**
 * Revokes the keys that attempts without a reply have created.
 * @param {Needs} needs @param {string} room @param {string} name @param {string[]} keptIds
 */
async function revokeLostKeys(needs, room, name, keptIds) {
  for (const key of (await listKeys(needs.session, room)).keys) {
    if (key.creator === needs.me && key.name === name && !key.used && !keptIds.includes(key.id))
      await revokeKey(needs.session, room, key.id);
  }
}
