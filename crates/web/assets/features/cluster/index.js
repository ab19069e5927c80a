// @ts-check
// The state of the replicas: the dot, its warning for admins, and the dialog behind it.

import { defineFeature } from '../feature.js';
import { oncall } from '../oncall/index.js';
import { setUpClusterWatch } from './watch.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['changed', 'link', 'profile', 'session']);
const USES = { oncall };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const cluster = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    return { mount: () => setUpClusterWatch(needs) };
  },
});
