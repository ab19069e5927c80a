// @ts-check
// The admin panel's list of people, with the buttons that suspend an account, reset its password and remove its picture.

import { drawName } from '../../widgets/person-name.js';
import { describeLabel } from '../../store/people/traits.js';
import { avatar } from '../../widgets/avatar.js';
import { confirmLoss } from '../../widgets/dialogs.js';
import { button, el, put, said, sync } from '../../widgets/dom.js';
import { fetchCompanyNames, findByCompanyName } from './company-search.js';
import { askForReset } from './link-forms.js';
import { listPeople, setSuspended } from './moderation.js';
import { drawRemainingAccess, parseAccess } from './remaining-access.js';

/** @import { Needs } from './index.js' */
/** @import { AdminTab } from './panel.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** @param {Needs} needs @returns {AdminTab} */
export function makePeopleTab(needs) {
  const { changed, showNotice } = needs;
  const field = el('input', {
    type: 'search',
    ariaLabel: 'Search people',
    placeholder: 'Search people',
    autocomplete: 'off',
    autocapitalize: 'none',
    oninput: () => load(),
  });
  const list = el('ul', { className: 'entries', ariaLabel: 'People' });
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  const caution = el(
    'p',
    { className: 'caution', hidden: true },
    'No admin has a password. While the company login is down, only the operator can let a new device in.',
  );
  const report = el('div', { className: 'remaining-access', tabIndex: -1 });
  const more = button('Show more people', { hidden: true, onclick: () => load(next) });
  /** @type {string[]} */
  let names = [];
  let next = '';
  /** Counts the loads, so that a late reply does not replace a newer one. */
  let loads = 0;
  /** They are fetched at the first search. @type {Promise<Map<string, string>> | undefined} */
  let companyNames;

  async function load(after = '') {
    const own = ++loads;
    const typed = field.value;
    const page = await listPeople(needs, typed, after);
    const linked =
      typed.trim() && needs.site.provider ? findByCompanyName(await (companyNames ??= fetchCompanyNames(needs.session)), typed) : [];
    if (own !== loads) return;
    names = [...new Set([...(after ? names : []), ...page.people.map(({ name }) => name), ...linked])];
    needs.traits.refresh(page.people.map(({ name }) => name));
    next = page.next;
    put(status, page.problem || (names.length || next ? '' : 'Nobody has this name.'));
    changed();
  }

  /** @param {string} name */
  function describeLogin(name) {
    const { provider } = needs.site;
    if (!needs.traits.has(name, 'company')) return provider && 'still has a password';
    const label = needs.traits.labelOf(name);
    if (label?.isFormer) return `needs a reset: linked to ${describeLabel(label)}`;
    return `signs in with ${provider ?? 'a company login'}${label ? ` as ${describeLabel(label)}` : ''}`;
  }

  /** @param {string} name */
  async function toggleSuspension(name) {
    const { isSuspended } = needs.people.get(name);
    const note =
      'They are signed out everywhere, and cannot sign in until an admin resumes the account. Invitations that they have used are revoked. Their messages stay.';
    if (!isSuspended && !(await confirmLoss(`Suspend ${name}?`, 'Suspend', note))) return;
    const { data, problem } = await setSuspended(needs, name, !isSuspended);
    showNotice(problem);
    report.replaceChildren(...drawRemainingAccess(needs.session, name, parseAccess(data)));
    if (report.firstChild) report.focus();
  }

  /** @param {string} name */
  async function removePicture(name) {
    if (!(await confirmLoss(`Remove the picture of ${name}?`, 'Remove', 'They can choose another one.'))) return;
    showNotice((await needs.outbox.submit({ kind: 'face', chat: name })).problem);
  }

  /** @param {{ key: string }} person */
  function makeRow({ key: name }) {
    const reset = button('Reset password', { ariaLabel: `Reset password of ${name}`, onclick: () => askForReset(needs, name, changed) });
    const suspend = button('', { onclick: () => toggleSuspension(name) });
    const picture = button('Remove picture', { ariaLabel: `Remove picture of ${name}`, onclick: () => removePicture(name) });
    return el(
      'li',
      {},
      avatar(name),
      el('div', {}, said('span', 'name', ''), el('small')),
      el('span', { className: 'buttons' }, picture, reset, suspend),
    );
  }

  /** @param {Row} row @param {{ key: string }} person */
  function updateRow({ children: [, text, buttons] }, { key: name }) {
    const person = needs.people.get(name);
    const [picture, reset, suspend] = buttons.children;
    drawName(text.firstChild, person);
    const kind = needs.traits.isBot(name) ? 'bot' : needs.traits.has(name, 'newcomer') && 'never signed in';
    put(
      text.lastChild,
      [
        person.isAdmin && 'admin',
        kind,
        (!kind || needs.traits.has(name, 'company')) && describeLogin(name),
        person.isSuspended && 'suspended',
        person.pausedUntil > Date.now() && 'paused',
      ]
        .filter(Boolean)
        .join(' · '),
    );
    // Only the operator resets or suspends an admin.
    suspend.hidden = person.isAdmin;
    reset.hidden = person.isAdmin || person.isSuspended;
    picture.hidden = !person.picture;
    buttons.hidden = person.isAdmin && !person.picture;
    put(suspend, person.isSuspended ? 'Resume' : 'Suspend');
    suspend.ariaLabel = `${suspend.textContent} ${name}`;
  }

  function draw() {
    sync(
      list,
      names.map((key) => ({ key })),
      makeRow,
      updateRow,
    );
    more.hidden = !next;
    const admins = next || field.value ? [] : names.filter((name) => needs.people.get(name).isAdmin);
    caution.hidden = !admins.length || !admins.every((name) => needs.traits.has(name, 'company'));
  }
  return { element: el('div', {}, report, field, caution, list, status, more), load, draw };
}
