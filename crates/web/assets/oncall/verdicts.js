// @ts-check
// Shows why rooms cannot page, and what to do about it.

import { el } from '../views/dom.js';
import { part } from './sections.js';

/** @typedef {import('../phones/reach.js').Finding} Finding */

/** Makes a sentence of the server's text, in which settings stand between backticks. @param {string} text */
function drawSentence(text) {
  const sentence = `${text.replace(/^(?!ntfy)[a-z]/, (letter) => letter.toUpperCase())}.`;
  return sentence.split('`').map((piece, at) => (at % 2 ? el('code', {}, piece) : piece));
}

/** @param {Finding} finding */
function drawFinding({ isProblem, cause, remedy }) {
  return el('p', { className: isProblem ? 'caution problem' : 'caution' }, el('b', {}, ...drawSentence(cause)), ' ', ...drawSentence(remedy));
}

/** Returns a part for each finding of these rooms. One that concerns all rooms is shown once. @param {Iterable<RoomSchedule>} schedules @param {(finding: Finding) => boolean} [isWanted] */
export function findingParts(schedules, isWanted = () => true) {
  const findings = [...schedules].flatMap(({ reach }) => reach?.findings ?? []).filter(isWanted);
  return [...new Map(findings.map((finding) => [finding.cause, part('finding', finding, () => drawFinding(finding))])).values()];
}
