// @ts-check
// Lists, changes and tests the ways in which the account is paged.

import { isPassword } from '../connection/wire.js';
import { isTicket } from '../login/ending.js';
import { query } from '../oncall/requests.js';
import { NEEDS_UPGRADE, explain } from '../people/requests.js';

/** `tested` is a time, or empty. `address` is known only after a login by password. @typedef {{ state: string, tested: string, address: string }} Contact */
/** Both maps are by method. A service's value is its URL. @typedef {{ services: Map<string, string>, contacts: Map<string, Contact>, problem: string }} Contacts */

/** @type {Texts} */
export const METHOD_NAMES = { ntfy: 'ntfy', pushover: 'Pushover', push: 'Browser notifications' };
/** A change is safe to repeat, and is tried this often while the servers refuse it for now. */
const ATTEMPTS_MAX = 3;
const ATTEMPT_PAUSE = 1000;
/** @type {Texts} */
const REFUSALS = { WRONG_PASSWORD: 'Your password is wrong.', SLOW_DOWN: 'There were too many attempts. Wait a moment, and try again.' };

/** @param {Reply & { problem: string }} reply @returns {Contacts} */
export function parseContacts({ code, data, problem }) {
  const linesOf = (/** @type {string} */ kind) => data.filter(([word]) => word === kind);
  return {
    services: new Map(linesOf('service').map(([, method, url]) => [method, url])),
    contacts: new Map(linesOf('contact').map(([, method, state, tested, address]) => [method, { state, tested, address }])),
    problem: code === 'BAD_REQUEST' ? NEEDS_UPGRADE : problem,
  };
}

/** @param {Talk} talk */
export const listContacts = async (talk) => parseContacts(await query(talk, ['contact']));

/**
 * Sends `contact` on a connection of its own, which logs in with the password.
 * @param {Talk} talk @param {string} password @param {string[]} args @returns {Promise<Reply & { problem: string }>}
 */
export async function askWithPassword(talk, password, ...args) {
  if (!isPassword(password) || isTicket(password)) return { data: [], problem: REFUSALS.WRONG_PASSWORD };
  const { me } = talk;
  /** @type {Reply} */
  let reply = { data: [], isForNow: true };
  for (let attempt = 0; attempt < ATTEMPTS_MAX && reply.isForNow; attempt++) {
    if (attempt) await new Promise((resolve) => setTimeout(resolve, ATTEMPT_PAUSE));
    const [login, answer] = await talk.shell.exchange([['login', me, password], ['contact', ...args]]);
    reply = login.code ? login : answer;
  }
  return { ...reply, problem: explain(reply, REFUSALS) };
}

/** Sends a test page, never twice. Resolves with the reason if that has failed. @param {Talk} talk @param {string} method @returns {Promise<string>} */
export function sendTestPage(talk, method) {
  return new Promise((resolve) => {
    const lost = () => resolve('There is no connection to the server. Try again.');
    const done = (/** @type {Reply} */ reply) => {
      const [, , , , outcome, reason] = reply.fields ?? [];
      resolve(explain(reply, REFUSALS) || (outcome === 'accepted' ? '' : `The test page failed: ${reason}.`));
    };
    if (talk.isIn) talk.ask(['contact', 'test', method], done, { isOnce: true, lost });
    else lost();
  });
}

/** @param {Contact} [contact] */
export function describeContact(contact) {
  if (!contact) return 'Not set up';
  if (contact.state === 'disabled') return 'Disabled, because your password was reset';
  if (contact.state === 'unconfirmed') return 'Rings, but cannot acknowledge since your password changed';
  return contact.tested ? `Tested on ${new Date(contact.tested).toLocaleDateString('en-GB', { dateStyle: 'medium' })}` : 'Not tested yet';
}
