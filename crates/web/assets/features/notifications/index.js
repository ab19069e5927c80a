// @ts-check
// Notifications of the browser: those of an open page, Web Push, and the offer to turn them on.

import { defineFeature } from '../feature.js';
import { canNotify, storeLogin, subscribe, unsubscribe } from './browser-push.js';
import { Notes } from './notes.js';
import { setUpNotificationOffer } from './offer.js';
import { Push } from './push-subscription.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'activity',
  'alerts',
  'changed',
  'chats',
  'follow',
  'isInSight',
  'keep',
  'logs',
  'me',
  'people',
  'session',
  'signal',
]);
/** @typedef {Given<typeof NEEDS> & { push: Push }} Needs */

export const notifications = defineFeature({
  needs: NEEDS,
  /** @param {Needs} needs */
  create(needs) {
    const { keep, signal } = needs;

    const push = (needs.push = new Push(needs));
    /** @type {Notes} */
    let notes;
    return {
      provides: {
        push,
        /** @type {Notes['showPage']} */
        showPage: (news) => notes.showPage(news),
        /** @type {Notes['closePages']} */
        closePages: (isOver) => notes.closePages(isOver),
      },
      // A subscription belongs to the ticket.
      onTicket() {
        push.hasTicket = true;
        push.sync();
      },
      tick: () => push.tick(),
      hasSlowRequest: () => push.isTesting,
      mount() {
        push.pusher = { isWanted: () => canNotify(keep), subscribe, unsubscribe, storeLogin };
        notes = new Notes(needs, needs.follow);
        for (const type of ['visibilitychange', 'focus']) addEventListener(type, () => notes.doubt(), { signal });
        addEventListener('pagehide', () => notes.close(), { signal });
        signal.addEventListener('abort', () => notes.closeAll());
        if (push.hasTicket) push.sync();
        return {
          onAlert: (line) => (needs.isInSight(line) ? notes.seen(line) : canNotify(keep) && notes.tell(line)),
          measure: () => notes.tidy(),
          draw: setUpNotificationOffer(needs),
        };
      },
    };
  },
});
