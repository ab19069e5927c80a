// @ts-check
// The dialogs that hold a room's pages back: maintenance, and paging hours.

import { button, el } from '../../widgets/dom.js';
import { choice, labelControl, pair, showSavingForm, textField } from '../../widgets/forms.js';
import { daysField, durationField, zoneChoice } from './fields.js';
import { hint } from '../../widgets/sections.js';
import { PERIODS_MAX, WEEKDAYS, printHours, splitHours } from '../../store/typed-times.js';
import { makeWaitingAlerts } from './waiting-alerts.js';
import { WORKING_DAYS } from './working-days.js';
import { toLocalInput } from '../../store/dates.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { WeeklyPeriod } from '../../store/typed-times.js' */

const DAY = 86_400_000;
const OFFICE_HOURS = { days: WORKING_DAYS, from: '09:00', until: '17:00' };
const WEEKEND = { days: WEEKDAYS.slice(5), from: '00:00', until: '24:00' };
/** @type {Texts} */
const SCOPES = { all: 'Incidents of any severity', warnings: 'Only warning and info' };
const EFFECT =
  'Incidents still open and resolve, and those that are still triggered page together afterwards. A page to a named person always gets through.';

/** @param {Needs} needs @param {string} room @param {boolean} isRunning */
export function editMaintenance(needs, room, isRunning) {
  const duration = durationField('From now, hold pages for', ['30m', '1h', '2h', '4h', '8h'], '1h');
  const parts = [hint(`Nobody is paged during maintenance, and the person on call is told so. ${EFFECT}`), duration.element];
  showSavingForm(`Maintenance in ${room}`, isRunning ? 'Save' : 'Start', parts, () =>
    needs.schedule.change(['maintenance', room, duration.read()]),
  );
}

/** @param {Needs} needs @param {string} room */
export function planMaintenance(needs, room) {
  const from = textField(
    'Begins',
    { type: 'datetime-local', required: true, value: toLocalInput(new Date(Date.now() + DAY).setMinutes(0, 0, 0)) },
    'In the time zone of this device.',
  );
  const duration = durationField('Holds pages for', ['30m', '1h', '2h', '4h', '8h'], '1h');
  const parts = [
    hint(`Nobody is paged during maintenance, and the person on call is told when it begins. ${EFFECT}`),
    pair(from.row, duration.element),
  ];
  showSavingForm(`Plan maintenance in ${room}`, 'Plan', parts, () =>
    needs.schedule.change(['maintenance', room, new Date(from.input.value).toISOString(), duration.read()]),
  );
}

/** The fields of one period of paging hours. @param {WeeklyPeriod} period @param {() => void} [remove] */
function periodFields(period, remove) {
  const days = daysField('Days', period.days);
  const from = textField('From', { type: 'time', required: true, value: period.from });
  const until = textField('Until', { type: 'time', required: true, value: period.until.replace('24:', '00:') });
  const element = el(
    'div',
    { className: 'period' },
    days.element,
    pair(from.row, until.row),
    remove ? button('Remove this period', { className: 'bad quiet', onclick: remove }) : '',
  );
  return { element, read: () => ({ days: days.read(), from: from.input.value, until: until.input.value.replace('00:00', '24:00') }) };
}

/** @param {Needs} needs @param {string} room @param {string} setting @param {boolean} holdsOnlyWarnings */
export function editHours(needs, room, setting, holdsOnlyWarnings) {
  const before = splitHours(setting);
  /** @type {Set<ReturnType<typeof periodFields>>} */
  const rows = new Set();
  const list = el('div');
  const more = button('Add a period', { onclick: () => addPeriod(WEEKEND).querySelector('input')?.focus() });

  /** @param {WeeklyPeriod} period */
  function addPeriod(period) {
    const remove = () => {
      rows.delete(row);
      row.element.remove();
      more.hidden = false;
      more.focus();
    };
    const row = periodFields(period, rows.size ? remove : undefined);
    rows.add(row);
    list.append(row.element);
    more.hidden = rows.size >= PERIODS_MAX;
    return row.element;
  }

  for (const period of before?.periods ?? [OFFICE_HOURS]) addPeriod(period);
  const zone = zoneChoice(before?.zone);
  const savedScope = holdsOnlyWarnings ? 'warnings' : 'all';
  const scope = choice(Object.keys(SCOPES), savedScope, (word) => SCOPES[word]);
  const waiting = el('div');
  const showWaiting = () => waiting.replaceChildren(scope.value === 'warnings' ? makeWaitingAlerts(needs, room) : '');
  scope.onchange = showWaiting;
  showWaiting();
  const parts = [
    list,
    el('div', {}, more),
    labelControl('Time zone', zone),
    labelControl('Outside these hours, hold', scope),
    waiting,
    hint(EFFECT),
  ];
  showSavingForm(`Paging hours of ${room}`, 'Save', parts, async () => {
    const periods = [...rows].map(({ read }) => read());
    if (periods.some(({ from, until }) => from === until)) return 'Choose two different times, or midnight twice for whole days.';
    // The scope comes first, so that new hours never hold an outage for a moment.
    const problem = scope.value === savedScope ? '' : await needs.schedule.change(['set', room, 'hours_for', scope.value]);
    return problem || needs.schedule.change(['set', room, 'hours', printHours({ periods, zone: zone.value })]);
  });
}
