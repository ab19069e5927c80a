// @ts-check
// Gives past incidents the titles of their cards.

import { parseCards } from '../oncall/cards.js';
import { titleOf } from '../oncall/titles.js';
import { el, put } from '../../widgets/dom.js';
import { query } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */

/**
 * Returns a title for each of up to 100 incidents. It is made of the text until the card has come.
 * @param {Session} session @param {import('../oncall/past-incidents.js').Summary[]} incidents
 */
export function makeTitles(session, incidents) {
  const titles = incidents.map((incident) => el('bdi', {}, titleOf(incident)));
  query(session, ['incidents', incidents.map(({ id }) => id).join(), 'cards']).then(({ data }) => {
    const cards = parseCards(data);
    incidents.forEach(({ id, text }, at) => put(titles[at], titleOf({ text, ...cards.get(id) })));
  });
  return titles;
}
