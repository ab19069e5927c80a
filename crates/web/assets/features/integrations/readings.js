// @ts-check
// Says in words what the requests with a key have shown about the setup of its sender. Pure.

/** @import { Texts } from '../../connection/wire.js' */

/** @typedef {import('./keys.js').Integration} Integration */

/** @type {Texts} */
const READINGS = {
  alert: 'It was read as an alert',
  recovery: 'It was read as a recovery',
  report: 'It was read as a successful run',
  message: 'It was posted as a message',
  confirmation: 'It asks you to confirm the subscription, with the link that is now in the room',
  ignored: 'It is of a kind that is ignored, so nothing was posted',
  unreadable: 'It could not be read, and has opened an incident that shows why',
};

/** Describes the first request. @param {string} reading @param {string} title is the first line of what it stored, if that is known */
export function describeReading(reading, title) {
  const words = READINGS[reading] ?? 'It was accepted';
  return title && ['alert', 'message'].includes(reading) ? `${words}: “${title}”` : `${words}.`;
}

/** Says whether a recovery has ever arrived. It says nothing about a key that cannot page or has no readings, or about a job. @param {Integration} key */
export function describeRecovery({ purpose, readings }) {
  if (purpose !== 'page' || !readings || readings.first === 'report') return '';
  return readings.recovered ? 'A recovery has arrived.' : 'No recovery has arrived yet.';
}
