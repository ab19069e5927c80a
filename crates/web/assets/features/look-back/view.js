// @ts-check
// The look back: the resolved incidents of a period, with their figures.

import { urgencyOf } from '../oncall/urgency.js';
import { makeTitles } from './titles.js';
import { summarise } from '../oncall/wording.js';
import { button, counting, el, said } from '../../widgets/dom.js';
import { countPerDay, frequentAlerts, medianTimeUntil, periodOf } from './figures.js';
import { readFailure, severityLabel } from './parts.js';
import { plot } from './plot.js';
import { readResolved, readServices } from '../oncall/past-incidents.js';
import { serviceTable } from './services.js';
import { openTimeline } from './timeline.js';
import { describeAnswers, formatDay, formatWait } from './wording.js';
import { clock } from '../../store/dates.js';

/** @import { Needs } from './index.js' */
/** @import { OnCallOptions } from '../oncall/types.js' */

/** @typedef {import('../oncall/past-incidents.js').Summary} Summary */

const PERIOD_DAYS = [7, 30, 90];
/** The list grows by this many rows at a time. */
const ROWS_STEP = 50;

/** @param {string} label @param {string} value */
const option = (label, value) => el('option', { value }, label);

/** @param {Summary[]} incidents */
function figures(incidents) {
  const wait = (/** @type {number | undefined} */ millis) => (millis === undefined ? '–' : formatWait(millis));
  const rows = [
    ['Resolved incidents', `${incidents.length}`],
    ['Acknowledged', `${incidents.filter(({ acknowledged }) => acknowledged).length}`],
    ['Median time to acknowledge', wait(medianTimeUntil(incidents, 'acknowledged'))],
    ['Median time to resolve', wait(medianTimeUntil(incidents, 'resolved'))],
  ];
  return el('dl', {}, ...rows.map(([label, value]) => el('div', {}, el('dt', {}, label), el('dd', {}, value))));
}

/** @param {Summary[]} incidents @param {number[]} days */
function charts(incidents, days) {
  const alerts = frequentAlerts(incidents).map(([alert, count]) =>
    el('li', {}, said('span', '', summarise(alert)), ' ', el('b', {}, `${count}`)),
  );
  const perDay = el('div', {}, el('h4', {}, 'Incidents per day'), plot(countPerDay(incidents, days)));
  const frequent = el('div', {}, el('h4', {}, 'Most frequent alerts'), el('ul', { ariaLabel: 'Most frequent alerts' }, ...alerts));
  return el('div', { className: 'past-charts' }, perDay, frequent);
}

/** @param {Summary} incident @param {Node} title @param {(id: number) => void} open */
function incidentRow(incident, title, open) {
  const { id, room, time } = incident;
  const details = [`${formatDay(time, { weekday: 'short' })} ${clock(time)}`, ...describeAnswers(incident)].join(' · ');
  const row = button(el('span', {}, severityLabel(incident), title), { onclick: () => open(id) });
  row.append(el('small', {}, el('bdi', {}, room), ` · ${details}`));
  return el('li', {}, row);
}

/** @param {Needs} needs @param {Summary[]} incidents @param {(id: number) => void} open */
function incidentList(needs, incidents, open) {
  const rows = el('ul', { className: 'past-list', ariaLabel: 'Resolved incidents' });
  const order = el(
    'select',
    { ariaLabel: 'Order of resolved incidents' },
    option('Newest first', 'time'),
    option('By severity', 'severity'),
  );
  const more = button('Show more');
  function addRows() {
    const sorted = order.value === 'severity' ? [...incidents].sort((a, b) => urgencyOf(b.rank) - urgencyOf(a.rank)) : incidents;
    const next = sorted.slice(rows.children.length, rows.children.length + ROWS_STEP);
    const added = makeTitles(needs.session, next).map((title, at) => incidentRow(next[at], title, open));
    rows.append(...added);
    more.hidden = rows.children.length === incidents.length;
    return added;
  }
  more.onclick = () => addRows()[0].querySelector('button')?.focus();
  order.onchange = () => {
    rows.replaceChildren();
    addRows();
  };
  addRows();
  return el('div', {}, el('div', { className: 'past-controls' }, el('h4', {}, 'Incidents'), order), rows, more);
}

/** The caller places `element`, and calls `show` whenever it comes into view. @param {Needs} needs */
export function setUpLookBack(needs) {
  /** @type {string[]} */
  let rooms = [];
  /** How many periods ago the shown one is. */
  let back = 0;
  /** A time on the last day of the newest period, if that is not today. @type {number | undefined} */
  let lastDay;
  /** Counts the loads. Only the last one is shown. */
  let loads = 0;

  const room = el('select', { ariaLabel: 'Room', onchange: () => load(back) });
  const length = el(
    'select',
    { ariaLabel: 'Period', onchange: () => load(0) },
    ...PERIOD_DAYS.map((days) => option(`${days} days`, `${days}`)),
  );
  const later = button('Later', { onclick: () => back && load(back - 1) });
  const dates = el('b', { ariaLive: 'polite' });
  const content = el('div', { className: 'past-content' });
  const element = el('section', { className: 'look-back' });
  element.append(
    el('div', { className: 'past-controls' }, el('h3', {}, 'Look back'), room, length),
    el('div', { className: 'past-controls' }, dates, button('Earlier', { onclick: () => load(back + 1) }), later),
    content,
  );

  /** @param {number} id */
  function open(id) {
    openTimeline(needs, id);
  }

  /** @param {number} periodsBack */
  async function load(periodsBack) {
    back = periodsBack;
    const thisLoad = ++loads;
    const isWanted = () => thisLoad === loads;
    const period = periodOf(lastDay ?? Date.now(), Number(length.value), back);
    dates.textContent = `${formatDay(period.from)} – ${formatDay(period.until - 1, { year: 'numeric' })}`;
    later.ariaDisabled = `${back === 0}`;
    content.replaceChildren(el('p', { className: 'hint' }, 'Loading…'));
    try {
      const chosen = room.value ? [room.value] : await needs.oncall.schedule.filterPaging(rooms);
      const [{ incidents, isCut }, services] = await Promise.all([
        readResolved(needs.session, chosen, period, isWanted),
        readServices(needs.session, chosen, period, isWanted),
      ]);
      const answers = incidents.flatMap(({ acknowledged, resolved }) => [acknowledged, resolved]);
      await needs.people.learnNames([...services, ...answers].map((one) => one?.name));
      if (!isWanted()) return;
      const table = services.length ? serviceTable(services, period) : '';
      if (incidents.length)
        content.replaceChildren(figures(incidents), charts(incidents, period.days), table, incidentList(needs, incidents, open));
      else content.replaceChildren(el('p', { className: 'hint' }, 'No resolved incidents in this period.'), table);
      if (isCut)
        content.prepend(
          el('p', { className: 'past-gap' }, 'There are too many incidents to count them all. Choose a shorter period, or one room.'),
        );
    } catch (error) {
      if (isWanted()) content.replaceChildren(readFailure(error, () => load(back)));
    }
  }

  /** @param {string[]} onCallRooms @param {OnCallOptions} wanted */
  function show(onCallRooms, wanted = {}) {
    rooms = onCallRooms;
    lastDay = wanted.lastDay;
    if (wanted.days) {
      length.replaceChildren(...[...new Set([...PERIOD_DAYS, wanted.days])].map((days) => option(counting(days, 'day'), `${days}`)));
      length.value = `${wanted.days}`;
      back = 0;
    }
    const chosen = rooms.find((name) => name === (wanted.room ?? room.value)) ?? '';
    room.replaceChildren(option('All rooms', ''), ...rooms.map((name) => option(name, name)));
    room.value = chosen;
    room.hidden = rooms.length < 2;
    load(back);
  }

  return { element, show };
}
