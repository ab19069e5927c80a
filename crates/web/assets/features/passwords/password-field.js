// @ts-check
// The part of a form that proves who is at this device: a field for the password or, for a linked account, a way to get a pass.

import { button, el, put } from '../../widgets/dom.js';
import { textField } from '../../widgets/forms.js';
import { goToProvider, providerName } from '../login/provider.js';
import { isLinked } from './with-password.js';
import { currentPass } from '../login/pass.js';

/** @import { Needs } from './index.js' */

/** @typedef {import('../login/company-flow.js').Reopening} Reopening */

/**
 * @param {Needs} needs
 * @param {Reopening | (() => Reopening)} dialog is opened again after a visit to the provider. A function can add what was entered.
 */
export function passwordField(needs, dialog, hint = '') {
  if (!isLinked(needs)) {
    const { row, input } = textField('Your password', { type: 'password', autocomplete: 'current-password' }, hint);
    return { row, read: () => input.value, clear: () => (input.value = '') };
  }
  const status = el('small', { role: 'status' }, 'Do this first. It lasts for ten minutes.');
  async function onclick() {
    put(status, await goToProvider(needs, { kind: 'confirm', account: needs.me, dialog: Array.isArray(dialog) ? dialog : dialog() }));
  }
  const row = el(
    'div',
    { className: 'field needs-pass', hidden: Boolean(currentPass(needs.tab)) },
    button(`Confirm with ${providerName(needs.site)}`, { onclick }),
    status,
  );
  return { row, read: () => currentPass(needs.tab), clear() {} };
}
