// @ts-check
// The elements that the list of a look back shares with a timeline.

import { button, el } from '../../widgets/dom.js';
import { ReadError } from '../oncall/past-incidents.js';

/** Returns the label of an incident's severity, if it has one. @param {import('../oncall/past-incidents.js').Summary} incident */
export const severityLabel = ({ severity, rank }) => (severity ? el('bdi', { className: `past-severity rank-${rank}` }, severity) : '');

/** Explains a failed read, and offers to repeat it. @param {unknown} error @param {() => void} retry */
export function readFailure(error, retry) {
  if (!(error instanceof ReadError)) throw error;
  return el('div', { className: 'past-failure' }, el('p', { role: 'alert' }, error.message), button('Try again', { onclick: retry }));
}
