// @ts-check
// What an admin does to accounts, messages and rooms. A function that changes something resolves with the reason if it has failed. Pure.

import { asText, inside } from '../../connection/wire.js';
import { submit } from '../../store/people/requests.js';

/** One step of the list of people reads at most this many pages, because a page of a search can be empty. */
const PEOPLE_PAGES_MAX = 10;
const MEMBER_PAGES_MAX = 100;

/** Fetches the next people whose names contain a text. `next` is empty at the end of the list. @param {Talk} talk @param {string} typed */
export async function listPeople(talk, typed, after = '') {
  const text = asText(typed)
    .trim()
    .replace(/^[@>]+/, '');
  let next = after;
  for (let page = 0; page < PEOPLE_PAGES_MAX; page++) {
    const { data, fields, problem } = await submit(talk, ['people', ...(next ? [`>${next}`] : []), text]);
    next = fields?.[3] ?? '';
    if (data.length || !next) return { people: talk.people.learn(data), next, problem };
  }
  return { people: [], next, problem: '' };
}

/** Fetches the first thousand people who have never signed in. @param {Talk} talk */
export async function listNewcomers(talk) {
  /** @type {Person[]} */
  const people = [];
  let next = '';
  for (let page = 0; page < PEOPLE_PAGES_MAX; page++) {
    const { data, fields, problem } = await submit(talk, ['admin', 'newcomers', next && `>${next}`]);
    people.push(...talk.people.learn(data));
    next = fields?.[4] ?? '';
    if (!next) return { people, hasMore: false, problem };
  }
  return { people, hasMore: true, problem: '' };
}

/** The result's `data` says what a suspension has revoked, and what still works. @param {Talk} talk @param {string} name @param {boolean} isSuspended */
export async function setSuspended(talk, name, isSuspended) {
  const { data, problem } = await submit(talk, ['admin', isSuspended ? 'suspend' : 'resume', name]);
  talk.traits.refresh([name]);
  await talk.people.lookUp([name]);
  return { data, problem };
}

/** Fetches the members of a room, and their display names. @param {Talk} talk @param {string} room */
export async function listMembers(talk, room) {
  /** @type {Map<string, boolean>} */
  const isOwner = new Map();
  let after = '';
  for (let page = 0; page < MEMBER_PAGES_MAX; page++) {
    const { data, fields, problem } = await submit(talk, ['members', room, ...(after ? [`>${after}`] : [])]);
    if (problem) return { owner: '', others: [], problem };
    const known = isOwner.size;
    for (const [, name, rank] of data) isOwner.set(name, rank === 'owner');
    if (isOwner.size === known || isOwner.size >= Number(fields?.[4])) break;
    after = data[data.length - 1][1];
  }
  const names = [...isOwner.keys()];
  await talk.people.lookUp(names);
  return { owner: names.find((name) => isOwner.get(name)) ?? '', others: names.filter((name) => !isOwner.get(name)), problem: '' };
}

/** Makes a member the owner of a room. @param {Talk} talk @param {string} room @param {string} name */
export async function handOver(talk, room, name) {
  const { problem } = await submit(talk, ['admin', 'owner', room, name], {
    NOT_A_MEMBER: `${inside(name)} is not in this room, or you can no longer see it.`,
  });
  talk.presence.look();
  return problem;
}
