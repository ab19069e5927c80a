// @ts-check
// Divides a text into blocks. It reads line by line, and a line belongs to the first of these that takes it: fence, quote, list, table,
// prose. So columns are guessed only among lines that are none of the first three. The blocks together have every character of the text,
// and each line is looked at a fixed number of times. Pure.

import { findFenced, maskCode } from './fences.js';

/**
 * A line with its line break. `number` counts from 0. Beside a fence it may be only a part of a line, and `isStart` is false for the
 * part after a fence. In `masked`, code is overwritten.
 * @typedef {{ text: string, masked: string, number: number, isStart: boolean }} TextLine
 */
/**
 * A table is `pipes` if it is written as in Markdown, and `columns` if it is lined up by spaces or tabs.
 * @typedef {{ kind: 'fence' | 'quote' | 'list' | 'pipes' | 'columns' | 'prose', lines: TextLine[] }} TextBlock
 */

/** The bullets that begin nothing but an item. Slack nests `•`, `◦` and `▪`, and Word has two private characters. */
const SURE_BULLET = /[•◦▪▫‣⁃\uf0b7\uf0a7]/;
const ITEM = new RegExp(
  String.raw`^(?<indent>[ \t]*)(?:(?<bullet>[-*–·●○■]|${SURE_BULLET.source}|[o§](?=\t))[\ufe0e\ufe0f]?` +
    String.raw`|(?<number>\d{1,3})[.)]|(?<letter>[a-zA-Z]|[ivx]{2,5}|[IVX]{2,5})[.)])(?<gap>[ \t\u00a0]+)`,
);
const TAB_WIDTH = 4;
const YAML_KEY = /^[ \t]*(?:- +)?[a-z_][\w.-]*:\s/;

/** Columns inside a line. Two spaces after a sentence are none. */
const GAP = /[^\s.!?:] {2,}\S|\S\t/;
/** An indentation, or the frame that a database draws around its rows. */
const LAYOUT = /^(?:\t| {2,})\S|^[|+].*[|+]\s*$/;
/** Cells of a spreadsheet. */
export const CELLS = /\S\t/;
/** Four words: above or below a table, such a line is no part of it. */
const SENTENCE = /^(?:[\p{L}@][\p{L}\p{N}'\u2019-]*,? ){4}/u;
/** A cell of the row below the head of a Markdown table. */
const RULE = /^:?-+:?$/;

const isBlank = (/** @type {TextLine} */ { text }) => text.trim() === '';
const isIndented = (/** @type {TextLine} */ line) => /^[ \t]/.test(line.text) && !isBlank(line);

/** Reads the start of a list's item, if a line has one. `mark` is all of that start. @param {TextLine} line */
export function readItem({ masked, isStart }) {
  const match = isStart && masked.match(ITEM);
  if (!match || !match.groups) return undefined;
  const { indent, bullet, number, letter, gap } = match.groups;
  const hasTab = gap.includes('\t');
  // `A. Smith` is a name, and `1.⇥db1⇥91%` a row of a spreadsheet.
  if (letter && !indent && !hasTab) return undefined;
  if (hasTab && CELLS.test(masked.slice(match[0].length).trimEnd())) return undefined;
  const isSure = hasTab || SURE_BULLET.test(bullet ?? '');
  return { mark: match[0], indent: indent.replaceAll('\t', ' '.repeat(TAB_WIDTH)).length, bullet, number, letter, isSure };
}

/**
 * Splits a row of a Markdown table into its cells. Each has the `mark` that precedes it, and `rest` is what follows the last.
 * @param {TextLine} line
 */
export function readRow({ text, masked }) {
  const pipes = Array.from(masked.matchAll(/(?<!\\)\|/g), ({ index }) => index);
  const contentEnd = text.trimEnd().length;
  const ends = pipes.at(-1) === contentEnd - 1 ? pipes : [...pipes, contentEnd];
  const hasLeadingPipe = text.trimStart().startsWith('|');
  const cells = [];
  let markStart = 0;
  let start = hasLeadingPipe ? pipes[0] + 1 : 0;
  for (const end of ends.slice(hasLeadingPipe ? 1 : 0)) {
    cells.push({ mark: text.slice(markStart, start), text: text.slice(start, end) });
    markStart = end;
    start = end + 1;
  }
  return { cells: pipes.length ? cells : [], rest: text.slice(markStart) };
}

/** Returns the end of the quote that begins at `first`. A bare `>` is an empty line in it. @param {TextLine[]} lines @param {number} first */
function findQuoteEnd(lines, first) {
  let end = first;
  while (lines[end]?.isStart && (lines[end].text.startsWith('> ') || (end > first && lines[end].text.trimEnd() === '>'))) end++;
  return end;
}

/**
 * Returns the end of the items that begin at `first`. An indented line continues its item, and one empty line may stand between two items.
 * @param {TextLine[]} lines @param {number} first
 */
function findItemsEnd(lines, first) {
  if (!readItem(lines[first])) return first;
  let end = first + 1;
  for (; end < lines.length; end++) {
    const line = lines[end];
    const continuesItem = isIndented(line) && !GAP.test(line.masked);
    const separatesItems = isBlank(line) && end + 1 < lines.length && readItem(lines[end + 1]);
    if (!readItem(line) && !continuesItem && !separatesItems) break;
  }
  return end;
}

/**
 * Whether items are a list. One dash may be a minus, and dashes also begin the lines of YAML and of a diff.
 * @param {TextLine[]} lines @param {number} first @param {number} end @param {Set<TextLine>} inDiff
 */
function isList(lines, first, end, inDiff) {
  const own = lines.slice(first, end);
  const items = own.flatMap((line) => readItem(line) ?? []);
  if (items.some(({ isSure }) => isSure) && !inDiff.has(own[0])) return true;
  const isKey = (/** @type {TextLine | undefined} */ line) => YAML_KEY.test(line?.text ?? '');
  const isInIndentedText = items[0].indent > 0 && first > 0 && isIndented(lines[first - 1]);
  const isBetweenKeys = items[0].indent > 0 && isKey(lines[first - 1]) && isKey(lines[end]);
  const hasMappings = own.some((line, at) => !readItem(line) && isKey(line) && isKey(own[at - 1]));
  const isOtherText = isInIndentedText || isBetweenKeys || hasMappings || inDiff.has(own[0]);
  return items.length > 1 && !isOtherText;
}

/** Finds the lines that begin with a dash, in paragraphs where others begin with a plus. @param {TextLine[]} lines */
function findRemovedLines(lines) {
  const diffs = splitBefore(lines, isBlank).filter((paragraph) => paragraph.some(({ text }) => /^\+[ \t]/.test(text)));
  return new Set(diffs.flat().filter(({ text }) => text.startsWith('-')));
}

/** Returns the end of the Markdown table that begins at `first`. @param {TextLine[]} lines @param {number} first */
function findPipesEnd(lines, first) {
  if (!lines[first + 1]?.masked.includes('|')) return first;
  const rules = readRow(lines[first + 1]).cells;
  const isTable = rules.length > 0 && rules.every(({ text }) => RULE.test(text.trim()));
  if (!isTable || readRow(lines[first]).cells.length !== rules.length) return first;
  let end = first + 2;
  while (end < lines.length && readRow(lines[end]).cells.length && findQuoteEnd(lines, end) === end && !readItem(lines[end])) end++;
  return end;
}

/** Splits lines into groups. @param {TextLine[]} lines @param {(line: TextLine, at: number) => boolean} beginsGroup */
function splitBefore(lines, beginsGroup) {
  /** @type {TextLine[][]} */
  const groups = [];
  for (const [at, line] of lines.entries()) {
    if (at === 0 || beginsGroup(line, at)) groups.push([]);
    groups[groups.length - 1].push(line);
  }
  return groups;
}

/**
 * Whether a line seems to be lined up with others. The indentation of an item counts only within other indented text.
 * @param {TextLine} line @param {number} at @param {TextLine[]} lines
 */
function hasColumns(line, at, lines) {
  const isLoneItem = readItem(line) && !(at > 0 && isIndented(lines[at - 1]));
  return GAP.test(line.masked) || (LAYOUT.test(line.masked) && !isLoneItem);
}

/**
 * Finds tables, stack traces and other text that must keep its layout. A sentence after an empty line ends one.
 * @param {TextLine[]} lines @returns {TextBlock[]}
 */
function guessColumns(lines) {
  const sections = splitBefore(lines, (line, at) => isBlank(lines[at - 1]) && SENTENCE.test(line.text));
  return sections.flatMap((section) => {
    const mayBeRow = section.map((line) => CELLS.test(line.masked) || (!isBlank(line) && !SENTENCE.test(line.text)));
    const first = mayBeRow.indexOf(true);
    const end = mayBeRow.lastIndexOf(true) + 1;
    const rows = section.slice(first, end);
    if (rows.filter(hasColumns).length < 2) return { kind: 'prose', lines: section };
    return [
      { kind: 'prose', lines: section.slice(0, first) },
      { kind: 'columns', lines: rows },
      { kind: 'prose', lines: section.slice(end) },
    ];
  });
}

/** Scans the lines between two fenced blocks. @param {TextLine[]} lines @returns {TextBlock[]} */
function scanUnfenced(lines) {
  /** @type {TextBlock[][]} */
  const blocks = [];
  const inDiff = findRemovedLines(lines);
  /** The lines from here to `at` are columns or prose. */
  let undecided = 0;
  let at = 0;

  /** @param {TextBlock['kind']} kind @param {number} end */
  function take(kind, end) {
    if (end === at) return false;
    blocks.push(guessColumns(lines.slice(undecided, at)), [{ kind, lines: lines.slice(at, end) }]);
    undecided = at = end;
    return true;
  }

  while (at < lines.length) {
    if (take('quote', findQuoteEnd(lines, at))) continue;
    const itemsEnd = findItemsEnd(lines, at);
    if (itemsEnd > at && isList(lines, at, itemsEnd, inDiff)) take('list', itemsEnd);
    else if (itemsEnd > at) at = itemsEnd;
    else if (!take('pipes', findPipesEnd(lines, at))) at++;
  }
  return [...blocks.flat(), ...guessColumns(lines.slice(undecided))];
}

/** @param {string} text has line feeds between its lines @returns {TextBlock[]} */
export function scan(text) {
  /** @type {TextBlock[][]} */
  const blocks = [];
  let position = 0;
  let number = 0;

  /** @param {number} end @param {boolean} isFenced */
  function readLines(end, isFenced) {
    const lines = [];
    for (const line of text.slice(position, end).match(/[^\n]+\n?|\n/g) ?? []) {
      const isStart = position === 0 || text[position - 1] === '\n';
      lines.push({ text: line, masked: isFenced ? line : maskCode(line), number, isStart });
      position += line.length;
      if (line.endsWith('\n')) number++;
    }
    return lines;
  }

  for (const { start, end } of findFenced(text)) {
    // Fenced code within one line is a word of that line.
    if (!text.slice(start, end).includes('\n')) continue;
    blocks.push(scanUnfenced(readLines(start, false)));
    blocks.push([{ kind: 'fence', lines: readLines(text[end] === '\n' ? end + 1 : end, true) }]);
  }
  blocks.push(scanUnfenced(readLines(text.length, false)));
  return blocks.flat().filter(({ lines }) => lines.length);
}
