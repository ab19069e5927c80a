// @ts-check
// How a text is shown: actions, code, tables, quotes, lists, alerts, notices, links, emoji, long texts. Pure: it makes no elements.

import { ALERT_STATE } from './alerts.js';
import { withEmoji } from './emoji.js';
import { readBlock } from './fences.js';
import { LABELLED_LINK, showLabelledLink } from './labelled-links.js';
import { withLocalTimes } from './notices.js';
import { BREAK, PAGER, addressOf } from '../../connection/wire.js';

/** Up to so many lines are shown. Of more, the first and the last, because an error often stands at the end. */
const LINES_MAX = 20;
const FIRST = 10;
const LAST = 5;
/** A longer line fills a window. */
const LETTERS_MAX = 2400;
/** So much of a message is quoted. */
const QUOTED = 200;

// No character behind the host of a link changes the direction of writing, and the punctuation of Chinese and Japanese is not part of it.
const LINK = /(?:https?:\/\/|(?<=^|[\s,([{"'])www\.)[^\s<>"/?#]+(?:[/?#](?:\{[^\s{}<>]*\}|[^\s<>"\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069\u3001-\u3011\uff01\uff08-\uff0c\uff1a-\uff1f])*)?/u;
const ADDRESS = new RegExp(`${ALERT_STATE.source}|${LINK.source}`, 'giu');
// Bold, italic, struck or a room, behind a space or a bracket. Bold text ends at the next `*`, so that nothing is searched twice.
const WORDS = /(?<=^|[\s,([{"'])(?:(?=[*_~]+[\p{L}\p{N}\p{So}"'(@#`:])(?:(?<star>\*\*?)(?<bold>(?:[^*`\n]|`[^`\n]+`)+)(?<!\s)\k<star>|_(?<italic>(?:[^_`\n]|`[^`\n]+`)+)(?<!\s)_|(?<tilde>~~?)(?<struck>[^~\n]+)(?<!\s)\k<tilde>)(?=$|[\s.,:;!?)\]}"'])|#[\p{L}\p{N}][\p{L}\p{M}\p{N}._-]*)/u;
const PART = new RegExp(`\`(?<code>[^\`\\n]+)\`|${LABELLED_LINK.source}|${WORDS.source}|${ADDRESS.source}`, 'giu');
/** The number of an issue, or a colour. */
const NUMBER = /^#(?:\d+|(?=.*\d)[\da-f]{6})$/i;
/** Where a link leads: a host of letters, digits, `.`, `-` and `_`, or an IPv6 address; and a port. */
const PLACE = /^https?:\/\/((?:[\p{L}\p{M}\p{N}._-]+|\[[\da-f:.]+\])(?::\d+)?)(?:[/?#]|$)/iu;

/** A full stop or a bracket behind a link belongs to the sentence, unless the bracket was opened inside. @param {string} link */
function ending(link, isBold = false) {
  if (/[a-z\d/]$/i.test(link)) return link;
  const spare = Object.fromEntries(['()', '[]', '{}'].map(([open, close]) => [close, link.split(close).length - link.split(open).length]));
  let end = link.length;
  while ((isBold && link[end - 1] === '*') || /[.,;:!?'\u2019\u201d\u3001-\u3011\uff01\uff08-\uff0c\uff1a-\uff1f]/.test(link[end - 1]) || spare[link[end - 1]]-- > 0) end--;
  return link.slice(0, end);
}

/**
 * Whether a link looks like what it opens. `https://good.example@evil.example/` does not, and neither does a host with a
 * character that a browser replaces or leaves out, or with Latin letters next to Greek or Cyrillic ones, which look the same.
 * @param {string} link
 */
function isPlain(link) {
  const [, place = ''] = link.match(PLACE) ?? [];
  const isMixed = place.split('.').some((word) => /[a-z]/i.test(word) && /[\u0370-\u052f]/.test(word));
  return place !== '' && place.normalize('NFKC') === place && !isMixed;
}

/** Where a link leads, or nothing if it is none. @param {string} text */
function target(text) {
  if (text.startsWith('#')) return NUMBER.test(text) ? '' : addressOf(text);
  const link = text.replace(/^www\./i, 'https://$&');
  return isPlain(link) ? link : '';
}

/** @param {string} text @returns {Part} */
const span = (text, look = 'mark') => ({ tag: 'span', look, inside: [text] });

/** @param {string} text */
export function parts(text, pattern = PART) {
  /** @type {Part[]} */
  const found = [];
  let at = 0;
  for (const { 0: all, index, groups = {} } of text.matchAll(pattern)) {
    const { code, label, url, struck, tilde, star = tilde ?? '_', bold, italic = bold ?? struck } = groups;
    let shown = all;
    /** @type {Part} */
    let part;
    if (code) part = { tag: 'code', inside: [span('`'), span(code, ''), span('`')] };
    else if (italic) part = { tag: bold ? 'strong' : struck ? 's' : 'em', inside: [span(star), ...parts(italic), span(star)] };
    else if (label && isPlain(url)) part = showLabelledLink(label, url);
    else if (label) continue;
    else if (/^[A-Z]+$/.test(all)) part = { tag: 'strong', look: all.toLowerCase(), inside: [all] };
    else {
      shown = ending(all, /(?<![\p{L}\p{N}])\*(?! )[^*\n]*$/u.test(text.slice(at, index)));
      const link = target(shown);
      if (!link) continue;
      part = { tag: 'a', link, inside: [shown] };
    }
    found.push(text.slice(at, index), part);
    at = index + shown.length;
  }
  // A table is code, and keeps the names of emoji.
  return [...found, text.slice(at)].filter(Boolean).map((part) => (typeof part === 'string' && pattern === PART ? withEmoji(part) : part));
}

/** @param {string} text */
const linesOf = (text) => text.split(/(?<=\n)/);

/** Columns or an indentation. Two spaces behind a sentence are none. */
const COLUMNS = /^(?:\t| {2,})\S|[^\s.!?:] {2,}\S|\S\t/;
/** Cells of a spreadsheet. */
const CELLS = /\S\t/;
/** Letters that take the room of two. */
const WIDE = /[\u2e80-\ud7a3\uff01-\uff60\p{Emoji_Presentation}]/gu;
/** Four words: above or below a table, such a line is no part of it. */
const SENTENCE = /^(?:[\p{L}@][\p{L}\p{N}'\u2019-]*,? ){4}/u;
const BELOW = new RegExp(`(?<=\n\n)(?=${SENTENCE.source})`, 'mu');
/** What begins an item of a list, and two or more such lines. */
const ITEM = /^( *)(?:[-*•]|(\d{1,3})[.)]) /;
const LIST = /((?:^ *(?:[-*•]|\d{1,3}[.)]) .*\n?){2,})/m;

/** @type {Show} */
const listed = (text) => [{
  tag: /^\d/.test(text) ? 'ol' : 'ul',
  inside: linesOf(text).map((line) => {
    const [mark = '', indent, number] = line.match(ITEM) ?? [];
    const look = `${indent ? 'deep' : ''}${number ? ' number' : ''}`;
    return { tag: 'li', look, value: Number(number), inside: [span(mark), ...parts(line.slice(mark.length))] };
  }),
}];

/** @type {Show} */
const inline = (text) => parts(text);

/** Lists, and the sentences between them. With lines behind `+`, those behind `-` are a diff. @param {string} text @returns {Block[]} */
const prose = (text) => (/^\+ /m.test(text) ? [[text, inline]] : split(text, LIST, listed, (other) => [[other, inline]]));

/** @param {string} text @returns {Block[]} */
function tables(text) {
  const lines = linesOf(text);
  const isInside = lines.map((line) => CELLS.test(line) || (/\S/.test(line) && !SENTENCE.test(line)));
  const [first, end] = [isInside.indexOf(true), isInside.lastIndexOf(true) + 1];
  const table = lines.slice(first, end);
  // The indentation of a list's item is no column.
  if (table.filter((line) => COLUMNS.test(line.replace(ITEM, ''))).length < 2 || table.every((line) => ITEM.test(line))) return prose(text);
  return [[lines.slice(0, first).join(''), inline], [table.join(''), tabled], [lines.slice(end).join(''), inline]];
}

/**
 * Lines up the cells of a spreadsheet, which may be longer than a tab is wide. Each keeps its tab, for a copy. Rows with different
 * numbers of tabs were lined up by a program. Only the last one may have lost some at its end.
 * @param {string} text @param {Show} show @returns {Part[]}
 */
function cells(text, show) {
  const lines = linesOf(text).map((line) => line.split('\t'));
  const rows = lines.filter((row) => row.length > 1);
  const isEven = rows.every(({ length }, at) => length === rows[0].length || (length < rows[0].length && at === rows.length - 1));
  if (rows.length < 2 || !isEven || !CELLS.test(text)) return show(text);
  const widthOf = (cell = '') => [...cell.replace(/[\p{M}\n]/gu, '').replace(WIDE, '..')].length + 2;
  const widths = rows[0].map((_, at) => Math.max(...rows.map((row) => widthOf(row[at]))));
  return lines.flatMap((row) => row.flatMap((cell, at) => (at < row.length - 1 ? { tag: 'span', look: 'cell', width: widths[at], inside: [...show(cell), '\t'] } : show(cell))));
}

/** @type {Show} */
const tabled = (text) => [{ tag: 'code', look: 'block', inside: cells(text, (cell) => parts(cell, ADDRESS)) }];

/** @type {Show} */
const cited = (text) => [{ tag: 'blockquote', inside: linesOf(text).flatMap((line) => [span('> '), ...parts(line.slice(2))]) }];

/** Code between fences. One that has a line to itself takes no room. @type {Show} */
const fenced = (text, whole = text) => {
  const { language, code } = readBlock(whole);
  const inside = text.split(language ? /(^```.*\n|```\n?)/ : /(```\n?)/).filter(Boolean).flatMap((part, at, all) => {
    if (!part.startsWith('```')) return cells(part, (cell) => [span(cell, '')]);
    return span(part, (at ? all[at - 1] : part).endsWith('\n') ? 'mark row' : 'mark');
  });
  // A long text was cut at the fence.
  if (/^```\n?$/.test(text) || text === `\`\`\`${language}\n`) return inside;
  if (!text.includes('\n')) return [{ tag: 'code', look: '', inside }];
  return [{ tag: 'code', look: 'block', code, ...(language && whole.startsWith(text) && { title: language }), inside }];
};

/**
 * The blocks that are `found`, and what `others` makes of the text between them.
 * @param {string} text @param {RegExp} found @param {Show} show @param {(text: string) => Block[]} others @returns {Block[]}
 */
const split = (text, found, show, others) => text.split(found).flatMap((part, at) => (at % 2 ? [[part, show]] : others(part)));
const unquoted = (/** @type {string} */ text) => text.split(BELOW).flatMap(tables);
const unfenced = (/** @type {string} */ text) => split(text, /((?:^> .*\n?)+)/m, cited, unquoted);

/** @param {string} text */
export const isAction = (text) => text.startsWith('/me ');

/** Whether a text is an IRC `NOTICE`, as the gateway stores it. @param {string} text */
export const isNotice = (text) => text.startsWith('/notice ');

/** What is shown of a text: the `first` and the `last` of many lines, or all. `isTall`: a line is very long. @param {string} text */
export function shape(text) {
  const lines = text.replace(/^\/(?:me|notice) /, '').split(BREAK);
  const count = lines.length;
  const all = split(lines.join('\n'), /(```(?!`)(?:.+?```|[^]+?(?:```\n?|$)))/, fenced, unfenced);
  const show = (from = 0, to = count) => {
    let at = 0;
    return all.flatMap(([block, make]) => {
      const shown = linesOf(block).slice(Math.max(0, from - at), Math.max(0, to - at)).join('');
      at += block.split('\n').length - 1;
      return shown ? make(shown, block) : [];
    });
  };
  const isLong = count > LINES_MAX;
  const isTall = !isLong && lines.some((line) => line.length > LETTERS_MAX);
  return { count, isTall, first: show(0, isLong ? FIRST : count), last: isLong ? show(count - LAST) : [], all: show };
}

/** Struck text keeps its marks: without them it would say the opposite. @param {Part} part @returns {string} */
function seen(part, keepsBullets = false) {
  if (typeof part === 'string') return part;
  const text = part.inside.map((inner) => seen(inner, keepsBullets)).join('');
  if (keepsBullets && part.tag === 'li') return /** @type {typeof part} */ (part.inside[0]).inside[0] + text;
  return part.tag === 's' ? `~~${text}~~` : part.look?.startsWith('mark') ? '' : text;
}

/** What is seen of the beginning of a text, in one line. @param {string} text */
export const flat = (text, letters = QUOTED) => shape(text.slice(0, letters)).all().map((part) => seen(part)).join('').replaceAll('\n', ' ');

/** The text of a message for a notification: without markup, with emoji, and with the name before an action. @param {Line} line */
export function toPlainText({ from, text }) {
  const plain = shape(from === PAGER ? withLocalTimes(text) : text).all().map((part) => seen(part, true)).join('').trim();
  return isAction(text) ? `${from} ${plain}` : plain;
}
