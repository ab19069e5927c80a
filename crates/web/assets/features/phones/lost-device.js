// @ts-check
// Confirms the phones after a new password. A lost phone must be shut out first, or it would get the texts of pages again.

import { showDialog } from '../../widgets/dialogs.js';
import { button, el } from '../../widgets/dom.js';
import { onSubmit } from '../../widgets/forms.js';
import { askWithPassword, parseContacts } from './contacts.js';
import { drawTopic } from './topic.js';

/** @typedef {import('./contacts.js').Contact} Contact */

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

/** The lost phone still subscribes to the old topic. @param {Talk} talk @param {string} password @param {() => void} onChange */
function makeTopicRenewal(talk, password, onChange) {
  let isRenewed = false;
  const note = el(
    'p',
    {},
    'The lost phone still subscribes to your ntfy topic, so you need a new one. The old topic then gets no more pages.',
  );
  const form = makeForm([note], 'Create a new topic', async () => {
    const { problem } = isRenewed ? { problem: '' } : await askWithPassword(talk, password, 'ntfy');
    if (problem) return problem;
    isRenewed = true;
    onChange();
    const topic = await drawTopic(talk, password);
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

/** All devices of a Pushover account share its key. @param {Talk} talk @param {string} password @param {() => void} onChange @param {[string, Contact]} phone */
function makePushoverAdvice(talk, password, onChange, phone) {
  const note = el('p', {}, 'Remove the lost device at Pushover: sign in at pushover.net, and delete it under “Your Devices”.');
  const form = makeForm([note, drawCheck(phone)], 'I have removed it', async () => {
    const { problem } = await askWithPassword(talk, password, 'confirm', 'pushover');
    if (problem) return problem;
    onChange();
    replaceForm(form, el('p', {}, 'Pushover is confirmed.'));
    return '';
  });
  return form;
}

/**
 * Makes the form that confirms phones or else leads to what shuts a lost one out.
 * @param {{ talk: Talk, onChange(): void, onDone(): void }} caller @param {string} password
 * @param {[string, Contact][]} phones by method @param {{ confirm: string, lost: string }} labels
 */
export function makePhoneCheck({ talk, onChange, onDone }, password, phones, labels) {
  async function confirm() {
    for (const [method] of phones) {
      const { problem } = await askWithPassword(talk, password, 'confirm', method);
      if (problem) return problem;
    }
    onDone();
    return '';
  }
  const makeRemedy = (/** @type {[string, Contact]} */ phone) =>
    phone[0] === 'ntfy' ? makeTopicRenewal(talk, password, onChange) : makePushoverAdvice(talk, password, onChange, phone);
  const lost = button(labels.lost, { onclick: () => replaceForm(form, ...phones.map(makeRemedy)) });
  const form = makeForm(phones.map(drawCheck), labels.confirm, confirm, lost);
  return form;
}

/**
 * Asks whether a device was lost, if the new password has left phones unconfirmed.
 * @param {Talk} talk @param {string} password @param {string} notice what the page says about the change, which any advice must not displace
 */
export async function askAboutLostDevice(talk, password, notice) {
  const { me } = talk;
  const { contacts, problem } = parseContacts(await askWithPassword(talk, password));
  const phones = [...contacts].filter(([, { state }]) => state === 'unconfirmed');
  if (talk.me !== me) return;
  if (problem) talk.showNotice(`${notice} If you have a phone with ntfy or Pushover, confirm it under “Show devices”.`);
  if (!phones.length) return;
  const onChange = () => talk.schedule.refresh();
  function onDone() {
    dialog.close();
    onChange();
    talk.showNotice('Your phones are confirmed.');
  }
  const note = el('p', { className: 'hint' }, 'Until they are confirmed, your phones ring, but show no texts and cannot acknowledge.');
  const check = makePhoneCheck({ talk, onChange, onDone }, password, phones, {
    confirm: 'No, confirm my phones',
    lost: 'Yes, a device was lost',
  });
  const dialog = showDialog('wide phone-guide', 'Was a device lost?', note, el('div', { className: 'phone-steps' }, check));
}
