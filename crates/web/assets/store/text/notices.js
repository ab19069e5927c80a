// @ts-check
// Words the messages of `@pager` for their reader. They are stored with times in UTC, and with only the ids of incidents, because a
// title must not outlive an erased incident. Pure, except that it reads the time zone of the device.

import { addressOf, inside } from '../../connection/wire.js';
import { formatDate } from '../dates.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Part } from './text.js' */

const TIME = /(\d{4}-\d\d-\d\d) (\d\d:\d\d) UTC/g;
/** The number in `incident 52`, and each of those in `Open incidents: 52 (triggered), 53 (triggered)`. */
const INCIDENT = /((?<=\b[Ii]ncidents?:? (?:\d+(?: \([a-z]+\))?, ){0,100})\d+\b)/;
const OPEN_INCIDENTS = 'Open incidents: ';
const TITLE_LETTERS_MAX = 80;

/** Converts the times of a notice, as in `Mon 11 Jan 09:00`. Those of other years have their year. @param {string} text */
export function withLocalTimes(text, now = Date.now()) {
  return text.replace(TIME, (all, day, minute) => {
    const date = new Date(`${day}T${minute}Z`);
    const year = date.getFullYear() === new Date(now).getFullYear() ? undefined : 'numeric';
    const part = (/** @type {Intl.DateTimeFormatOptions} */ options) => formatDate(date.getTime(), options);
    return Number.isNaN(date.getTime())
      ? all
      : `${part({ weekday: 'short' })} ${part({ day: 'numeric', month: 'short', year })} ${part({ hour: '2-digit', minute: '2-digit' })}`;
  });
}

/** Returns the ids of the incidents that a notice names. @param {string} text */
export const findIncidents = (text) => text.split(INCIDENT).filter((_, at) => at % 2);

/**
 * Adds the known titles to the incidents that a notice names, and links each. A handoff has only the link that follows it.
 * @param {Part[]} parts @param {string} room @param {Texts} titles @returns {Part[]}
 */
export function linkIncidents(parts, room, titles) {
  // The reader of a direct message may be no member of the incident's room.
  if (!room.startsWith('#')) return parts;
  const isHandoff = parts.some((part) => typeof part === 'string' && part.includes(OPEN_INCIDENTS));
  /** @param {string} id @returns {Part} */
  function link(id) {
    const letters = [...(titles[id] ?? '')];
    const title = letters.length > TITLE_LETTERS_MAX ? `${letters.slice(0, TITLE_LETTERS_MAX).join('')}…` : letters.join('');
    const label = [title ? `${id} “${inside(title)}”` : id];
    return isHandoff
      ? { tag: 'span', look: 'named-incident', inside: label }
      : { tag: 'a', link: addressOf(room, Number(id)), inside: label };
  }
  return parts.flatMap((part) =>
    typeof part === 'string' ? part.split(INCIDENT).map((piece, at) => (at % 2 ? link(piece) : piece)) : part,
  );
}

/** Returns the link that follows a notice about the schedule, or a handoff with open incidents. @param {string} text @param {string} room @returns {Part[]} */
export function linkSchedule(text, room) {
  if (!room.startsWith('#') || !/ (?:on call|rotation|overrides?|swap(?:ped)?|absent|backup)\b/.test(text)) return [];
  const tab = text.includes(OPEN_INCIDENTS) ? 'incidents' : 'schedule';
  return [' ', { tag: 'a', link: addressOf(room).replace('#', `#/oncall/${tab}/`), inside: [`See the ${tab}`] }];
}
