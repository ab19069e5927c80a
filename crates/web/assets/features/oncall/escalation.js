// @ts-check
// A room's *escalation*, which is its setting `then`: the people and rooms, called *targets*, that are paged after the first people of its
// own order. The server alone works out the resulting order. Pure.

import { named } from './wording.js';

/** @import { Escalation, Skipped } from './types.js' */

export const TARGETS_MAX = 5;

/** The request that sets an escalation, or removes it if it has no targets. @param {string} room @param {Escalation} escalation */
export const setEscalation = (room, { after, targets }) => ['set', room, 'then', ...(targets.length ? [after, targets.join()] : [''])];

/** @param {number} count */
export const describeFirst = (count) => (count === 1 ? 'the person on call' : `the first ${count} people of the rotation`);

/** @param {string} target */
const describeTarget = (target) => (target.startsWith('#') ? `whoever is on call in ${named(target)}` : named(target));

/** @param {Escalation} [escalation] */
export function describeEscalation({ after, targets } = { after: 1, targets: [] }) {
  return `An incident pages ${[describeFirst(targets.length ? after : 1), ...targets.map(describeTarget), 'the rest of the rotation'].join(', then ')}.`;
}

/** A private room does not tell who its other people are. @param {Skipped} skipped */
const isNonMember = ({ name, why }) => why === 'no_member' && Boolean(name);

/** The people who would be paged if they were members of the room. @param {Skipped[]} skipped */
export const listNonMembers = (skipped) => [...new Set(skipped.filter(isNonMember).map(({ name }) => name))].sort();

/** @param {string[]} names */
export const listNames = (names) => new Intl.ListFormat('en-GB').format(names.map(named));

/** @param {string} room @param {Skipped} skipped */
function describeCause(room, { target, name, why }) {
  if (why === 'no_member') return `Some people of ${named(target)} are not in ${named(room)}. Ask that team whom to add.`;
  if (why === 'suspended') return `${name ? named(name) : `Somebody in ${named(target)}`} is suspended.`;
  if (why === 'private') return `${named(target)} is private, and takes no pages from other teams.`;
  if (why === 'empty') return `Nobody is on call in ${named(target)}.`;
  return target ? `${named(target)} does not exist any more.` : 'A target does not exist any more.';
}

/** Says whom the escalation skips, now or in a later shift, and why. It is empty if there is nobody. @param {string} room @param {Skipped[]} skipped */
export function describeSkipped(room, skipped) {
  const outside = listNonMembers(skipped);
  const causes = new Set(skipped.filter((one) => !isNonMember(one)).map((one) => describeCause(room, one)));
  const sentences = [
    ...(outside.length ? [`${listNames(outside)} ${outside.length === 1 ? 'is' : 'are'} not in ${named(room)}.`] : []),
    ...causes,
  ];
  return sentences.length ? `Skipped in the escalation: ${sentences.join(' ')}` : '';
}
