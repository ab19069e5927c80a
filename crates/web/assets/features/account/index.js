// @ts-check
// The dialog of the account that is signed in, with its password and its company login.

import { defineFeature } from '../feature.js';
import { attachments } from '../attachments/index.js';
import { notifications } from '../notifications/index.js';
import { passwords } from '../passwords/index.js';
import { phones } from '../phones/index.js';
import { setUpCompanyAccount } from './company.js';
import { setUpAccountDialog } from './dialog.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'changed',
  'directory',
  'groups',
  'keep',
  'me',
  'outbox',
  'people',
  'profile',
  'session',
  'setPassword',
  'showNotice',
  'signIn',
  'signOut',
  'signal',
  'site',
  'tab',
  'traits',
  'typing',
]);
const USES = { attachments, notifications, passwords, phones };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const account = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    const company = setUpCompanyAccount(needs);
    return {
      dialogs: { link: company.askToLink, signOut: company.askToSignOutEverywhere },
      mount() {
        const drawDialog = setUpAccountDialog(needs);
        company.mount();
        return {
          draw() {
            drawDialog();
            company.draw();
          },
        };
      },
    };
  },
});
