// @ts-check
// The search for messages.

import { defineFeature } from '../feature.js';
import { setUpSearch } from './view.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['changed', 'chats', 'directory', 'go', 'groups', 'logs', 'me', 'people', 'session', 'tab', 'visit']);
/** @typedef {Given<typeof NEEDS>} Needs */

export const search = defineFeature({
  needs: NEEDS,
  /** @param {Needs} needs */
  create(needs) {
    /** @type {ReturnType<typeof setUpSearch>} */
    let view;
    return {
      provides: {
        start: (/** @type {string} */ words) => view.start(words),
        isShown: () => view.isShown(),
        returnToResults: () => view.returnToResults(),
      },
      mount() {
        view = setUpSearch(needs);
        return { update: view.update, draw: view.draw, measure: view.measure, isShown: view.isShown };
      },
    };
  },
});
