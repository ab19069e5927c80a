// @ts-check
// Labelled fields, and dialogs whose form stays open until the server has accepted it.

import { showForm } from './dialogs.js';
import { el, put } from './dom.js';

/** Counts the controls that have got an id. */
let controls = 0;

/** Puts a label above a control, and a hint below it. @param {string} label @param {HTMLElement} control */
export function labelControl(label, control, hint = '') {
  control.id = `control${++controls}`;
  const row = el('div', { className: 'field' }, el('label', { htmlFor: control.id }, label), control);
  if (hint) {
    row.append(el('small', { id: `${control.id}-hint` }, hint));
    control.setAttribute('aria-describedby', `${control.id}-hint`);
  }
  return row;
}

/** @param {string} label @param {Partial<HTMLInputElement>} properties */
export function textField(label, properties, hint = '') {
  const input = el('input', { autocomplete: 'off', dir: 'auto', ...properties });
  return { row: labelControl(label, input, hint), input };
}

/**
 * Runs `send` when a form is submitted, but never twice at a time, and shows the problem that it resolves with.
 * @param {HTMLFormElement} form @param {HTMLButtonElement} submit @param {HTMLElement} error @param {() => Promise<string>} send
 */
export function onSubmit(form, submit, error, send) {
  form.onsubmit = async (event) => {
    event.preventDefault();
    // A button that is disabled would lose the focus.
    if (submit.ariaDisabled) return;
    submit.ariaDisabled = 'true';
    put(error, '');
    put(error, await send());
    submit.ariaDisabled = null;
  };
}

/**
 * Shows a form that closes when `send` resolves without a problem.
 * @param {string} title @param {string} action @param {Node[]} parts @param {(dialog: HTMLDialogElement) => Promise<string>} send
 */
export function showRequestForm(title, action, parts, send) {
  const error = el('p', { className: 'error', role: 'alert' });
  const { dialog, form, submit } = showForm(title, action, [...parts, error]);
  onSubmit(form, submit, error, async () => {
    const problem = await send(dialog);
    if (!problem) dialog.close();
    return problem;
  });
  return dialog;
}

/** @param {string[]} values @param {string} value @param {(value: string) => string} [describe] */
export function choice(values, value, describe = (text) => text) {
  const select = el('select', {}, ...[...new Set(values)].map((one) => el('option', { value: one }, describe(one))));
  select.value = value;
  return select;
}

/** @param {Node[]} fields */
export const pair = (...fields) => el('div', { className: 'pair' }, ...fields);

/** Shows a form that stays open until `save` reports no problem. @param {string} title @param {string} action @param {Node[]} parts @param {() => Promise<string>} save */
export function showSavingForm(title, action, parts, save) {
  const error = el('p', { className: 'error', role: 'alert' });
  const shown = showForm(title, action, [...parts, error]);
  shown.dialog.classList.add('wide');
  onSubmit(shown.form, shown.submit, error, async () => {
    const problem = await save();
    if (problem) requestAnimationFrame(() => shown.submit.scrollIntoView({ block: 'nearest' }));
    else shown.dialog.close();
    return problem;
  });
  return shown;
}
