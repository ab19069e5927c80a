// @ts-check
// Lists and describes the account's devices: its logins and its phones. Pure.

import { query } from './requests.js';

/** @import { Session } from '../connection/session.js' */

/**
 * `used` is a time, or empty. `isLast` says that no other device gets pages. `isRevoked` marks a connection that has outlasted its ticket.
 * @typedef {{ id: string, label: string, used: string, isOwn: boolean, isPhone: boolean, getsPages: boolean, isLast: boolean, isUnconfirmed: boolean, isRevoked: boolean }} Device
 */

/** The id under which the key of the account's calendar is listed. */
export const CALENDAR = 'calendar';
export const LAST_WAY_WARNING =
  'None of your other devices gets pages. Without this one, a page cannot reach you until you set up another.';
/** The server records the use of an open connection at least this often. */
const USE_RECORDED_WITHIN = 80 * 60_000;

/** A user agent also names the products that it resembles, so the first match counts. @type {[RegExp, string][]} */
const BROWSERS = [
  [/Edg(e|A|iOS)?\//, 'Edge'],
  [/OPR\//, 'Opera'],
  [/SamsungBrowser\//, 'Samsung Internet'],
  [/Firefox\/|FxiOS\//, 'Firefox'],
  [/Chrome\/|CriOS\//, 'Chrome'],
  [/AppleWebKit\//, 'Safari'],
];
/** @type {[RegExp, string][]} */
const SYSTEMS = [
  [/iPhone/, 'iPhone'],
  [/iPad/, 'iPad'],
  [/Android/, 'Android'],
  [/CrOS/, 'ChromeOS'],
  [/Windows/, 'Windows'],
  [/Macintosh/, 'Mac'],
  [/Linux/, 'Linux'],
];

/** Returns a label such as `Firefox on Linux`. @param {string} [userAgent] */
export function labelFor(userAgent = '') {
  const find = (/** @type {[RegExp, string][]} */ table) => table.find(([pattern]) => pattern.test(userAgent))?.[1];
  return [find(BROWSERS) ?? 'Browser', find(SYSTEMS)].filter(Boolean).join(' on ');
}

/** @param {string[]} fields @returns {Device} */
function parseDevice([, id, used, list, ...label]) {
  const words = list.split(' ');
  return {
    id,
    label: label.join('|'),
    used,
    isOwn: words.includes('own'),
    isPhone: words.includes('phone'),
    getsPages: words.includes('pages'),
    isLast: words.includes('last'),
    isUnconfirmed: words.includes('unconfirmed'),
    isRevoked: words.includes('revoked'),
  };
}

/**
 * Lists this device first, and then the others by their last use.
 * @param {Session} session @returns {Promise<{ devices: Device[], problem: string }>}
 */
export async function listDevices(session) {
  const { data, problem } = await query(session, ['device']);
  const devices = data.filter(([word]) => word === 'device').map(parseDevice);
  devices.sort((a, b) => Number(b.isOwn) - Number(a.isOwn) || Number(a.isPhone) - Number(b.isPhone) || b.used.localeCompare(a.used));
  return { devices, problem };
}

/** @param {Device} device */
export const nameOf = ({ id, label, isPhone }) => (isPhone ? `Phone with ${label}` : label || `Unnamed login ${id}`);

/** @param {Device} device @param {number} now */
export function describeUse({ id, used, isOwn, isPhone, isUnconfirmed, isRevoked }, now) {
  if (isOwn) return 'This device';
  if (isUnconfirmed) return 'Unconfirmed: it rings, but shows no texts';
  if (isRevoked) return 'Still connected, without a stored sign-in';
  if (id === CALENDAR) return 'Shows your shifts to whoever has it';
  if (!used) return isPhone ? 'Not tested yet' : 'No use recorded yet';
  const when = new Date(used).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' });
  if (isPhone) return `Acknowledged a page on ${when}`;
  return now - Date.parse(used) < USE_RECORDED_WITHIN ? 'Used in about the last hour' : `Last used around ${when}`;
}
