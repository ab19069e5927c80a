// @ts-check
// The form for signing in and signing up.

import { isExposed } from '../connection/exposure.js';
import { asName, isPassword, sentence } from '../connection/wire.js';
import { isTicket } from '../features/login/ending.js';
import { checkNewPassword } from '../features/login/new-password.js';
import { $, put } from '../widgets/dom.js';

/** Returns the function that draws the form. @param {Talk} talk @param {Connection} connection @param {Acts} acts */
export function setUpSignIn(talk, connection, acts) {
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
    else if (!isPassword(password) || (isTicket(password) && !talk.shell.provider)) why = 'This password is not allowed.';
    $('why').textContent = why;
    if (why) return $(isBadName ? 'name' : 'password').focus();
    connection.signIn(op, name, password);
  }

  $('exposed').hidden = !isExposed(location);
  $('sign').onsubmit = (event) => {
    event.preventDefault();
    sign('login');
  };
  $('up').onclick = () => sign('create');
  $('stop').onclick = acts.signOut;

  return function draw() {
    const isBusy = Boolean(talk.login.account);
    $('up').hidden = Boolean(talk.shell.isSignUpClosed);
    if ($('up').hidden) put($('newhere'), 'New here? Ask an admin of your team for a link.');
    $('in').disabled = $('up').disabled = isBusy;
    // With a ticket there is nothing to type.
    $('sign').classList.toggle('returning', isBusy && isTicket(talk.login.account?.secret));
    if (!isBusy) return;
    const isAlone = connection.isUnreachable || !talk.hasQuorum;
    $('stop').hidden = !isAlone;
    const why = talk.hasQuorum ? 'No server answers. Trying again…' : 'Most servers do not answer. Trying again…';
    put($('why'), isAlone ? why : '');
  };
}
