// @ts-check
// Asks about the phones after a new password or a sign-out. A lost phone gets the texts of pages until it is shut out at its service.

import { showDialog } from '../../widgets/dialogs.js';
import { button, el } from '../../widgets/dom.js';
import { onSubmit } from '../../widgets/forms.js';
import { parseContacts } from './contacts.js';
import { drawTopic } from './topic.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** @typedef {import('./contacts.js').Contact} Contact */
/** @typedef {import('./contacts.js').AskContact} AskContact */

/** @type {Texts} */
const ADDRESS_NAMES = { ntfy: 'the ntfy topic', pushover: 'the Pushover user key' };

/** Whoever knew the old password could have added the phone. @param {[string, Contact]} phone */
const drawCheck = ([method, { address }]) =>
  el('p', {}, `Check that your app shows ${ADDRESS_NAMES[method]} `, el('code', {}, address), '.');

/** Makes a form with a main button. @param {Node[]} parts @param {string} action @param {() => Promise<string>} send @param {Node[]} otherButtons */
function makeForm(parts, action, send, ...otherButtons) {
  const [submit, error] = [el('button', { className: 'main' }, action), el('p', { className: 'error', role: 'alert' })];
  const form = el('form', {}, ...parts, error, el('div', { className: 'answers' }, submit, ...otherButtons));
  onSubmit(form, submit, error, send);
  return form;
}

/** Replaces a form, and keeps the focus in its place. @param {Element} form @param {Node[]} parts */
function replaceForm(form, ...parts) {
  const shown = el('div', { tabIndex: -1 }, ...parts);
  form.replaceWith(shown);
  shown.focus();
}

/** The lost phone still subscribes to the old topic. @param {AskContact} ask @param {() => void} onChange */
function makeTopicRenewal(ask, onChange) {
  let isRenewed = false;
  const note = el(
    'p',
    {},
    'The lost phone still subscribes to your ntfy topic, so you need a new one. The old topic then gets no more pages.',
  );
  const form = makeForm([note], 'Create a new topic', async () => {
    const { problem } = isRenewed ? { problem: '' } : await ask('ntfy');
    if (problem) return problem;
    isRenewed = true;
    onChange();
    const topic = await drawTopic(ask);
    if (typeof topic === 'string') return topic;
    replaceForm(
      form,
      el('p', { className: 'caution' }, 'Subscribe to this topic now. Until then, ntfy rings no phone of yours.'),
      ...topic,
    );
    return '';
  });
  return form;
}

/** All devices of a Pushover account share its key. @param {AskContact} ask @param {() => void} onChange @param {[string, Contact]} phone */
function makePushoverAdvice(ask, onChange, phone) {
  const note = el('p', {}, 'Remove the lost device at Pushover: sign in at pushover.net, and delete it under “Your Devices”.');
  const form = makeForm([note, drawCheck(phone)], 'I have removed it', async () => {
    const { problem } = await ask('confirm', 'pushover');
    if (problem) return problem;
    onChange();
    replaceForm(form, el('p', {}, 'Pushover is confirmed.'));
    return '';
  });
  return form;
}

/**
 * Makes the form that confirms phones or else leads to what shuts a lost one out.
 * @param {{ onChange(): void, onDone(): void }} caller @param {AskContact} ask
 * @param {[string, Contact][]} phones by method @param {{ confirm: string, lost: string }} labels
 */
export function makePhoneCheck({ onChange, onDone }, ask, phones, labels) {
  async function confirm() {
    for (const [method] of phones) {
      const { problem } = await ask('confirm', method);
      if (problem) return problem;
    }
    onDone();
    return '';
  }
  const makeRemedy = (/** @type {[string, Contact]} */ phone) =>
    phone[0] === 'ntfy' ? makeTopicRenewal(ask, onChange) : makePushoverAdvice(ask, onChange, phone);
  const lost = button(labels.lost, { onclick: () => replaceForm(form, ...phones.map(makeRemedy)) });
  const form = makeForm(phones.map(drawCheck), labels.confirm, confirm, lost);
  return form;
}

/**
 * Asks whether a device was lost, if the account has phones that ring. A new password leaves them unconfirmed, but signing out one device
 * does not.
 * @param {Needs} needs @param {AskContact} ask
 * @param {{ onDone(): void, onProblem(): void }} caller is told when the phones are confirmed, or cannot be listed
 */
export async function askAboutLostDevice(needs, ask, caller) {
  const name = needs.keep.get('name');
  const { contacts, problem } = parseContacts(await ask());
  const phones = [...contacts].filter(([method, { state }]) => method in ADDRESS_NAMES && state !== 'disabled');
  if (needs.keep.get('name') !== name) return;
  if (problem) caller.onProblem();
  if (!phones.length) return;
  const onChange = needs.onPhonesChanged;
  function onDone() {
    dialog.close();
    onChange();
    caller.onDone();
  }
  const note = phones.some(([, { state }]) => state === 'active')
    ? 'A lost phone with ntfy or Pushover still gets the texts of your pages, and can acknowledge them, although it is signed out.'
    : 'Until they are confirmed, your phones ring, but show no texts and cannot acknowledge.';
  const check = makePhoneCheck({ onChange, onDone }, ask, phones, { confirm: 'No, confirm my phones', lost: 'Yes, a device was lost' });
  const parts = [el('p', { className: 'hint' }, note), el('div', { className: 'phone-steps' }, check)];
  const dialog = showDialog('wide phone-guide', 'Was a device lost?', ...parts);
  return dialog;
}
