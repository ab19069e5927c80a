// @ts-check
// The company login of an account that is signed in: linking it, and signing out everywhere.

import { inside } from '../../connection/wire.js';
import { warnAboutOwnLinks } from '../admin/own-links.js';
import { confirmAccount } from '../login/company-account.js';
import { askCompany } from '../login/company-flow.js';
import { storePass } from '../login/pass.js';
import { goToProvider, providerName } from '../login/provider.js';
import { PASSWORD_REFUSALS, requestWithPass } from '../passwords/with-password.js';
import { describeLabel } from '../../store/people/traits.js';
import { $, el, put } from '../../widgets/dom.js';
import { showRequestForm } from '../../widgets/forms.js';

/** @import { Needs } from './index.js' */

/** @typedef {import('../login/company-flow.js').Purpose} Purpose */

/** @param {Needs} needs */
export function setUpCompanyAccount(needs) {
  const { me, passwords, showNotice, site, traits } = needs;
  /** After the sign-out, only the sign-in form is left. */
  const tell = (/** @type {string} */ text) => put($('why'), text);

  /** The password is asked for only now, because it must not be stored. @param {Purpose} purpose @param {string[]} grant */
  function askToLink(purpose, grant) {
    const password = needs.passwords.makeField(['devices']);
    const note = `Whoever has that account can then sign in as ${inside(me)}, and your password stops working. Your devices, phones and calendar link stay.`;
    /** @param {string[]} confirmed @param {HTMLDialogElement} dialog */
    async function link(confirmed, dialog) {
      const send = async () => (await needs.passwords.exchange(password.read(), [['company', 'link', ...confirmed]]))[0];
      const { fields, problem } = await askCompany(send, PASSWORD_REFUSALS);
      if (!fields) return problem;
      dialog.close();
      storePass(needs.tab, fields[4]);
      needs.traits.refresh([me]);
      // An account that had no password has lost its tickets.
      if (!password.read()) needs.signIn('login', me, fields[4]);
      showNotice(`You now sign in with ${providerName(site)}.`);
      return '';
    }
    const title = `Link ${inside(me)} to ${providerName(site)}`;
    return confirmAccount(needs, purpose, grant, { title, action: 'Link account', parts: [el('p', {}, note), password.row], link });
  }

  function askToSignOutEverywhere() {
    const password = needs.passwords.makeField(['signOut']);
    const note = `All your devices, this one too, get no notifications until you sign in on them again. A phone with ntfy or Pushover still rings, but gets no texts until you confirm it. If a device was stolen, first end its session at ${providerName(site)}.`;
    showRequestForm(
      'Sign out everywhere?',
      'Sign out everywhere',
      [el('p', {}, note), warnAboutOwnLinks(needs), password.row],
      async () => {
        const pass = password.read();
        const { problem } = await needs.passwords.request(pass, ['company', 'signout']);
        if (problem) return problem;
        needs.signOut();
        // The pass outlasts the sign-out. The page forgets it with the dialog.
        needs.phones.askAboutLostDevice((...args) => requestWithPass(site, me, pass, ['contact', ...args]), {
          onDone: () => tell('Your phones are confirmed.'),
          onProblem: () => tell('If you have a phone with ntfy or Pushover, sign in and confirm it under “Show devices”.'),
        });
        return '';
      },
    );
  }

  function mount() {
    $('linkcompany').onclick = async () => {
      $('account').close();
      if (passwords.isLinked()) askToSignOutEverywhere();
      else showNotice(await goToProvider(needs, { kind: 'link', account: me }));
    };
  }

  function draw() {
    const isLinked = passwords.isLinked();
    const label = isLinked && traits.labelOf(me);
    $('companyrow').hidden = !label;
    put($('companyname'), label ? describeLabel(label) : '');
    $('newpassword').hidden = isLinked;
    $('linkcompany').hidden = !site.provider;
    put($('linkcompany'), site.provider ? (isLinked ? 'Sign out everywhere' : `Link ${me} to ${site.provider}`) : '');
  }

  return { askToLink, askToSignOutEverywhere, mount, draw };
}
