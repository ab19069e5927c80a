// @ts-check
// Translates a search as people type it (`from:me in:ops after:yesterday 🔥`) into the words of the request `find`. Pure.

import { asText } from '../../connection/wire.js';
import { EMOJI, withEmoji } from '../../store/text/emoji.js';
import { foldName } from '../../store/text/mentions.js';
import { plain } from '../../store/log.js';

/** @import { Needs } from './index.js' */

/** A filter, a phrase in the quotation marks that the server knows, or a word. */
const TOKEN =
  /(?<filter>from|in|with|after|since|before|on|during|has):(?<gap>\s*)(?<value>\S*)|["“”„«»「」](?<phrase>[^"“”„«»「」]*)["“”„«»「」]?(?<star>\*?)|\S+/giu;
/** A word that looks like a filter, such as `is:saved`, and not like a URL or a path. */
const FILTER_LIKE = /^\p{L}{2,}:(?=[^/\\:])/u;
/** A word that may be the beginning of a longer one, wherever it stands: *disk* also finds *disks*. */
const PREFIX = /^[\p{L}\p{N}]{3,}$/u;
const PICTOGRAPH = /\p{Extended_Pictographic}/gu;
/** The server's own ways to name a point in time: the id of a message, or a date with a time. */
const POINT = /^(?:\d+|\d{4}-\d\d-\d\dT\S+)$/i;
const NAME_FILTERS = ['from', 'in', 'with'];
const CONTENTS = ['file', 'link'];
/** Adds the public rooms that one has not joined. */
const EVERYWHERE = 'in:all';
const WEEKDAYS = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday'];
/** Each emoji can be stored in several ways. At most this many combinations are searched. */
const SPELLINGS_MAX = 9;

/**
 * `filters` narrow every request, and `scope` widens it unless they name a chat. Each of the `spellings` of the words takes requests of its own. A hit shows all of the `emoji`, and
 * has the `words` marked. `unknownFilters` are searched for as words, because messages contain such words too.
 * @typedef {{ filters: string[], scope: string, spellings: string[], emoji: string[], words: string[], unknownFilters: string[], problem: string }} Query
 */

/** Returns the local midnight at which a named day begins. A weekday means the most recent one. @param {string} name @param {number} now */
function findDay(name, now) {
  if (/^\d{4}-\d\d-\d\d$/.test(name)) {
    const date = new Date(`${name}T00:00`);
    return date.getDate() === Number(name.slice(-2)) ? date : null;
  }
  const day = new Date(now);
  const weekday = WEEKDAYS.findIndex((one) => name.length >= 3 && one.startsWith(name));
  const daysAgo = weekday < 0 ? ['today', 'yesterday'].indexOf(name) : (day.getDay() - weekday + 7) % 7;
  return daysAgo < 0 ? null : new Date(day.getFullYear(), day.getMonth(), day.getDate() - daysAgo);
}

/** Translates a filter by time. `after:` includes the day that it names. @param {string} filter @param {string} value @param {number} now */
function translateTime(filter, value, now) {
  const isOneDay = filter === 'on' || filter === 'during';
  if (POINT.test(value) && !isOneDay) return [`${filter === 'before' ? 'before' : 'after'}:${value}`];
  const day = findDay(value.toLowerCase(), now);
  if (!day) return null;
  if (filter === 'before') return [`before:${day.toISOString()}`];
  const after = `after:${new Date(day.getTime() - 1).toISOString()}`;
  const next = new Date(day.getFullYear(), day.getMonth(), day.getDate() + 1);
  return isOneDay ? [after, `before:${next.toISOString()}`] : [after];
}

/**
 * Translates a filter by name. `in:ops` means the room, unless only a person has that name.
 * @param {Needs} needs @param {string} filter @param {string} value
 */
function translateName(needs, filter, value) {
  const typed = foldName(value);
  const bare = typed.replace(/^@/, '');
  const name = bare === 'me' && !needs.directory.hasAccount('me') ? needs.me : bare;
  if (filter === 'in' && typed === 'all') return EVERYWHERE;
  if (filter === 'from') return `from:${name}`;
  const isPerson = needs.chats.all.has(name) || (!needs.chats.all.has(`#${name}`) && needs.directory.hasAccount(name));
  const isWhole = filter === 'with' || /^[@#]/.test(typed) || isPerson;
  return `in:${isWhole ? '' : '#'}${isWhole && name === 'all' ? '@' : ''}${name}`;
}

/**
 * Whether the word after a filter and a space is its value, as in `from: bob`. In `not logged in: timeout` it is not.
 * @param {Needs} needs @param {string} filter @param {string} value @param {number} now
 */
function isValue(needs, filter, value, now) {
  if (filter === 'has') return CONTENTS.includes(value.toLowerCase());
  if (!NAME_FILTERS.includes(filter)) return findDay(value.toLowerCase(), now) !== null;
  const name = foldName(value);
  return /^[@#]|^me$/.test(name) || needs.directory.hasAccount(name) || (filter === 'in' && needs.chats.all.has(`#${name}`));
}

/** Lists the ways in which the emoji of a text may be stored: as themselves, or by a name, which the server indexes as words. @param {string} text */
function listSpellings(text) {
  let spellings = [text];
  for (const emoji of new Set(text.match(PICTOGRAPH)?.sort())) {
    const names = [...EMOJI].filter(([, one]) => plain(one) === emoji).map(([name]) => ` ${name} `);
    spellings = spellings.flatMap((one) => [emoji, ...names].map((form) => one.replaceAll(emoji, form))).slice(0, SPELLINGS_MAX);
  }
  return spellings;
}

/** @param {Needs} needs @param {string} typed @param {number} now @returns {Query} */
export function translateQuery(needs, typed, now) {
  /** @type {Set<string>} */
  const wanted = new Set();
  const terms = [];
  let problem = '';
  const query = asText(typed);
  const tokens = new RegExp(TOKEN);
  for (let match; (match = tokens.exec(query));) {
    const { 0: token, groups = {} } = match;
    const { gap, value, phrase, star } = groups;
    const filter = groups.filter?.toLowerCase();
    if (!filter) {
      terms.push(phrase === undefined ? token : `"${phrase}"${star}`);
    } else if (gap && !isValue(needs, filter, value, now)) {
      // With its colon, the server would take the word for a filter.
      terms.push(groups.filter);
      tokens.lastIndex -= value.length;
    } else if (filter === 'has') {
      if (CONTENTS.includes(value.toLowerCase())) wanted.add(`has:${value.toLowerCase()}`);
      else terms.push(token);
    } else if (NAME_FILTERS.includes(filter)) {
      if (!value) problem = `Type a name after ${filter}:`;
      wanted.add(translateName(needs, filter, value));
    } else {
      const bounds = translateTime(filter, value, now);
      if (!bounds) problem = `After ${filter}: type today, yesterday, a weekday, or a date as YYYY-MM-DD.`;
      bounds?.forEach((bound) => wanted.add(bound));
    }
  }
  const filters = [...wanted].filter((filter) => filter !== EVERYWHERE);
  // The server would take the last of two.
  const kinds = filters.flatMap((filter) => filter.match(/^(?!has:)\w+/)?.[0] ?? []);
  if (new Set(kinds).size < kinds.length) problem ||= 'A search can have only one sender, one chat and one period.';
  const text = plain(withEmoji(terms.map((term) => (PREFIX.test(term) ? `${term}*` : term)).join(' ')));
  const emoji = [...(text.match(PICTOGRAPH) ?? [])];
  const words = [...(text.match(/[\p{L}\p{N}]+/gu) ?? []), ...emoji];
  if (!words.length && !filters.length && !/\p{Regional_Indicator}/u.test(text))
    problem ||= 'Type a word to search for. Punctuation is ignored.';
  const scope = kinds.includes('in') ? '' : EVERYWHERE;
  const unknownFilters = [...new Set(terms.flatMap((term) => withEmoji(term).match(FILTER_LIKE)?.[0] ?? []))];
  return { filters, unknownFilters, spellings: listSpellings(text), emoji, words, scope, problem };
}
