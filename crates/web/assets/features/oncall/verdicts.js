// @ts-check
// Shows why rooms cannot page, and what to do about it.

import { el } from '../../widgets/dom.js';
import { part } from './sections.js';

/** @typedef {import('../phones/reach.js').Finding} Finding */

/** Draws what stands between backticks as code. @param {string} text */
export const drawCode = (text) => text.split('`').map((piece, at) => (at % 2 ? el('code', {}, piece) : piece));

/** Makes a sentence of a text in the server's style, which has neither a capital nor a full stop. @param {string} text */
export const drawSentence = (text) => drawCode(`${text.replace(/^(?!ntfy)[a-z]/, (letter) => letter.toUpperCase())}.`);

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
