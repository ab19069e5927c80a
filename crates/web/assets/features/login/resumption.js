// @ts-check
// Says on the sign-in form why the login was lost, and signs in again when a suspended account is resumed.

import { $, put } from '../../widgets/dom.js';
import { LOSS, SIGNED_OUT, SIGNED_OUT_SUSPENDED, deleteUnsent, readLoss } from './lost-login.js';

/** @import { Needs } from './index.js' */

const CHECK_EVERY = 10_000;

/** Returns the function that follows a change. @param {Needs} needs */
export function setUpResumption(needs) {
  const { keep, tab } = needs;
  const currentLoss = () => (needs.login.account ? undefined : readLoss(keep));
  /** The reason that was shown last. The answer to a later attempt to sign in replaces it. */
  let shown = '';
  let isChecking = false;
  let timer = 0;

  /** Tries the ticket that was kept. Only that tells a suspension from a new password. */
  async function check() {
    const [name, loss] = [keep.get('name'), currentLoss()];
    if (isChecking || !loss?.ticket) return;
    isChecking = true;
    const [{ code, isForNow }] = await needs.site.exchange([['login', name, loss.ticket]]);
    isChecking = false;
    if (isForNow || currentLoss()?.ticket !== loss.ticket) return;
    if (!code) return needs.signIn('login', name, loss.ticket);
    if (code === 'FORBIDDEN') keep.set(LOSS, { ...loss, why: SIGNED_OUT_SUSPENDED });
    else keep.set(LOSS, { why: loss.why === SIGNED_OUT_SUSPENDED ? SIGNED_OUT : loss.why });
    // Another account may have this name one day.
    if (code === 'NO_SUCH_USER') [keep, tab].forEach(deleteUnsent);
    needs.changed();
  }

  addEventListener('focus', check);
  return function follow() {
    const loss = currentLoss();
    // On a shared computer, the ticket must be removable.
    if ($('sign').classList.toggle('suspended', loss?.why === SIGNED_OUT_SUSPENDED)) $('stop').hidden = false;
    if (loss && loss.why !== shown) put($('why'), loss.why);
    if (!readLoss(keep) || loss) shown = loss?.why ?? '';
    if (Boolean(loss?.ticket) === Boolean(timer)) return;
    clearInterval(timer);
    timer = loss?.ticket ? window.setInterval(check, CHECK_EVERY) : 0;
    check();
  };
}
