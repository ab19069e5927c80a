// @ts-check
// Keeps the login of this tab in step with the browser's other tabs, and resumes a stored login.

import { addressOf } from '../../connection/wire.js';
import { leaveDrafts } from '../../store/drafts.js';
import { readLoss } from './lost-login.js';
import { deleteEndedCopy } from './ended-copy.js';
import { LAST_CHAT } from '../../store/copy/copy.js';
import { readOldLogs } from '../../store/copy/previous-release.js';

/** @import { Needs } from './index.js' */

/** Signs in with the stored ticket, now and whenever another tab gets a new one. @param {Needs} needs  */
export function followStoredLogin(needs) {
  const { changed, keep, tab } = needs;

  function resume() {
    if (keep.get('ticket')) needs.signIn('login', keep.get('name'), keep.get('ticket'));
  }

  /** Another tab or address may have found out that the login is lost, while this tab has no connection. */
  function followLoss() {
    const loss = readLoss(keep);
    if (loss && needs.login.me) needs.login.lose(loss.why);
  }

  addEventListener('storage', ({ key, newValue }) => {
    const of = tab.get('of');
    if (!newValue && [null, 'plainsong.name'].includes(key) && of) needs.login.leave();
    followLoss();
    if (!newValue && [null, 'plainsong.copy'].includes(key)) deleteEndedCopy(keep);
    // This login has ended, and another tab has set the new password or signed in again.
    if (newValue && key === 'plainsong.ticket' && !needs.login.account && of && of === keep.get('name')) resume();
    changed();
  });
  // The browser may keep a page that is left, and show it to the next person who goes back.
  addEventListener('pagehide', () => {
    if (needs.login.me) leaveDrafts(keep, tab, needs.login.me);
    document.body.hidden = true;
  });
  addEventListener('pageshow', () => {
    if (needs.login.me && keep.get('name') !== needs.login.me) needs.login.leave();
    followLoss();
    document.body.hidden = false;
  });

  // Signed out while this tab was closed.
  if (!keep.get('name')) tab.clear();
  // A tab that starts without the login follows the next sign-in, as the tabs do that have lost it.
  if (readLoss(keep) && !tab.get('of')) tab.set('of', keep.get('name'));
  if (history.state && (history.state.of !== keep.get('name') || readLoss(keep))) history.replaceState(null, '', location.pathname);
  deleteEndedCopy(keep);
  resume();
  // The stored copy is shown while the login is on its way. An address that names no chat leads to the one that was open last.
  needs.login.readStored();
  const last = keep.get(LAST_CHAT) ?? readOldLogs(keep).at(-1)?.chat;
  if (needs.login.me && last && !location.href.includes('#') && !tab.get('open')) history.replaceState(null, '', addressOf(last));
}
