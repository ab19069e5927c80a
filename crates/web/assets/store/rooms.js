// @ts-check
// Creates rooms and group chats, and adds people to them. Each function resolves when the server has answered. Pure.

import { asName, exactly, inside, sentence } from '../connection/wire.js';
import { submit } from './people/requests.js';

/** The name of a room has at most 64 bytes. That of a group chat leaves some for a number. */
const GROUP_NAME_BYTES = 60;
/** If other rooms have the name of a group chat, this many numbered names are tried. */
const GROUP_NAMES_MAX = 9;

/** Sends a request that outlasts a lost connection. @param {Store} talk @param {Fields} fields @returns {Promise<Reply>} */
export const request = (talk, fields) => new Promise((resolve) => talk.act(fields, resolve));

/** Turns what was typed into the name of a room: `Book club` becomes `#book-club`. Empty if it cannot be one. @param {string} typed */
export const toRoomName = (typed) => asName(`#${typed.trim().replace(/^#\s*/, '').replace(/\s+/g, '-')}`);

/** Names a group chat after its members. @param {string[]} members */
export function nameGroup(members) {
  const name = `#${members.toSorted().join('-')}`;
  return name.slice(0, new TextEncoder().encodeInto(name, new Uint8Array(GROUP_NAME_BYTES)).read);
}

/** Returns a sentence about the names that have no account, if there are any. @param {Store} talk @param {string[]} names */
export async function checkAccounts(talk, names) {
  const replies = await Promise.all(names.map((name) => request(talk, ['list', exactly(name)])));
  const unknown = names.filter((_, at) => !replies[at].data.length);
  return unknown.length ? `No account is called ${unknown.map(inside).join(' or ')}.` : '';
}

/** Adds people to a room. Returns why some were not added, if so. @param {Store} talk @param {string} room @param {string[]} names */
export async function addPeople(talk, room, names) {
  const problems = await Promise.all(
    names.map(async (name) => {
      const unknown = `No account is called ${inside(name)}.`;
      if (!asName(name)) return unknown;
      const { code } = await submit(talk, ['join', room, name]);
      const FORBIDDEN = `${inside(name)} has left this room, or has blocked you. Another member can add them.`;
      return code ? sentence(code, { FORBIDDEN, NO_SUCH_USER: unknown, BAD_NAME: unknown }) : '';
    }),
  );
  talk.groups.onMembers(room);
  talk.presence.look();
  return problems.filter(Boolean).join(' ');
}

/** Sets the topic of a room. Returns why it failed, if it did. @param {Store} talk @param {string} room @param {string} topic */
export async function setTopic(talk, room, topic) {
  return (await talk.outbox.submit({ kind: 'topic', chat: room, text: topic })).problem;
}

/**
 * Makes a new room private. The server creates every room as a public one, so whoever has joined in between is removed again.
 * @param {Store} talk @param {string} room
 */
async function makePrivate(talk, room) {
  const { code } = await request(talk, ['set', room, 'access', 'closed']);
  if (code) return false;
  const { data } = await request(talk, ['members', room]);
  for (const [, name] of data) {
    if (name !== talk.me) await request(talk, ['leave', room, name]);
  }
  return true;
}

/**
 * Creates a room. The result has its `name` if it exists now, and a `problem` if anything has failed.
 * @param {Store} talk @param {string} wanted @param {boolean} isPrivate @param {string[]} people
 * @returns {Promise<{ name?: string, problem: string }>}
 */
export async function createRoom(talk, wanted, isPrivate, people) {
  const taken = { problem: `A room called ${inside(wanted)} already exists. Choose another name.` };
  // `join` would enter an existing room, with other people in it.
  const existing = await request(talk, ['members', wanted]);
  if (!existing.code || existing.code === 'NOT_A_MEMBER') return taken;
  const { code, reason, fields = [] } = await request(talk, ['join', wanted]);
  if (code) return code === 'FORBIDDEN' ? taken : { problem: explainRefusal(code, reason) };
  const [, , name, members] = fields;
  if (members !== '1') {
    await request(talk, ['leave', name]);
    return taken;
  }
  const isAsWanted = !isPrivate || (await makePrivate(talk, name));
  talk.directory.setAccess(name, isPrivate && isAsWanted ? 'closed' : 'open');
  const problem = isAsWanted
    ? await addPeople(talk, name, people)
    : `${inside(name)} could not be made private, so it is public and nobody was added.`;
  await new Promise((resolve) => talk.chats.list(() => resolve(name)));
  return { name, problem };
}

/**
 * Finds or creates the private room of exactly these people and this account.
 * @param {Store} talk @param {string[]} people @returns {ReturnType<typeof createRoom>}
 */
export async function openGroup(talk, people) {
  const existing = talk.groups.find(people);
  if (existing) return { name: existing, problem: '' };
  const members = [talk.me, ...people];
  for (let number = 1; number <= GROUP_NAMES_MAX; number++) {
    const name = nameGroup(members) + (number > 1 ? `-${number}` : '');
    const { code, data } = await request(talk, ['members', name]);
    if (code && code !== 'NOT_A_MEMBER') return createRoom(talk, name, true, people);
    if (data.length !== members.length || !data.every(([, member]) => members.includes(member))) continue;
    const rooms = await request(talk, ['rooms', exactly(name)]);
    if (rooms.data[0]?.[3] === 'closed') return { name, problem: '' };
  }
  return { problem: 'Type a name for this room.' };
}

/** Explains why a new name was refused. Only the server knows all rules for names. @param {string} code @param {string} [reason] */
export const explainRefusal = (code, reason) => (code === 'BAD_NAME' && reason ? `This name is not allowed: ${reason}.` : sentence(code));

/**
 * Returns the notification level of a room for members who have not chosen one, or an empty string if the server does not tell.
 * @param {Store} talk @param {string} room
 */
export async function readDefault(talk, room) {
  const { code, fields } = await request(talk, ['notify', room]);
  return code ? '' : (fields?.[4] ?? '');
}
