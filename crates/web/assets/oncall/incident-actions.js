// @ts-check
// The buttons that act on incidents, with the questions that some of them ask first.

import { confirmLoss, showForm } from '../views/dialogs.js';
import { button, counting, el } from '../views/dom.js';
import { durationField } from './fields.js';

/** @type {Texts} */
const LABELS = { acknowledge: 'Acknowledge', snooze: 'Snooze', escalate: 'Escalate', resolve: 'Resolve' };

/** @param {(action: string) => unknown} run @param {string[]} actions */
export function makeActionButtons(run, actions = Object.keys(LABELS)) {
  return actions.map((name) => {
    const one = button(LABELS[name], { name, onclick: () => one.ariaDisabled || run(name) });
    return one;
  });
}

/** Resolves with a duration, or with an empty text after *Cancel*. @param {string} subject @returns {Promise<string>} */
const askForSnooze = (subject) => new Promise((resolve) => {
  const duration = durationField('Snooze for', ['15m', '30m', '1h', '4h', '8h', '1d'], '4h');
  const note = el('p', { className: 'hint' }, 'Paging stops, and starts again after this time for whatever is still unresolved.');
  const { dialog, form } = showForm(`Snooze ${subject}`, 'Snooze', [note, duration.element]);
  form.onsubmit = (event) => {
    event.preventDefault();
    resolve(duration.read());
    dialog.close();
  };
  dialog.addEventListener('close', () => resolve(''));
});

/**
 * Acts on exactly these incidents, whatever arrives while a question is open. Resolves with whether it was done.
 * @param {Talk} talk @param {Acts} acts @param {string} action @param {number[]} ids
 */
export async function actOnIncidents(talk, acts, action, ids) {
  const subject = counting(ids.length, 'incident');
  const duration = action === 'snooze' ? await askForSnooze(subject) : undefined;
  if (duration === '') return false;
  const note = 'This cannot be undone. Incidents that you have not selected stay open.';
  if (action === 'resolve' && ids.length > 1 && !(await confirmLoss(`Resolve ${subject}?`, 'Resolve', note))) return false;
  const { problem } = await talk.incidents.act(duration ? 'acknowledge' : action, ids, Date.now(), duration);
  if (problem) acts.fail(problem);
  return !problem;
}
