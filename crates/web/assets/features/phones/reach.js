// @ts-check
// How a room can page the people in its schedule. Pure.

import { METHOD_NAMES, formatTestDate } from './contacts.js';
import { query } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Texts } from '../../connection/wire.js' */

const NO_PHONE = 'No phone';

/**
 * `services` names what serves the rooms in `oncall.rooms`: `command`, `ntfy` and `pushover`.
 * @typedef {{ isListed: boolean, services: string[], people: Reachable[], findings?: Finding[] }} Reach
 * @typedef {{ name: string, methods?: string[], tested: string[], testedAt?: Texts }} Reachable `testedAt` has the time for each method
 * @typedef {{ isProblem: boolean, cause: string, remedy: string }} Finding
 */

const splitList = (field = '') => (field ? field.split(',') : []);

/** Resolves with nothing if the server does not say. @param {Session} session @param {string} room @returns {Promise<Reach | undefined>} */
export async function fetchReach(session, room) {
  const { fields, data } = await query(session, ['contact', room]);
  const times = data.filter(([word]) => word === 'reach_tested');
  const timesOf = (/** @type {string} */ name) => Object.fromEntries(times.filter((line) => line[1] === name).map((line) => line.slice(2)));
  const people = data
    .filter(([word]) => word === 'reach')
    .map(([, name, methods, tested]) => ({ name, methods: splitList(methods), tested: splitList(tested), testedAt: timesOf(name) }));
  const isListed = fields?.[3] === 'listed';
  return fields && { isListed, services: splitList(fields[4]), people, findings: await fetchFindings(session, room) };
}

/** @param {Session} session @param {string} room @returns {Promise<Finding[]>} */
async function fetchFindings(session, room) {
  const { data } = await query(session, ['contact', room, 'verdict']);
  return data.filter(([word]) => word === 'finding').map(([, level, cause, remedy]) => ({ isProblem: level !== 'warning', cause, remedy }));
}

/** Names a person's tested methods, each with its date. It is empty if there are none. @param {Reach} reach @param {string} name */
export function describeTested({ people }, name) {
  const { testedAt = {} } = people.find((person) => person.name === name) ?? {};
  return Object.entries(testedAt)
    .map(([method, time]) => `${METHOD_NAMES[method] ?? method} on ${formatTestDate(time)}`)
    .join(', ');
}

/** Explains why a room cannot ring phones, if it cannot. @param {Reach} [reach] */
export function warnAboutRoom(reach) {
  if (!reach || (reach.isListed && reach.services.length)) return '';
  const remedy = reach.services.length ? 'add it to oncall.rooms' : 'set oncall.ntfy or oncall.pushover, and to list it in oncall.rooms';
  return `This room pages only by browser notifications, which do not wake a silenced phone. Ask the operator to ${remedy}.`;
}

/** Says what a person lacks before the room can be trusted to reach them, if anything. @param {Reach} reach @param {string} name */
export function describeGap({ isListed, services, people }, name) {
  const { methods = [], tested = [] } = people.find((person) => person.name === name) ?? {};
  const ringsPhones = isListed && services.some((service) => service !== 'command');
  const counts = (/** @type {string} */ method) => !ringsPhones || method !== 'push';
  if (tested.some(counts)) return '';
  if (methods.some(counts)) return 'Not tested';
  return ringsPhones ? NO_PHONE : 'No device';
}

/** Whether a room relies on phones of which none has ever answered a page. @param {Reach} [reach] */
export function hasNoTestedPhone(reach) {
  const people = reach?.isListed ? reach.people : [];
  const isPhone = (/** @type {string} */ method) => method !== 'push';
  return people.some(({ methods }) => methods?.some(isPhone)) && !people.some(({ tested }) => tested.some(isPhone));
}

/** Names those in the schedule who lack something, if there are any. @param {Reach} [reach] @param {(name: string) => boolean} [isOnDuty] */
export function warnAboutPeople(reach, isOnDuty = () => true) {
  /** @type {Map<string, string[]>} */
  const lacking = new Map();
  for (const { name } of reach?.people ?? []) {
    const gap = reach && isOnDuty(name) && describeGap(reach, name);
    if (gap) lacking.set(gap, [...(lacking.get(gap) ?? []), name]);
  }
  return [...lacking].map(([gap, names]) => `${gap}: ${names.join(', ')}.`).join(' ');
}

/** Whether a room would ring the phone of a person who has none. @param {Reach | undefined} reach @param {string} name */
export const lacksPhone = (reach, name) =>
  Boolean(reach?.people.some((one) => one.name === name && one.methods) && describeGap(reach, name) === NO_PHONE);
