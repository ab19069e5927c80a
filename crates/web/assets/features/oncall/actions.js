// @ts-check
// The outbox's rows for pages and for answers to incidents. They wait for no chat. Pure.

import { LIMITS } from '../../store/action-limits.js';
import { describeLeftOut, sendAnswer } from './answers.js';
import { explain } from './requests.js';

/** @import { Incidents } from './incidents.js' */
/** @import { Action, ActionKind, ActionReply } from '../../store/action-types.js' */

/** The incidents that an answer names. @param {Action} action */
export const listAnswered = ({ fields = [] }) => `${fields[1]}`.split(',').map(Number);

/** Only the answers to one incident keep their order. @param {Action} action */
const listIncidentLanes = (action) => listAnswered(action).map((id) => `incident ${id}`);

/** An escalation pages somebody. A snooze ends when its duration does, however late it arrives. @param {Action} action */
function limitAnswer({ fields: [op, , duration] = [] }) {
  if (op === 'escalate') return LIMITS.quarterHour;
  return duration ? LIMITS.day : LIMITS.hour;
}

/** @param {Incidents} incidents @param {(text: string) => void} showNotice @returns {Record<string, ActionKind>} */
export const listIncidentKinds = (incidents, showNotice) => ({
  page: {
    limit: LIMITS.quarterHour,
    describe: ({ value }) => `Page ${value || 'whoever is on call'}`,
    failure: 'Your page has failed',
    explain: ({ code = '', reason }, { value = '' }) =>
      code === 'NOT_A_MEMBER' && !value ? 'Only its members can page this room.' : explain(code, reason, value),
    isUrgent: true,
    listLanes: () => [],
    toRequest: ({ chat, value = '', text }) => ['trigger', chat, value, '', text],
    onDone: (action, reply, { isRepeat }) => {
      incidents.onTriggered(action, reply);
      if (isRepeat) incidents.refresh();
    },
  },
  endSnooze: {
    limit: LIMITS.day,
    describe: () => 'End a snooze',
    explain: ({ code = '', reason }) => explain(code, reason, ''),
    isUrgent: true,
    listLanes: listIncidentLanes,
    toRequest: ({ fields = [] }) => fields,
  },
  answer: {
    limit: limitAnswer,
    describe: (action) => {
      const [op, ids] = [`${action.fields?.[0]}`, listAnswered(action)];
      return `${op[0].toUpperCase()}${op.slice(1)} ${ids.length > 1 ? `${ids.length} incidents` : `incident ${ids}`}`;
    },
    explain: ({ code = '', reason }) => explain(code, reason, ''),
    isHarmless: (code) => code === 'KEY_REUSED',
    isUrgent: true,
    listLanes: listIncidentLanes,
    send: (action, attempt) => {
      const ids = listAnswered(action);
      const before = incidents.describeStates(ids);
      const finish = (/** @type {ActionReply} */ reply) =>
        attempt.finish({ ...reply, isInDoubt: attempt.hasWaited || incidents.describeStates(ids) !== before });
      sendAnswer(action, { ...attempt, finish }, incidents.isCurrent ? incidents.get : undefined);
    },
    onDone: (action, reply, { isRepeat, isAwaited }) => {
      incidents.onAnswered(action, { ...reply, isInDoubt: reply.isInDoubt || isRepeat });
      if (!isAwaited && reply.leftOut?.length) showNotice(describeLeftOut(reply.leftOut));
    },
    onRefused: () => incidents.refresh(),
    onChanged: (actions) => incidents.markPending(actions.filter(({ error }) => !error)),
  },
});
