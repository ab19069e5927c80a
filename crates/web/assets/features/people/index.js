// @ts-check
// What people say about themselves: their pictures, statuses and pauses, and the settings for one's own.

import { bindCommands, defineFeature } from '../feature.js';
import { oncall } from '../oncall/index.js';
import { Availability } from './availability.js';
import { pause, quiet, resume } from './commands.js';
import { describeFaceKind, setUpFaces } from './faces.js';
import { setUpProfileSettings } from './settings.js';
import { listStatusKinds } from './status.js';
import { $, put } from '../../widgets/dom.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'changed',
  'chats',
  'directory',
  'keep',
  'logs',
  'me',
  'outbox',
  'people',
  'profile',
  'search',
  'session',
  'showNotice',
  'signal',
  'transfer',
]);
const USES = { oncall };
/** @typedef {Given<typeof NEEDS, typeof USES> & { availability: Availability }} Needs */

export const profiles = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    const availability = (needs.availability = new Availability(needs));
    return {
      provides: { availability },
      actions: { ...listStatusKinds(needs), face: describeFaceKind(needs) },
      commands: bindCommands(needs, {
        '/pause': [pause, 'Pause your notifications'],
        '/resume': [resume, 'End the pause'],
        '/quiet': [quiet, 'Set your quiet hours'],
      }),
      onSent: (line) => availability.onSent(line),
      mount() {
        const drawSettings = setUpProfileSettings(needs);
        return {
          ...setUpFaces(needs),
          draw() {
            const { open } = needs.chats;
            put($('availability'), open.startsWith('#') ? '' : availability.describe(open));
            drawSettings();
          },
        };
      },
    };
  },
});
