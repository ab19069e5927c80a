// @ts-check
// Sends requests whose replies are awaited, and explains their refusals. Pure.

import { sentence } from '../connection/wire.js';

/** @import { Session } from '../connection/session.js' */
/** @import { Fields, Reply, Texts } from '../connection/wire.js' */

/** Explains a refusal. `own` has sentences for the codes whose meaning depends on the request. @param {Reply} reply @param {Texts} [own] */
export function explain({ code = '', reason, isForNow }, own = {}) {
  if (!code) return '';
  if (isForNow) return own[code] ?? 'The servers cannot do this right now. Try again in a moment.';
  const refused = `The server refused it: ${reason}.`;
  return sentence(code, { BAD_REQUEST: refused, BAD_TEXT: refused, FORBIDDEN: refused, TOO_LONG: refused, TOO_MANY: refused, ...own });
}

/**
 * Sends a request under an idempotency key. It outlasts a lost connection for a while.
 * The result has a `problem` if the request was refused.
 * @param {Session} session @param {Fields} fields @param {Texts} [own] @returns {Promise<Reply & { problem: string }>}
 */
export function submit(session, fields, own = {}) {
  return new Promise((resolve) =>
    session.act(fields, (reply) => resolve({ ...reply, problem: explain(reply, own) }), { typedAt: Date.now() }),
  );
}

export const NO_CONNECTION = 'This is not available until the servers answer.';

/**
 * Sends a read, which fails if the connection is lost.
 * @param {Session} session @param {Fields} request @returns {Promise<Reply & { problem: string }>}
 */
export function query(session, request) {
  return new Promise((resolve) => {
    const lost = () => resolve({ code: 'UNREACHABLE', problem: NO_CONNECTION, data: [] });
    const done = (/** @type {Reply} */ reply) => resolve({ ...reply, problem: explain(reply) });
    if (session.isLoggedIn) session.ask(request, done, { lost });
    else lost();
  });
}
