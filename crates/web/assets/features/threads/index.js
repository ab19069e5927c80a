// @ts-check
// The panel of the open thread.

import { defineFeature } from '../feature.js';
import { oncall } from '../oncall/index.js';
import { setUpThreadPanel } from './panel.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['chats', 'closeThread', 'groups', 'session', 'threads']);
const USES = { oncall };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const threadPanel = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    return { mount: () => setUpThreadPanel(needs, needs.closeThread) };
  },
});
