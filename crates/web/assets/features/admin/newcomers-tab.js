// @ts-check
// The admin panel's list of the people who have never signed in, with the buttons that create their welcome links.

import { drawName } from '../../widgets/person-name.js';
import { avatar } from '../../widgets/avatar.js';
import { button, counting, el, put, said, sync } from '../../widgets/dom.js';
import { askForWelcome } from './link-forms.js';
import { listLinks } from './links.js';
import { listNewcomers } from './moderation.js';

/** @import { Needs } from './index.js' */
/** @import { AdminTab } from './panel.js' */
/** @import { Person } from '../../store/people/people.js' */

const EXPLANATION = 'With a welcome link, they sign in and find their history. An invitation would give them a second account.';

/** @param {Needs} needs @returns {AdminTab} */
export function makeNewcomersTab(needs) {
  const { changed } = needs;
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  const forAll = button('', { hidden: true, onclick: () => askForWelcome(needs, withoutLink(), load) });
  const list = el('ul', { className: 'entries', ariaLabel: 'Never signed in' });
  /** @type {Person[]} */
  let people = [];
  /** When the valid welcome link of each account expires. @type {Map<string, number>} */
  let expiries = new Map();

  // A new link would revoke the one that a person has been sent.
  const withoutLink = () => people.filter(({ name, isAdmin }) => !isAdmin && !expiries.has(name)).map(({ name }) => name);

  async function load() {
    const [found, { links, problem }] = await Promise.all([listNewcomers(needs), listLinks(needs.session)]);
    people = problem ? [] : found.people;
    expiries = new Map(links.filter(({ kind }) => kind === 'welcome').map(({ target, expires }) => [target, expires]));
    const summary = `${found.hasMore ? 'At least ' : ''}${counting(people.length, 'person has', 'people have')} never signed in. ${EXPLANATION}`;
    put(status, found.problem || problem || (people.length || found.hasMore ? summary : 'Everyone has signed in.'));
    changed();
  }

  /** @param {Person} person */
  function makeRow(person) {
    const { name, isAdmin } = person;
    const expires = expiries.get(name);
    const state = expires ? `Link valid until ${new Date(expires).toLocaleDateString('en-GB', { dateStyle: 'medium' })}` : 'No link yet';
    const text = el(
      'div',
      {},
      drawName(said('span', 'name', ''), person),
      el('small', {}, isAdmin ? 'An admin gets a password from the operator' : state),
    );
    const create = button('Welcome link', {
      ariaLabel: `Welcome link for ${name}`,
      hidden: isAdmin,
      onclick: () => askForWelcome(needs, [name], load),
    });
    return el('li', {}, avatar(name), text, el('span', { className: 'buttons' }, create));
  }

  function draw() {
    sync(
      list,
      people.map((person) => ({ key: `${person.name} ${expiries.get(person.name)}`, ...person })),
      makeRow,
    );
    const count = withoutLink().length;
    forAll.hidden = count < 2;
    put(forAll, `Create ${count} welcome links`);
  }
  return { element: el('div', { className: 'newcomers' }, status, forAll, list), load, draw };
}
