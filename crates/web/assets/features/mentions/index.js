// @ts-check
// Mentions while they are typed: the suggested people and teams, and the question before a message reaches many.

import { defineFeature } from '../feature.js';
import { oncall } from '../oncall/index.js';
import { profiles } from '../people/index.js';
import { suggestNames } from './suggestions.js';
import { confirmReach, mayReachMany } from './teams.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['chats', 'directory', 'groups', 'me', 'people', 'presence', 'search', 'session']);
const USES = { oncall, profiles };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const mentions = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    return {
      provides: {
        suggest: suggestNames.bind(null, needs),
        mayReachMany: mayReachMany.bind(null, needs),
        confirmReach: confirmReach.bind(null, needs),
      },
    };
  },
});
