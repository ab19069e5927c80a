// @ts-check
// Sends the on-call requests, and explains their refusals. Pure.

import { inside, sentence } from '../../connection/wire.js';
import { listMembers } from '../../store/rooms.js';
import { NO_CONNECTION } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Fields, Reply } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { ActionResult, Outcome } from '../../store/action-types.js' */

/** Returns the last field of a request if it ends a period that begins now. @param {Fields} request */
function findOpenEnd(request) {
  const [op] = request;
  const beginsNow = op === 'maintenance' ? request.length === 3 : (op === 'override' || op === 'absence') && request.at(-2) === '';
  return beginsNow ? request.at(-1) : undefined;
}

/**
 * Sends a change under an idempotency key. It outlasts a lost connection for a while.
 * The result has a `problem` if the change was refused. `account` is the one that the request names, if any.
 * @param {Session} session @param {Fields} request @returns {Promise<{ problem: string, code?: string, fields: string[] }>}
 */
export function change(session, request, account = '') {
  return new Promise((resolve) => {
    // With `KEY_REUSED`, an earlier attempt had more of its duration left, and has taken effect.
    const done = (/** @type {Reply} */ { code, reason, fields = [] }) =>
      resolve({ problem: code && code !== 'KEY_REUSED' ? explain(code, reason, account) : '', code, fields });
    session.act(request, done, { typedAt: Date.now(), duration: findOpenEnd(request) });
  });
}

/** @param {ActionResult[]} results @returns {Outcome} */
export const sumUp = (results) => ({
  problem: results.find(({ problem }) => problem)?.problem ?? '',
  count: results.reduce((sum, { count = 0 }) => sum + count, 0),
  leftOut: results.flatMap(({ leftOut = [] }) => leftOut),
});

/** Fails during an outage, so that no form opens long after its button was pressed. @param {Needs} needs @param {string} room */
export async function fetchMembers(needs, room) {
  if (!needs.session.isServed) return { owner: '', members: [], problem: NO_CONNECTION };
  const { owner, others, problem } = await listMembers(needs, room);
  return { owner, members: [owner, ...others].filter(Boolean).sort(), problem };
}

/** @param {string} code @param {string | undefined} reason @param {string} account */
export function explain(code, reason, account) {
  const refused = `The server refused it: ${reason}.`;
  const unknown = account ? `No account is called ${inside(account)}.` : refused;
  return sentence(code, {
    BAD_REQUEST: refused,
    TOO_MANY: refused,
    FORBIDDEN: refused,
    NO_SUCH_MESSAGE: 'No incident has this id.',
    NO_SUCH_USER: unknown,
    BAD_NAME: unknown,
    NOT_A_MEMBER: account ? `${inside(account)} is not in this room.` : refused,
  });
}
