// @ts-check
// The phones that pages ring: the guide that sets them up, and the questions after a device is lost.

import { defineFeature } from '../feature.js';
import { notifications } from '../notifications/index.js';
import { passwords } from '../passwords/index.js';
import { openPhoneGuide } from './guide.js';
import { askAboutLostDevice } from './lost-device.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['changed', 'keep', 'session']);
const USES = { notifications, passwords };
/** @typedef {Given<typeof NEEDS, typeof USES> & { onPhonesChanged(): void }} Needs */

export const phones = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    /** @type {(() => void)[]} */
    const watchers = [];
    needs.onPhonesChanged = () => watchers.forEach((watcher) => watcher());
    const openGuide = () => openPhoneGuide(needs);
    return {
      provides: {
        openGuide,
        askAboutLostDevice: askAboutLostDevice.bind(null, needs),
        /** Has a function called whenever this page has changed a phone. */
        watch: (/** @type {() => void} */ watcher) => void watchers.push(watcher),
      },
      dialogs: { phones: openGuide },
    };
  },
});
