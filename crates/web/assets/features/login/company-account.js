// @ts-check
// The dialogs that name the company account of a sign-in. The browser may be signed in at the provider as anybody, and some providers
// ignore the wish for another account, so only the name protects from linking the wrong one.

import { inside } from '../../connection/wire.js';
import { button, el, put } from '../../widgets/dom.js';
import { showRequestForm } from '../../widgets/forms.js';
import { askCompany } from './company-flow.js';
import { goToProvider, providerName } from './provider.js';

/** @import { Site } from '../../connection/site.js' */
/** @import { Keep } from '../../store/keep.js' */

/** @typedef {import('./company-flow.js').Purpose} Purpose */

/**
 * Shows why this company account cannot be used, and offers another.
 * @param {{ site: Site, keep: Keep }} needs @param {Purpose} purpose @param {string} why
 */
export function offerAnotherAccount(needs, purpose, why) {
  showRequestForm('This sign-in cannot be used', 'Use another account', [el('p', {}, why)], () => goToProvider(needs, purpose, true));
}

/**
 * Asks who is there, after the provider has not done so.
 * @param {{ site: Site, keep: Keep }} needs @param {string} name is the account to which the provider's session leads
 * @param {() => void} signIn
 */
export function askWhoIsThere(needs, name, signIn) {
  const provider = providerName(needs.site);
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
 * @param {{ site: Site, keep: Keep }} needs @param {Purpose} purpose @param {string[]} grant
 * @param {{ title: string, action: string, parts: Node[], link(grant: string[], dialog: HTMLDialogElement): Promise<string> }} form
 */
export async function confirmAccount(needs, purpose, [uri, verifier, code], { title, action, parts, link }) {
  const reply = await askCompany(async () => (await needs.site.exchange([['company', 'identify', uri, verifier, code]]))[0]);
  if (reply.code === 'FORBIDDEN') offerAnotherAccount(needs, purpose, reply.problem);
  if (!reply.fields) return reply.code === 'FORBIDDEN' ? '' : reply.problem;
  const [, , , voucher, name] = reply.fields;
  const status = el('small', { role: 'status' });
  const other = button('Use another account', { onclick: async () => put(status, await goToProvider(needs, purpose, true)) });
  const who = el('p', {}, `You are signed in at ${providerName(needs.site)} as `, el('strong', {}, inside(name)), '.');
  const account = el('div', { className: 'company-account' }, who, el('div', {}, other, status));
  showRequestForm(title, action, [account, ...parts], (dialog) => link([uri, verifier, voucher], dialog));
  return '';
}
