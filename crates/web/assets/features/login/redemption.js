// @ts-check
// The use of an invitation, a welcome link, a reset link or the link for the first admin. Pure.

import { asName, inside, sentence } from '../../connection/wire.js';
import { explain, submit } from '../../store/requests.js';
import { explainRefusal } from '../../store/rooms.js';
import { checkNewPassword } from './new-password.js';

/** @import { Exchange } from '../../connection/exchange.js' */
/** @import { Reply, Texts } from '../../connection/wire.js' */
/** @import { Store } from '../../store/store.js' */

const PREFIX = '#link=';
const TOKEN = /^link-[\da-f]{32}$/;
/** `redeem` is sent at most this often while its outcome is unknown. */
const ATTEMPTS_MAX = 3;

const UNKNOWN_LINK = 'This link is not valid. Check that you have copied all of it, or ask an admin for a new one.';
const UNSURE = 'The servers did not confirm it. Try again with the same name and password.';
/** @type {Texts} */
const STATES = { used: 'has already been used', expired: 'has expired', revoked: 'has been revoked' };
/** @type {Texts} */
const KINDS = { invite: 'invitation', reset: 'reset link', welcome: 'welcome link' };

/** Whether a link of this kind creates an account. The others set the password of one. @param {string} [kind] */
export const createsAccount = (kind) => kind === 'invite' || kind === 'admin';

/** Returns the address at which a link is opened. @param {string} page @param {string} token */
export const addressOfLink = (page, token) => `${page}${PREFIX}${token}`;

/** Returns the token in the fragment of an address, or `undefined` if it is no link. @param {string} hash */
export const tokenIn = (hash) => (hash.startsWith(PREFIX) ? hash.slice(PREFIX.length) : undefined);

export class Redemption {
  /** What the link is for, while it is valid. `name` is the account whose password it sets. @type {{ kind: string, by: string, rooms: string[], name: string } | null} */
  link = null;
  /** Why the link cannot be used. */
  problem = '';
  /** Whether that problem may pass. */
  canRetry = false;
  /** Whether an earlier `redeem` may have taken effect. */
  isUnsure = false;

  /** @param {Exchange} exchange @param {string} token */
  constructor(exchange, token) {
    this.exchange = exchange;
    // A mail program may take the full stop after a link for a part of it.
    this.token = token.replace(/[.,;:!?)]+$/, '');
  }

  /** Asks what the link is for, and sets either `link` or `problem`. */
  async describe() {
    const [reply] = TOKEN.test(this.token) ? await this.exchange([['link', this.token]]) : [{ code: 'FORBIDDEN', data: [] }];
    const [, , kind, state, by, , target = ''] = reply.fields ?? [];
    const isInvitation = kind === 'invite';
    this.link =
      state === 'valid'
        ? { kind, by, rooms: isInvitation ? target.split(' ').filter(Boolean) : [], name: isInvitation ? '' : target }
        : null;
    this.canRetry = Boolean(reply.isForNow);
    this.problem = explain(reply, { FORBIDDEN: UNKNOWN_LINK });
    const remedy =
      kind === 'admin'
        ? 'If your team has no admin yet, the command “plainsong account first-admin” prints a new one.'
        : `Ask ${inside(by)} for a new one.`;
    if (!reply.code && !this.link) this.problem = `This ${KINDS[kind] ?? 'link'} ${STATES[state] ?? 'is not valid'}. ${remedy}`;
  }

  /** Uses the link. The result has the account's `name` if that has worked. @param {string} typedName @param {string} password @returns {Promise<{ name?: string, problem: string }>} */
  async redeem(typedName, password) {
    const name = asName(typedName.trim().replace(/^@/, ''));
    if (!name || name.startsWith('#')) return { problem: typedName.trim() ? sentence('BAD_NAME') : 'Choose an account name.' };
    if (!password.trim()) return { problem: 'Choose a password.' };
    if (checkNewPassword(password)) return { problem: checkNewPassword(password) };

    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const [reply] = await this.exchange([['redeem', this.token, name, password]]);
      if (!reply.code) return { name: reply.fields?.[2], problem: '' };
      this.isUnsure ||= reply.code === 'UNKNOWN';
      if (this.isUnsure) {
        // If the login works, an earlier attempt has taken effect, and that is also the reason for a refusal.
        const [login] = await this.exchange([['login', name, password]]);
        if (!login.code) return { name: login.fields?.[2], problem: '' };
        if (login.isForNow) break;
      }
      if (reply.code !== 'UNKNOWN') return { problem: await this.explainFailure(reply) };
    }
    return { problem: UNSURE };
  }

  /**
   * Joins the rooms of an invitation with the account that is signed in. Resolves with the reason if that has failed.
   * @param {Pick<Store, 'chats' | 'session'>} store
   */
  async accept({ chats, session }) {
    const { code, problem } = await submit(session, ['link', this.token, 'accept']);
    if (code === 'FORBIDDEN') await this.describe();
    if (!code) await new Promise((resolve) => chats.list(() => resolve('')));
    return this.problem || problem;
  }

  /** Explains a refused `redeem`. Someone else may have used the link since it was described. @param {Reply} reply */
  async explainFailure(reply) {
    if (reply.code === 'FORBIDDEN') await this.describe();
    const NAME_TAKEN =
      this.link?.kind === 'admin'
        ? 'This account name is taken. If it is yours, the command “plainsong account admin NAME” makes it an admin. ' +
          'If it was imported, also run “plainsong account password NAME”.'
        : 'This account name is taken. If it is yours, sign in below. If your history was imported and you have no password yet, ' +
          `ask ${inside(this.link?.by ?? 'an admin')} for a welcome link, because a new account would not have your messages.`;
    return this.problem || explain(reply, { BAD_NAME: explainRefusal('BAD_NAME', reply.reason), NAME_TAKEN });
  }
}
