// @ts-check
// The dialogs that hold a room's pages back: maintenance, and paging hours.

import { el } from '../views/dom.js';
import { labelControl, textField } from '../views/forms.js';
import { durationField, pair, showSavingForm, zoneChoice } from './fields.js';
import { hint } from './sections.js';
import { WEEKDAYS, printHours, splitHours } from './typed.js';
import { capitalise } from './wording.js';

const EFFECT = 'Incidents still open and resolve, and those that are still triggered page together afterwards. A page to a named person always gets through.';

/** @param {Talk} talk @param {string} room @param {boolean} isRunning */
export function editMaintenance(talk, room, isRunning) {
  const duration = durationField('From now, hold pages for', ['30m', '1h', '2h', '4h', '8h'], '1h');
  const parts = [hint(`Nobody is paged during maintenance, and the person on call is told so. ${EFFECT}`), duration.element];
  showSavingForm(`Maintenance in ${room}`, isRunning ? 'Save' : 'Start', parts, () => talk.schedule.change(['maintenance', room, duration.read()]));
}

/** @param {Talk} talk @param {string} room @param {string} setting */
export function editHours(talk, room, setting) {
  const before = splitHours(setting || 'mon-fri 9-17');
  const boxes = WEEKDAYS.map((day) => el('input', { type: 'checkbox', value: day, checked: before?.days.includes(day) }));
  const labels = boxes.map((box) => el('label', {}, box, capitalise(box.value)));
  const from = textField('From', { type: 'time', required: true, value: before?.from });
  const until = textField('Until', { type: 'time', required: true, value: before?.until.replace('24:', '00:') });
  const zone = zoneChoice(before?.zone);
  const parts = [
    hint(`Nobody is paged outside these hours, whatever the severity. ${EFFECT}`),
    el('fieldset', {}, el('legend', {}, 'Days'), el('div', { className: 'choices weekdays' }, ...labels)),
    pair(from.row, until.row),
    labelControl('Time zone', zone),
  ];
  showSavingForm(`Paging hours of ${room}`, 'Save', parts, async () => {
    const days = boxes.filter(({ checked }) => checked).map(({ value }) => value);
    const hours = { days, from: from.input.value, until: until.input.value.replace('00:00', '24:00'), zone: zone.value };
    if (!days.length) return 'Choose at least one day.';
    if (hours.from === hours.until) return 'Choose two different times, or midnight twice for whole days.';
    return talk.schedule.change(['set', room, 'hours', printHours(hours)]);
  });
}
