// @ts-check
// Formats dates in the zone of the device. `toLocaleString` would set up a new formatter each time, which costs more than drawing a row.

/** By their options. @type {Map<string, Intl.DateTimeFormat>} */
const formatters = new Map();

/** @param {number} time @param {Intl.DateTimeFormatOptions} options */
export function formatDate(time, options) {
  const key = JSON.stringify(options);
  // A formatter keeps its zone, and the device may change its own.
  const formatter = formatters.get(key) ?? new Intl.DateTimeFormat('en-GB', { ...options, timeZone: 'UTC' });
  formatters.set(key, formatter);
  const local = new Date(time - 60_000 * new Date(time).getTimezoneOffset());
  return Number.isNaN(local.getTime()) ? '' : formatter.format(local);
}
