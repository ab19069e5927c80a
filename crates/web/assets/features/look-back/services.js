// @ts-check
// The table of each person's hours on call and pages.

import { deviceZone } from '../../store/typed-times.js';
import { named } from '../oncall/wording.js';
import { button, el, said } from '../../widgets/dom.js';
import { toCsv, toHours } from './csv.js';
import { toLocalInput } from '../../store/dates.js';
import { save } from '../../widgets/download.js';

/** @param {import('../oncall/past-incidents.js').Service[]} services @param {{ from: number, until: number }} period */
export function serviceTable(services, { from, until }) {
  const days = [from, until - 1].map((time) => toLocalInput(time).slice(0, 10));
  const download = () => save(`on-call-${days.join('-to-')}.csv`, new Blob([toCsv(services, days, deviceZone())], { type: 'text/csv' }));
  const head = ['Person', 'Hours on call', 'Hours as backup', 'Pages'].map((title) => el('th', { scope: 'col' }, title));
  const rows = services.map(({ name, room, onCall, backup, pages }) =>
    el(
      'tr',
      {},
      el('th', { scope: 'row' }, said('span', '', named(name)), ' ', said('small', '', room)),
      ...[toHours(onCall).toFixed(1), toHours(backup).toFixed(1), `${pages}`].map((figure) => el('td', {}, figure)),
    ),
  );
  return el(
    'div',
    {},
    el('div', { className: 'past-controls' }, el('h4', {}, 'Time on call'), button('Download CSV', { onclick: download })),
    el(
      'table',
      { className: 'past-services', ariaLabel: 'Time on call' },
      el('thead', {}, el('tr', {}, ...head)),
      el('tbody', {}, ...rows),
    ),
  );
}
