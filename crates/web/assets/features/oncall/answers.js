// @ts-check
// Sends a person's answers to incidents, so that they cover only what the person has seen. Pure.

import { parseCards } from './cards.js';
import { explain, sumUp } from './requests.js';
import { urgencyOf } from './urgency.js';

/** The rank of `error`. An unknown word may mean more. */
const ERROR = 3;

/** @param {Pick<Incident, 'severity' | 'card'>} incident @returns {Gravity} */
export const gravityOf = ({ severity, card }) => ({ severity, firing: card?.firing });

/** Whether an incident has more alerts, or a severity that may be higher, by the rule of docs/reference/pager.md. @param {Gravity} before @param {Gravity} after */
export function hasWorsened(before, after) {
  const [old, now] = [before.severity, after.severity];
  const isUnknown = now && !now.rank && now.word !== old?.word;
  const isWorse = isUnknown ? urgencyOf(old?.rank) <= ERROR : urgencyOf(now?.rank) > urgencyOf(old?.rank);
  return isWorse || Number(after.firing) > Number(before.firing);
}

/** Says which incidents an answer has left out. @param {number[]} ids */
export function describeLeftOut(ids) {
  if (!ids.length) return '';
  return ids.length === 1
    ? `Incident ${ids[0]} has got worse since you saw it, and was left out.`
    : `Incidents ${ids.slice(0, 5).join(', ')}${ids.length > 5 ? ` and ${ids.length - 5} more` : ''} have got worse since you saw them, and were left out.`;
}

/**
 * Sends a request whose second field lists incidents, without those that have worsened. Whenever it has had to wait, it first reads them
 * again. All attempts have one key, so at most one takes effect.
 * @param {Talk} talk @param {WaitingAction} action @returns {Promise<Outcome & { code?: string }>}
 */
function sendOnce(talk, { fields: [op, list, ...rest], key, seen = {} }) {
  let ids = `${list}`.split(',').map(Number);
  /** @type {number[]} */
  const leftOut = [];
  return new Promise((resolve) => {
    /** @param {Reply} reply */
    function finish({ code, reason, fields = [] }) {
      // An earlier attempt, with other incidents, has taken effect.
      if (code === 'KEY_REUSED') resolve({ problem: '', count: ids.length, leftOut });
      else resolve({ problem: code ? explain(code, reason, '') : '', code, count: Number(fields[2] ?? 0), leftOut });
    }

    /** @param {(id: number) => Pick<Incident, 'severity' | 'card'> | undefined} find */
    function send(find) {
      for (const id of ids) {
        const current = find(id);
        if (seen[id] && current && hasWorsened(seen[id], gravityOf(current))) leftOut.push(id);
      }
      ids = ids.filter((id) => !leftOut.includes(id));
      if (ids.length) talk.act([op, ids.join(), ...rest], finish, { key, resume: readAgain });
      else finish({ data: [] });
    }

    function readAgain() {
      const done = (/** @type {Reply} */ reply) => {
        const cards = parseCards(reply.data);
        if (reply.code) finish(reply);
        else send((id) => cards.get(id));
      };
      talk.act(['incidents', ids.join(), 'cards'], done, { key: '' });
    }

    if (talk.incidents.isCurrent) send(talk.incidents.get);
    else readAgain();
  });
}

/** If the line is too long, each incident gets a request of its own. @param {Talk} talk @param {WaitingAction} action @returns {Promise<Outcome>} */
export async function sendAnswer(talk, action) {
  const [op, list, ...rest] = action.fields;
  const ids = `${list}`.split(',');
  const outcome = await sendOnce(talk, action);
  if (ids.length === 1 || outcome.code !== 'TOO_LONG') return outcome;
  const parts = await Promise.all(ids.map((id) => sendOnce(talk, { ...action, fields: [op, id, ...rest], key: `${action.key}-${id}` })));
  // A list would skip an incident that has been erased.
  return sumUp(parts.filter(({ code }) => code !== 'NO_SUCH_MESSAGE'));
}
