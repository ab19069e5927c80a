// @ts-check
// Creates a labelled ticket for a client that cannot use the company login.

import { inside } from '../../connection/wire.js';
import { PASSWORD_REFUSALS } from '../passwords/with-password.js';
import { asDisplayName, checkDisplayName } from '../../store/names.js';
import { explain } from '../../store/requests.js';
import { showRequestForm, textField } from '../../widgets/forms.js';
import { showOnce } from '../../widgets/secrets.js';

/** @import { Needs } from './index.js' */

/** @param {Needs} needs @param {() => unknown} created */
export function askForTicket(needs, created, value = '') {
  const name = textField('Name of the device', { value, required: true, dir: 'auto' }, 'Such as “IRC on my laptop”.');
  const password = needs.passwords.makeField(() => ['ticket', name.input.value]);
  showRequestForm('Add a terminal or IRC client', 'Create ticket', [name.row, password.row], async (dialog) => {
    const label = asDisplayName(name.input.value);
    if (!label || checkDisplayName(label)) return 'Type a short name for the device.';
    const [reply] = await needs.passwords.exchange(password.read(), [['ticket'], ['device', 'label', label]]);
    created();
    if (!reply.fields) return explain(reply, PASSWORD_REFUSALS);
    dialog.close();
    showOnce('Your ticket', `Log in as ${inside(needs.me)}, with this in place of a password.`, reply.fields[2], 'Ticket');
    return '';
  });
}
