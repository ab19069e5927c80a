// @ts-check
// Offers notifications to a person who has come by a link, and so has passed by the welcome screen with its button.

import { needsInstalling } from './browser-push.js';
import { $, button, el } from '../../widgets/dom.js';

/** @import { Needs } from './index.js' */

/** The offer stands, also across reloads, until it is answered. @param {Needs} needs */
export function setUpNotificationOffer(needs) {
  const accept = button('Turn on notifications', { className: 'main' });
  const banner = el(
    'section',
    { id: 'notifyoffer', ariaLabel: 'Notifications' },
    el('span', {}, 'Get notified of direct messages and mentions.'),
    accept,
    button('Not now', { onclick: end }),
  );

  function end() {
    needs.keep.set('offerTo');
    needs.changed();
  }

  accept.onclick = () => {
    // The account's dialog explains how to install the page.
    $(needsInstalling() ? 'me' : 'alert').click();
    end();
  };

  return function draw() {
    const isWanted = !$('app').hidden && $('incidents').hidden && needs.chats.open && needs.keep.get('offerTo') === needs.me;
    if (!isWanted || !isSecureContext || !(needsInstalling() || window.Notification?.permission === 'default')) banner.remove();
    else if (!banner.isConnected) $('app').before(banner);
  };
}
