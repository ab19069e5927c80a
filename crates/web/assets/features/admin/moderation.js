// @ts-check
// What an admin does to accounts, messages and rooms. A function that changes something resolves with the reason if it has failed. Pure.

import { asText, inside } from '../../connection/wire.js';
import { submit } from '../../store/requests.js';

/** @import { Needs } from './index.js' */
/** @import { Person } from '../../store/people/people.js' */

/** One step of the list of people reads at most this many pages, because a page of a search can be empty. */
const PEOPLE_PAGES_MAX = 10;

/**
 * Fetches the next people whose names contain a text. `next` is empty at the end of the list.
 * @param {Needs} needs @param {string} typed
 */
export async function listPeople(needs, typed, after = '') {
  const text = asText(typed)
    .trim()
    .replace(/^[@>]+/, '');
  let next = after;
  for (let page = 0; page < PEOPLE_PAGES_MAX; page++) {
    const { data, fields, problem } = await submit(needs.session, ['people', ...(next ? [`>${next}`] : []), text]);
    next = fields?.[3] ?? '';
    if (data.length || !next) return { people: needs.people.learn(data), next, problem };
  }
  return { people: [], next, problem: '' };
}

/** Fetches the first thousand people who have never signed in. @param {Needs} needs */
export async function listNewcomers(needs) {
  /** @type {Person[]} */
  const people = [];
  let next = '';
  for (let page = 0; page < PEOPLE_PAGES_MAX; page++) {
    const { data, fields, problem } = await submit(needs.session, ['admin', 'newcomers', next && `>${next}`]);
    people.push(...needs.people.learn(data));
    next = fields?.[4] ?? '';
    if (!next) return { people, hasMore: false, problem };
  }
  return { people, hasMore: true, problem: '' };
}

/**
 * The result's `data` says what a suspension has revoked, and what still works.
 * @param {Needs} needs @param {string} name @param {boolean} isSuspended
 */
export async function setSuspended(needs, name, isSuspended) {
  const { data, problem } = await submit(needs.session, ['admin', isSuspended ? 'suspend' : 'resume', name]);
  needs.traits.refresh([name]);
  await needs.people.lookUp([name]);
  return { data, problem };
}

/** Makes a member the owner of a room. @param {Needs} needs @param {string} room @param {string} name */
export async function handOver(needs, room, name) {
  const { problem } = await submit(needs.session, ['admin', 'owner', room, name], {
    NOT_A_MEMBER: `${inside(name)} is not in this room, or you can no longer see it.`,
  });
  needs.presence.look();
  return problem;
}
