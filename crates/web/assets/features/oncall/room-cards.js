// @ts-check
// Incidents among the messages of a room or a thread: their cards, and the messages that only repeat what a card says.

import { BREAK, PAGER } from '../../connection/wire.js';
import { findIncidents } from '../../store/text/notices.js';
import { makeCard } from './card.js';
import { makeStormCard } from './storm-card.js';
import { findStorms } from './storms.js';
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

/** @param {Talk} talk @param {Acts} acts @param {Pane} pane */
export function setUpRoomCards(talk, acts, pane) {
  /** @type {WeakMap<Row, ReturnType<typeof makeCard>>} */
  const cards = new WeakMap();
  let linkedId = 0;

  /** @type {WeakMap<Row, ReturnType<typeof makeStormCard>>} */
  const stormCards = new WeakMap();
  /** An incident of each storm that the person has unfolded. @type {Set<number>} */
  const unfolded = new Set();

  /** @param {Item} item */
  function isAlert({ id, from }) {
    const incident = talk.incidents.get(id);
    return Boolean(incident && from !== talk.me && !incident.card?.traits.includes('person'));
  }

  /** @param {Row} row @param {number[]} ids */
  function drawStorm(row, ids) {
    const toggle = () => {
      if (!row.ids?.filter((id) => unfolded.delete(id)).length) unfolded.add(ids[0]);
      acts.changed();
    };
    const card = stormCards.get(row) ?? makeStormCard(talk, toggle);
    stormCards.set(row, card);
    card.draw(
      ids,
      ids.some((id) => unfolded.has(id)),
    );
    return card.element;
  }

  return {
    /**
     * Gives each storm one row, and leaves out the notice of a failed page after the card with that failure. A message to which a link
     * leads, or which has a thread, keeps its row.
     * @param {Item[]} items @param {number} [goal]
     */
    withoutRepeats(items, goal) {
      linkedId = goal ?? linkedId;
      const storms = new Map(findStorms(items, isAlert).map((storm) => [storm[0], storm.map(({ id }) => id)]));
      const folded = new Set([...storms.values()].filter((ids) => !ids.some((id) => unfolded.has(id))).flat());
      /** @type {Item[]} */
      const shown = [];
      /** @type {Item | undefined} */
      let previous;
      let isAfterGap = false;
      for (const item of items) {
        const { id, from, to, time, text } = item;
        if (storms.has(item)) shown.push({ key: `storm ${id}`, id, from, to, time, text, ids: storms.get(item), isStorm: true });
        if (isAfterGap) item.isNext = false;
        const isRepeat =
          from === PAGER && !item.replies && !text.includes(BREAK) && Number(text.match(FAILURE_NOTICE)?.[1]) === previous?.id;
        if (isRepeat && previous) previous.ids = [previous.id, id];
        isAfterGap = id !== linkedId && (isRepeat || (folded.has(id) && !item.replies));
        if (!isAfterGap) shown.push(item);
        if (text) previous = item;
      }
      return shown;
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
        if (item.isIncident && !pane.isThread && incidents.get(item.id)?.state !== 'resolved') item.replies ??= 0;
        if (item.isStorm) delete item.replies;
        if (!item.isIncident && item.text && monitors.has(item.from)) item.gist = summariseNotification(item.text);
      }
    },

    /** Returns the card of a row, if it has one. @param {Row} row @param {Item} item */
    draw(row, { id, ids, isStorm, isIncident, text, time }) {
      row.ids = ids;
      if (isStorm && ids) return drawStorm(row, ids);
      const incident = isIncident && talk.incidents.get(id);
      if (!incident) return undefined;
      const known = cards.get(row);
      const card = known?.incident === incident ? known : makeCard(talk, acts, incident, { isLocked: Date.now() - time < RECENT });
      cards.set(row, card);
      card.draw(pane.isThread || id !== talk.threads.log?.root, text);
      return card.element;
    },
  };
}
