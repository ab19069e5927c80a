// @ts-check
// Pinned messages, which can also be read during an outage.

import { defineFeature } from '../feature.js';
import { attachments } from '../attachments/index.js';
import { setUpPins } from './panel.js';
import { Pins, isMarkedPinned, markPinned } from './pins.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'changed',
  'chats',
  'go',
  'keep',
  'logs',
  'me',
  'outbox',
  'people',
  'rows',
  'session',
  'traits',
  'versions',
]);
const USES = { attachments };
/** @typedef {Given<typeof NEEDS, typeof USES> & { pins: Pins }} Needs */

export const pins = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    const { chats } = needs;
    const pins = (needs.pins = new Pins(needs));
    pins.restore();
    return {
      provides: pins,
      actions: pins.kinds,
      onEvent: (event) => pins.onEvent(event),
      onEventsMissed: () => pins.check(),
      onAmended: (ids, text) => pins.amend(ids, text),
      onChatGone: (name) => pins.drop(name),
      onChatsListed: ({ isComplete }) => isComplete && pins.onListed(),
      tick: () => pins.tick(),
      isBusy: () => pins.isBusy,
      markRows(items) {
        for (const item of items) if (pins.has(chats.open, item.id)) markPinned(item, true);
      },
      listMenu(item) {
        const isOn = !isMarkedPinned(item);
        const run = () => pins.setPinned(chats.open, item.id, isOn);
        return chats.open.startsWith('#') ? [{ name: 'pin', label: isOn ? 'Pin' : 'Unpin', run }] : [];
      },
      mount: () => ({ draw: setUpPins(needs) }),
    };
  },
});
