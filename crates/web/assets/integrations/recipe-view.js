// @ts-check
// Shows a new key in its recipe, and watches for its first request. Closing the dialog removes the key from the page.

import { showDialog } from '../views/dialogs.js';
import { button, el, put } from '../views/dom.js';
import { listKeys } from './keys.js';

const POLL_INTERVAL = 1500;

/** @param {string} label @param {string} text */
export function copyBox(label, text) {
  const code = el('pre', { tabIndex: 0, role: 'group', ariaLabel: label }, text);
  const copy = button('Copy', { ariaLabel: `Copy: ${label}` });
  const result = el('small', { role: 'status' });
  copy.onclick = async () => {
    // Only pages with HTTPS may copy.
    const isCopied = await navigator.clipboard?.writeText(text).then(() => true, () => false);
    if (!isCopied) getSelection()?.selectAllChildren(code);
    put(result, isCopied ? 'Copied.' : 'Copy the selected text.');
  };
  copy.onblur = () => put(result, '');
  return el('div', { className: 'copy-box' }, el('div', {}, el('b', {}, label), result, copy), code);
}

/**
 * Resolves when the dialog is closed.
 * @param {Talk} talk @param {import('./recipes.js').Kind} kind @param {import('./recipes.js').Setup} setup
 */
export function showRecipe(talk, kind, setup) {
  const steps = kind.write(setup).map(({ instruction, label = '', text }) => el('li', {}, el('p', {}, instruction), text ? copyBox(label, text) : ''));
  const arrival = el('p', { role: 'status' }, 'Waiting for the first request…');
  const dialog = showDialog(
    'question recipe',
    `Set up ${setup.name}`,
    el('p', { className: 'caution' }, 'The key is shown only now, so copy what you need. Keep it secret.'),
    el('ol', {}, ...steps),
    copyBox('Key', setup.key),
    el('footer', {}, arrival, button('Done', { className: 'main', onclick: () => dialog.close() })),
  );

  async function checkArrival() {
    if (!dialog.open) return;
    const { keys, problem } = await listKeys(talk, setup.room);
    const key = keys.find(({ id }) => id === setup.id);
    if (key && !key.used) return void setTimeout(checkArrival, POLL_INTERVAL);
    arrival.className = key ? 'arrived' : 'error';
    put(arrival, key ? 'The first request has arrived.' : problem || 'This key has been revoked.');
  }
  checkArrival();
  return new Promise((resolve) => dialog.addEventListener('close', resolve));
}
