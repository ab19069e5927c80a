// @ts-check
// The link that `plainsong demo` prints: `#login=room:account:ticket` signs in, and opens the room.
//
// Whoever makes such a link chooses the account that its visitor then writes as. So it works only on the visitor's own machine, and never
// replaces a login.

import { addressOf } from '../../connection/wire.js';

/** @import { Needs } from './index.js' */

const LINK = /^#login=([\w-]+):([\w-]+):(ticket-[\da-f]{32})$/;
const LOOPBACK_HOSTS = ['127.0.0.1', 'localhost', '[::1]'];

/**
 * Follows a link in the page's address, now and when the address changes. Call this before anything else reads the address.
 * @param {Needs} needs
 */
export function followSignInLinks(needs) {
  function takeLink() {
    const [, room, name, ticket] = location.hash.match(LINK) ?? [];
    if (!ticket) return;
    // The ticket must not stay in the address bar.
    history.replaceState(null, '', addressOf(`#${room}`));
    const hasLogin = needs.login.account || needs.keep.get('ticket');
    if (!hasLogin && LOOPBACK_HOSTS.includes(location.hostname)) needs.signIn('login', name, ticket);
  }

  addEventListener('popstate', takeLink);
  addEventListener('hashchange', takeLink);
  takeLink();
}
