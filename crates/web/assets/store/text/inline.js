// @ts-check
// The markup within a line: code, bold, italic and struck text, links, rooms, states of alerts, and emoji. Pure.
//
// Code is found first, and nothing is looked for inside it. Emphasis ends at the next mark of its kind or not at all, so it nests at most
// three deep, and no part of a text is searched twice for one mark.

import { addressOf, messageIn, nameIn, unturned } from '../../connection/wire.js';
import { ALERT_STATE } from './alerts.js';
import { withEmoji } from './emoji.js';
import { findCode, maskCode } from './fences.js';
import { LABELLED_LINK, showLabelledLink } from './labelled-links.js';
import { isUndisguised, readAddress, trimPunctuation } from './links.js';
import { CJK_PUNCTUATION, UNSPACED } from './scripts.js';

/** @import { Part } from './text.js' */

const WORD_START = String.raw`(?<=^|[\s,([{"'${CJK_PUNCTUATION}])`;
/** A link to one of this cluster's messages that names no site, such as `/#ops/61`. */
const MESSAGE_LINK = String.raw`/#[^\s/\x60]{1,200}/\d{1,15}(?![\p{L}\p{N}/])`;
/** The link with which `@pager` asks for a test of the reader's phone. */
const PHONE_LINK = '/#/phone';
/** What can begin markup. */
const SIGN = new RegExp(
  String.raw`[\x60*_~[]|[hH][tT]{2}[pP][sS]?://|${WORD_START}(?:[wW]{3}\.|${MESSAGE_LINK}|${PHONE_LINK}(?![\p{L}\p{N}/])|#[\p{L}\p{N}][\p{L}\p{M}\p{N}._-]*)|${ALERT_STATE.source}`,
  'gu',
);
/** Korean has spaces before its words, but attaches particles to their ends. */
const UNSPACED_BEFORE = String.raw`(?<=${UNSPACED.source})(?<!\p{sc=Hangul})`;
/** `*.log` and `2 * 3` begin no emphasis. */
const OPENING = new RegExp(
  String.raw`(?:${WORD_START}|(?<inWord>${UNSPACED_BEFORE}))(?=[*_~]+[\p{L}\p{N}\p{So}"'(@#\x60:“「『【《（])(?<mark>\*\*?|~~?|_)`,
  'uy',
);
const AFTER_CLOSING = new RegExp(String.raw`$|[\s.,:;!?)\]}"'${CJK_PUNCTUATION}]|${UNSPACED.source}`, 'uy');
const CLAUSE_END = /[、。，；！？]/;
const FILE_NAME_END = /[^\s.]{0,40}\.[a-z]/iy;
/** The number of an issue, or a colour. */
const NUMBER = /^#(?:\d+|(?=.*\d)[\da-f]{6})$/i;
/** @type {Record<string, 'strong' | 'em' | 's'>} */
const EMPHASIS = { '*': 'strong', _: 'em', '~': 's' };

/** What was read at a sign. Without a `part`, it stays text. @typedef {{ length: number, part?: Part }} Markup */

/** Text that is not displayed, but copied. @param {string} text @returns {Part} */
export const hidden = (text, look = 'mark') => ({ tag: 'span', look, inside: [text] });

/** Text in which nothing more is looked for. @param {string} text @returns {Part} */
export const verbatim = (text, look = '') => ({ tag: 'span', look, inside: [text] });

/** @param {RegExp} sticky @param {string} text @param {number} at */
function matchAt(sticky, text, at) {
  sticky.lastIndex = at;
  return sticky.exec(text);
}

/** @param {string} text @param {ReturnType<typeof findCode>[0]} range @returns {Markup} */
function readCode(text, { start, end, opening, closing }) {
  const code = text.slice(start + opening, end - closing);
  const inside = [hidden(text.slice(start, start + opening)), verbatim(code), hidden(text.slice(end - closing, end))];
  return { length: end - start, part: code ? { tag: 'code', inside } : undefined };
}

/**
 * Whether marks that begin directly after a letter are no emphasis: the tildes of two ranges (`三時~四時、五時~六時`) or of a friendly tone
 * (`好的~谢谢~`), or the underscores of a file name.
 * @param {string} mark @param {string} inside @param {string} text @param {number} end
 */
function isPunctuation(mark, inside, text, end) {
  if (mark === '~') return CLAUSE_END.test(inside) || end === text.length || text[end] === '\n';
  return mark === '_' && matchAt(FILE_NAME_END, text, end) !== null;
}

/** @param {string} text @param {string} masked @param {number} at @returns {Markup | undefined} */
function readEmphasis(text, masked, at) {
  const { mark, inWord } = matchAt(OPENING, masked, at)?.groups ?? {};
  if (!mark) return undefined;
  const start = at + mark.length;
  const closing = masked.indexOf(mark[0], start);
  const end = closing + mark.length;
  if (closing <= start || !masked.startsWith(mark, closing) || !matchAt(AFTER_CLOSING, masked, end)) return undefined;
  const inside = text.slice(start, closing);
  if (/\n|\s$/.test(inside) || (inWord !== undefined && isPunctuation(mark, inside, masked, end))) return undefined;
  return { length: end - at, part: { tag: EMPHASIS[mark[0]], inside: [hidden(mark), ...readInline(inside), hidden(mark)] } };
}

/** @param {string} text @param {string} masked @param {number} at @returns {Markup | undefined} */
function readLabelledLink(text, masked, at) {
  const match = matchAt(LABELLED_LINK, masked, at);
  if (!match?.groups) return undefined;
  const { label, url } = match.groups;
  const part = isUndisguised(url) ? showLabelledLink(text.slice(at + 1, at + 1 + label.length), url) : undefined;
  return { length: match[0].length, part };
}

/** @param {string} masked @param {number} at @param {boolean} isStarOpen @returns {Markup | undefined} */
function readLink(masked, at, isStarOpen) {
  const address = readAddress(masked, at);
  if (!address) return undefined;
  const shown = trimPunctuation(address, isStarOpen);
  const link = shown.replace(/^www\./i, 'https://$&');
  return isUndisguised(link) ? { length: shown.length, part: { tag: 'a', link, inside: [shown] } } : { length: address.length };
}

/** @param {string} word @returns {Markup} */
function readRoom(word) {
  const room = trimPunctuation(word, false);
  return { length: room.length, part: NUMBER.test(room) ? undefined : { tag: 'a', link: addressOf(room), inside: [room] } };
}

/** @param {string} word @returns {Markup} */
function readLinkWithoutSite(word) {
  const address = word.slice(1);
  if (word === PHONE_LINK) return { length: word.length, part: { tag: 'a', link: address, inside: [hidden('/'), address] } };
  const link = addressOf(nameIn(address), messageIn(address));
  const isValid = nameIn(address) && messageIn(address) && unturned(word) === word;
  return { length: word.length, part: isValid ? { tag: 'a', link, inside: [hidden('/'), address] } : undefined };
}

/**
 * Reads the markup of a text. In one that `keepsLayout`, every character stays visible, so it gets only links and the states of alerts.
 * @param {string} text @returns {Part[]}
 */
export function readInline(text, keepsLayout = false) {
  const masked = maskCode(text);
  const codeAt = new Map(findCode(text).map((range) => [range.start, range]));
  const showText = (/** @type {string} */ plain) => (keepsLayout ? plain : withEmoji(plain));
  let isStarOpen = false;

  /** @param {string} sign @param {number} at @returns {Markup | undefined} */
  function readMarkup(sign, at) {
    if (/^[hw]/i.test(sign)) return readLink(masked, at, isStarOpen);
    if (sign[0] === '/') return readLinkWithoutSite(sign);
    if (/^[A-Z]/.test(sign)) return { length: sign.length, part: { tag: 'strong', look: sign.toLowerCase(), inside: [sign] } };
    if (keepsLayout) return undefined;
    if (sign === '[') return readLabelledLink(text, masked, at);
    if (sign[0] === '#') return readRoom(sign);
    if (sign !== '`') return readEmphasis(text, masked, at);
    const code = codeAt.get(at);
    return code && readCode(text, code);
  }

  /** @type {Part[]} */
  const parts = [];
  let shown = 0;
  for (let match = matchAt(SIGN, masked, 0); match;) {
    const { index, 0: sign } = match;
    const { length, part } = readMarkup(sign, index) ?? { length: sign.length };
    if (part) {
      parts.push(showText(text.slice(shown, index)), part);
      shown = index + length;
    }
    if (sign === '*') isStarOpen = !part && text[index + 1] !== ' ' && !/[\p{L}\p{N}]/u.test(text.charAt(index - 1));
    match = matchAt(SIGN, masked, index + length);
  }
  return [...parts, showText(text.slice(shown))].filter(Boolean);
}
