// @ts-check
// Sends the requests about people, pins and admins, and explains their refusals. Pure.

import { sentence } from '../../connection/wire.js';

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
 * @param {Store} talk @param {Fields} fields @param {Texts} [own] @returns {Promise<Reply & { problem: string }>}
 */
export function submit(talk, fields, own = {}) {
  return new Promise((resolve) =>
    talk.act(fields, (reply) => resolve({ ...reply, problem: explain(reply, own) }), { typedAt: Date.now() }),
  );
}
