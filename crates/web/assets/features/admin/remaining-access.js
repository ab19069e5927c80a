// @ts-check
// Tells an admin what a suspension has revoked, and what still works.

import { inside } from '../../connection/wire.js';
import { button, el, put } from '../../widgets/dom.js';
import { revokeLink } from './links.js';

/** @import { Session } from '../../connection/session.js' */

/** The fields of an `access` line. `rooms` lacks those that the admin cannot see. @typedef {{ kind: string, id: string, state: string, name: string, rooms: string[] }} Access */

/** One for each state, the most urgent first. */
const SECTIONS = [
  {
    state: 'unknown',
    title: 'Invitations that still work',
    note: 'The servers do not know whether this person has used them. Revoke those that the person may have.',
  },
  {
    state: 'works',
    title: 'Keys that keep working',
    note: 'Monitors must not fall silent, so these stay. Replace them under the room’s Integrations, if the person may still have them.',
  },
  { state: 'revoked', title: 'Revoked invitations', note: 'Whoever has not joined yet needs a new link.' },
  { state: 'stopped', title: 'Stopped calendar keys', note: 'They work again if the account is resumed.' },
];

/** @param {string[][]} data @returns {Access[]} */
export const parseAccess = (data) =>
  data
    .filter(([word]) => word === 'access')
    .map(([, kind, id, state, name, rooms = '']) => ({ kind, id, state, name, rooms: rooms.split(' ').filter(Boolean) }));

/** @param {Access} access */
function describe({ kind, name, rooms }) {
  const places = rooms.map(inside).join(', ');
  if (kind === 'invite') return { title: places ? `Invitation to ${places}` : 'Invitation', details: `By ${inside(name)}` };
  return { title: inside(name), details: `${kind[0].toUpperCase()}${kind.slice(1)} key of ${places || 'a private room'}` };
}

/** @param {Session} session @param {Access} access */
function makeRow(session, access) {
  const { title, details } = describe(access);
  const status = el('small', { role: 'status', tabIndex: -1 });
  const row = el('li', {}, el('div', {}, el('span', { className: 'name' }, title), el('small', {}, details), status));
  if (access.state !== 'unknown') return row;
  const revoke = button('Revoke', { className: 'bad' });
  revoke.onclick = async () => {
    const problem = await revokeLink(session, access.id);
    put(status, problem || 'Revoked.');
    revoke.hidden = !problem;
    status.focus();
  };
  row.append(el('span', { className: 'buttons' }, revoke));
  return row;
}

/**
 * Returns nothing if there is nothing to say.
 * @param {Session} session @param {string} name of the suspended account @param {Access[]} accesses
 */
export function drawRemainingAccess(session, name, accesses) {
  const sections = SECTIONS.flatMap(({ state, title, note }) => {
    const rows = accesses.filter((access) => access.state === state).map((access) => makeRow(session, access));
    const list = el('ul', { className: 'entries', ariaLabel: title }, ...rows);
    return rows.length ? [el('h4', {}, title), el('p', { className: 'hint' }, note), list] : [];
  });
  return sections.length ? [el('h3', {}, `${inside(name)} is suspended`), ...sections] : [];
}
