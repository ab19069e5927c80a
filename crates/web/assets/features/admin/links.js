// @ts-check
// Creates, lists and revokes invitations, welcome links and reset links. Pure.

import { PASSWORD_REFUSALS } from '../passwords/with-password.js';
import { explain, submit } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Fields, Reply, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/**
 * A valid link. `target` has the rooms of an invitation, or the account of a reset link.
 * @typedef {{ id: string, kind: string, by: string, expires: number, usesLeft: number, target: string }} AdminLink
 */

/** A link is requested at most this often while the outcome is unknown. */
const ATTEMPTS_MAX = 3;
/** One connection asks for this many welcome links, which even distant replicas answer in time. */
const WELCOME_BATCH = 20;
/** @type {Texts} */
const REFUSALS = {
  ...PASSWORD_REFUSALS,
  UNKNOWN: 'The servers did not confirm it. Try again.',
};

/** Fetches the valid links, the oldest first. @param {Session} session @returns {Promise<{ links: AdminLink[], problem: string }>} */
export async function listLinks(session) {
  const { data, problem } = await submit(session, ['admin', 'links']);
  const links = data.map(([, id, kind, by, expires, usesLeft, target = '']) => ({
    id,
    kind,
    by,
    expires: Date.parse(expires),
    usesLeft: Number(usesLeft),
    target,
  }));
  return { links, problem };
}

/** Revokes a link, and resolves with the reason if that has failed. @param {Session} session @param {string} id */
export const revokeLink = async (session, id) => (await submit(session, ['admin', 'revoke', id])).problem;

/**
 * Checks that links can be asked for now, and fetches the existing ones.
 * @param {Needs} needs @param {string} password @returns {ReturnType<typeof listLinks>}
 */
async function prepare(needs, password) {
  if (!password && !needs.passwords.isLinked()) return { links: [], problem: 'Type your password.' };
  if (!needs.session.isServed) return { links: [], problem: 'Links cannot be created while the servers are out of reach.' };
  return listLinks(needs.session);
}

/**
 * Creates a welcome link for each account. If it cannot create all, the result has a `problem` besides the links that exist.
 * @param {Needs} needs @param {string} password @param {string[]} names
 */
export async function createWelcomeLinks(needs, password, names) {
  const { me } = needs;
  const before = await prepare(needs, password);
  /** @type {{ name: string, id: string, token: string }[]} */
  const created = [];
  if (before.problem) return { created, problem: before.problem };
  /** @type {Reply[]} */
  const refusals = [];
  // `FORBIDDEN` concerns one person, who may have signed in meanwhile.
  for (let at = 0; at < names.length && refusals.every(({ code }) => code === 'FORBIDDEN'); at += WELCOME_BATCH) {
    const batch = names.slice(at, at + WELCOME_BATCH);
    const replies = await needs.passwords.exchange(
      password,
      batch.map((name) => ['admin', 'welcome', name]),
    );
    for (const [index, reply] of replies.entries()) {
      if (reply.fields) created.push({ name: batch[index], id: reply.fields[3], token: reply.fields[4] });
      else refusals.push(reply);
    }
  }
  if (refusals.some(({ code }) => code === 'UNKNOWN') && needs.me === me)
    revokeLostLinks(
      needs,
      'welcome',
      [...created, ...before.links].map(({ id }) => id),
    );
  return { created, problem: explain(refusals.at(-1) ?? { data: [] }, REFUSALS) };
}

/**
 * Creates a link on a connection of its own, which logs in with the password. The result has the `token` if that has worked.
 * @param {Needs} needs @param {string} password @param {'invite' | 'reset'} kind @param {Fields} args
 * @returns {Promise<{ token?: string, problem: string }>}
 */
export async function createLink(needs, password, kind, args) {
  const { me } = needs;
  const before = await prepare(needs, password);
  if (before.problem) return { problem: before.problem };
  /** @type {Reply} */
  let reply = { code: 'UNKNOWN', data: [] };
  let unknownOutcomes = 0;
  while (reply.code === 'UNKNOWN' && unknownOutcomes < ATTEMPTS_MAX) {
    [reply] = await needs.passwords.exchange(password, [['admin', kind, ...args]]);
    if (reply.code === 'UNKNOWN') unknownOutcomes++;
  }
  const [, , , id, token] = reply.fields ?? [];
  if (unknownOutcomes && needs.me === me) revokeLostLinks(needs, kind, [id, ...before.links.map((link) => link.id)]);
  return { token, problem: explain(reply, REFUSALS) };
}

/**
 * Revokes the links that attempts without a reply have created. No one knows their tokens.
 * @param {Needs} needs @param {string} kind @param {string[]} keptIds
 */
async function revokeLostLinks(needs, kind, keptIds) {
  const { links } = await listLinks(needs.session);
  for (const link of links) {
    if (link.by === needs.me && link.kind === kind && !keptIds.includes(link.id)) await revokeLink(needs.session, link.id);
  }
}
