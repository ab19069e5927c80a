// @ts-check
// The buttons of the company login, and what follows a return from its provider. `link-page.js` handles the return for a link.

import { askForInvitation, askForReset, askForWelcome } from '../admin/link-forms.js';
import { warnAboutOwnLinks } from '../admin/own-links.js';
import { inside } from '../../connection/wire.js';
import { openDevices } from '../devices/dialog.js';
import { askForTicket } from '../devices/new-ticket.js';
import { openAddIntegration } from '../integrations/dialog.js';
import { describeLabel } from '../../store/people/traits.js';
import { openPhoneGuide } from '../phones/guide.js';
import { askAboutLostDevice } from '../phones/lost-device.js';
import { $, all, el, put } from '../../widgets/dom.js';
import { showRequestForm } from '../../widgets/forms.js';
import { askWhoIsThere, confirmAccount, offerAnotherAccount } from './company-account.js';
import { askCompany } from './company-flow.js';
import { passwordField } from './password-field.js';
import { goToProvider, learnWaysIn, providerName } from './provider.js';
import {
  PASSWORD_REFUSALS,
  currentPass,
  exchangeWithPassword,
  isLinked,
  requestWithPass,
  requestWithPassword,
  storePass,
} from './with-password.js';

/** @typedef {import('./company-flow.js').Callback} Callback */
/** @typedef {import('./company-flow.js').Purpose} Purpose */

/** Returns the function that draws the buttons. @param {Talk} talk @param {Connection} connection @param {Acts} acts @param {Callback} [callback] */
export function setUpCompanyLogin(talk, connection, { changed, fail, showNotice, signOut }, callback) {
  /** @type {Record<string, (...args: any[]) => unknown>} */
  const dialogs = {
    devices: () => openDevices(talk),
    ticket: (label) => askForTicket(talk, changed, label),
    phones: () => openPhoneGuide(talk),
    integration: (room, kind, entered) => openAddIntegration(talk, room, kind, undefined, entered),
    invitation: (rooms, people, entered) => askForInvitation(talk, changed, rooms, people, entered),
    reset: (name) => askForReset(talk, name, changed),
    welcome: (names) => askForWelcome(talk, names, changed),
    signOut: askToSignOutEverywhere,
  };
  let waiting = callback?.purpose?.kind === 'redeem' ? undefined : callback;
  const tell = (/** @type {string} */ text) => (talk.me ? fail(text) : put($('why'), text));

  /** @param {Callback} returned */
  async function finish({ purpose, grant, problem, isUnasked }) {
    if (!purpose || problem) return tell(problem);
    if ((purpose.account ?? '') !== talk.me) return tell('The account in this browser has changed meanwhile. Start again.');
    if (purpose.kind === 'link') return tell(await askToLink(purpose, grant));
    $('company').disabled = true;
    const reply = await askCompany(async () => (await talk.shell.exchange([['company', 'login', ...grant]]))[0]);
    $('company').disabled = false;
    const isWrongAccount = reply.code === 'NO_SUCH_USER';
    if (isWrongAccount && talk.me) return offerAnotherAccount(talk, purpose, reply.problem);
    $('otheraccount').hidden = !isWrongAccount;
    if (!reply.fields) return tell(reply.problem);
    const [, , , name, pass] = reply.fields;
    const signIn = () => connection.signIn('login', name, pass);
    if (!purpose.dialog) return isUnasked ? askWhoIsThere(talk, name, signIn) : signIn();
    if (name !== talk.me)
      return offerAnotherAccount(
        talk,
        purpose,
        `That company account is linked to ${inside(name)}, and you are signed in as ${inside(talk.me)}.`,
      );
    storePass(talk, pass);
    const [dialog, ...args] = purpose.dialog;
    dialogs[dialog](...args);
  }

  /** The password is asked for only now, because it must not be stored. @param {Purpose} purpose @param {string[]} grant */
  function askToLink(purpose, grant) {
    const { me } = talk;
    const password = passwordField(talk, ['devices']);
    const note = `Whoever has that account can then sign in as ${inside(me)}, and your password stops working. Your devices, phones and calendar link stay.`;
    /** @param {string[]} confirmed @param {HTMLDialogElement} dialog */
    async function link(confirmed, dialog) {
      const send = async () => (await exchangeWithPassword(talk, password.read(), [['company', 'link', ...confirmed]]))[0];
      const { fields, problem } = await askCompany(send, PASSWORD_REFUSALS);
      if (!fields) return problem;
      dialog.close();
      storePass(talk, fields[4]);
      talk.traits.refresh([me]);
      // An account that had no password has lost its tickets.
      if (!password.read()) connection.signIn('login', me, fields[4]);
      showNotice(`You now sign in with ${providerName(talk)}.`);
      return '';
    }
    const title = `Link ${inside(me)} to ${providerName(talk)}`;
    return confirmAccount(talk, purpose, grant, { title, action: 'Link account', parts: [el('p', {}, note), password.row], link });
  }

  function askToSignOutEverywhere() {
    const password = passwordField(talk, ['signOut']);
    const note = `All your devices, this one too, get no notifications until you sign in on them again. A phone with ntfy or Pushover still rings, but gets no texts until you confirm it. If a device was stolen, first end its session at ${providerName(talk)}.`;
    showRequestForm('Sign out everywhere?', 'Sign out everywhere', [el('p', {}, note), warnAboutOwnLinks(talk), password.row], async () => {
      const { me } = talk;
      const pass = password.read();
      const { problem } = await requestWithPassword(talk, pass, ['company', 'signout']);
      if (problem) return problem;
      signOut();
      // The pass outlasts the sign-out. The page forgets it with the dialog.
      askAboutLostDevice(talk, (...args) => requestWithPass(talk, me, pass, ['contact', ...args]), {
        onDone: () => tell('Your phones are confirmed.'),
        onProblem: () => tell('If you have a phone with ntfy or Pushover, sign in and confirm it under “Show devices”.'),
      });
      return '';
    });
  }

  $('company').onclick = async () => tell(await goToProvider(talk, { kind: 'login' }));
  $('otheraccount').onclick = async () => tell(await goToProvider(talk, { kind: 'login' }, true));
  $('linkcompany').onclick = async () => {
    $('account').close();
    if (isLinked(talk)) askToSignOutEverywhere();
    else tell(await goToProvider(talk, { kind: 'link', account: talk.me }));
  };
  learnWaysIn(talk);

  return function draw() {
    const { provider } = talk.shell;
    const linked = Boolean(talk.me) && isLinked(talk);
    $('company').hidden = !provider;
    if (talk.me) $('otheraccount').hidden = true;
    put($('company'), provider ? `Sign in with ${provider}` : '');
    $('in').classList.toggle('main', !provider);
    const label = linked && talk.traits.labelOf(talk.me);
    $('companyrow').hidden = !label;
    put($('companyname'), label ? describeLabel(label) : '');
    $('newpassword').hidden = linked;
    $('linkcompany').hidden = !provider;
    put($('linkcompany'), provider && talk.me ? (linked ? 'Sign out everywhere' : `Link ${talk.me} to ${provider}`) : '');
    if (linked) for (const row of all('.needs-pass')) row.hidden = Boolean(currentPass(talk));
    // A stored login comes first, because the dialogs need its rooms.
    if (waiting && (!talk.login.account || talk.chats.isListed)) {
      finish(waiting);
      waiting = undefined;
    }
  };
}
