// @ts-check
// The dialog that lists the ways in which the account can be paged, and how far each is set up. The steps of a method unfold below it.

import { showDialog } from '../../widgets/dialogs.js';
import { button, el, put, sync } from '../../widgets/dom.js';
import { METHOD_NAMES, describeContact, isRecentTest, listContacts } from './contacts.js';
import { makeConfirmation, makeRemoval, makeSteps } from './steps.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** @type {Texts} */
const SUITS = {
  ntfy: 'Wakes a silenced Android phone. A silenced iPhone rings once.',
  pushover: 'Wakes a silenced iPhone or Android phone.',
  push: 'Need no app, but do not wake a silenced phone.',
};
const NO_SERVICES =
  'This server has no app for paging yet. Ask the operator to set oncall.ntfy or oncall.pushover. Admins find the steps under “Get started”.';

/** @param {Needs} needs */
export function openPhoneGuide(needs) {
  const list = el('ul', { className: 'methods', ariaLabel: 'Methods' });
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');

  /** What is unfolded below a method. There is one at a time. */
  const pane = el('div', { className: 'phone-steps' });

  async function load() {
    const { services, contacts, problem } = await listContacts(needs.session);
    put(status, problem || (services.size ? '' : NO_SERVICES));
    if (problem) return;
    services.set('push', '');
    const methods = Object.keys(SUITS)
      .filter((method) => services.has(method) || contacts.has(method))
      .map((key) => ({ key }));
    sync(
      list,
      methods,
      () => el('li', {}, el('div', { className: 'method' })),
      (item, { key }) => drawRow(item, key, services.get(key), contacts.get(key)),
    );
  }

  function onChange() {
    needs.onPhonesChanged();
    needs.changed();
    return load();
  }

  /** @param {Row} item @param {string} method @param {string} [server] is missing if the operator has removed the service @param {import('./contacts.js').Contact} [contact] */
  function drawRow(item, method, server, contact) {
    const name = METHOD_NAMES[method];
    const isActive = contact?.state === 'active';
    async function onDone() {
      // This also ends the wait for a test page.
      pane.replaceChildren();
      pane.remove();
      await onChange();
      item.querySelector('button')?.focus();
    }
    /** @param {string} label @param {(guide: import('./steps.js').Guide) => Node[]} make */
    function action(label, make) {
      function onclick() {
        pane.replaceChildren(...make({ needs, method, onChange, onDone }));
        item.append(pane);
        item.scrollIntoView({ block: 'start' });
      }
      return button(label, { ariaLabel: `${label} ${name}`, onclick });
    }
    const next =
      contact?.state === 'unconfirmed'
        ? action('Confirm', makeConfirmation)
        : action(isActive ? 'Test' : 'Set up', (guide) => makeSteps(guide, isActive));
    const isServed = server !== undefined;
    const className = isServed && isActive && isRecentTest(contact.tested) ? 'tested' : contact ? 'untested' : '';
    const state = el('small', { className }, isServed ? describeContact(contact) : 'The operator has turned this service off');
    item.firstChild.replaceChildren(
      el('div', {}, el('b', {}, name), el('small', {}, SUITS[method]), state),
      isServed ? next : '',
      contact && method !== 'push' ? action('Remove', makeRemoval) : '',
    );
  }

  const about = el(
    'p',
    { className: 'hint' },
    'A page goes to all of your methods at once. One tap on its notification acknowledges the incident.',
  );
  showDialog('wide phone-guide', 'Set up your phone', about, list, status);
  load();
}
