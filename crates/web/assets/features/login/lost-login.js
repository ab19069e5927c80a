// @ts-check
// What the browser keeps when the cluster has ended its login. The device may be in other hands, so all that is not listed here goes. Pure.

import { addEndings } from './ending.js';
import { sha256 } from './sha256.js';

/** @import { Keep } from '../../store/keep.js' */

/**
 * Tells all tabs that the login is lost, until the next sign-in. It has the `ticket` as long as that may work again, as it does after a
 * suspension. Nothing is shown for that ticket until a replica has accepted it.
 * @typedef {{ why: string, ticket?: string }} Loss
 */

export const LOSS = 'loss';
export const SIGNED_OUT = 'You were signed out. Sign in again.';
export const SUSPENDED = 'This account is suspended, or has no password. Ask an admin, or the operator of this server.';
export const SIGNED_OUT_SUSPENDED = `You were signed out. ${SUSPENDED}`;

/** When a tab of this browser began to set a new password. */
const PASSWORD_CHANGE = 'passwordChangedAt';
/** That tab has its new ticket within this time. */
const PASSWORD_CHANGE_TAKES = 60_000;

/** What the person has written and not sent. It is shown again only after a sign-in to the same account. */
const UNSENT = /^(left|lines|acts|incidentActions|(outbox|draft|reply|edit) .*)$/;
/** Whose login it was, and where it can go on. */
const ABOUT_LOGIN = ['name', 'of', 'open', LOSS, 'ending', 'cluster', 'doors', 'sites', 'push'];
const SETTINGS = ['theme', 'notify', 'hidesTyping', 'incidentOrder', 'foldedSections'];
const ANSWERED_QUESTIONS = ['seenReset', 'offerTo', 'phoneOfferedTo', 'checklistOf', 'checklistDoneBy'];

/** Deletes the credentials and all that came from the chats, from the browser's storage or a tab's. @param {Keep} storage */
export function deleteChats(storage) {
  const kept = [...ABOUT_LOGIN, ...SETTINGS, ...ANSWERED_QUESTIONS];
  for (const name of storage.names()) if (!kept.includes(name) && !UNSENT.test(name)) storage.set(name);
}

/** Deletes all that came from the chats, but not the login. @param {Keep} keep */
export function deleteCopy(keep) {
  const ticket = keep.get('ticket');
  deleteChats(keep);
  keep.set('ticket', ticket);
}

/** @param {Keep} storage */
export function deleteUnsent(storage) {
  for (const name of storage.names()) if (UNSENT.test(name)) storage.set(name);
}

/** @param {Keep} keep @returns {Loss | undefined} */
export const readLoss = (keep) => keep.get(LOSS);

/** Deletes the chats, and tells the other tabs. @param {Keep} keep @param {string} why @param {boolean} mayReturn whether the ticket may work again */
export function recordLoss(keep, why, mayReturn) {
  // The old ticket is refused a moment before the tab that has set the password has stored the new one.
  if (Math.abs(Date.now() - keep.get(PASSWORD_CHANGE, 0)) < PASSWORD_CHANGE_TAKES) return;
  const loss = readLoss(keep) ?? { why, ticket: mayReturn ? keep.get('ticket') : undefined };
  deleteChats(keep);
  keep.set(LOSS, loss);
}

/** A replica has accepted a login. A ticket that was kept is revoked, unless it is the `secret` of that login. @param {Keep} keep @param {string} secret */
export function endLoss(keep, secret) {
  const ticket = readLoss(keep)?.ticket;
  if (ticket && ticket !== secret) addEndings(keep, [[keep.get('name'), sha256(ticket)]]);
  keep.set(LOSS);
}

/** @param {Keep} keep @param {boolean} isChanging */
export const markPasswordChange = (keep, isChanging) => keep.set(PASSWORD_CHANGE, isChanging ? Date.now() : undefined);

/** The first admin, for whom the checklist opens by itself, is stored under this key. */
export const CHECKLIST_OWNER = 'checklistOf';
