// @ts-check
// The dialog that lists the account's devices, and signs one out.

import { inside } from '../../connection/wire.js';
import { confirmLoss, showDialog } from '../../widgets/dialogs.js';
import { button, el, put, sync } from '../../widgets/dom.js';
import { showRequestForm, textField } from '../../widgets/forms.js';
import { bindPassword } from '../phones/contacts.js';
import { CALENDAR, LAST_WAY_WARNING, describeUse, labelFor, listDevices, nameOf } from '../../store/devices.js';
import { askForTicket } from './new-ticket.js';
import { query } from '../../store/requests.js';

/** @import { Needs } from './index.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** @typedef {import('../../store/devices.js').Device} Device */

const NOT_LISTED = 'IRC clients that log in with your password are not listed. If a lost device has your password, change it.';

/**
 * An app for pages needs no login, so it outlasts the sign-out.
 * @param {Needs} needs @param {string} password @param {() => unknown} reload
 */
async function askAboutPhones(needs, password, reload) {
  const dialog = await needs.phones.askAboutLostDevice(bindPassword(needs, password), {
    onDone: () => needs.showNotice('Your phones are confirmed.'),
    onProblem: () =>
      needs.showNotice('If the device has ntfy or Pushover, it still gets your pages. Remove that phone under “Show devices”.'),
  });
  dialog?.addEventListener('close', reload);
}

/** @param {Needs} needs @param {Device} device @param {() => Promise<Device[] | undefined>} reload @param {boolean} hasCalendar */
function askToRemove(needs, device, reload, hasCalendar) {
  const action = device.isPhone ? 'Remove' : 'Sign out';
  const effect = device.isPhone
    ? 'This phone will get no more pages.'
    : 'It is disconnected at once, and gets no more messages or browser notifications. A monitor or bot that uses this login stops working.';
  const parts = [el('p', {}, effect)];
  if (device.isLast) parts.push(el('p', { className: 'caution' }, LAST_WAY_WARNING));
  const endsCalendar = el('input', { type: 'checkbox' });
  if (hasCalendar && !device.isPhone)
    parts.push(el('p', {}, el('label', { className: 'check' }, endsCalendar, ' Also end my calendar link, which a lost device may have')));
  const password = needs.passwords.makeField(['devices']);
  showRequestForm(
    `${action} ${inside(nameOf(device))}?`,
    device.isLast ? `${action} anyway` : action,
    [...parts, password.row],
    async () => {
      const { problem } = await needs.passwords.request(password.read(), [
        'device',
        'remove',
        device.id,
        ...(device.isLast ? ['anyway'] : []),
      ]);
      // The device goes first, or it could create another link.
      const ended = endsCalendar.checked && !problem ? await query(needs.session, ['device', 'remove', CALENDAR]) : undefined;
      // An attempt whose answer was lost may have removed it.
      const left = await reload();
      const isGone = !problem || Boolean(left?.every(({ id }) => id !== device.id));
      if (isGone && !device.isPhone) askAboutPhones(needs, password.read(), reload);
      if (ended?.isForNow) return 'The device is signed out, but your calendar link may still work. Remove it in the list.';
      return isGone ? '' : problem;
    },
  );
}

/** @param {Needs} needs @param {Device} device @param {() => Promise<unknown>} reload */
function askForLabel(needs, device, reload) {
  const { row, input } = textField('Name', { value: device.label, required: true, dir: 'auto' });
  showRequestForm('Rename this device', 'Save', [row], async () => {
    const { problem } = await query(needs.session, ['device', 'label', input.value]);
    await reload();
    return problem;
  });
  input.select();
}

/** @param {Needs} needs */
export async function openDevices(needs) {
  const list = el('ul', { className: 'methods', ariaLabel: 'Devices' });
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');

  let hasCalendar = false;

  async function removeCalendar() {
    if (!(await confirmLoss('Remove the calendar link?', 'Remove', 'Calendars that use it stop updating.'))) return;
    const { problem } = await query(needs.session, ['device', 'remove', CALENDAR]);
    if (problem) put(status, problem);
    else load();
  }

  function confirmPhones() {
    dialog.close();
    needs.phones.openGuide();
  }

  /** Resolves with the devices, unless they cannot be listed. */
  async function load() {
    const { devices, problem } = await listDevices(needs.session);
    put(status, problem || (needs.passwords.isLinked() ? '' : NOT_LISTED));
    if (problem) return undefined;
    hasCalendar = devices.some(({ id }) => id === CALENDAR);
    sync(
      list,
      devices.map((device) => ({ key: device.id, device })),
      () => el('li', {}, el('div', { className: 'method' })),
      (item, { device }) => drawRow(item, device),
    );
    return devices;
  }

  /** @param {Row} item @param {Device} device */
  function drawRow(item, device) {
    const name = nameOf(device);
    const label = device.isOwn ? 'Rename' : device.isPhone || device.id === CALENDAR ? 'Remove' : 'Sign out';
    const onclick =
      device.id === CALENDAR ? removeCalendar : () => (device.isOwn ? askForLabel : askToRemove)(needs, device, load, hasCalendar);
    const facts = [describeUse(device, Date.now()), device.getsPages && 'gets pages'].filter(Boolean).join(' · ');
    item.firstChild.replaceChildren(
      el('div', {}, el('b', { dir: 'auto' }, name), el('small', {}, facts)),
      device.isUnconfirmed ? button('Confirm', { ariaLabel: `Confirm ${name}`, onclick: confirmPhones }) : '',
      button(label, { ariaLabel: `${label} ${name}`, onclick }),
    );
  }

  const add = button('Add a terminal or IRC client', { hidden: !needs.site.provider, onclick: () => askForTicket(needs, load) });
  const dialog = showDialog('wide devices', 'Your devices', list, status, add);
  // A ticket can be older than labels.
  if ((await load())?.some(({ isOwn, label }) => isOwn && !label)) {
    await query(needs.session, ['device', 'label', labelFor(navigator.userAgent)]);
    await load();
  }
}
