// @ts-check
// The fields that the on-call forms share.

import { el } from '../../widgets/dom.js';
import { choice, labelControl } from '../../widgets/forms.js';
import { WEEKDAYS, deviceZone, parseDuration } from '../../store/typed-times.js';
import { capitalise } from './wording.js';
import { formatDuration } from '../../store/dates.js';

/** @import { Texts } from '../../connection/wire.js' */

/** The value of the choice that shows a field for any duration. */
const OTHER = 'other';

export const zoneChoice = (zone = deviceZone()) => choice([zone, deviceZone(), 'UTC', ...Intl.supportedValuesOf('timeZone')], zone);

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
