// @ts-check
// The form for signing in and signing up.

import { isExposed } from '../../connection/exposure.js';
import { asName, isPassword, sentence } from '../../connection/wire.js';
import { isTicket } from './ending.js';
import { checkNewPassword } from './new-password.js';
import { $, put } from '../../widgets/dom.js';

/** @import { Needs } from './index.js' */

/** Returns the function that draws the form. @param {Needs} needs */
export function setUpSignIn(needs) {
  /** @param {string} op */
  function sign(op) {
    const name = asName($('name').value);
    const password = $('password').value;
    const isNew = op === 'create';
    let why = '';
    const isBadName = !name || name.startsWith('#');
    if (isBadName) why = $('name').value.trim() ? sentence('BAD_NAME') : 'Type your name first.';
    else if (isNew && !password) why = 'Choose a password, too.';
    else if (isNew) why = checkNewPassword(password);
    else if (!isPassword(password) || (isTicket(password) && !needs.site.provider)) why = 'This password is not allowed.';
    $('why').textContent = why;
    if (why) return $(isBadName ? 'name' : 'password').focus();
    needs.signIn(op, name, password);
  }

  $('exposed').hidden = !isExposed(location);
  $('sign').onsubmit = (event) => {
    event.preventDefault();
    sign('login');
  };
  $('up').onclick = () => sign('create');
  $('stop').onclick = needs.signOut;

  return function draw() {
    const isBusy = Boolean(needs.login.account);
    $('up').hidden = Boolean(needs.site.isSignUpClosed);
    if ($('up').hidden) put($('newhere'), 'New here? Ask an admin of your team for a link.');
    $('in').disabled = $('up').disabled = isBusy;
    // With a ticket there is nothing to type.
    $('sign').classList.toggle('returning', isBusy && isTicket(needs.login.account?.secret));
    if (!isBusy) return;
    const isAlone = needs.connection.isUnreachable || !needs.getSession().hasQuorum;
    $('stop').hidden = !isAlone;
    const why = needs.getSession().hasQuorum ? 'No server answers. Trying again…' : 'Most servers do not answer. Trying again…';
    put($('why'), isAlone ? why : '');
  };
}
