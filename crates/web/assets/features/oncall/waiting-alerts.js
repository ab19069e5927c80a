// @ts-check
// Shows a room's owner which alerts wait if its paging hours hold only warnings, because some monitors call every outage a warning.

import { ReadError, countEach, readResolved } from './past-incidents.js';
import { el, said } from '../../widgets/dom.js';
import { hint } from '../../widgets/sections.js';
import { titleOfText } from './titles.js';
import { WARNING, urgencyOf } from './urgency.js';

/** @import { Needs } from './index.js' */

const DAY = 86_400_000;
const DAYS = 30;
const SHOWN_MAX = 100;

/** Counts the warnings by their alerts, the rarest first, because an outage is rare. @param {{ alert: string, rank?: number }[]} incidents */
export function countWaiting(incidents) {
  const warnings = incidents.filter(({ rank }) => urgencyOf(rank) <= WARNING);
  return [...countEach(warnings.map(({ alert }) => alert))].sort((a, b) => a[1] - b[1]);
}

/** @param {Needs} needs @param {string} room */
async function listParts(needs, room) {
  // The cluster's clock may be ahead of this one.
  const period = { from: Date.now() - DAYS * DAY, until: Date.now() + DAY };
  const { incidents, isCut } = await readResolved(needs.session, [room], period, () => true);
  const open = needs.incidents.open
    .filter((incident) => incident.room === room)
    .map(({ card, text, severity }) => ({ alert: card?.alerts[0].name || titleOfText(text), rank: severity?.rank }));
  const counts = countWaiting([...incidents, ...open]);
  if (!counts.length && !isCut) return [hint(`No alert of the last ${DAYS} days would have waited.`)];
  const rows = counts.slice(0, SHOWN_MAX).map(([alert, count]) => el('li', {}, `${count} × `, said('span', '', alert)));
  const advice = 'If one of them is an outage, raise its severity in the monitor.';
  return [
    el('p', { className: 'caution' }, `Outside the paging hours, these alerts of the last ${DAYS} days would have waited. ${advice}`),
    el('ul', { ariaLabel: 'Alerts that would have waited' }, ...rows),
    isCut || counts.length > SHOWN_MAX ? hint('There are more, which the look back shows.') : '',
  ];
}

/** Returns an element that fills itself. @param {Needs} needs @param {string} room */
export function makeWaitingAlerts(needs, room) {
  const element = el('div', { ariaLive: 'polite' }, hint('Loading…'));
  listParts(needs, room).then(
    (parts) => element.replaceChildren(...parts),
    (error) => {
      if (!(error instanceof ReadError)) throw error;
      element.replaceChildren(hint(`The alerts that would have waited are not known. ${error.message}`));
    },
  );
  return element;
}
