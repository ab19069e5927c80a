// @ts-check
// How the text of a message is shown: in full, shortened if it is long, or without markup. Pure: it makes no elements.

import { PAGER } from '../../connection/wire.js';
import { showBlocks } from './blocks.js';
import { withLocalTimes } from './notices.js';
import { scan } from './scanner.js';

/** @import { Line } from '../../connection/wire.js' */

/**
 * A text, or what an element is made of. A `mark`, such as a backtick, is not seen, but copied: no letter is left out. A `width` is in
 * letters, a `value` the number of an item, and `code` what the button of a block copies. /
 * @typedef {| string
 *   | {
 *       tag: 'a' | 'blockquote' | 'code' | 'div' | 'em' | 'li' | 'ol' | 's' | 'span' | 'strong' | 'table' | 'td' | 'th' | 'tr' | 'ul',
 *       look?: string,
 *       link?: string,
 *       width?: number,
 *       value?: number,
 *       title?: string,
 *       code?: string,
 *       dir?: string,
 *       tabIndex?: number,
 *       inside: Part[],
 *     }} Part
 */

/** Up to so many lines are shown. Of more, the first and the last, because an error often stands at the end. */
const LINES_MAX = 20;
const FIRST = 10;
const LAST = 5;
/** A longer line fills a window. */
const LETTERS_MAX = 2400;
/** So much of a message is quoted. */
const QUOTED = 200;

/** @param {string} text */
export const isAction = (text) => text.startsWith('/me ');

/** Whether a text is an IRC `NOTICE`, as the gateway stores it. @param {string} text */
export const isNotice = (text) => text.startsWith('/notice ');

/** What is shown of a text: the `first` and the `last` of many lines, or all. `isTall`: a line is very long. @param {string} text */
export function shape(text) {
  const lines = text.replace(/^\/(?:me|notice) /, '').split(/[\n\u2028]/);
  const count = lines.length;
  const blocks = scan(lines.join('\n'));
  const show = (from = 0, to = count) => showBlocks(blocks, from, to);
  const isLong = count > LINES_MAX;
  const isTall = !isLong && lines.some((line) => line.length > LETTERS_MAX);
  return { count, isTall, first: show(0, isLong ? FIRST : count), last: isLong ? show(count - LAST) : [], all: show };
}

/**
 * Returns the text that a reader sees. Struck text keeps its marks: without them it would say the opposite.
 * @param {Part[]} parts @param {boolean} keepsBullets @returns {string}
 */
function stripMarkup(parts, keepsBullets) {
  const texts = parts.map((part) => {
    if (typeof part === 'string') return part;
    if (part.look?.startsWith('mark')) return '';
    if (part.look === 'letter') return `${part.inside[0]} `;
    if (part.tag === 'tr') {
      const cells = part.inside.slice(0, -1).map((cell) => stripMarkup([cell], keepsBullets).trim());
      return `${cells.join(' | ')}\n`;
    }
    const text = stripMarkup(part.inside, keepsBullets);
    if (keepsBullets && part.tag === 'li') return /** @type {typeof part} */ (part.inside[0]).inside[0] + text;
    return part.tag === 's' ? `~~${text}~~` : text;
  });
  return texts.join('');
}

/** What is seen of the beginning of a text, in one line. @param {string} text */
export const flat = (text, letters = QUOTED) => stripMarkup(shape(text.slice(0, letters)).all(), false).replaceAll('\n', ' ');

/** The text of a message for a notification: without markup, with emoji, and with the name before an action. @param {Line} line */
export function toPlainText({ from, text }) {
  const plain = stripMarkup(shape(from === PAGER ? withLocalTimes(text) : text).all(), true).trim();
  return isAction(text) ? `${from} ${plain}` : plain;
}
