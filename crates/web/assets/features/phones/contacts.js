// @ts-check
// Lists, changes and tests the ways in which the account is paged.

import { PASSWORD_REFUSALS } from '../passwords/with-password.js';
import { explain, query } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Reply, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** `tested` is a time, or empty. `address` is known only after a login by password. @typedef {{ state: string, tested: string, address: string }} Contact */
/** Both maps are by method. A service's value is its URL. @typedef {{ services: Map<string, string>, contacts: Map<string, Contact>, problem: string }} Contacts */

const TESTED_FOR = 30 * 86_400_000;

/** @type {Texts} */
export const METHOD_NAMES = { ntfy: 'ntfy', pushover: 'Pushover', push: 'Browser notifications' };

/** @param {Reply & { problem: string }} reply @returns {Contacts} */
export function parseContacts({ data, problem }) {
  const linesOf = (/** @type {string} */ kind) => data.filter(([word]) => word === kind);
  return {
    services: new Map(linesOf('service').map(([, method, url]) => [method, url])),
    contacts: new Map(linesOf('contact').map(([, method, state, tested, address]) => [method, { state, tested, address }])),
    problem,
  };
}

/** @param {Session} session */
export const listContacts = async (session) => parseContacts(await query(session, ['contact']));

/**
 * Sends `contact` after a login with the password.
 * @param {Pick<Needs, 'passwords'>} needs @param {string} password @param {string[]} args
 */
export const askWithPassword = (needs, password, ...args) => needs.passwords.request(password, ['contact', ...args]);

/** Sends `contact` for one account, with the rights of its password. @typedef {(...args: string[]) => Promise<Reply & { problem: string }>} AskContact */

/** @param {Pick<Needs, 'passwords'>} needs @param {string} password @returns {AskContact} */
export function bindPassword(needs, password) {
  return (...args) => askWithPassword(needs, password, ...args);
}

/**
 * Sends a test page, never twice. Resolves with the reason if that has failed.
 * @param {Session} session @param {string} method @returns {Promise<string>}
 */
export function sendTestPage(session, method) {
  return new Promise((resolve) => {
    const lost = () => resolve('There is no connection to the server. Try again.');
    const done = (/** @type {Reply} */ reply) => {
      const [, , , , outcome, reason] = reply.fields ?? [];
      resolve(explain(reply, PASSWORD_REFUSALS) || (outcome === 'accepted' ? '' : `The test page failed: ${reason}.`));
    };
    if (session.isLoggedIn) session.ask(['contact', 'test', method], done, { isOnce: true, lost });
    else lost();
  });
}

/** @param {string} time */
export const formatTestDate = (time) => new Date(time).toLocaleDateString('en-GB', { dateStyle: 'medium' });

/** Whether a tap at this time still shows that the phone works. @param {string} time is empty if there was none */
export const isRecentTest = (time) => Date.now() - Date.parse(time) < TESTED_FOR;

/** @param {Contact} [contact] */
export function describeContact(contact) {
  if (!contact) return 'Not set up';
  if (contact.state === 'disabled') return 'Disabled, because your password was reset';
  if (contact.state === 'unconfirmed') return 'Rings, but shows no texts and cannot acknowledge since your password changed';
  return contact.tested ? `Tested on ${formatTestDate(contact.tested)}` : 'Not tested yet';
}
