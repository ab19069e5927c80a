// @ts-check
// The dialog that leads through one method: the app, the connection, the settings for silent mode, and a test.

import { copyBox } from '../integrations/recipe-view.js';
import { showDialog } from '../views/dialogs.js';
import { button, el, put } from '../views/dom.js';
import { onSubmit, textField } from '../views/forms.js';
import { METHOD_NAMES, askWithPassword, listContacts, parseContacts, sendTestPage } from './contacts.js';

const POLL_INTERVAL = 1500;

/** @type {Record<string, { app: string, settings: string[] }>} */
const ADVICE = {
  ntfy: {
    app: 'Install ntfy from Google Play, F-Droid or the App Store. It is free.',
    settings: [
      'Android: in the app, turn on “Keep alerting for highest priority” and “Instant delivery”.',
      'Android: let its “Max priority” notifications override Do Not Disturb, and turn off battery optimisation for it.',
      'iPhone: ntfy stays silent while the phone is muted. Use Pushover if you can.',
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

export const passwordField = () => textField('Your password', { type: 'password', autocomplete: 'current-password' });

/**
 * Makes a form that needs the password. What `send` resolves with replaces the form, unless that is a problem.
 * @param {string} action @param {Node[]} parts @param {(password: string) => Promise<string | Node[]>} send
 */
function passwordForm(action, parts, send) {
  const password = passwordField();
  const [submit, error] = [el('button', {}, action), el('p', { className: 'error', role: 'alert' })];
  const form = el('form', {}, ...parts, password.row, error, submit);
  onSubmit(form, submit, error, async () => {
    const result = await send(password.input.value);
    if (typeof result === 'string') return result;
    const shown = el('div', { tabIndex: -1 }, ...result);
    form.replaceWith(shown);
    shown.focus();
    return '';
  });
  return form;
}

/** @param {Talk} talk @param {string} server @param {boolean} exists */
function topicStep(talk, server, exists) {
  return step('Subscribe to your topic', passwordForm(exists ? 'Show my topic' : 'Create my topic', [], async (password) => {
    const reply = await askWithPassword(talk, password, ...(exists ? [] : ['ntfy']));
    const topic = exists ? parseContacts(reply).contacts.get('ntfy')?.address : reply.fields?.[3];
    if (!topic) return reply.problem || 'Your topic was removed meanwhile. Close this, and set it up again.';
    const href = `${server.replace(/^https?/, 'ntfy')}/${topic}${server.startsWith('http:') ? '?secure=false' : ''}`;
    return [
      el('p', {}, 'In the app, tap + and enter this topic and server. On Android, you can also ', el('a', { href }, 'open it in the app'), '.'),
      copyBox('Topic', topic),
      copyBox('Server', server),
      el('p', { className: 'hint' }, 'Keep the topic secret. Whoever knows it can read and acknowledge your pages.'),
    ];
  }));
}

/** @param {Talk} talk @returns {HTMLFormElement} */
function keyForm(talk) {
  const key = textField('User key', { required: true, autocapitalize: 'none', spellcheck: false }, 'The app shows it in its settings.');
  return passwordForm('Save key', [key.row], async (password) => {
    const typed = key.input.value.trim();
    if (!/^[A-Za-z0-9]{30}$/.test(typed)) return 'A user key has 30 letters and digits.';
    return (await askWithPassword(talk, password, 'pushover', typed)).problem || [savedKey(talk)];
  });
}

/** @param {Talk} talk */
function savedKey(talk) {
  const change = button('Change key');
  const saved = el('p', {}, 'Your key is saved. ', change);
  change.onclick = () => {
    const form = keyForm(talk);
    saved.replaceWith(form);
    form.querySelector('input')?.focus();
  };
  return saved;
}

/** @param {Talk} talk @param {string} method */
function testStep(talk, method) {
  const send = el('button', { className: 'main' }, 'Send a test page');
  const [progress, error] = [el('p', { role: 'status' }), el('p', { className: 'error', role: 'alert' })];
  const form = el('form', {}, send, progress, error);
  let tests = 0;

  /** @param {number} test @param {string} [before] when the method was last tested */
  async function awaitAcknowledgement(test, before) {
    while (form.isConnected && test === tests) {
      const tested = (await listContacts(talk)).contacts.get(method)?.tested;
      if (tested && tested !== before && test === tests) {
        progress.className = 'tested';
        return put(progress, 'Acknowledged. This method is tested.');
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL));
    }
  }

  onSubmit(form, send, error, async () => {
    if (method === 'push' && !talk.push.isSubscribed) return 'Turn on notifications in this browser first.';
    tests++;
    progress.className = '';
    put(progress, 'Sending…');
    progress.scrollIntoView({ block: 'center' });
    const before = await listContacts(talk);
    const problem = before.problem || (await sendTestPage(talk, method));
    put(progress, problem ? '' : 'Sent. Waiting for you to tap Acknowledge…');
    if (!problem) awaitAcknowledgement(tests, before.contacts.get(method)?.tested);
    return problem;
  });
  const preparation = method === 'push' ? '' : 'Silence your phone first, as you would at night. ';
  return step('Test it', el('p', {}, `${preparation}A test page is sent once, and only to you.`), form);
}

/** @param {Talk} talk @param {string} method @param {string} server @param {boolean} exists whether the account has such a phone */
export function showSteps(talk, method, server, exists) {
  const steps = method === 'push' ? [
    step('Turn on notifications', el('p', {}, 'Click your name below the list of chats. On an iPhone, first add this page to the Home Screen.')),
  ] : [
    step('Install the app', el('p', {}, ADVICE[method].app)),
    method === 'ntfy' ? topicStep(talk, server, exists) : step('Enter your user key', exists ? savedKey(talk) : keyForm(talk)),
    step('Get past silent mode', el('ul', {}, ...ADVICE[method].settings.map((text) => el('li', {}, text)))),
  ];
  const done = el('div', { className: 'buttons' }, button('Done', { onclick: () => dialog.close() }));
  const dialog = showDialog('wide phone-steps', METHOD_NAMES[method], el('ol', {}, ...steps, testStep(talk, method)), done);
  return dialog;
}
