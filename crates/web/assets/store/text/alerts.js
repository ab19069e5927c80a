// @ts-check
// Reads the lines in which the server prints a monitor's alerts, such as `FIRING DiskFull`. A message has no field for their state. Pure.

/** The word for the state of an alert, at the start of a line. */
export const ALERT_STATE = /(?<=^|\n)(?:FIRING|RESOLVED)(?= )/;
const ALERT_LINE = new RegExp(`^(${ALERT_STATE.source}) `);

/** Returns the state of the alert with which a text begins and the text after it, if there is one. @param {string} text */
export function parseAlertLine(text) {
  const [start, state] = text.match(ALERT_LINE) ?? [];
  return start ? { isFiring: state === 'FIRING', rest: text.slice(start.length) } : undefined;
}
