// @ts-check
// The dialogs that create links, and the one that shows them.

import { fetchCommonAddress } from '../../connection/addresses.js';
import { inside } from '../../connection/wire.js';
import { addressOfLink } from '../login/redemption.js';
import { drawChatLabel } from '../../widgets/chat-label.js';
import { counting, el } from '../../widgets/dom.js';
import { labelControl, showRequestForm, textField } from '../../widgets/forms.js';
import { createLink, createWelcomeLinks } from './links.js';
import { showOnce } from '../../widgets/secrets.js';

/** @import { Needs } from './index.js' */

const LIFETIMES = [
  ['1h', '1 hour'],
  ['1d', '1 day'],
  ['7d', '7 days'],
  ['30d', '30 days'],
];
const USES_MAX = 1000;
const ROOMS_MAX = 20;

const PASSWORD_HINT = 'Creating a link needs your password.';

/**
 * Offers the rooms that the admin can see.
 * @param {Needs} needs @param {string[]} chosen @param {string[]} [offered] if the form was open before
 */
function roomsField(needs, chosen, offered) {
  const names =
    offered ?? [...new Set([...needs.directory.rooms.keys(), ...needs.chats.listed])].filter((name) => name.startsWith('#')).sort();
  const boxes = names.map((name) =>
    el('input', {
      type: 'checkbox',
      value: name,
      checked: chosen.includes(name) || (!offered && name === '#general' && !needs.directory.isPrivate(name)),
    }),
  );
  const labels = boxes.map((box) => {
    const label = el('span', { className: 'label' });
    drawChatLabel(label, needs, box.value);
    return el('label', {}, box, label);
  });
  const hint = names.length ? 'They can read all earlier messages of these rooms.' : 'There are no rooms yet.';
  const row = el('fieldset', {}, el('legend', {}, 'Rooms to join'), el('div', { className: 'choices' }, ...labels), el('small', {}, hint));
  return { row, names, read: () => boxes.filter((box) => box.checked).map((box) => box.value) };
}

/**
 * @param {Needs} needs @param {() => void} created is called when the link exists @param {string[]} proposed rooms
 * @param {number | string} people @param {{ lifetime: string, offered: string[] }} [entered] before a visit to the provider
 */
export function askForInvitation(needs, created, proposed = [], people = 1, entered) {
  const lifetime = el('select', {}, ...LIFETIMES.map(([value, text]) => el('option', { value }, text)));
  lifetime.value = entered?.lifetime ?? '7d';
  const uses = textField('Number of people', { type: 'number', value: `${people}`, min: '1', max: `${USES_MAX}`, required: true });
  const rooms = roomsField(needs, proposed, entered?.offered);
  const password = needs.passwords.makeField(
    () => ['invitation', rooms.read(), uses.input.value, { lifetime: lifetime.value, offered: rooms.names }],
    PASSWORD_HINT,
  );
  const parts = [el('div', { className: 'pair' }, labelControl('Expires after', lifetime), uses.row), rooms.row, password.row];
  showRequestForm('Invite people', 'Create link', parts, async (dialog) => {
    const chosen = rooms.read();
    const count = uses.input.valueAsNumber;
    if (chosen.length > ROOMS_MAX) return `Choose at most ${ROOMS_MAX} rooms.`;
    const [{ token, problem }, address] = await Promise.all([
      createLink(needs, password.read(), 'invite', [lifetime.value, count, ...chosen]),
      fetchCommonAddress(needs.keep.get('doors', [])),
    ]);
    password.clear();
    if (!token) return problem;
    created();
    if (!dialog.open) return '';
    dialog.close();
    showOnce(
      'Invitation link',
      `Anyone who has this link can join, until ${count === 1 ? 'one person has' : `${count} people have`} done so.`,
      addressOfLink(address, token),
    );
    return '';
  });
}

/** @param {Needs} needs @param {string} name @param {() => void} created is called when the link exists */
export function askForReset(needs, name, created) {
  const who = inside(name);
  const warning = el(
    'p',
    { className: 'caution' },
    `Whoever opens this link gets the account ${who}, with its direct messages and private rooms. Give it only to its owner.`,
  );
  const note = el('p', { className: 'hint' }, `Using the link signs ${who} out on all devices, and ${who} sees that you made it.`);
  const password = needs.passwords.makeField(['reset', name], PASSWORD_HINT);
  showRequestForm(`Reset the password of ${name}`, 'Create link', [warning, note, password.row], async (dialog) => {
    const [{ token, problem }, address] = await Promise.all([
      createLink(needs, password.read(), 'reset', [name]),
      fetchCommonAddress(needs.keep.get('doors', [])),
    ]);
    password.clear();
    if (!token) return problem;
    created();
    if (!dialog.open) return '';
    dialog.close();
    showOnce(
      `Reset link for ${name}`,
      `This link works once, within a day, and gives the account ${who} to whoever opens it.`,
      addressOfLink(address, token),
    );
    return '';
  });
}

/** @param {Needs} needs @param {string[]} names @param {() => void} done is called when links exist */
export function askForWelcome(needs, names, done) {
  const title = names.length > 1 ? 'Welcome links' : `Welcome link for ${names[0]}`;
  const warning = el(
    'p',
    { className: 'caution' },
    'Whoever opens a welcome link gets its account, with its direct messages and private rooms. Give it only to its owner.',
  );
  const note = el('p', { className: 'hint' }, 'A link works once, within 14 days, and replaces an earlier one for the same person.');
  const password = needs.passwords.makeField(['welcome', names], PASSWORD_HINT);
  showRequestForm(title, names.length > 1 ? 'Create links' : 'Create link', [warning, note, password.row], async (dialog) => {
    const [{ created, problem }, address] = await Promise.all([
      createWelcomeLinks(needs, password.read(), names),
      fetchCommonAddress(needs.keep.get('doors', [])),
    ]);
    password.clear();
    if (!created.length) return problem;
    done();
    // The links are shown even after *Cancel*, because the list counts them as handed out.
    dialog.close();
    if (!needs.profile.isAdmin) return '';
    const lines = created.map(({ name, token }) => `${names.length > 1 ? `${name}\t` : ''}${addressOfLink(address, token)}`);
    const failure = problem && `${counting(names.length - created.length, 'link is', 'links are')} missing. ${problem} `;
    showOnce(
      title,
      names.length > 1 ? `${failure}Send each person only their own line of this list.` : `Send this link to ${inside(names[0])}.`,
      lines.join('\n'),
    );
    return '';
  });
}
