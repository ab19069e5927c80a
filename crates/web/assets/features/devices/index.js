// @ts-check
// The account's devices, and signing one out.

import { defineFeature } from '../feature.js';
import { passwords } from '../passwords/index.js';
import { phones } from '../phones/index.js';
import { openDevices } from './dialog.js';
import { askForTicket } from './new-ticket.js';
import { $ } from '../../widgets/dom.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['changed', 'me', 'session', 'showNotice', 'site']);
const USES = { passwords, phones };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const devices = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    return {
      dialogs: { devices: () => openDevices(needs), ticket: (label) => askForTicket(needs, needs.changed, label) },
      mount() {
        $('devices').onclick = () => {
          $('account').close();
          openDevices(needs);
        };
      },
    };
  },
});
