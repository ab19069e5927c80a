// @ts-check
// Where a web address in a text ends, and whether it may become a link. Pure.

import { UNSPACED } from './scripts.js';

/** The scheme or `www.`, and the host with all that could disguise it. */
const HOST = /(?:https?:\/\/|www\.)[^\s<>"`/?#]+/iy;
/** No character after the host changes the direction of writing, and the punctuation of Chinese and Japanese is no part of a link. */
const PATH_END = /[\s<>`\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069\u3001-\u3011\uff01\uff08-\uff0c\uff1a-\uff1f]/;
/** Chinese and Japanese writers put no space between an address and a mention. */
const MENTION_START = new RegExp(`(?<=${UNSPACED.source})[@＠﹫]`, 'uy');
const PUNCTUATION = /[.,;:!?'"\u2019\u201d\u3001-\u3011\uff01\uff08-\uff0c\uff1a-\uff1f]/;
/** Where a link leads: a host of letters, digits, `.`, `-` and `_`, or an IPv6 address; and a port. */
const PLACE = /^https?:\/\/((?:[\p{L}\p{M}\p{N}._-]{1,253}|\[[\da-f:.]+\])(?::\d+)?)(?:[/?#]|$)/iu;

/**
 * Returns the end of the path that begins at `start`: the first place that `ends` it, or a quotation mark. That does not end it inside braces or
 * square brackets, where dashboards put JSON.
 * @param {string} text @param {number} start @param {(at: number) => boolean} ends
 */
export function findPathEnd(text, start, ends) {
  let depth = 0;
  for (let at = start; at < text.length; at++) {
    const character = text[at];
    if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') depth = Math.max(0, depth - 1);
    else if (character === '"' ? depth === 0 : ends(at)) return at;
  }
  return text.length;
}

/** Returns the address that begins at `start`, with any punctuation that follows it. @param {string} text @param {number} start */
export function readAddress(text, start) {
  HOST.lastIndex = start;
  if (!HOST.test(text)) return '';
  const hasPath = /[/?#]/.test(text.charAt(HOST.lastIndex));
  const ends = (/** @type {number} */ at) => {
    MENTION_START.lastIndex = at;
    return PATH_END.test(text[at]) || MENTION_START.test(text);
  };
  return text.slice(start, hasPath ? findPathEnd(text, HOST.lastIndex, ends) : HOST.lastIndex);
}

/**
 * A full stop or a bracket after a link belongs to the sentence, unless the bracket was opened inside. So does a star after an open one.
 * @param {string} link @param {boolean} isStarOpen
 */
export function trimPunctuation(link, isStarOpen) {
  if (/[a-z\d/]$/i.test(link)) return link;
  const count = (/** @type {string} */ bracket) => link.split(bracket).length;
  const unopened = new Map(['()', '[]', '{}'].map(([open, close]) => [close, count(close) - count(open)]));
  let end = link.length;
  for (; end > 0; end--) {
    const last = link[end - 1];
    const spare = unopened.get(last) ?? 0;
    if (spare > 0) unopened.set(last, spare - 1);
    else if (!PUNCTUATION.test(last) && !(isStarOpen && last === '*')) break;
  }
  return link.slice(0, end);
}

/**
 * Whether a link looks like what it opens. `https://good.example@evil.example/` does not, and neither does a host with a
 * character that a browser replaces or leaves out, or with Latin letters next to Greek or Cyrillic ones, which look the same.
 * @param {string} link
 */
export function isUndisguised(link) {
  const [, place = ''] = link.match(PLACE) ?? [];
  const isMixed = place.split('.').some((word) => /[a-z]/i.test(word) && /[\u0370-\u052f]/.test(word));
  return place !== '' && place.normalize('NFKC') === place && !isMixed;
}
