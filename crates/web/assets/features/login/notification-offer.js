// @ts-check
// Offers notifications to a person who has come by a link, and so has passed by the welcome screen with its button.

import { needsInstalling } from '../notifications/browser-push.js';
import { $, button, el } from '../../widgets/dom.js';

/** The offer stands, also across reloads, until it is answered. @param {Talk} talk @param {() => void} changed */
export function setUpNotificationOffer(talk, changed) {
  const accept = button('Turn on notifications', { className: 'main' });
  const banner = el(
    'section',
    { id: 'notifyoffer', ariaLabel: 'Notifications' },
    el('span', {}, 'Get notified of direct messages and mentions.'),
    accept,
    button('Not now', { onclick: end }),
  );

  /** The first login of a new account clears the browser's storage, so its offer is stored afterwards. */
  let awaited = '';

  function end() {
    talk.keep.set('offerTo');
    changed();
  }

  accept.onclick = () => {
    // The account's dialog explains how to install the page.
    $(needsInstalling() ? 'me' : 'alert').click();
    end();
  };

  /** @param {boolean} isCovered whether something else takes the place of the chats */
  function draw(isCovered) {
    if (talk.isIn && awaited === talk.me) {
      talk.keep.set('offerTo', awaited);
      awaited = '';
    }
    const isWanted = !isCovered && $('incidents').hidden && talk.open && talk.keep.get('offerTo') === talk.me;
    if (!isWanted || !isSecureContext || !(needsInstalling() || window.Notification?.permission === 'default')) banner.remove();
    else if (!banner.isConnected) $('app').before(banner);
  }
  return { draw, makeTo: (/** @type {string} */ name) => (awaited = name) };
}
