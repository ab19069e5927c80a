// @ts-check
// The dialogs that name the company account of a sign-in. The browser may be signed in at the provider as anybody, and some providers
// ignore the wish for another account, so only the name protects from linking the wrong one.

import { inside } from '../../connection/wire.js';
import { button, el, put } from '../../widgets/dom.js';
import { showRequestForm } from '../../widgets/forms.js';
import { askCompany } from './company-flow.js';
import { goToProvider, providerName } from './provider.js';

/** @typedef {import('./company-flow.js').Purpose} Purpose */

/** Shows why this company account cannot be used, and offers another. @param {Talk} talk @param {Purpose} purpose @param {string} why */
export function offerAnotherAccount(talk, purpose, why) {
  showRequestForm('This sign-in cannot be used', 'Use another account', [el('p', {}, why)], () => goToProvider(talk, purpose, true));
}

/**
 * Asks who is there, after the provider has not done so.
 * @param {Talk} talk @param {string} name is the account to which the provider's session leads @param {() => void} signIn
 */
export function askWhoIsThere(talk, name, signIn) {
  const provider = providerName(talk);
  const note = `This browser is still signed in at ${provider}, which has not asked who you are. If you are not ${inside(name)}, cancel, sign out at ${provider}, and try again.`;
  const dialog = showRequestForm(`Are you ${inside(name)}?`, `Continue as ${inside(name)}`, [el('p', {}, note)], async () => {
    signIn();
    return '';
  });
  // Enter must not open somebody else's account.
  dialog.querySelector('button')?.focus();
}

/**
 * Asks whether the company account of a sign-in is the right one, and then calls `link` with a grant for it. Resolves with a problem
 * unless a dialog is shown.
 * @param {Talk} talk @param {Purpose} purpose @param {string[]} grant
 * @param {{ title: string, action: string, parts: Node[], link(grant: string[], dialog: HTMLDialogElement): Promise<string> }} form
 */
export async function confirmAccount(talk, purpose, [uri, verifier, code], { title, action, parts, link }) {
  const reply = await askCompany(async () => (await talk.shell.exchange([['company', 'identify', uri, verifier, code]]))[0]);
  if (reply.code === 'FORBIDDEN') offerAnotherAccount(talk, purpose, reply.problem);
  if (!reply.fields) return reply.code === 'FORBIDDEN' ? '' : reply.problem;
  const [, , , voucher, name] = reply.fields;
  const status = el('small', { role: 'status' });
  const other = button('Use another account', { onclick: async () => put(status, await goToProvider(talk, purpose, true)) });
  const who = el('p', {}, `You are signed in at ${providerName(talk)} as `, el('strong', {}, inside(name)), '.');
  const account = el('div', { className: 'company-account' }, who, el('div', {}, other, status));
  showRequestForm(title, action, [account, ...parts], (dialog) => link([uri, verifier, voucher], dialog));
  return '';
}
