// @ts-check
// The state of the connection: a dot with a word, and a banner if messages cannot be sent for more than a moment.

import { $, put, putAttribute } from '../widgets/dom.js';

/** @import { Session } from '../connection/session.js' */
/** @import { Connection } from '../connection/socket.js' */

/** A connection that comes back within this time is not reported. */
const BLINK = 400;

const OFFLINE = 'You are offline. Reconnecting… New messages will be sent and received when the connection is back.';

/** @param {Session} session @param {Connection} connection @param {() => void} changed asks for a redraw */
export function drawStatus(session, connection, changed) {
  const now = performance.now();
  const banner = session.hasQuorum ? (connection.isOffline ? OFFLINE : '') : session.state;
  $('offline').hidden = !banner;
  put($('offline'), banner);
  const state = banner ? 'offline' : connection.link.isLate(now) ? 'no answer yet' : session.state;
  if (state === 'connecting' && now - connection.lostAt < BLINK) {
    setTimeout(changed, BLINK);
    return;
  }
  putAttribute($('state'), 'class', state.split(' ')[0]);
  put($('state').firstChild, state);
}
