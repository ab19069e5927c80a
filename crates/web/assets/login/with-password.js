// @ts-check
// Sends a request that a login by ticket may not send.

import { isPassword } from '../connection/wire.js';
import { explain } from '../people/requests.js';
import { isTicket } from './ending.js';

/** A request is tried this often while the servers refuse it for now. */
const ATTEMPTS_MAX = 3;
const ATTEMPT_PAUSE = 1000;
/** @type {Texts} */
export const PASSWORD_REFUSALS = {
  WRONG_PASSWORD: 'Your password is wrong.',
  SLOW_DOWN: 'There were too many attempts. Wait a moment, and try again.',
};

/**
 * Sends a request on a connection of its own, which logs in with the password. The request must be safe to repeat.
 * @param {Talk} talk @param {string} password @param {string[]} fields @returns {Promise<Reply & { problem: string }>}
 */
export async function requestWithPassword(talk, password, fields) {
  if (!isPassword(password) || isTicket(password)) return { data: [], problem: PASSWORD_REFUSALS.WRONG_PASSWORD };
  const { me } = talk;
  /** @type {Reply} */
  let reply = { data: [], isForNow: true };
  for (let attempt = 0; attempt < ATTEMPTS_MAX && reply.isForNow; attempt++) {
    if (attempt) await new Promise((resolve) => setTimeout(resolve, ATTEMPT_PAUSE));
    const [login, answer] = await talk.shell.exchange([['login', me, password], fields]);
    reply = login.code ? login : answer;
  }
  return { ...reply, problem: explain(reply, PASSWORD_REFUSALS) };
}
