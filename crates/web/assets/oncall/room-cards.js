// @ts-check
// Incidents among the messages of a room or a thread: their cards, and the messages that only repeat what a card says.

import { BREAK, PAGER } from '../connection/wire.js';
import { findIncidents } from '../text/notices.js';
import { isNarrow } from '../views/dom.js';
import { makeCard } from './card.js';
import { summariseNotification, titleOf } from './titles.js';

/** The notice that tells the sender of a page that it has failed. */
const FAILURE_NOTICE = /^The page to \S+ for incident (\d+) failed: /;
/** A card is taken to have just arrived if its message is this recent. */
const RECENT = 5000;

/** Returns the titles of the known incidents that a notice names. @param {Talk} talk @param {string} notice @returns {Texts} */
function listTitles({ incidents }, notice) {
  return Object.fromEntries(
    findIncidents(notice).map((id) => {
      const incident = incidents.get(Number(id));
      return [id, incident?.text ? titleOf(incident) : ''];
    }),
  );
}

/** `bannerId` returns the incident in the banner. @param {Talk} talk @param {Acts} acts @param {Pane} pane @param {() => number} bannerId */
export function setUpRoomCards(talk, acts, pane, bannerId) {
  /** @type {WeakMap<Row, ReturnType<typeof makeCard>>} */
  const cards = new WeakMap();
  let linkedId = 0;

  return {
    /** Leaves out each notice of a failed page that directly follows the card with that failure, unless a link leads to it. @param {Item[]} items @param {number} [goal] */
    withoutRepeats(items, goal) {
      linkedId = goal ?? linkedId;
      let previousId = 0;
      let isAfterGap = false;
      return items.filter((item) => {
        if (!item.text) return true;
        if (isAfterGap) item.isNext = false;
        isAfterGap =
          item.from === PAGER &&
          item.id !== linkedId &&
          !item.replies &&
          !item.text.includes(BREAK) &&
          Number(item.text.match(FAILURE_NOTICE)?.[1]) === previousId;
        previousId = item.id;
        return !isAfterGap;
      });
    },

    /** Marks the incidents, and gives the later notifications of their monitors one line each. @param {Item[]} items */
    annotate(items) {
      const { incidents } = talk;
      const monitors = new Set(incidents.inRoom(talk.open).map(({ card, steps }) => card?.from ?? steps[0]?.name));
      for (const item of items) {
        const original = item.quoted && incidents.get(item.quoted.id);
        if (original && item.quoted) item.quoted = { ...item.quoted, text: titleOf(original) };
        if (item.from === PAGER) item.titles = listTitles(talk, item.text);
        item.isIncident = Boolean(item.text && incidents.get(item.id));
        if (item.isIncident && !pane.isThread) item.replies ??= 0;
        if (!item.isIncident && item.text && monitors.has(item.from)) item.gist = summariseNotification(item.text);
      }
    },

    /** Returns the card of a row, if it has one. @param {Row} row @param {Item} item */
    draw(row, { id, isIncident, text, time }) {
      const incident = isIncident && talk.incidents.get(id);
      if (!incident) return undefined;
      const known = cards.get(row);
      const card = known?.incident === incident ? known : makeCard(talk, acts, incident, { isLocked: Date.now() - time < RECENT });
      cards.set(row, card);
      card.draw((id !== bannerId() || isNarrow()) && (pane.isThread || id !== talk.threads.log?.root), text);
      return card.element;
    },
  };
}
