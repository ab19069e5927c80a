// @ts-check
// How long an action may wait in the outbox. After its *limit* it is *overdue*, and is sent only if the person confirms it. Pure.

/** @import { Action, ActionLimit, ActionReply } from './action-types.js' */

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** Each row of the outbox names one of these. @satisfies {Record<string, ActionLimit>} */
export const LIMITS = {
  /** For what cannot be undone. A room is known only by its name, which another room can take. */
  minute: { within: MINUTE, words: 'a minute', needsItsTab: true },
  /** For what wakes somebody. */
  quarterHour: { within: 15 * MINUTE, words: '15 minutes' },
  /** For what silences an incident, or changes a rule for other people. */
  hour: { within: HOUR, words: 'an hour' },
  /** For messages, and for whatever else is easily undone. */
  day: { within: DAY, words: 'a day' },
  /** For what protects the person, so that it hardly ever comes too late. */
  week: { within: 7 * DAY, words: 'a week' },
};

/** Ends the reason of an overdue action until the cluster has said whether it has it. */
export const MAY_HAVE_ARRIVED = ' It may have arrived already.';

/** Stands for the reply to an action whose duration has passed. @type {ActionReply} */
export const RAN_OUT = { code: 'RAN_OUT', problem: 'Its time ran out while it waited.', isFinal: true, data: [] };

/**
 * Says why an action is overdue, or returns an empty string.
 * @param {ActionLimit} limit @param {number | undefined} age is negative if the clock was set back @param {boolean} isTabClosed
 */
export function explainOverdue({ within, words, needsItsTab }, age, isTabClosed) {
  const request = needsItsTab ? 'Check first that the room is still the one that you meant.' : 'Confirm it if you still want it.';
  if (age === undefined) return `It may have waited for a long time. ${request}`;
  if (Math.abs(age) > within) return `It has waited for more than ${words}. ${request}`;
  return isTabClosed ? `Its tab was closed while it waited. ${request}` : '';
}

/** Whether a tab of 0.10.0 would do harm with a waiting action, since it knows no limits and checks no edit. @param {Action} action @param {ActionLimit} limit */
export const needsChecks = ({ error, base }, { within }) => !error && (within < HOUR || base !== undefined);

/** The label of the button that sends a refused or overdue action. @param {{ isOverdue?: boolean }} action */
export const labelRetry = ({ isOverdue }) => (isOverdue ? 'Confirm' : 'Try again');
