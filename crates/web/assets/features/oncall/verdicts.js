// @ts-check
// Shows why rooms cannot page, and what to do about it.

import { el } from '../../widgets/dom.js';
import { drawSentence, part } from '../../widgets/sections.js';

/** @import { RoomSchedule } from './types.js' */

/** @typedef {import('../phones/reach.js').Finding} Finding */

/** @param {Finding} finding */
function drawFinding({ isProblem, cause, remedy }) {
  return el(
    'p',
    { className: isProblem ? 'caution problem' : 'caution' },
    el('b', {}, ...drawSentence(cause)),
    ' ',
    ...drawSentence(remedy),
  );
}

/** Returns a part for each finding of these rooms. One that concerns all rooms is shown once. @param {Iterable<RoomSchedule>} schedules @param {(finding: Finding) => boolean} [isWanted] */
export function findingParts(schedules, isWanted = () => true) {
  const findings = [...schedules].flatMap(({ reach }) => reach?.findings ?? []).filter(isWanted);
  return [...new Map(findings.map((finding) => [finding.cause, part('finding', finding, () => drawFinding(finding))])).values()];
}
