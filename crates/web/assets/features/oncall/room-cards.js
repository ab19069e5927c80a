// @ts-check
// Incidents among the messages of a room or a thread: their cards, and the messages that only repeat what a card says.

import { BREAK, PAGER } from '../../connection/wire.js';
import { findIncidents } from '../../store/text/notices.js';
import { makeCard } from './card.js';
import { makeStormCard } from './storm-card.js';
import { findStorms } from './storms.js';
import { summariseNotification, titleOf } from './titles.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Item } from '../../store/item-types.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** The notice that tells the sender of a page that it has failed. */
const FAILURE_NOTICE = /^The page to \S+ for incident (\d+) failed: /;
/** A card is taken to have just arrived if its message is this recent. */
const RECENT = 5000;

/** Returns the titles of the known incidents that a notice names. @param {Needs} needs @param {string} notice @returns {Texts} */
function listTitles({ incidents }, notice) {
  return Object.fromEntries(
    findIncidents(notice).map((id) => {
      const incident = incidents.get(Number(id));
      return [id, incident?.text ? titleOf(incident) : ''];
    }),
  );
}

/** @param {Needs} needs @param {boolean} isThread */
export function setUpRoomCards(needs, isThread) {
  /** @type {WeakMap<Row, ReturnType<typeof makeCard>>} */
  const cards = new WeakMap();
  let linkedId = 0;

  /** @type {WeakMap<Row, ReturnType<typeof makeStormCard>>} */
  const stormCards = new WeakMap();
  /** An incident of each storm that the person has unfolded. @type {Set<number>} */
  const unfolded = new Set();

  /** @param {Item} item */
  function isAlert({ id, from }) {
    const incident = needs.incidents.get(id);
    return Boolean(incident && from !== needs.me && !incident.card?.traits.includes('person'));
  }

  /** @param {Row} row @param {number[]} ids */
  function drawStorm(row, ids) {
    const toggle = () => {
      if (!row.item.ids?.filter((id) => unfolded.delete(id)).length) unfolded.add(ids[0]);
      needs.changed();
    };
    const card = stormCards.get(row) ?? makeStormCard(needs, toggle);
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
      const { incidents } = needs;
      /** @type {Set<string | undefined> | undefined} */
      let monitors;
      for (const item of items) {
        const original = item.quoted && incidents.get(item.quoted.id);
        if (original && item.quoted) item.quoted = { ...item.quoted, text: titleOf(original) };
        if (item.from === PAGER) item.titles = listTitles(needs, item.text);
        const incident = item.text ? incidents.get(item.id) : undefined;
        item.hasCard = Boolean(incident || item.isStorm);
        if (incident && !isThread && incident.state !== 'resolved') item.replies ??= 0;
        if (item.isStorm) delete item.replies;
        const gist = !item.hasCard && item.text && summariseNotification(item.text);
        if (!gist) continue;
        monitors ??= new Set(incidents.inRoom(needs.chats.open).map(({ card, steps }) => card?.from ?? steps[0]?.name));
        if (monitors.has(item.from)) item.gist = gist;
      }
    },

    /** Returns the card of a row, if it has one. @param {Row} row @param {Item} item */
    draw(row, { id, ids, isStorm, text, time }) {
      if (isStorm && ids) return drawStorm(row, ids);
      const incident = needs.incidents.get(id);
      if (!incident) return undefined;
      const known = cards.get(row);
      const card = known?.incident === incident ? known : makeCard(needs, incident, { isLocked: Date.now() - time < RECENT });
      cards.set(row, card);
      card.draw(isThread || id !== needs.threads.log?.root, text);
      return card.element;
    },
  };
}
