// @ts-check
// The settings of the open chat.

import { defineFeature } from '../feature.js';
import { oncall } from '../oncall/index.js';
import { profiles } from '../people/index.js';
import { pins } from '../pins/index.js';
import { setUpChatDialog } from './dialog.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'alerts',
  'blocks',
  'changed',
  'chats',
  'directory',
  'groups',
  'me',
  'outbox',
  'people',
  'presence',
  'profile',
  'search',
  'session',
  'showNotice',
  'traits',
]);
const USES = { oncall, profiles, pins };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const chatSettings = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    return { mount: () => setUpChatDialog(needs) };
  },
});
