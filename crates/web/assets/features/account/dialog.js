// @ts-check
// The account's dialog: notifications, typing notices, the password, and *Sign out*.

import { askForNewPassword } from './change-password.js';
import { canNotify, needsInstalling } from '../notifications/browser-push.js';
import { drawChatLabel } from '../../widgets/chat-label.js';
import { confirmLoss } from '../../widgets/dialogs.js';
import { $, put } from '../../widgets/dom.js';

/** @import { Needs } from './index.js' */

/** Returns the function that draws it. @param {Needs} needs */
export function setUpAccountDialog(needs) {
  const { changed, showNotice, signal, signOut } = needs;
  const { push } = needs.notifications;
  const account = $('account');

  $('me').onclick = () => {
    if (!push.isTesting) push.testResult = '';
    account.showModal();
    drawAccount();
  };
  $('newpassword').onclick = () => {
    account.close();
    askForNewPassword(needs);
  };
  let mayAskToNotify = false;
  /** The page waits for another process meanwhile, so this is not done at each draw. */
  function readPermission() {
    mayAskToNotify = isSecureContext && window.Notification?.permission === 'default';
    changed();
  }
  readPermission();
  addEventListener('focus', readPermission, { signal });
  navigator.permissions?.query({ name: 'notifications' }).then(
    (status) => status.addEventListener('change', readPermission, { signal }),
    () => {},
  );
  /** The button outside the dialog was clicked, so a failure is told outside, too. */
  let isAwaited = false;
  $('notify').onclick = $('alert').onclick = async () => {
    const isOn = canNotify(needs.keep);
    if (!isOn) await Notification.requestPermission();
    readPermission();
    push.turn(!isOn);
    isAwaited = !account.open;
    changed();
    drawAccount();
  };
  $('setupphone').onclick = () => {
    $('account').close();
    needs.phones.openGuide();
  };

  $('showtyping').onclick = () => {
    needs.typing.toggle();
    changed();
  };
  $('testpush').onclick = () => push.sendTest();
  $('out').onclick = async () => {
    account.close();
    const isSure =
      !(needs.outbox.actions.length + needs.attachments.countAttached()) ||
      (await confirmLoss('Sign out?', 'Sign out', 'Some messages were not sent yet. They will be lost.'));
    if (isSure) signOut();
  };

  function drawAccount() {
    const isThere = 'Notification' in window && isSecureContext;
    drawChatLabel($('accountname'), needs, needs.me);
    $('showtyping').ariaPressed = `${needs.typing.isOn}`;
    $('notify').disabled = !isThere;
    $('notify').ariaPressed = `${canNotify(needs.keep)}`;
    $('testpush').hidden = !canNotify(needs.keep);
    $('testpush').disabled = !push.isSubscribed;
    put($('tested'), push.testResult);
    const isDenied = isThere && Notification.permission === 'denied';
    const mustInstall = isSecureContext && needsInstalling();
    let why = isDenied ? 'Notifications are blocked. You can allow them in the settings of the browser.' : push.problem;
    if (!isThere) why = 'Browsers allow notifications only on pages with HTTPS.';
    $('install').hidden = !mustInstall;
    put($('nonotes'), mustInstall ? 'Share, Add to Home Screen, and open it there.' : why);
  }

  return function draw() {
    $('alert').hidden = !mayAskToNotify;
    if (account.open) drawAccount();
    if (isAwaited && push.problem) {
      isAwaited = false;
      showNotice(push.problem);
    }
  };
}
