// @ts-check
// Shows a new key in its recipe, and watches for its first request and its first recovery. Closing the dialog removes the key from the page.

import { BREAK, inside, message } from '../../connection/wire.js';
import { submit } from '../../store/requests.js';
import { showDialog } from '../../widgets/dialogs.js';
import { button, el, put } from '../../widgets/dom.js';
import { listKeys } from './keys.js';
import { describeReading, describeRecovery } from './readings.js';
import { copyBox } from '../../widgets/secrets.js';

/** @import { Session } from '../../connection/session.js' */

const POLL_INTERVAL = 1500;
const TITLE_LENGTH_MAX = 80;

/** Fetches the beginning of a message, or nothing if it is gone. @param {Session} session @param {number} id */
async function fetchTitle(session, id) {
  const { data } = await submit(session, ['thread', String(id), `>${id - 1}`, '1']);
  const found = data
    .filter(([word]) => word === 'past')
    .map(message)
    .find((line) => line.id === id);
  if (!found) return '';
  const letters = [...found.text.split(BREAK)[0]];
  return inside(letters.slice(0, TITLE_LENGTH_MAX).join('') + (letters.length > TITLE_LENGTH_MAX ? '…' : ''));
}

/** Returns what to know before the first request. @param {import('./recipes.js').Kind} kind @param {import('./recipes.js').Setup} setup */
function listWarnings(kind, { purpose, hosts }) {
  const warnings = [];
  if (kind.group === 'Hosted services' && hosts.some((host) => !host.startsWith('https:'))) {
    warnings.push('A hosted service must reach these URLs from the internet. They lack HTTPS, so anyone on the way could read the key.');
  }
  if (kind.test && purpose === 'page') {
    warnings.push(
      `The program’s “${kind.test}” button pages whoever is on call, and can leave its incident open. Resolve that one yourself.`,
    );
  }
  return warnings;
}

/**
 * Resolves when the dialog is closed.
 * @param {Session} session @param {import('./recipes.js').Kind} kind @param {import('./recipes.js').Setup} setup
 */
export function showRecipe(session, kind, setup) {
  const steps = kind
    .write(setup)
    .map(({ instruction, label = '', text }) => el('li', {}, instruction && el('p', {}, instruction), text ? copyBox(label, text) : ''));
  const arrival = el('p', { role: 'status' }, 'Waiting for the first request…');
  const reading = el('p', { role: 'status' });
  const recovery = el('p', { role: 'status' });
  const dialog = showDialog(
    'question recipe',
    `Set up ${setup.name}`,
    el('p', { className: 'caution' }, 'The key is shown only now, so copy what you need. Keep it secret.'),
    el('ol', {}, ...steps),
    ...listWarnings(kind, setup).map((warning) => el('p', { className: 'caution' }, warning)),
    copyBox('Key', setup.key),
    el('footer', {}, el('div', {}, arrival, reading, recovery), button('Done', { className: 'main', onclick: () => dialog.close() })),
  );

  /** @param {import('./keys.js').Integration} key @param {import('./keys.js').Readings} readings */
  async function showReadings(key, { first, message: id, recovered }) {
    if (!reading.textContent) {
      reading.className = first === 'unreadable' ? 'error' : '';
      put(reading, describeReading(first, id ? await fetchTitle(session, id) : ''));
    }
    recovery.className = recovered ? 'arrived' : '';
    put(recovery, kind.lacksRecovery ? '' : describeRecovery(key));
  }

  async function checkArrival() {
    if (!dialog.open) return;
    const { keys, problem } = await listKeys(session, setup.room);
    const key = keys.find(({ id }) => id === setup.id);
    if (!key || key.used) {
      arrival.className = key ? 'arrived' : 'error';
      put(arrival, key ? 'The first request has arrived.' : problem || 'This key has been revoked.');
    }
    if (key?.readings) await showReadings(key, key.readings);
    if (key && !key.readings?.recovered) setTimeout(checkArrival, POLL_INTERVAL);
  }
  checkArrival();
  return new Promise((resolve) => dialog.addEventListener('close', resolve));
}
