// @ts-check
// The browser's side of the code flow of OpenID Connect. Pure.

import { sentence } from '../../connection/wire.js';
import { explain } from '../../store/requests.js';
import { sha256 } from './sha256.js';

/** @import { Reply, Texts } from '../../connection/wire.js' */

/**
 * Why a person goes to the provider: to sign in, to link the `account`, to use a link's `token` for it, or to get a pass for a `dialog`.
 * @typedef {{ kind: 'login' | 'link' | 'redeem' | 'confirm', account?: string, token?: string, displayName?: string, dialog?: Reopening }} Purpose
 */
/** The name of a dialog, and its arguments. @typedef {[string, ...any[]]} Reopening */
/**
 * What the browser remembers meanwhile. `began` is a time in milliseconds. `historyLength` is that of the tab, if the provider must ask
 * who is there.
 * @typedef {{ purpose: Purpose, state: string, verifier: string, uri: string, hash: string, provider?: string, began: number, historyLength?: number }} Attempt
 */
/**
 * Either a `grant`, which has the last fields of the request, or a `problem`. `isUnasked` says that the provider has ignored the prompt.
 * @typedef {{ purpose?: Purpose, grant: string[], problem: string, isUnasked?: boolean }} Callback
 */

/** A request is tried this often while it is refused before the code is spent. */
const ATTEMPTS_MAX = 3;
const ATTEMPT_PAUSE = 1000;
/** This leaves time for a provider's mail that sets the first password. */
const KEPT_MINUTES = 30;
const KEPT_MAX = 5;

/** Returns the attempts that can still be finished. @param {Attempt[]} stored @param {number} now */
export const unexpired = (stored, now) => stored.filter(({ began }) => Math.abs(now - began) < KEPT_MINUTES * 60_000).slice(-KEPT_MAX);

/** @param {string} page is the provider's @param {Attempt} attempt @param {boolean} [wantsAnother] than the account that is signed in there */
export function authorizationUrl(page, { state, verifier, uri }, wantsAnother = false) {
  // Google tells accounts apart only by their address. Other providers may refuse a scope that the client was not given.
  const isGoogle = new URL(page).hostname === 'accounts.google.com';
  const digest = sha256(verifier).replace(/../g, (byte) => String.fromCharCode(parseInt(byte, 16)));
  const query = new URLSearchParams({
    response_type: 'code',
    scope: isGoogle ? 'openid profile email' : 'openid profile',
    redirect_uri: uri,
    state,
    nonce: sha256(`plainsong nonce|${verifier}`),
    code_challenge: btoa(digest).replace(/=/g, '').replace(/\+/g, '-').replace(/\//g, '_'),
    code_challenge_method: 'S256',
  });
  if (wantsAnother) query.set('prompt', isGoogle ? 'select_account' : 'login');
  return `${page}&${query}`;
}

/**
 * Returns whether a provider that had to ask who is there may have sent the browser straight back, as Gitea does. Its tokens do not tell,
 * but redirects alone add only one entry to the tab's history. A new tab or a full history can give a false yes, which costs one click.
 * @param {Attempt | undefined} attempt @param {number} historyLength
 */
export const hasIgnoredPrompt = (attempt, historyLength) =>
  attempt?.historyLength !== undefined && historyLength <= attempt.historyLength + 1;

/**
 * Reads the query with which the provider has sent the browser back, if it is one. Anybody can make such an address, so only the code is
 * taken from it.
 * @param {string} search @param {Attempt | undefined} attempt is the one with the query's state @returns {Callback | undefined}
 */
export function readCallback(search, attempt) {
  const query = new URLSearchParams(search);
  if (!query.has('code') && !query.has('error')) return undefined;
  if (!attempt || query.get('state') !== attempt.state)
    return {
      grant: [],
      problem:
        'This sign-in did not begin in this browser, has taken too long, or is over. Start again, from your invitation if you have one.',
    };
  const code = query.get('code') ?? '';
  const { purpose, uri, verifier } = attempt;
  if (/^[ -~]+$/.test(code)) return { purpose, grant: [uri, verifier, code], problem: '' };
  const error = query.get('error')?.match(/^\w{1,60}/)?.[0] ?? 'no code';
  const cause = error === 'invalid_scope' ? ' Tell the operator that the client must be allowed the scopes openid and profile.' : '';
  return { purpose, grant: [], problem: `Your company’s login has not signed you in (${error}).${cause}` };
}

/** Sends a request by `send`, and explains a refusal. @param {() => Promise<Reply>} send @param {Texts} [own] */
export async function askCompany(send, own = {}) {
  let reply = await send();
  for (let attempt = 1; attempt < ATTEMPTS_MAX && reply.code === 'SLOW_DOWN'; attempt++) {
    await new Promise((resolve) => setTimeout(resolve, ATTEMPT_PAUSE));
    reply = await send();
  }
  const reason = reply.reason ? `${reply.reason[0].toUpperCase()}${reply.reason.slice(1)}.` : sentence('FORBIDDEN');
  const problem = explain(reply, {
    BUSY: 'Your company’s login cannot be reached. Devices that are signed in keep working. Try again later, or ask an admin for a reset link.',
    UNKNOWN: 'The servers did not confirm it. Start again.',
    NO_SUCH_USER: reason,
    FORBIDDEN: reason,
    ...own,
  });
  return { ...reply, problem };
}
