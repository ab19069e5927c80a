// @ts-check
// Finds out how far a team has come with the steps of the checklist. Nothing is stored: each step is read from what exists. Pure.

import { listKeys } from '../integrations/keys.js';
import { ReadError, readResolved } from '../look-back/reads.js';
import { query } from '../oncall/requests.js';
import { listContacts } from '../phones/contacts.js';

/** An acknowledgement counts as a test for this long. */
const TEST_VALID = 90 * 24 * 60 * 60 * 1000;

/**
 * `hasApp` says that ntfy or Pushover is set up, and `isListed` that the room may use it.
 * @typedef {{ hasPeople: boolean, hasApp: boolean, isListed: boolean, hasPhone: boolean, hasMonitor: boolean, wasAcknowledged: boolean }} Progress
 */

/** @param {Talk} talk */
async function findPeople(talk) {
  const [people, links] = await Promise.all([query(talk, ['people']), query(talk, ['admin', 'links'])]);
  return people.data.some(([word, name]) => word === 'person' && name !== talk.me) || links.data.some(([, , kind]) => kind === 'invite');
}

/** @param {Talk} talk @param {string} room @param {number} now */
async function findAcknowledged(talk, room, now) {
  if (talk.incidents.open.some((incident) => incident.room === room && incident.state === 'acknowledged')) return true;
  let pages = 0;
  try {
    const { incidents } = await readResolved(talk, [room], { from: now - TEST_VALID, until: now + TEST_VALID }, () => pages++ === 0);
    return incidents.some(({ acknowledged }) => acknowledged);
  } catch (error) {
    if (error instanceof ReadError) return false;
    throw error;
  }
}

/**
 * Resolves with nothing if the replicas do not answer. What cannot be undone is not asked again.
 * @param {Talk} talk @param {string} room is empty until there is one @param {Progress} [before] @returns {Promise<Progress | undefined>}
 */
export async function fetchProgress(talk, room, before) {
  const [{ services, contacts, problem }, hasPeople, reach, keys, wasAcknowledged] = await Promise.all([
    listContacts(talk),
    before?.hasPeople || findPeople(talk),
    room ? query(talk, ['contact', room]) : undefined,
    room ? listKeys(talk, room) : undefined,
    before?.wasAcknowledged || (Boolean(room) && findAcknowledged(talk, room, Date.now())),
  ]);
  if (problem || reach?.problem) return undefined;
  return {
    hasPeople,
    hasApp: services.size > 0,
    isListed: reach?.fields?.[3] === 'listed',
    hasPhone: [...services.keys()].some((method) => contacts.get(method)?.state === 'active'),
    hasMonitor: Boolean(keys?.keys.some(({ purpose, used }) => purpose === 'page' && used)),
    wasAcknowledged,
  };
}
