// @ts-check
// *Later*: messages that the person has saved, and reminders.

import { bindCommands, defineFeature } from '../feature.js';
import { activityView } from '../activity/index.js';
import { remind } from './commands.js';
import { createSavedFilter } from './list.js';
import { listEntries } from './menu.js';
import { SavedMessages } from './saved-messages.js';
import { addHelp } from '../../widgets/dialogs.js';
import { defineIcons } from '../../widgets/icons.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['chats', 'copy', 'go', 'groups', 'logs', 'me', 'outbox', 'people', 'session', 'showNotice']);
const USES = { activity: activityView };
/** @typedef {Given<typeof NEEDS, typeof USES> & { saved: SavedMessages }} Needs */

export const later = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    const saved = (needs.saved = new SavedMessages(needs));
    needs.copy.addSection('later', { describe: () => saved.describe(), restore: (items) => saved.restore(items) });
    needs.activity.addFilter(createSavedFilter(needs));
    return {
      provides: { saved },
      actions: saved.kinds,
      commands: bindCommands(needs, { '/remind': [remind, 'Remind yourself, as in /remind 2h text'] }),
      onEvent: (event) => saved.onEvent(event),
      onEventsMissed: () => saved.expire(),
      onAmended: (ids, text) => saved.amend(ids, text),
      onChatGone: (name) => saved.drop(name),
      // Items of a room that the account has been in before can be read again.
      onChatsListed: ({ hasNewRoom }) => hasNewRoom && saved.expire(),
      tick: () => saved.tick(),
      markRows: (items) => saved.annotate(items, Date.now()),
      listMenu: (item) => listEntries(needs, item),
      mount() {
        defineIcons({ later: 'M5 3h10v14.5L10 14l-5 3.5z' });
        addHelp('Remind yourself', '/remind 2h text');
      },
    };
  },
});
