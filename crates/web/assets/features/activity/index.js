// @ts-check
// *Activity*: the view of all that waits for the person, and the keys for catching up.

import { defineFeature } from '../feature.js';
import { setUpCatchUpKeys } from './keys.js';
import { setUpActivity } from './view.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'activity',
  'alerts',
  'changed',
  'chats',
  'go',
  'groups',
  'listChats',
  'marks',
  'me',
  'people',
  'session',
  'showNotice',
  'showThread',
  'signal',
  'threads',
  'unreadMarks',
  'visit',
]);
/** @typedef {Given<typeof NEEDS>} Needs */
/**
 * A filter by which another feature lists its own rows in place of the items.
 * @typedef {object} Filter
 * @property {string} name
 * @property {() => HTMLElement} makeList
 * @property {() => number} count
 * @property {() => string} describeEmpty
 * @property {(count: number) => void} draw shows so many rows
 */

export const activityView = defineFeature({
  needs: NEEDS,
  /** @param {Needs} needs */
  create(needs) {
    /** @type {Filter[]} */
    const filters = [];
    return {
      provides: { addFilter: (/** @type {Filter} */ filter) => void filters.push(filter) },
      mount() {
        const { show, ...hooks } = setUpActivity(needs, filters);
        setUpCatchUpKeys(needs, show);
        return hooks;
      },
    };
  },
});
