// @ts-check
// What the phone guide shows for one method: the steps that set it up and test it, and the forms that confirm and remove it.

import { LAST_WAY_WARNING, listDevices } from '../../store/devices.js';
import { button, el, put } from '../../widgets/dom.js';
import { onSubmit, textField } from '../../widgets/forms.js';
import { askWithPassword, bindPassword, listContacts, parseContacts, sendTestPage } from './contacts.js';
import { makePhoneCheck } from './lost-device.js';
import { drawTopic } from './topic.js';

/** @import { Needs } from './index.js' */

/**
 * `onChange` is called when the method's state has changed, and `onDone` folds what is shown.
 * @typedef {{ needs: Needs, method: string, onChange(): void, onDone(): void }} Guide
 */

const POLL_INTERVAL = 1500;

/** @type {Record<string, { app: string, settings: string[] }>} */
const ADVICE = {
  ntfy: {
    app: 'Install ntfy from Google Play, F-Droid or the App Store. It is free.',
    settings: [
      'Android: in the app, turn on “Keep alerting for highest priority” and “Instant delivery”.',
      'Android: let its “Max priority” notifications override Do Not Disturb, and turn off battery optimisation for it.',
      'iPhone: in the app’s settings, turn on “Critical alerts for max priority”, and allow them when iOS asks. That needs version 1.9.',
      'iPhone: a page rings only once, and you must unlock the phone to acknowledge it.',
    ],
  },
  pushover: {
    app: 'Install Pushover from the App Store or Google Play, and create an account in it. It costs money after a trial.',
    settings: [
      'iPhone: in the app’s settings, turn on Critical Alerts for emergency priority.',
      'Android: in the app’s settings, let emergency priority play as an alarm, and let it override Do Not Disturb.',
    ],
  },
};

/** @param {string} title @param {(Node | string)[]} parts */
const step = (title, ...parts) => el('li', {}, el('h3', {}, title), ...parts);

/**
 * Makes a form that needs the password. What `send` resolves with replaces the form, unless that is a problem.
 * @param {Needs} needs @param {string} action @param {Node[]} parts @param {(password: string) => Promise<string | Node[]>} send
 */
function passwordForm(needs, action, parts, send) {
  const password = needs.passwords.makeField(['phones']);
  const [submit, error] = [el('button', {}, action), el('p', { className: 'error', role: 'alert' })];
  const form = el('form', {}, ...parts, password.row, error, submit);
  onSubmit(form, submit, error, async () => {
    const result = await send(password.read());
    if (typeof result === 'string') return result;
    const shown = el('div', { tabIndex: -1 }, ...result);
    form.replaceWith(shown);
    shown.focus();
    return '';
  });
  return form;
}

/** @param {Guide} guide @param {boolean} exists */
function topicStep({ needs, onChange }, exists) {
  let hasTopic = exists;
  return step(
    'Subscribe to your topic',
    passwordForm(needs, exists ? 'Show my topic' : 'Create my topic', [], async (password) => {
      const { problem } = hasTopic ? { problem: '' } : await askWithPassword(needs, password, 'ntfy');
      if (problem) return problem;
      hasTopic = true;
      onChange();
      return drawTopic(bindPassword(needs, password));
    }),
  );
}

/** @param {Guide} guide @returns {HTMLFormElement} */
function keyForm(guide) {
  const key = textField('User key', { required: true, autocapitalize: 'none', spellcheck: false }, 'The app shows it in its settings.');
  return passwordForm(guide.needs, 'Save key', [key.row], async (password) => {
    const typed = key.input.value.trim();
    if (!/^[A-Za-z0-9]{30}$/.test(typed)) return 'A user key has 30 letters and digits.';
    const { problem } = await askWithPassword(guide.needs, password, 'pushover', typed);
    guide.onChange();
    return problem || [savedKey(guide)];
  });
}

/** @param {Guide} guide */
function savedKey(guide) {
  const change = button('Change key');
  const saved = el('p', {}, 'Your key is saved. ', change);
  change.onclick = () => {
    const form = keyForm(guide);
    saved.replaceWith(form);
    form.querySelector('input')?.focus();
  };
  return saved;
}

/** @param {Guide} guide */
function testStep({ needs, method, onChange }) {
  const send = el('button', { className: 'main' }, 'Send a test page');
  const [progress, error] = [el('p', { role: 'status' }), el('p', { className: 'error', role: 'alert' })];
  const form = el('form', {}, send, progress, error);
  let tests = 0;

  /** @param {number} test @param {string} [before] when the method was last tested */
  async function awaitAcknowledgement(test, before) {
    while (form.isConnected && test === tests) {
      const tested = (await listContacts(needs.session)).contacts.get(method)?.tested;
      if (tested && tested !== before && test === tests) {
        progress.className = 'tested';
        onChange();
        return put(progress, 'Acknowledged. This method is tested.');
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL));
    }
  }

  onSubmit(form, send, error, async () => {
    if (method === 'push' && !needs.notifications.push.isSubscribed) return 'Turn on notifications in this browser first.';
    tests++;
    progress.className = '';
    put(progress, 'Sending…');
    progress.scrollIntoView({ block: 'center' });
    const before = await listContacts(needs.session);
    const problem = before.problem || (await sendTestPage(needs.session, method));
    put(progress, problem ? '' : 'Sent. Waiting for you to tap Acknowledge…');
    if (!problem) awaitAcknowledgement(tests, before.contacts.get(method)?.tested);
    return problem;
  });
  const preparation = method === 'push' ? '' : 'Silence your phone first, as you would at night. ';
  return step('Test it', el('p', {}, `${preparation}A test page is sent once, and only to you.`), form);
}

/** @param {string} label @param {Guide} guide */
const foldButton = (label, { onDone }) => el('div', { className: 'buttons' }, button(label, { onclick: onDone }));

/** @param {Guide} guide @param {boolean} exists whether the account has such a phone */
export function makeSteps(guide, exists) {
  const { method } = guide;
  const steps =
    method === 'push'
      ? [
          step(
            'Turn on notifications',
            el('p', {}, 'Click your name below the list of chats. On an iPhone, first add this page to the Home Screen.'),
          ),
        ]
      : [
          step('Install the app', el('p', {}, ADVICE[method].app)),
          method === 'ntfy' ? topicStep(guide, exists) : step('Enter your user key', exists ? savedKey(guide) : keyForm(guide)),
          step('Get past silent mode', el('ul', {}, ...ADVICE[method].settings.map((text) => el('li', {}, text)))),
        ];
  return [el('ol', {}, ...steps, testStep(guide)), foldButton('Done', guide)];
}

/** @param {Guide} guide */
export function makeRemoval(guide) {
  const warning = el('p', { className: 'caution', role: 'alert' });
  listDevices(guide.needs.session).then(({ devices }) =>
    put(warning, devices.some(({ id, isLast }) => id === guide.method && isLast) ? LAST_WAY_WARNING : ''),
  );
  const form = passwordForm(guide.needs, 'Remove', [el('p', {}, 'This phone will get no more pages.'), warning], async (password) => {
    const { problem } = await askWithPassword(guide.needs, password, 'remove', guide.method);
    if (!problem) guide.onDone();
    return problem || [];
  });
  return [form, foldButton('Cancel', guide)];
}

/** @param {Guide} guide */
export function makeConfirmation(guide) {
  const { needs, method } = guide;
  const form = passwordForm(
    guide.needs,
    'Confirm',
    [el('p', {}, 'Whoever knew your old password could have added this phone.')],
    async (password) => {
      const { contacts, problem } = parseContacts(await askWithPassword(needs, password));
      const contact = contacts.get(method);
      if (!contact?.address) return problem || 'This phone was removed meanwhile.';
      return [
        makePhoneCheck(guide, bindPassword(needs, password), [[method, contact]], { confirm: 'It is mine', lost: 'A device was lost' }),
      ];
    },
  );
  return [form, foldButton('Cancel', guide)];
}
