// @ts-check
// Creates rooms and group chats, and adds people to them. Each function resolves when the server has answered. Pure.

import { asName, exactly, inside, sentence } from '../connection/wire.js';
import { submit } from './requests.js';

/** @import { Session } from '../connection/session.js' */
/** @import { Fields, Reply } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/** The name of a room has at most 64 bytes. That of a group chat leaves some for a number. */
const GROUP_NAME_BYTES = 60;
/** If other rooms have the name of a group chat, this many numbered names are tried. */
const GROUP_NAMES_MAX = 9;
const MEMBER_PAGES_MAX = 100;

/** Sends a request that outlasts a lost connection. @param {Session} session @param {Fields} fields @returns {Promise<Reply>} */
export const request = (session, fields) => new Promise((resolve) => session.act(fields, resolve));

/** Turns what was typed into the name of a room: `Book club` becomes `#book-club`. Empty if it cannot be one. @param {string} typed */
export const toRoomName = (typed) => asName(`#${typed.trim().replace(/^#\s*/, '').replace(/\s+/g, '-')}`);

/** Names a group chat after its members. @param {string[]} members */
export function nameGroup(members) {
  const name = `#${members.toSorted().join('-')}`;
  return name.slice(0, new TextEncoder().encodeInto(name, new Uint8Array(GROUP_NAME_BYTES)).read);
}

/** Returns a sentence about the names that have no account, if there are any. @param {Session} session @param {string[]} names */
export async function checkAccounts(session, names) {
  const replies = await Promise.all(names.map((name) => request(session, ['list', exactly(name)])));
  const unknown = names.filter((_, at) => !replies[at].data.length);
  return unknown.length ? `No account is called ${unknown.map(inside).join(' or ')}.` : '';
}

/**
 * Adds people to a room. Returns why some were not added, if so.
 * @param {Pick<Store, 'groups' | 'presence' | 'session'>} store @param {string} room @param {string[]} names
 */
export async function addPeople(store, room, names) {
  const problems = await Promise.all(
    names.map(async (name) => {
      const unknown = `No account is called ${inside(name)}.`;
      if (!asName(name)) return unknown;
      const { code } = await submit(store.session, ['join', room, name]);
      const FORBIDDEN = `${inside(name)} has left this room, or has blocked you. Another member can add them.`;
      return code ? sentence(code, { FORBIDDEN, NO_SUCH_USER: unknown, BAD_NAME: unknown }) : '';
    }),
  );
  store.groups.onMembers(room);
  store.presence.look();
  return problems.filter(Boolean).join(' ');
}

/**
 * Sets the topic of a room. Returns why it failed, if it did.
 * @param {Pick<Store, 'outbox'>} store @param {string} room @param {string} topic
 */
export async function setTopic(store, room, topic) {
  return (await store.outbox.submit({ kind: 'topic', chat: room, text: topic })).problem;
}

/**
 * Makes a new room private. The server creates every room as a public one, so whoever has joined in between is removed again.
 * @param {Pick<Store, 'me' | 'session'>} store @param {string} room
 */
async function makePrivate(store, room) {
  const { code } = await request(store.session, ['set', room, 'access', 'closed']);
  if (code) return false;
  const { data } = await request(store.session, ['members', room]);
  for (const [, name] of data) {
    if (name !== store.me) await request(store.session, ['leave', room, name]);
  }
  return true;
}

/**
 * Creates a room. The result has its `name` if it exists now, and a `problem` if anything has failed.
 * @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'me' | 'presence' | 'session'>} store @param {string} wanted
 * @param {boolean} isPrivate @param {string[]} people
 * @returns {Promise<{ name?: string, problem: string }>}
 */
export async function createRoom(store, wanted, isPrivate, people) {
  const taken = { problem: `A room called ${inside(wanted)} already exists. Choose another name.` };
  // `join` would enter an existing room, with other people in it.
  const existing = await request(store.session, ['members', wanted]);
  if (!existing.code || existing.code === 'NOT_A_MEMBER') return taken;
  const { code, reason, fields = [] } = await request(store.session, ['join', wanted]);
  if (code) return code === 'FORBIDDEN' ? taken : { problem: explainRefusal(code, reason) };
  const [, , name, members] = fields;
  if (members !== '1') {
    await request(store.session, ['leave', name]);
    return taken;
  }
  const isAsWanted = !isPrivate || (await makePrivate(store, name));
  store.directory.setAccess(name, isPrivate && isAsWanted ? 'closed' : 'open');
  const problem = isAsWanted
    ? await addPeople(store, name, people)
    : `${inside(name)} could not be made private, so it is public and nobody was added.`;
  await new Promise((resolve) => store.chats.list(() => resolve(name)));
  return { name, problem };
}

/**
 * Finds or creates the private room of exactly these people and this account.
 * @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'me' | 'presence' | 'session'>} store @param {string[]} people
 * @returns {ReturnType<typeof createRoom>}
 */
export async function openGroup(store, people) {
  const existing = store.groups.find(people);
  if (existing) return { name: existing, problem: '' };
  const members = [store.me, ...people];
  for (let number = 1; number <= GROUP_NAMES_MAX; number++) {
    const name = nameGroup(members) + (number > 1 ? `-${number}` : '');
    const { code, data } = await request(store.session, ['members', name]);
    if (code && code !== 'NOT_A_MEMBER') return createRoom(store, name, true, people);
    if (data.length !== members.length || !data.every(([, member]) => members.includes(member))) continue;
    const rooms = await request(store.session, ['rooms', exactly(name)]);
    if (rooms.data[0]?.[3] === 'closed') return { name, problem: '' };
  }
  return { problem: 'Type a name for this room.' };
}

/** Explains why a new name was refused. Only the server knows all rules for names. @param {string} code @param {string} [reason] */
export const explainRefusal = (code, reason) => (code === 'BAD_NAME' && reason ? `This name is not allowed: ${reason}.` : sentence(code));

/**
 * Returns the notification level of a room for members who have not chosen one, or an empty string if the server does not tell.
 * @param {Session} session @param {string} room
 */
export async function readDefault(session, room) {
  const { code, fields } = await request(session, ['notify', room]);
  return code ? '' : (fields?.[4] ?? '');
}

/** Fetches the members of a room, and their display names. @param {Pick<Store, 'people' | 'session'>} store @param {string} room */
export async function listMembers(store, room) {
  /** @type {Map<string, boolean>} */
  const isOwner = new Map();
  let after = '';
  for (let page = 0; page < MEMBER_PAGES_MAX; page++) {
    const { data, fields, problem } = await submit(store.session, ['members', room, ...(after ? [`>${after}`] : [])]);
    if (problem) return { owner: '', others: [], problem };
    const known = isOwner.size;
    for (const [, name, rank] of data) isOwner.set(name, rank === 'owner');
    if (isOwner.size === known || isOwner.size >= Number(fields?.[4])) break;
    after = data[data.length - 1][1];
  }
  const names = [...isOwner.keys()];
  await store.people.lookUp(names);
  return { owner: names.find((name) => isOwner.get(name)) ?? '', others: names.filter((name) => !isOwner.get(name)), problem: '' };
}
