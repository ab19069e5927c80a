// @ts-check
// What admins do: the panel, the checklist of a new team, and deleting other people's messages.

import { defineFeature } from '../feature.js';
import { integrations } from '../integrations/index.js';
import { oncall } from '../oncall/index.js';
import { passwords } from '../passwords/index.js';
import { phones } from '../phones/index.js';
import { askForInvitation, askForReset, askForWelcome } from './link-forms.js';
import { setUpAdmin } from './panel.js';
import { confirmLoss } from '../../widgets/dialogs.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'changed',
  'chats',
  'directory',
  'groups',
  'keep',
  'me',
  'messages',
  'outbox',
  'people',
  'presence',
  'profile',
  'session',
  'showNotice',
  'site',
  'tab',
  'traits',
]);
const USES = { integrations, oncall, passwords, phones };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

/** Deletes another person's message from a room after a question. @param {Needs} needs @param {Line} line */
async function eraseAsAdmin({ messages }, { id, from, to }) {
  const note = 'You do this as an admin, and the server records it under your name. It cannot be undone.';
  if (await confirmLoss(`Delete this message of ${from} for everyone?`, 'Delete', note)) messages.erase(id, 'admin erase', to);
}

export const admin = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    const { changed, chats, profile } = needs;
    return {
      dialogs: {
        invitation: (rooms, people, entered) => askForInvitation(needs, changed, rooms, people, entered),
        reset: (name) => askForReset(needs, name, changed),
        welcome: (names) => askForWelcome(needs, names, changed),
      },
      listMenu(item) {
        const mayErase = profile.isAdmin && chats.open.startsWith('#') && !item.isMine;
        return mayErase ? [{ name: 'erase', label: 'Delete', icon: 'trash', isLast: true, run: () => eraseAsAdmin(needs, item) }] : [];
      },
      mount: () => setUpAdmin(needs),
    };
  },
});
