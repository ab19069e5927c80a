// @ts-check
// The fields that the on-call forms share.

import { showForm } from '../../widgets/dialogs.js';
import { el } from '../../widgets/dom.js';
import { labelControl, onSubmit } from '../../widgets/forms.js';
import { WEEKDAYS, deviceZone, parseDuration } from './typed.js';
import { capitalise, formatDuration } from './wording.js';

/** The value of the choice that shows a field for any duration. */
const OTHER = 'other';

/** @param {string[]} values @param {string} value @param {(value: string) => string} [describe] */
export function choice(values, value, describe = (text) => text) {
  const select = el('select', {}, ...[...new Set(values)].map((one) => el('option', { value: one }, describe(one))));
  select.value = value;
  return select;
}

export const zoneChoice = (zone = deviceZone()) => choice([zone, deviceZone(), 'UTC', ...Intl.supportedValuesOf('timeZone')], zone);

/** @param {Node[]} fields */
export const pair = (...fields) => el('div', { className: 'pair' }, ...fields);

/** Offers common durations, and a field for any other. `special` names values that are not durations. @param {string} label @param {string[]} common @param {string} value @param {Texts} [special] */
export function durationField(label, common, value, special = {}) {
  const select = choice([...common, value, OTHER], value, (one) => (one === OTHER ? 'Other…' : (special[one] ?? formatDuration(one))));
  const other = el('input', {
    ariaLabel: `${label}, other duration`,
    placeholder: 'Such as 45m, 1h30m or 3d',
    autocapitalize: 'none',
    hidden: true,
  });
  other.oninput = () => other.setCustomValidity(parseDuration(other.value) ? '' : 'Type a duration such as 45m, 1h30m or 3d.');
  select.addEventListener('change', () => {
    other.required = select.value === OTHER;
    other.hidden = other.disabled = !other.required;
  });
  const element = labelControl(label, select);
  element.append(other);
  return { element, select, read: () => (select.value === OTHER ? parseDuration(other.value) : select.value) };
}

/** Offers the days of the week, of which at least one must be chosen. @param {string} legend @param {string[]} days */
export function daysField(legend, days) {
  const boxes = WEEKDAYS.map((day) => el('input', { type: 'checkbox', value: day, checked: days.includes(day) }));
  const labels = boxes.map((box) => el('label', {}, box, capitalise(box.value)));
  const element = el('fieldset', {}, el('legend', {}, legend), el('div', { className: 'choices weekdays' }, ...labels));
  const read = () => boxes.filter(({ checked }) => checked).map(({ value }) => value);
  element.onchange = () => boxes[0].setCustomValidity(read().length ? '' : 'Choose at least one day.');
  return { element, read };
}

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
