// @ts-check
// The programs that post to a room or page it: their keys, and the recipes that connect them.

import { defineFeature } from '../feature.js';
import { passwords } from '../passwords/index.js';
import { mayManageIntegrations, openAddIntegration, openIntegrations } from './dialog.js';
import { $ } from '../../widgets/dom.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['chats', 'keep', 'me', 'presence', 'profile', 'session']);
const USES = { passwords };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const integrations = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    const openAdd = openAddIntegration.bind(null, needs);
    return {
      provides: { openAdd, openList: openIntegrations.bind(null, needs) },
      dialogs: { integration: (room, kind, entered) => openAdd(room, kind, undefined, entered) },
      mount() {
        $('openintegrations').onclick = () => openIntegrations(needs, needs.chats.open);
        return { draw: () => void ($('integrationrow').hidden = !mayManageIntegrations(needs)) };
      },
    };
  },
});
