// @ts-check
// Draws the number of incidents per day as bars.

import { counting, el } from '../../widgets/dom.js';
import { formatDay } from './wording.js';

/** With more days than this, there is no room for a label on each. */
const LABELLED_DAYS_MAX = 7;

/** @param {{ day: number, count: number }[]} days */
export function plot(days) {
  const highest = Math.max(1, ...days.map(({ count }) => count));
  const peak = days.find(({ count }) => count === highest);
  const isLabelled = days.length <= LABELLED_DAYS_MAX;
  const bars = days.map(({ day, count }) => {
    const title = `${formatDay(day, { weekday: 'short' })}: ${counting(count, 'incident')}`;
    const bar = el('i');
    bar.style.height = count ? `max(2px, ${(80 * count) / highest}%)` : '0';
    return el('div', { role: 'img', ariaLabel: title, title }, isLabelled || day === peak?.day ? `${count}` : '', bar);
  });
  const marked = isLabelled ? days : [days[0], days[days.length >> 1], days[days.length - 1]];
  const labels = marked.map(({ day }) =>
    el('span', {}, isLabelled ? new Date(day).toLocaleDateString('en-GB', { weekday: 'short' }) : formatDay(day)),
  );
  const axis = el('div', { className: 'past-axis', ariaHidden: 'true' }, ...labels);
  return el('div', { className: isLabelled ? 'past-plot labelled' : 'past-plot' }, el('div', { className: 'past-bars' }, ...bars), axis);
}
