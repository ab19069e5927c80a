// @ts-check
// The buttons of the company login, and what follows a return from its provider. `link-page.js` handles the return for a link.

import { inside } from '../../connection/wire.js';
import { $, put } from '../../widgets/dom.js';
import { askWhoIsThere, offerAnotherAccount } from './company-account.js';
import { askCompany } from './company-flow.js';
import { goToProvider } from './provider.js';
import { storePass } from './pass.js';

/** @import { Needs } from './index.js' */

/** @typedef {import('./company-flow.js').Callback} Callback */
/** @typedef {import('./company-flow.js').Purpose} Purpose */

/** @param {Needs} needs @param {Callback} [callback] */
export function setUpCompanyLogin(needs, callback) {
  let waiting = callback?.purpose?.kind === 'redeem' ? undefined : callback;
  const tell = (/** @type {string} */ text) => (needs.login.me ? needs.showNotice(text) : put($('why'), text));

  /** @param {Callback} returned */
  async function finish({ purpose, grant, problem, isUnasked }) {
    if (!purpose || problem) return tell(problem);
    if ((purpose.account ?? '') !== needs.login.me) return tell('The account in this browser has changed meanwhile. Start again.');
    if (purpose.kind === 'link') return tell(`${await needs.openDialog('link', purpose, grant)}`);
    $('company').disabled = true;
    const reply = await askCompany(async () => (await needs.site.exchange([['company', 'login', ...grant]]))[0]);
    $('company').disabled = false;
    const isWrongAccount = reply.code === 'NO_SUCH_USER';
    if (isWrongAccount && needs.login.me) return offerAnotherAccount(needs, purpose, reply.problem);
    $('otheraccount').hidden = !isWrongAccount;
    if (!reply.fields) return tell(reply.problem);
    const [, , , name, pass] = reply.fields;
    const signIn = () => needs.signIn('login', name, pass);
    if (!purpose.dialog) return isUnasked ? askWhoIsThere(needs, name, signIn) : signIn();
    if (name !== needs.login.me)
      return offerAnotherAccount(
        needs,
        purpose,
        `That company account is linked to ${inside(name)}, and you are signed in as ${inside(needs.login.me)}.`,
      );
    storePass(needs.tab, pass);
    const [dialog, ...args] = purpose.dialog;
    needs.openDialog(dialog, ...args);
  }

  $('company').onclick = async () => tell(await goToProvider(needs, { kind: 'login' }));
  $('otheraccount').onclick = async () => tell(await goToProvider(needs, { kind: 'login' }, true));

  needs.site.learnWaysIn();

  function update() {
    // A stored login comes first, because the dialogs need its rooms.
    if (!waiting || (needs.login.account && !needs.getStore()?.chats.isListed)) return;
    finish(waiting);
    waiting = undefined;
  }

  function draw() {
    const { provider } = needs.site;
    $('company').hidden = !provider;
    put($('company'), provider ? `Sign in with ${provider}` : '');
    $('in').classList.toggle('main', !provider);
  }

  return { update, draw };
}
