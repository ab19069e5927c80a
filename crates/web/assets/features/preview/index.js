// @ts-check
// The preview of a message in a public room that the account has not joined.

import { defineFeature } from '../feature.js';
import { Preview } from './preview.js';
import { setUpPreview } from './view.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'chats',
  'directory',
  'groups',
  'me',
  'people',
  'rows',
  'search',
  'session',
  'showNotice',
  'traits',
  'visit',
]);
/** @typedef {Given<typeof NEEDS> & { preview: Preview }} Needs */

export const preview = defineFeature({
  needs: NEEDS,
  /** @param {Needs} needs */
  create(needs) {
    const shown = (needs.preview = new Preview(needs));
    return {
      onEvent: (event) => shown.onEvent(event),
      onEventsMissed: () => shown.expire(),
      tick: () => shown.tick(),
      mount: () => setUpPreview(needs),
    };
  },
});
