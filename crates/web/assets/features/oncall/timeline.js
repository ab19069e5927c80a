// @ts-check
// The timeline of a room's coming weeks, with rows for the person on call, the backup, absences and maintenance. It shades
// the times outside paging hours.

import { drawName } from '../../widgets/person-name.js';
import { button, el } from '../../widgets/dom.js';
import { addOverride, coverShift } from './override-forms.js';
import { part } from '../../widgets/sections.js';
import { OUTLOOK, remainingBackups, remainingShifts } from './shifts.js';
import { secondsIn } from '../../store/typed-times.js';
import { describeHours, describePeriod, named } from './wording.js';
import { splitShift } from './working-days.js';

/** @import { Needs } from './index.js' */
/** @import { RoomSchedule, Shift } from './types.js' */

const DAY = 86_400_000;
const DAYS_MAX = 28;
/** As many shifts as have room for their names, and as many days as have room for a label. */
const WIDE = { shifts: 12, labels: 14 };
const NARROW = { shifts: 4, labels: 4 };

/** @typedef {{ days: number[], from: number, until: number, labelEvery: number }} Span the starts of the days that are shown */

/** @param {RoomSchedule} schedule @param {number} page counts the spans since today @param {number} now @returns {Span} */
function chooseSpan({ shift }, page, now) {
  const { shifts, labels } = matchMedia('(max-width: 700px)').matches ? NARROW : WIDE;
  const count = Math.min(DAYS_MAX, Math.ceil((shifts * (secondsIn(splitShift(shift).length) * 1000 || Infinity)) / DAY));
  const startOf = (/** @type {number} */ day) => new Date(now).setHours(24 * (page * count + day), 0, 0, 0);
  const days = Array.from({ length: count }, (_, day) => startOf(day));
  return { days, from: days[0], until: startOf(count), labelEvery: count > 2 * 7 ? 7 : Math.ceil(count / labels) };
}

/** @template {HTMLElement} T @param {T} element @param {Span} span @param {number} from @param {number} until */
function place(element, span, from, until) {
  const percent = (/** @type {number} */ time) =>
    (100 * (Math.min(Math.max(time, span.from), span.until) - span.from)) / (span.until - span.from);
  Object.assign(element.style, { left: `${percent(from)}%`, width: `${percent(until) - percent(from)}%` });
  return element;
}

/** @param {Span} span */
function makeAxis(span) {
  const cells = span.days.map((day, at) => {
    const date = new Date(day);
    const label =
      at % span.labelEvery
        ? ''
        : date.toLocaleDateString('en-GB', span.labelEvery < 7 ? { weekday: 'short', day: 'numeric' } : { day: 'numeric', month: 'short' });
    const className = [date.getDay() % 6 === 0 && 'weekend', label && 'labelled'].filter(Boolean).join(' ');
    return place(el('div', { className }, el('span', {}, label)), span, day, span.days[at + 1] ?? span.until);
  });
  return el('div', { className: 'timeline-days', ariaHidden: 'true' }, ...cells);
}

/** @param {Span} span @param {Shift[]} held */
const makeShading = (span, held) =>
  el('div', { className: 'timeline-held', ariaHidden: 'true' }, ...held.map(({ from, until }) => place(el('i'), span, from, until)));

/** @param {string} hours */
const makeLegend = (hours) => el('p', { className: 'hint timeline-legend' }, `Pages are held, except ${describeHours(hours)}.`);

/** @param {Shift[]} periods @param {Span} span */
const within = (periods, span) => periods.filter(({ from, until }) => from < span.until && until > span.from);

/**
 * @param {Needs} needs @param {Span} span @param {{ title: string, look: string, periods: Shift[], choose?: (shift: Shift) => void }} lane
 * @param {number} now
 */
function makeLane(needs, span, { title, look, periods, choose }, now) {
  const bars = periods.map((period) => {
    const who = look === 'maintenance' ? 'Maintenance' : period.name ? named(period.name) : 'Nobody';
    const label = `${who}: ${describePeriod(period, now)}`;
    const text = look !== 'maintenance' && period.name ? drawName(el('span'), needs.people.get(period.name)) : el('span', {}, who);
    const bar = choose
      ? button(text, { ariaLabel: label, ariaHasPopup: 'dialog', onclick: () => choose(period) })
      : el('div', { role: 'img', ariaLabel: label }, text);
    const className = look !== 'maintenance' && period.name === needs.me ? 'mine' : '';
    return place(el('li', { className, title: label }, bar), span, period.from, period.until);
  });
  return el(
    'div',
    { className: `timeline-lane ${look}` },
    el('small', { ariaHidden: 'true' }, title),
    el('ol', { ariaLabel: title }, ...bars),
  );
}

/** Lists the rows that have something within a span. Each absent person has a row. @param {RoomSchedule} schedule @param {Span} span @param {number} now */
function listLanes(schedule, span, now) {
  const { absences = [], planned = [] } = schedule.outlook ?? {};
  const running = schedule.maintenance ? [{ name: '', from: 0, until: schedule.maintenance.until }] : [];
  const lanes = [
    { title: 'On call', look: 'on-duty', periods: remainingShifts(schedule, now) },
    { title: 'Backup', look: 'backup', periods: remainingBackups(schedule, now) },
    ...[...new Set(absences.map(({ name }) => name))].map((name) => ({
      title: 'Absent',
      look: 'absent',
      periods: absences.filter((one) => one.name === name),
    })),
    { title: 'Pages held', look: 'maintenance', periods: [...running, ...planned] },
  ];
  return lanes.map((lane) => ({ ...lane, periods: within(lane.periods, span) })).filter(({ periods }) => periods.length);
}

/**
 * Returns the function that describes a room's timeline, and remembers which weeks it shows.
 * @param {Needs} needs @param {string} room
 */
export function setUpTimeline(needs, room) {
  let page = 0;

  /** @param {RoomSchedule} schedule @param {number} now */
  return (schedule, now) => {
    const span = chooseSpan(schedule, page, now);
    const lanes = listLanes(schedule, span, now);
    const held = within(schedule.outlook?.held ?? [], span);
    const hasLater = span.until < Math.min(now + OUTLOOK - (span.until - span.from), schedule.shifts.at(-1)?.until ?? 0);
    const turn = (/** @type {string} */ label, /** @type {number} */ step, /** @type {boolean} */ isPossible) =>
      button(label, {
        ariaLabel: `${label} in ${room}`,
        ariaDisabled: `${!isPossible}`,
        onclick() {
          if (isPossible) page += step;
          needs.changed();
        },
      });
    // The start of a period in progress can be the time of its request.
    const shown = [...lanes, { look: schedule.hours, periods: held }].map(({ look, periods }) => [
      look,
      periods.map(({ name, from, until }) => [name, from > now && from, until]),
    ]);
    return part('timeline', [shown, span, hasLater, needs.people.names, new Date(now).getHours()], () => {
      const choose = (/** @type {Shift} */ shift) => coverShift(needs, room, shift);
      const rows = lanes.map((lane) => makeLane(needs, span, lane.look === 'on-duty' ? { ...lane, choose } : lane, now));
      const axis = makeAxis(span);
      if (page === 0) axis.append(place(el('i', { className: 'now' }), span, now, now));
      const cover = button('Add override', { onclick: () => addOverride(needs, room) });
      return el(
        'div',
        {},
        el('div', { className: 'timeline' }, axis, ...rows, makeShading(span, held)),
        held.length ? makeLegend(schedule.hours) : '',
        el('div', { className: 'buttons turning' }, turn('Earlier', -1, page > 0), turn('Later', 1, hasLater), cover),
      );
    });
  };
}
