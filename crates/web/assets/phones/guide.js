// @ts-check
// The dialog that lists the ways in which the account can be paged, and how far each is set up.

import { question, showDialog } from '../views/dialogs.js';
import { button, el, put } from '../views/dom.js';
import { showRequestForm } from '../views/forms.js';
import { METHOD_NAMES, askWithPassword, describeContact, listContacts, parseContacts } from './contacts.js';
import { passwordField, showSteps } from './steps.js';

/** @type {Texts} */
const SUITS = {
  ntfy: 'Wakes a silenced Android phone.',
  pushover: 'Wakes a silenced iPhone or Android phone.',
  push: 'Need no app, but do not wake a silenced phone.',
};
const NO_SERVICES = 'This server has no app for paging yet. Ask the operator to set oncall.ntfy or oncall.pushover.';

/** @param {Talk} talk */
export function openPhoneGuide(talk) {
  const list = el('ul', { className: 'entries', ariaLabel: 'Methods' });
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');

  /** @param {string} [changed] the method whose row keeps the focus */
  async function load(changed) {
    const { services, contacts, problem } = await listContacts(talk);
    put(status, problem || (services.size ? '' : NO_SERVICES));
    if (problem) return;
    services.set('push', '');
    const methods = Object.keys(SUITS).filter((method) => services.has(method) || contacts.has(method));
    list.replaceChildren(...methods.map((method) => makeRow(method, services.get(method), contacts.get(method))));
    if (!changed) return;
    list.children[methods.indexOf(changed)]?.querySelector('button')?.focus();
    talk.schedule.refresh();
    talk.shell.changed();
  }

  /** @param {string} method @param {string} action @param {string} note @param {(password: string) => Promise<{ problem: string }>} send */
  function askPassword(method, action, note, send) {
    const password = passwordField();
    showRequestForm(`${action} ${METHOD_NAMES[method]}`, action, [el('p', { className: 'hint' }, note), password.row], async () => {
      const { problem } = await send(password.input.value);
      if (!problem) load(method);
      return problem;
    });
  }

  /** @param {string} method */
  function remove(method) {
    askPassword(method, 'Remove', 'This phone will get no more pages.', (password) => askWithPassword(talk, password, 'remove', method));
  }

  /** @param {string} method */
  function confirm(method) {
    askPassword(method, 'Confirm', 'Whoever knew your old password could have added this phone.', async (password) => {
      const { contacts, problem } = parseContacts(await askWithPassword(talk, password));
      const address = contacts.get(method)?.address;
      const isOwn = address && (await question('Is this your phone?', 'It is mine', [], `Check that your app shows ${address}`));
      return isOwn ? askWithPassword(talk, password, 'confirm', method) : { problem };
    });
  }

  /** @param {string} method @param {string} [server] is missing if the operator has removed the service @param {import('./contacts.js').Contact} [contact] */
  function makeRow(method, server, contact) {
    const name = METHOD_NAMES[method];
    const isActive = contact?.state === 'active';
    const action = (/** @type {string} */ label, /** @type {() => void} */ onclick) => button(label, { ariaLabel: `${label} ${name}`, onclick });
    const open = () => showSteps(talk, method, server ?? '', isActive).addEventListener('close', () => load(method));
    const next = contact?.state === 'unconfirmed' ? action('Confirm', () => confirm(method)) : action(isActive ? 'Test' : 'Set up', open);
    const isServed = server !== undefined;
    const className = isServed && isActive && contact.tested ? 'tested' : contact ? 'untested' : '';
    const state = el('small', { className }, isServed ? describeContact(contact) : 'The operator has turned this service off');
    return el('li', {}, el('div', {}, el('b', {}, name), el('small', {}, SUITS[method]), state),
      isServed ? next : '', contact && method !== 'push' ? action('Remove', () => remove(method)) : '');
  }

  const about = el('p', { className: 'hint' }, 'A page goes to all of your methods at once. One tap on its notification acknowledges the incident.');
  showDialog('wide phone-guide', 'Set up your phone', about, list, status);
  load();
}
