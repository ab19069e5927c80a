// @ts-check
// The look back: the resolved incidents of a period, and the timeline of one.

import { bindCommands, defineFeature } from '../feature.js';
import { oncall } from '../oncall/index.js';
import { review, timeline } from './commands.js';
import { openTimeline } from './timeline.js';
import { setUpLookBack } from './view.js';
import { el } from '../../widgets/dom.js';

/** @import { Given } from '../feature.js' */
/** @import { OnCallOptions, OnCallTab } from '../oncall/types.js' */

const NEEDS = /** @type {const} */ (['chats', 'people', 'session', 'showThread']);
const USES = { oncall };
/** @typedef {Given<typeof NEEDS, typeof USES>} Needs */

export const lookBack = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    /** A room can have had incidents without any schedule, so the tab covers all rooms. @returns {OnCallTab} */
    function makeTab() {
      const { chats } = needs;
      const view = setUpLookBack(needs);
      /** @type {OnCallOptions} */
      let options = {};
      let wasListed = false;
      function open(wanted = options) {
        [options, wasListed] = [wanted, chats.isListed];
        const names = new Set([...chats.all.keys(), ...needs.oncall.schedule.rooms.keys()]);
        view.show([...names].filter((name) => name.startsWith('#')).sort(), options);
      }
      return {
        element: el('div', { className: 'scroller padded' }, view.element),
        open,
        update: () => wasListed === chats.isListed || open(),
        draw() {},
      };
    }

    needs.oncall.extendView({ name: 'Look back', makeTab, links: { Timeline: ({ id }) => openTimeline(needs, id) } });
    return {
      commands: bindCommands(needs, {
        '/review': [review, 'Look back at resolved incidents'],
        '/timeline': [timeline, 'Show the steps of an incident'],
      }),
    };
  },
});
