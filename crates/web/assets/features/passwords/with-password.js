// @ts-check
// Sends a request that a login by ticket may not send. For a linked account, the pass of its company login stands for the password.

import { isPassword } from '../../connection/wire.js';
import { explain } from '../../store/requests.js';
import { isTicket } from '../login/ending.js';
import { currentPass } from '../login/pass.js';

/** @import { Site } from '../../connection/site.js' */
/** @import { Fields, Reply, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** A request is tried this often while the servers refuse it for now. */
const ATTEMPTS_MAX = 3;
const ATTEMPT_PAUSE = 1000;
/** @type {Texts} */
export const PASSWORD_REFUSALS = {
  WRONG_PASSWORD: 'Your password is wrong.',
  NO_PASS: 'First confirm that it is you, with the button above.',
  SLOW_DOWN: 'There were too many attempts. Wait a moment, and try again.',
};

/** Whether this account has a company login in place of a password. @param {Needs} needs */
export const isLinked = (needs) => needs.traits.has(needs.me, 'company') || Boolean(currentPass(needs.tab));

/**
 * Sends requests on a connection of their own, which logs in with the password. If that fails, each gets its refusal.
 * @param {Needs} needs @param {string} password @param {Fields[]} requests @returns {Promise<Reply[]>}
 */
export async function exchangeWithPassword(needs, password, requests) {
  const isUsable = isLinked(needs) ? Boolean(password) : isPassword(password) && !isTicket(password);
  const [login, ...replies] = isUsable
    ? await needs.site.exchange([['login', needs.me, password], ...requests])
    : [{ code: 'WRONG_PASSWORD', data: [] }];
  if (login.code === 'WRONG_PASSWORD') {
    if (isLinked(needs)) login.code = 'NO_PASS';
    // Another device may have got a newer pass, or linked the account.
    needs.tab.set('pass');
    needs.traits.refresh([needs.me]);
    needs.changed();
  }
  return login.code ? requests.map(() => login) : replies;
}

/**
 * Sends one such request, which must be safe to repeat.
 * @param {Needs} needs @param {string} password @param {string[]} fields @returns {Promise<Reply & { problem: string }>}
 */
export const requestWithPassword = (needs, password, fields) =>
  repeatUntilDecided(async () => (await exchangeWithPassword(needs, password, [fields]))[0]);

/**
 * Sends one such request for an account that this page has signed out of.
 * @param {Site} site @param {string} name @param {string} pass @param {string[]} fields
 */
export async function requestWithPass(site, name, pass, fields) {
  const send = async () => {
    const [login, reply] = await site.exchange([['login', name, pass], fields]);
    return login.code ? login : reply;
  };
  return repeatUntilDecided(send, { WRONG_PASSWORD: 'This has waited too long. Sign in, and go on under “Show devices”.' });
}

/** @param {() => Promise<Reply>} send @param {Texts} [own] @returns {Promise<Reply & { problem: string }>} */
async function repeatUntilDecided(send, own = {}) {
  /** @type {Reply} */
  let reply = { data: [], isForNow: true };
  for (let attempt = 0; attempt < ATTEMPTS_MAX && reply.isForNow; attempt++) {
    if (attempt) await new Promise((resolve) => setTimeout(resolve, ATTEMPT_PAUSE));
    reply = await send();
  }
  return { ...reply, problem: explain(reply, { ...PASSWORD_REFUSALS, ...own }) };
}
