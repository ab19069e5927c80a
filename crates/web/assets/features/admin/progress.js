// @ts-check
// Finds out how far a team has come with the steps of the checklist. Nothing is stored: each step is read from what exists. Pure.

import { listKeys } from '../integrations/keys.js';
import { ReadError, readResolved } from '../oncall/past-incidents.js';
import { listContacts } from '../phones/contacts.js';
import { query } from '../../store/requests.js';

/** @import { Needs } from './index.js' */

/** An acknowledgement counts as a test for this long. */
const TEST_VALID = 90 * 24 * 60 * 60 * 1000;

/**
 * `hasApp` says that ntfy or Pushover is set up, and `isListed` that the room may use it.
 * @typedef {{ hasPeople: boolean, hasApp: boolean, isListed: boolean, hasPhone: boolean, hasMonitor: boolean, wasAcknowledged: boolean }} Progress
 */

/** @param {Needs} needs */
async function findPeople(needs) {
  const [people, links] = await Promise.all([query(needs.session, ['people']), query(needs.session, ['admin', 'links'])]);
  return people.data.some(([word, name]) => word === 'person' && name !== needs.me) || links.data.some(([, , kind]) => kind === 'invite');
}

/** @param {Needs} needs @param {string} room @param {number} now */
async function findAcknowledged(needs, room, now) {
  if (needs.oncall.incidents.open.some((incident) => incident.room === room && incident.state === 'acknowledged')) return true;
  let pages = 0;
  try {
    const { incidents } = await readResolved(
      needs.session,
      [room],
      { from: now - TEST_VALID, until: now + TEST_VALID },
      () => pages++ === 0,
    );
    return incidents.some(({ acknowledged }) => acknowledged);
  } catch (error) {
    if (error instanceof ReadError) return false;
    throw error;
  }
}

/**
 * Resolves with nothing if the replicas do not answer. What cannot be undone is not asked again.
 * @param {Needs} needs @param {string} room is empty until there is one @param {Progress} [before] @returns {Promise<Progress | undefined>}
 */
export async function fetchProgress(needs, room, before) {
  const [{ services, contacts, problem }, hasPeople, reach, keys, wasAcknowledged] = await Promise.all([
    listContacts(needs.session),
    before?.hasPeople || findPeople(needs),
    room ? query(needs.session, ['contact', room]) : undefined,
    room ? listKeys(needs.session, room) : undefined,
    before?.wasAcknowledged || (Boolean(room) && findAcknowledged(needs, room, Date.now())),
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
