// @ts-check
// The dialog that lists the account's devices, and signs one out.

import { passwordField } from '../login/password-field.js';
import { inside } from '../../connection/wire.js';
import { isLinked, requestWithPassword } from '../login/with-password.js';
import { query } from '../oncall/requests.js';
import { confirmLoss, showDialog } from '../../widgets/dialogs.js';
import { button, el, put, sync } from '../../widgets/dom.js';
import { showRequestForm, textField } from '../../widgets/forms.js';
import { bindPassword } from '../phones/contacts.js';
import { openPhoneGuide } from '../phones/guide.js';
import { askAboutLostDevice } from '../phones/lost-device.js';
import { CALENDAR, LAST_WAY_WARNING, describeUse, labelFor, listDevices, nameOf } from './devices.js';
import { askForTicket } from './new-ticket.js';

/** @typedef {import('./devices.js').Device} Device */

const NOT_LISTED = 'IRC clients that log in with your password are not listed. If a lost device has your password, change it.';

/** An app for pages needs no login, so it outlasts the sign-out. @param {Talk} talk @param {string} password @param {() => unknown} reload */
async function askAboutPhones(talk, password, reload) {
  const dialog = await askAboutLostDevice(talk, bindPassword(talk, password), {
    onDone: () => talk.showNotice('Your phones are confirmed.'),
    onProblem: () => talk.fail('If the device has ntfy or Pushover, it still gets your pages. Remove that phone under “Show devices”.'),
  });
  dialog?.addEventListener('close', reload);
}

/** @param {Talk} talk @param {Device} device @param {() => Promise<Device[] | undefined>} reload @param {boolean} hasCalendar */
function askToRemove(talk, device, reload, hasCalendar) {
  const action = device.isPhone ? 'Remove' : 'Sign out';
  const effect = device.isPhone
    ? 'This phone will get no more pages.'
    : 'It is disconnected at once, and gets no more messages or browser notifications. A monitor or bot that uses this login stops working.';
  const parts = [el('p', {}, effect)];
  if (device.isLast) parts.push(el('p', { className: 'caution' }, LAST_WAY_WARNING));
  const endsCalendar = el('input', { type: 'checkbox' });
  if (hasCalendar && !device.isPhone)
    parts.push(el('p', {}, el('label', { className: 'check' }, endsCalendar, ' Also end my calendar link, which a lost device may have')));
  const password = passwordField(talk, ['devices']);
  showRequestForm(
    `${action} ${inside(nameOf(device))}?`,
    device.isLast ? `${action} anyway` : action,
    [...parts, password.row],
    async () => {
      const { problem } = await requestWithPassword(talk, password.read(), [
        'device',
        'remove',
        device.id,
        ...(device.isLast ? ['anyway'] : []),
      ]);
      // The device goes first, or it could create another link.
      const ended = endsCalendar.checked && !problem ? await query(talk, ['device', 'remove', CALENDAR]) : undefined;
      // An attempt whose answer was lost may have removed it.
      const left = await reload();
      const isGone = !problem || Boolean(left?.every(({ id }) => id !== device.id));
      if (isGone && !device.isPhone) askAboutPhones(talk, password.read(), reload);
      if (ended?.isForNow) return 'The device is signed out, but your calendar link may still work. Remove it in the list.';
      return isGone ? '' : problem;
    },
  );
}

/** @param {Talk} talk @param {Device} device @param {() => Promise<unknown>} reload */
function askForLabel(talk, device, reload) {
  const { row, input } = textField('Name', { value: device.label, required: true, dir: 'auto' });
  showRequestForm('Rename this device', 'Save', [row], async () => {
    const { problem } = await query(talk, ['device', 'label', input.value]);
    await reload();
    return problem;
  });
  input.select();
}

/** @param {Talk} talk */
export async function openDevices(talk) {
  const list = el('ul', { className: 'methods', ariaLabel: 'Devices' });
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');

  let hasCalendar = false;

  async function removeCalendar() {
    if (!(await confirmLoss('Remove the calendar link?', 'Remove', 'Calendars that use it stop updating.'))) return;
    const { problem } = await query(talk, ['device', 'remove', CALENDAR]);
    if (problem) put(status, problem);
    else load();
  }

  function confirmPhones() {
    dialog.close();
    openPhoneGuide(talk);
  }

  /** Resolves with the devices, unless they cannot be listed. */
  async function load() {
    const { devices, problem } = await listDevices(talk);
    put(status, problem || (isLinked(talk) ? '' : NOT_LISTED));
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
      device.id === CALENDAR ? removeCalendar : () => (device.isOwn ? askForLabel : askToRemove)(talk, device, load, hasCalendar);
    const facts = [describeUse(device, Date.now()), device.getsPages && 'gets pages'].filter(Boolean).join(' · ');
    item.firstChild.replaceChildren(
      el('div', {}, el('b', { dir: 'auto' }, name), el('small', {}, facts)),
      device.isUnconfirmed ? button('Confirm', { ariaLabel: `Confirm ${name}`, onclick: confirmPhones }) : '',
      button(label, { ariaLabel: `${label} ${name}`, onclick }),
    );
  }

  const add = button('Add a terminal or IRC client', { hidden: !talk.shell.provider, onclick: () => askForTicket(talk, load) });
  const dialog = showDialog('wide devices', 'Your devices', list, status, add);
  // A ticket can be older than labels.
  if ((await load())?.some(({ isOwn, label }) => isOwn && !label)) {
    await query(talk, ['device', 'label', labelFor(navigator.userAgent)]);
    await load();
  }
}
