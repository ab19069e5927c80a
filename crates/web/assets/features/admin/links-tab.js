// @ts-check
// The admin panel's list of valid links.

import { inside } from '../../connection/wire.js';
import { confirmLoss } from '../../widgets/dialogs.js';
import { button, counting, el, put, sync } from '../../widgets/dom.js';
import { listLinks, revokeLink } from './links.js';

/** @import { Needs } from './index.js' */
/** @import { AdminLink } from './links.js' */
/** @import { AdminTab } from './panel.js' */

/** @param {AdminLink} link */
function describe({ kind, by, expires, usesLeft, target }) {
  const rooms = target ? ` to ${target.split(' ').map(inside).join(', ')}` : '';
  const end = new Date(expires).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' });
  return {
    title: kind === 'invite' ? `Invitation${rooms}` : `${kind === 'welcome' ? 'Welcome' : 'Reset'} link for ${inside(target)}`,
    details: `By ${inside(by)} · ${counting(usesLeft, 'use')} left · expires ${end}`,
  };
}

/** @param {Needs} needs @returns {AdminTab} */
export function makeLinksTab(needs) {
  const { changed, showNotice } = needs;
  const list = el('ul', { className: 'entries', ariaLabel: 'Links' });
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  /** @type {AdminLink[]} */
  let links = [];

  async function load() {
    const result = await listLinks(needs.session);
    links = result.links.toReversed();
    put(status, result.problem || (links.length ? '' : 'There are no valid links.'));
    changed();
  }

  /** @param {AdminLink} link */
  async function revoke({ id }) {
    if (!(await confirmLoss('Revoke this link?', 'Revoke', 'It stops working at once. Accounts that were created with it stay.'))) return;
    showNotice(await revokeLink(needs.session, id));
    await load();
  }

  /** @param {AdminLink} link */
  function makeRow(link) {
    const { title, details } = describe(link);
    const buttons = el('span', { className: 'buttons' }, button('Revoke', { className: 'bad', onclick: () => revoke(link) }));
    return el('li', {}, el('div', {}, el('span', { className: 'name' }, title), el('small', {}, details)), buttons);
  }

  const draw = () =>
    sync(
      list,
      links.map((link) => ({ key: `${link.id} ${link.usesLeft}`, ...link })),
      makeRow,
    );
  return { element: el('div', {}, list, status), load, draw };
}
