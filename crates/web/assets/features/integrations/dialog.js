// @ts-check
// The dialogs that list the integrations of a room, and that add one.

import { fetchCommonAddress } from '../../connection/addresses.js';
import { asName, inside, webAddressesIn } from '../../connection/wire.js';
import { submit } from '../../store/requests.js';
import { confirmLoss, showDialog } from '../../widgets/dialogs.js';
import { button, counting, el, put, said } from '../../widgets/dom.js';
import { labelControl, showRequestForm, textField } from '../../widgets/forms.js';
import { createKey, listKeys, revokeKey } from './keys.js';
import { describeRecovery } from './readings.js';
import { showRecipe } from './recipe-view.js';
import { KINDS } from './recipes.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** @typedef {import('./keys.js').Integration} Integration */

const HOUR = 3_600_000;
/** @type {Texts} */
const PURPOSES = { page: 'Pages whoever is on call', post: 'Posts messages', calendar: 'Reads the on-call calendar' };

/** Whether the account may manage the integrations of the open room. @param {Needs} needs */
export function mayManageIntegrations(needs) {
  const isOwner = (needs.presence.here?.people ?? []).some((person) => person.isOwner && person.name === needs.me);
  return needs.chats.open.startsWith('#') && (isOwner || needs.profile.isAdmin);
}

/** Fetches the addresses for a recipe. A page that came by HTTPS offers none without it. @param {Needs} needs */
async function fetchAddresses(needs) {
  const [{ data }, address] = await Promise.all([submit(needs.session, ['status']), fetchCommonAddress(needs.keep.get('doors', []))]);
  const common = address.slice(0, -1);
  const urls = webAddressesIn(data);
  const hosts = [...new Set(urls)].filter((url) => location.protocol === 'http:' || url.startsWith('https:')).sort();
  return { hosts: hosts.length ? hosts : [common], common };
}

/** @param {string} chosen is one of `KINDS` */
function makeKindGroups(chosen) {
  const groups = new Set(Object.values(KINDS).map(({ group }) => group));
  return [...groups].map((group) => {
    const kinds = Object.entries(KINDS).filter(([, kind]) => kind.group === group);
    return el(
      'optgroup',
      { label: group },
      ...kinds.map(([value, { label }]) => el('option', { value, selected: value === chosen }, label)),
    );
  });
}

/**
 * Asks what to connect, creates its key, and shows the recipe.
 * @param {Needs} needs @param {string} room @param {string} chosen is one of `KINDS` @param {() => void} closed is called after the recipe
 * @param {{ purpose: string, name: string }} [entered] before a visit to the provider
 */
export function openAddIntegration(needs, room, chosen = 'alertmanager', closed = () => {}, entered) {
  const kind = el('select', {}, ...makeKindGroups(chosen));
  const purpose = el('select');
  const nameHint = 'It posts under this name. Give each installation or job its own. To replace a key, use the same name again.';
  const name = textField('Name', { required: true, autocapitalize: 'none', spellcheck: false }, nameHint);
  const password = needs.passwords.makeField(
    () => ['integration', room, kind.value, { purpose: purpose.value, name: name.input.value }],
    'Creating a key needs your password.',
  );
  /** @type {string[]} */
  let usedNames = [];

  // Two programs of one name would resolve each other's incidents. A default value never replaces what was typed.
  function suggestName() {
    const usual = KINDS[kind.value].name;
    const candidates = [usual, ...usedNames.map((_, at) => `${usual}-${at + 2}`)];
    name.input.defaultValue = candidates.find((candidate) => !usedNames.includes(candidate)) ?? usual;
  }
  function drawKind() {
    purpose.replaceChildren(...KINDS[kind.value].purposes.map((value) => el('option', { value }, PURPOSES[value])));
    suggestName();
  }
  kind.onchange = drawKind;
  drawKind();
  if (entered) [purpose.value, name.input.value] = [entered.purpose, entered.name];
  const suggesting = listKeys(needs.session, room).then(({ keys }) => {
    usedNames = keys.map((key) => key.name);
    suggestName();
  });
  const addresses = fetchAddresses(needs);

  const parts = [labelControl('Program', kind), labelControl('What it does', purpose), name.row, password.row];
  showRequestForm('Add an integration', 'Create key', parts, async (dialog) => {
    await suggesting;
    const program = KINDS[kind.value];
    const wanted = { room, purpose: program.purposes[purpose.selectedIndex], name: asName(name.input.value) };
    const { id = '', key, problem } = await createKey(needs, password.read(), room, wanted.purpose, wanted.name);
    if (!key) return problem;
    const setup = { ...wanted, id, key, ...(await addresses) };
    // After *Cancel*, nobody would ever see the key.
    if (!dialog.open) return revokeKey(needs.session, room, id);
    dialog.close();
    showRecipe(needs.session, program, setup).then(closed);
    return '';
  });
}

/** The server records a use only once an hour. @param {number} used */
function describeUse(used) {
  if (!used) return 'never used';
  const hours = Math.floor((Date.now() - used) / HOUR);
  if (hours < 1) return 'used in the last hour';
  return `last used about ${hours < 48 ? counting(hours, 'hour') : counting(Math.round(hours / 24), 'day')} ago`;
}

/** Lists the keys of a room. @param {Needs} needs @param {string} room */
export function openIntegrations(needs, room) {
  const list = el('ul', { className: 'entries', ariaLabel: 'Integrations' });
  const status = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  const error = el('p', { className: 'error', role: 'alert' });
  const add = button('Add an integration', { className: 'main', onclick: () => openAddIntegration(needs, room, undefined, load) });

  async function load() {
    const { keys, problem } = await listKeys(needs.session, room);
    list.replaceChildren(...keys.map(makeRow));
    put(status, problem || (keys.length ? '' : 'No program is connected yet.'));
    add.hidden = Boolean(problem);
  }

  /** @param {Integration} key */
  async function revoke({ id, name, purpose }) {
    const incidents = purpose === 'page' ? ' Its open incidents and heartbeats stay, and a new key of the same name takes them over.' : '';
    if (!(await confirmLoss(`Revoke key ${id} of ${name}?`, 'Revoke', `It stops working at once.${incidents}`))) return;
    put(error, await revokeKey(needs.session, room, id));
    await load();
    add.focus();
  }

  /** @param {Integration} key */
  function makeRow(key) {
    const day = new Date(key.created).toLocaleDateString('en-GB', { dateStyle: 'medium' });
    const details = [
      `${PURPOSES[key.purpose] ?? key.purpose} · ${describeUse(key.used)}`,
      describeRecovery(key),
      `Key ${key.id}, created by ${inside(key.creator)} on ${day}`,
    ].filter(Boolean);
    const revoking = button('Revoke', { className: 'bad', ariaLabel: `Revoke key ${key.id} of ${key.name}`, onclick: () => revoke(key) });
    return el('li', {}, el('div', {}, said('span', 'name', key.name), ...details.map((text) => el('small', {}, text))), revoking);
  }

  const about = el('p', { className: 'hint' }, 'Each program has a key that does one thing in this room. No key can read messages.');
  showDialog('integrations', `Integrations of ${room}`, about, list, status, error, el('div', { className: 'buttons' }, add));
  load();
}
