// @ts-check
// The dialog that changes the password.

import { isPassword } from '../../connection/wire.js';
import { el } from '../../widgets/dom.js';
import { showRequestForm, textField } from '../../widgets/forms.js';
import { warnAboutOwnLinks } from '../admin/own-links.js';
import { bindPassword } from '../phones/contacts.js';
import { PASSWORD_HINT, checkNewPassword } from '../login/new-password.js';

/** @import { Needs } from './index.js' */

const NOTE =
  'This signs out your other devices. They get no notifications until you sign in on them again. A phone with ntfy or Pushover still rings, but gets no texts until you confirm it.';
const CHANGED = 'Your password was changed. Other devices have to sign in again.';

/** @param {Needs} needs */
export function askForNewPassword(needs) {
  const old = textField('Old password', { type: 'password', autocomplete: 'current-password' });
  const fresh = textField('New password', { type: 'password', autocomplete: 'new-password' }, PASSWORD_HINT);
  const parts = [el('p', { className: 'hint' }, NOTE), warnAboutOwnLinks(needs), old.row, fresh.row];
  showRequestForm('Change password', 'Change', parts, async (dialog) => {
    const password = fresh.input.value;
    const flaw = isPassword(old.input.value) ? checkNewPassword(password) : 'The old password is wrong.';
    if (flaw) return flaw;
    if (!needs.session.isServed) return 'The password cannot be changed while the servers are out of reach.';
    const problem = await needs.setPassword(old.input.value, password);
    if (problem && !dialog.open) needs.showNotice(problem);
    if (problem) return problem;
    dialog.close();
    needs.showNotice(CHANGED);
    needs.phones.askAboutLostDevice(bindPassword(needs, password), {
      onDone: () => needs.showNotice('Your phones are confirmed.'),
      onProblem: () => needs.showNotice(`${CHANGED} If you have a phone with ntfy or Pushover, confirm it under “Show devices”.`),
    });
    return '';
  });
}
