// @ts-check
// Creates a labelled ticket for a client that cannot use the company login.

import { showOnce } from '../admin/link-forms.js';
import { inside } from '../../connection/wire.js';
import { passwordField } from '../login/password-field.js';
import { PASSWORD_REFUSALS, exchangeWithPassword } from '../login/with-password.js';
import { asDisplayName, checkDisplayName } from '../../store/names.js';
import { explain } from '../../store/people/requests.js';
import { showRequestForm, textField } from '../../widgets/forms.js';

/** @param {Talk} talk @param {() => unknown} created */
export function askForTicket(talk, created, value = '') {
  const name = textField('Name of the device', { value, required: true, dir: 'auto' }, 'Such as “IRC on my laptop”.');
  const password = passwordField(talk, () => ['ticket', name.input.value]);
  showRequestForm('Add a terminal or IRC client', 'Create ticket', [name.row, password.row], async (dialog) => {
    const label = asDisplayName(name.input.value);
    if (!label || checkDisplayName(label)) return 'Type a short name for the device.';
    const [reply] = await exchangeWithPassword(talk, password.read(), [['ticket'], ['device', 'label', label]]);
    created();
    if (!reply.fields) return explain(reply, PASSWORD_REFUSALS);
    dialog.close();
    showOnce('Your ticket', `Log in as ${inside(talk.me)}, with this in place of a password.`, reply.fields[2], 'Ticket');
    return '';
  });
}
