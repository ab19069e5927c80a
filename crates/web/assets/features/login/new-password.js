// @ts-check
// The rule for a password that a person chooses in a form. The protocol accepts shorter ones, and those still sign in. Pure.

import { isPassword } from '../../connection/wire.js';
import { isTicket } from './ending.js';

const LENGTH_MIN = 8;
export const PASSWORD_HINT = `At least ${LENGTH_MIN} characters.`;

/** Returns what is wrong with a new password, or an empty string. @param {string} password */
export function checkNewPassword(password) {
  if (!isPassword(password) || isTicket(password)) return 'This password is not allowed.';
  return password.trim() && [...password].length >= LENGTH_MIN ? '' : `Choose a password of at least ${LENGTH_MIN} characters.`;
}
