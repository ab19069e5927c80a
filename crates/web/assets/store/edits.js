// @ts-check
// Sends an edit only if its message still has the text from which the person started. That text is the edit's *base*. Pure.

import { message } from '../connection/wire.js';
import { CUT_AT } from './copy/previous-release.js';

/** @import { Line, Reply } from '../connection/wire.js' */
/** @import { Action, Attempt } from './action-types.js' */

const CHANGED = 'The message has changed since you began to edit it.';
const UNCHECKED = 'The message may have changed, or this edit may lack its end. Edit the message again.';

/** A hash (FNV-1a) stands for a base, so that the browser keeps no text that was replaced or erased. @param {string} text */
export function hashBase(text) {
  let hash = 0xcbf29ce484222325n;
  for (const byte of new TextEncoder().encode(text)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash.toString(36);
}

/**
 * Makes one attempt: reads the message, and then replaces its text. An edit that 0.10.0 has begun has no base, and may come from a cut
 * copy. It is sent only if the message is short, and was never edited.
 * @param {Action} action @param {Attempt} attempt @param {(id: number) => boolean} wasEdited tells of the message that was just read
 */
export function sendEdit({ target = 0, text, base }, { ask, finish }, wasEdited) {
  /** @param {Line} line */
  function findProblem(line) {
    if (line.text === text) return '';
    if (base) return hashBase(line.text) === base ? '' : CHANGED;
    return wasEdited(target) || line.text.length > CUT_AT ? UNCHECKED : '';
  }

  /** @param {Reply} reply */
  function onRead(reply) {
    // If the message is gone, only the reply to the edit tells whether an earlier attempt has taken effect.
    if (reply.code && reply.code !== 'NO_SUCH_MESSAGE') return finish(reply);
    const line = reply.data.map(message).find(({ id }) => id === target);
    const problem = line && findProblem(line);
    return problem ? finish({ code: 'CHANGED', problem, isFinal: true, data: [] }) : ask(['edit', target, text], finish);
  }

  ask(['thread', target, target + 1, 1], onRead, '');
}
