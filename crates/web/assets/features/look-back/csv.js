// @ts-check
// Prints each person's duties as CSV that a spreadsheet opens without running any of it. Pure.

/** @typedef {import('../oncall/past-incidents.js').Service} Service */

/** What begins a formula: at the start of a cell, or where a spreadsheet with another separator would start one. */
const FORMULA = /(^|[;,\t])(?=[\s"]*[=+\-@＝＋－＠])/g;
/** Without it, Excel does not take the file for UTF-8. */
const BYTE_ORDER_MARK = '\ufeff';

/** @param {string | number} value */
const printCell = (value) => (typeof value === 'number' ? `${value}` : `"${value.replace(FORMULA, "$1'").replaceAll('"', '""')}"`);

/** Converts milliseconds to hours with two decimals. @param {number} millis */
export const toHours = (millis) => Math.round(millis / 36_000) / 100;

/** @param {Service[]} services @param {string[]} days the first and the last day of the period @param {string} zone that of these days */
export function toCsv(services, days, zone) {
  const head = ['Person', 'Room', 'First day', 'Last day', 'Hours on call', 'Hours as backup', 'Pages', 'Time zone'];
  const rows = services.map(({ name, room, onCall, backup, pages }) => [
    name,
    room,
    ...days,
    toHours(onCall),
    toHours(backup),
    pages,
    zone,
  ]);
  return `${BYTE_ORDER_MARK}${[head, ...rows].map((row) => `${row.map(printCell).join(',')}\r\n`).join('')}`;
}
