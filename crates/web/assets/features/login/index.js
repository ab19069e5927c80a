// @ts-check
// Signing in and out, and all else that the page shows without an account. Unlike the other features, it lasts as long as the page.

import { $ } from '../../widgets/dom.js';
import { tidyFiles } from '../attachments/uploads.js';
import { clearWorker } from '../notifications/browser-push.js';
import { setUpCompanyLogin } from './company.js';
import { setUpLinkPage } from './link-page.js';
import { takeCallback } from './provider.js';
import { setUpResumption } from './resumption.js';
import { followSignInLinks } from './sign-in-link.js';
import { setUpSignIn } from './sign-in.js';
import { setUpAway } from './sign-out-elsewhere.js';
import { followStoredLogin } from './tabs.js';
import { hasChanged } from '../../store/inputs.js';
import { deleteEndedCopy } from './ended-copy.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Site } from '../../connection/site.js' */
/** @import { Connection } from '../../connection/socket.js' */
/** @import { Login } from './login.js' */
/** @import { Keep } from '../../store/keep.js' */
/** @import { Store } from '../../store/store.js' */

/**
 * @typedef {object} LoginPage
 * @property {Login} login
 * @property {Connection} connection
 * @property {Keep} keep
 * @property {Keep} tab
 * @property {Site} site
 * @property {() => void} changed
 * @property {(text: string) => void} showNotice
 * @property {() => Session} getSession
 * @property {() => Pick<Store, 'chats' | 'profile' | 'session'> | undefined} getStore that of the account that is signed in
 * @property {(name: string, ...args: unknown[]) => unknown} openDialog opens one of the features' `dialogs`
 */
/** @typedef {LoginPage & { signIn(op: string, name: string, secret: string): void, signOut(): void }} Needs */

/** Call it before anything else reads the page's address, which may have a secret. @param {LoginPage} page */
export function setUpLogin(page) {
  const { connection, keep, login } = page;
  const needs = { ...page, signIn, signOut };
  followSignInLinks(needs);
  const callback = takeCallback(page.site);
  const linkPage = setUpLinkPage(needs, callback);
  const away = setUpAway(needs, connection.link, page.changed);
  const company = setUpCompanyLogin(needs, callback);
  const followLoss = setUpResumption(needs);
  const drawForm = setUpSignIn(needs);

  /** Logs in or signs up on a new connection. @type {Needs['signIn']} */
  function signIn(op, name, secret) {
    connection.restart();
    login.sign(op, name, secret);
  }

  function signOut() {
    login.signOut();
    away.signOut();
    clearWorker(true);
  }

  return {
    signIn,
    signOut,
    /** @type {(old: string, fresh: string) => Promise<string>} */
    setPassword: (old, fresh) => new Promise((resolve) => login.setPassword(old, fresh, resolve)),
    resume: () => followStoredLogin(needs),
    learnAddresses: away.learn,
    isLinkShown: linkPage.isShown,
    update() {
      company.update();
      linkPage.update();
      followLoss();
      // Files wait only as long as their actions do.
      if (hasChanged(page, login.me || keep.names()) && !login.me) tidyFiles(keep);
    },
    /** @param {boolean} isFormShown */
    draw(isFormShown) {
      company.draw();
      linkPage.draw();
      if (isFormShown) drawForm();
      away.draw();
    },
    /** Shows why the login has ended. After *Sign out*, there is no reason, and nothing stays in the form. @param {string} why */
    showEnd(why) {
      deleteEndedCopy(keep);
      $('why').textContent = why;
      $('name').value = why && ($('name').value || keep.get('name', ''));
      $('password').value = why && $('password').value;
      $('sign').removeAttribute('class');
      $('stop').hidden = $('otheraccount').hidden = true;
    },
  };
}
