// @ts-check
// Sends a person's answers to incidents, so that they cover only what the person has seen. Pure.

import { PAGER_SECONDS_MIN, countDown } from '../../connection/durations.js';
import { RAN_OUT } from '../../store/action-limits.js';
import { parseCards } from './cards.js';
import { urgencyOf } from './urgency.js';

/** @import { Reply } from '../../connection/wire.js' */
/** @import { Incident } from './types.js' */
/** @import { Action, Attempt, Gravity } from '../../store/action-types.js' */

/** The rank of `error`. An unknown word may mean more. */
const ERROR = 3;

/** @param {Pick<Incident, 'severity' | 'card'>} incident @returns {Gravity} */
export const gravityOf = ({ severity, card }) => ({ severity, firing: card?.firing, grown: card?.grown });

/** Whether an incident has another alert, or a severity that may be higher, by the rule of docs/reference/pager.md. @param {Gravity} before @param {Gravity} after */
export function hasWorsened(before, after) {
  const [old, now] = [before.severity, after.severity];
  const isUnknown = now && !now.rank && now.word !== old?.word;
  const isWorse = isUnknown ? urgencyOf(old?.rank) <= ERROR : urgencyOf(now?.rank) > urgencyOf(old?.rank);
  // An alert that has only returned with an echo shows in nothing but the number.
  return isWorse || Number(after.grown) > Number(before.grown) || Number(after.firing) > Number(before.firing);
}

/** Says which incidents an answer has left out. @param {number[]} ids */
export function describeLeftOut(ids) {
  if (!ids.length) return '';
  return ids.length === 1
    ? `Incident ${ids[0]} has got worse since you saw it, and was left out.`
    : `Incidents ${ids.slice(0, 5).join(', ')}${ids.length > 5 ? ` and ${ids.length - 5} more` : ''} have got worse since you saw them, and were left out.`;
}

/**
 * Makes one attempt to send an answer, without the incidents that have worsened. If it has had to wait, it first reads them again. All
 * attempts have one key, so at most one takes effect.
 * @param {Action} action the second of its `fields` lists the incidents @param {Attempt} attempt
 * @param {((id: number) => Pick<Incident, 'severity' | 'card'> | undefined) | undefined} findCurrent is missing if the incidents may be out of date
 */
export function sendAnswer({ fields: [op, list, ...typed] = [], key, seen = {} }, { age, ask, finish, hasWaited }, findCurrent) {
  const rest = op === 'acknowledge' ? typed.flatMap((field) => countDown(field, age, PAGER_SECONDS_MIN) ?? []) : typed;
  const ids = `${list}`.split(',').map(Number);

  /** With `KEY_REUSED`, an earlier attempt with other incidents has taken effect. @param {Reply} reply @param {number} named */
  const countAnswered = ({ code, fields = [] }, named) => (code === 'KEY_REUSED' ? named : Number(fields[2] ?? 0));

  /** @param {NonNullable<typeof findCurrent>} find */
  function send(find) {
    const leftOut = ids.filter((id) => {
      const current = find(id);
      return seen[id] && current && hasWorsened(seen[id], gravityOf(current));
    });
    const kept = ids.filter((id) => !leftOut.includes(id));
    if (!kept.length) return finish({ data: [], count: 0, leftOut });
    return ask([op, kept.join(), ...rest], (reply) => {
      if (reply.code === 'TOO_LONG' && kept.length > 1) sendSingly(kept, leftOut);
      else finish({ ...reply, count: countAnswered(reply, kept.length), leftOut });
    });
  }

  /** The line was too long. @param {number[]} kept @param {number[]} leftOut */
  function sendSingly([id, ...others], leftOut, count = 0) {
    const onReply = (/** @type {Reply} */ reply) => {
      const sum = count + countAnswered(reply, 1);
      // A list would skip an incident that has been erased.
      if (reply.code && !['KEY_REUSED', 'NO_SUCH_MESSAGE'].includes(reply.code)) finish({ ...reply, count, leftOut });
      else if (others.length) sendSingly(others, leftOut, sum);
      else finish({ data: [], count: sum, leftOut });
    };
    ask([op, id, ...rest], onReply, `${key}-${id}`);
  }

  /** @param {Reply} reply */
  function onRead(reply) {
    const cards = parseCards(reply.data);
    if (reply.code) finish(reply);
    else send((id) => cards.get(id));
  }

  if (rest.length < typed.length) finish(RAN_OUT);
  else if (findCurrent && !hasWaited) send(findCurrent);
  else ask(['incidents', list, 'cards'], onRead, '');
}
