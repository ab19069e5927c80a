// @ts-check
// The titles of incidents, and the order that pages, the banner and the list share. Pure.

import { BREAK, unturned } from '../../connection/wire.js';
import { parseAlertLine } from '../../store/text/alerts.js';
import { urgencyOf } from './urgency.js';
import { summarise } from './wording.js';

/** @import { Incident } from './types.js' */

/** A storm's row names this many kinds of incidents. */
const GROUPS_SHOWN = 3;

/** Makes a title of a text's first line, where no card is known. No title turns the words after it around. @param {string} written */
export function titleOfText(written) {
  const text = unturned(written);
  const alert = parseAlertLine(text.trim().split(BREAK)[0]);
  if (!alert) return summarise(text).split('\n')[0];
  return alert.rest.split(/; | \(\w+=| runbook: | https?:\/\/\S*(?:$| runbook: | http)/)[0];
}

/** The title of an incident in every view, with the number of its alerts as a page has it. @param {Pick<Incident, 'text' | 'card'>} incident */
export function titleOf({ text, card }) {
  if (!card) return titleOfText(text);
  const title = unturned(card.alerts[0].title);
  return `${card.traits.includes('text') ? summarise(title) : title}${card.firing > 1 ? ` (1 of ${card.firing} alerts)` : ''}`;
}

/** @param {Incident} incident */
const isFromPerson = ({ card }) => Boolean(card?.traits.includes('person'));

/** Open incidents come first. Then come pages by people, and the most severe. @param {Incident} a @param {Incident} b */
export const compareUrgency = (a, b) =>
  Number(a.state === 'resolved') - Number(b.state === 'resolved') ||
  Number(isFromPerson(b)) - Number(isFromPerson(a)) ||
  urgencyOf(b.severity?.rank) - urgencyOf(a.severity?.rank);

/** @param {Incident[]} incidents */
export const sortByUrgency = (incidents) => incidents.toSorted((a, b) => compareUrgency(a, b) || a.id - b.id);

/** Lists incidents as a page does, such as `[warning] 38 × DiskFilling`. Those that wait for an answer come first. @param {Incident[]} incidents */
export function listGroups(incidents) {
  const sorted = sortByUrgency(incidents).sort((a, b) => Number(b.state === 'triggered') - Number(a.state === 'triggered'));
  /** @type {Map<string, { first: Incident, name: string, count: number }>} */
  const groups = new Map();
  for (const incident of sorted) {
    const name = (!isFromPerson(incident) && incident.card?.alerts[0].name) || incident.text;
    const key = `${incident.state} ${incident.severity?.word} ${name}`;
    const group = groups.get(key) ?? { first: incident, name, count: 0 };
    group.count++;
    if (groups.size < GROUPS_SHOWN) groups.set(key, group);
  }
  const lines = [...groups.values()].map(
    ({ first, name, count }) =>
      `${first.severity ? `[${first.severity.word}] ` : ''}${count > 1 ? `${count} × ${titleOfText(name)}` : titleOf(first)}`,
  );
  const rest = [...groups.values()].reduce((left, { count }) => left - count, incidents.length);
  return rest ? [...lines, `and ${rest} more`] : lines;
}

/** Sums up a monitor's later notification in one line. Any other text gives an empty one. @param {string} text */
export function summariseNotification(text) {
  if (!parseAlertLine(text)) return '';
  const alerts = text.split(BREAK).flatMap((line) => parseAlertLine(line) ?? []);
  const firing = alerts.filter(({ isFiring }) => isFiring).length;
  const resolved = alerts.length - firing;
  const title = titleOfText(text);
  if (firing + resolved === 1) return `${firing ? 'Update' : 'Recovered'}: ${title}`;
  return `${title.split(': ')[0]}: ${[firing && `${firing} active`, resolved && `${resolved} recovered`].filter(Boolean).join(', ')}`;
}
