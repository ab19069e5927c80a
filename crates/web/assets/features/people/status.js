// @ts-check
// Sets this account's status. For a holiday, an absence and a pause go with it: they count as its *companions* while they have the same
// end. Pure, except that it reads the date.

import { LIMITS } from '../../store/action-limits.js';
import { explain } from '../../store/requests.js';

/** @import { Needs } from './index.js' */
/** @import { ActionKind } from '../../store/action-types.js' */

/** The server's limit for the text. */
const STATUS_BYTES = 200;

/** @typedef {{ text: string, until: number, isAbsent: boolean, isPaused: boolean }} OwnStatus `until` is `Infinity` without an end. */

/** @type {OwnStatus} */
export const NO_STATUS = { text: '', until: Infinity, isAbsent: false, isPaused: false };

/** The outbox's row for an absence that accompanies a status. @param {Needs} needs @returns {Record<string, ActionKind>} */
export const listStatusKinds = (needs) => ({
  absence: {
    limit: LIMITS.day,
    describe: ({ isOn }) => (isOn ? 'Add your absence' : 'End your absence'),
    explain: (reply) => explain(reply),
    // It has been removed elsewhere.
    isHarmless: (code, { isOn }) => !isOn && code === 'BAD_REQUEST',
    listLanes: () => ['profile'],
    toRequest: ({ isOn, value = '' }) => ['absence', isOn ? '' : 'remove', value],
    onDone() {
      needs.oncall.schedule.refresh();
      needs.oncall.absences.lookUp([needs.me]);
    },
  },
});

/** Returns the present status with its companions. @param {Needs} needs @returns {OwnStatus} */
export function readOwnStatus({ me, people, oncall: { absences }, profile }) {
  const { status } = people.get(me);
  if (!status || status.until <= Date.now()) return NO_STATUS;
  return { ...status, isAbsent: absences.endOf(me) === status.until, isPaused: profile.pausedUntil === status.until };
}

/** Replaces the status and its companions. Resolves with the reason if that has failed. @param {Needs} needs @param {OwnStatus} wanted */
export async function saveOwnStatus(needs, { text, until, isAbsent, isPaused }) {
  if (new TextEncoder().encode(text).length > STATUS_BYTES) return 'The status is too long.';
  if ((isAbsent || isPaused) && until === Infinity) return 'An absence or a pause needs an end. Choose one.';
  const old = readOwnStatus(needs);
  const end = until === Infinity ? '' : new Date(until).toISOString();
  const keepsAbsence = old.isAbsent && isAbsent && old.until === until;
  const oldAbsence = needs.oncall.absences.idOf(needs.me);
  const changeAbsence = async (/** @type {boolean} */ isOn, /** @type {string} */ value) =>
    (await needs.outbox.submit({ kind: 'absence', chat: '', isOn, value })).problem;
  // All enter the outbox at once, so that a reload loses none. The new absence comes first, so that no shift returns in between.
  const problems = await Promise.all([
    needs.profile.set('status', ...(text ? [end, text] : [''])),
    isAbsent && !keepsAbsence && changeAbsence(true, end),
    old.isAbsent && !keepsAbsence && changeAbsence(false, oldAbsence),
    (isPaused || old.isPaused) && needs.profile.pause(isPaused ? end : ''),
  ]);
  return problems.find(Boolean) || '';
}
