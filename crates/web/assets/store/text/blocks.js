// @ts-check
// Turns the blocks that the scanner finds into parts. Of a long text only some lines are shown, but each as it is in its whole block. Pure.

import { splitBlock } from './fences.js';
import { hidden, readInline, verbatim } from './inline.js';
import { CELLS, readItem, readRow } from './scanner.js';

/** @import { Part } from './text.js' */

/** @typedef {import('./scanner.js').TextLine} TextLine */
/** Makes the parts for the lines `from` up to `to` of a block. @typedef {(lines: TextLine[], from: number, to: number) => Part[]} ShowLines */

/** Letters that take the room of two. */
const WIDE = /[\u2e80-\ud7a3\uff01-\uff60\p{Emoji_Presentation}]/gu;
/** Deeper items of a list are indented no further. */
const DEPTH_MAX = 4;

const join = (/** @type {TextLine[]} */ lines) => lines.map(({ text }) => text).join('');
const splitLines = (/** @type {string} */ text) => text.split(/(?<=\n)/);

/**
 * Lines up the cells of a spreadsheet, which may be longer than a tab is wide. Each keeps its tab, for a copy. Rows with different
 * numbers of tabs were lined up by a program. Only the last one may have lost some at its end.
 * @param {string} text @param {(cell: string) => Part[]} show @returns {Part[]}
 */
function alignCells(text, show) {
  const lines = splitLines(text).map((line) => line.split('\t'));
  const rows = lines.filter((row) => row.length > 1);
  const isEven = rows.every(({ length }, at) => length === rows[0].length || (length < rows[0].length && at === rows.length - 1));
  if (rows.length < 2 || !isEven || !CELLS.test(text)) return show(text);
  const widthOf = (cell = '') => [...cell.replace(/[\p{M}\n]/gu, '').replace(WIDE, '..')].length + 2;
  const widths = rows[0].map((_, at) => rows.reduce((widest, row) => Math.max(widest, widthOf(row[at])), 0));
  return lines.flatMap((row) =>
    row.flatMap((cell, at) =>
      at < row.length - 1 ? { tag: 'span', look: 'cell', width: widths[at], inside: [...show(cell), '\t'] } : show(cell),
    ),
  );
}

/** Colours the lines of a diff. Only in a pair do `---` and `+++` name files. @param {string} code @returns {Part[]} */
function colourDiff(code) {
  const lines = splitLines(code);
  const namesFiles = (/** @type {number} */ at) => lines[at]?.startsWith('--- ') && lines[at + 1]?.startsWith('+++ ');
  return lines.map((line, at) => {
    if (/^(?:@@|diff |index )/.test(line) || namesFiles(at) || namesFiles(at - 1)) return verbatim(line, 'diff-head');
    return verbatim(line, { '+': 'diff-added', '-': 'diff-removed' }[line[0]]);
  });
}

/** @type {ShowLines} */
function showFence(lines, from, to) {
  const text = join(lines);
  const { language, head, body, foot } = splitBlock(text);
  if (!body) return [join(lines.slice(from, to))];
  const start = join(lines.slice(0, from)).length;
  const end = join(lines.slice(0, to)).length;
  const clip = (/** @type {string} */ piece, /** @type {number} */ at) => piece.slice(Math.max(0, start - at), Math.max(0, end - at));
  // A fence that has a line to itself takes no room.
  const showMark = (/** @type {string} */ mark, /** @type {boolean} */ isRow) => (mark ? [hidden(mark, isRow ? 'mark row' : 'mark')] : []);
  const opening = showMark(clip(head, 0), head.endsWith('\n'));
  const closing = showMark(clip(foot, head.length + body.length), body.endsWith('\n'));
  const shown = clip(body, head.length);
  if (!shown) return [...opening, ...closing];
  const content = /^(?:diff|patch)$/i.test(language) ? colourDiff(shown) : alignCells(shown, (cell) => [verbatim(cell)]);
  const title = language && from === 0 && { title: language };
  return [{ tag: 'code', look: 'block', code: body.replace(/\n$/, ''), ...title, inside: [...opening, ...content, ...closing] }];
}

/** @type {ShowLines} */
function showQuote(lines, from, to) {
  const inside = lines.slice(from, to).flatMap(({ text }) => {
    const mark = text.startsWith('> ') ? '> ' : '>';
    return [hidden(mark), ...readInline(text.slice(mark.length))];
  });
  return [{ tag: 'blockquote', inside }];
}

/** @type {ShowLines} */
function showList(lines, from, to) {
  /** @type {{ tag: 'ol' | 'ul', inside: Exclude<Part, string>[] }[]} */
  const lists = [];
  /** The indentations of the current item and of those that it is nested in. @type {number[]} */
  const indents = [];
  for (const [at, line] of lines.slice(0, to).entries()) {
    const item = readItem(line);
    while (item && indents.length && indents[indents.length - 1] >= item.indent) indents.pop();
    if (item) indents.push(item.indent);
    if (at < from) continue;

    const depth = Math.min(indents.length - 1, DEPTH_MAX);
    const tag = item?.bullet ? 'ul' : 'ol';
    if (!lists.length || (item && depth === 0 && lists[lists.length - 1].tag !== tag)) lists.push({ tag, inside: [] });
    const rows = lists[lists.length - 1].inside;
    if (item || !rows.length) {
      // A browser draws bullets and numbers. Letters stay as they were typed.
      const marker = item?.bullet ? 'bullet' : item?.number ? 'number' : item ? 'lettered' : 'continued';
      rows.push({ tag: 'li', look: `${marker} depth-${depth}`, ...(item?.number && { value: Number(item.number) }), inside: [] });
    }
    const mark = item?.mark ?? line.text.match(/^[ \t]*/)?.[0] ?? '';
    const label = item?.letter ? mark.trim() : '';
    const [before, after] = label ? mark.split(label) : [mark];
    const start = label ? [hidden(before), verbatim(label, 'letter'), hidden(after)] : [hidden(mark)];
    for (const part of [...start, ...readInline(line.text.slice(mark.length))]) rows[rows.length - 1].inside.push(part);
  }
  return lists;
}

/** Hides the backslash before a pipe that is part of a cell. @param {Part} part @returns {Part[]} */
function hideEscapes(part) {
  if (typeof part !== 'string') return [part];
  return part.split(/(\\)(?=\|)/).map((piece, at) => (at % 2 ? hidden(piece) : piece));
}

/** @type {ShowLines} */
function showPipes(lines, from, to) {
  const alignments = readRow(lines[1]).cells.map(({ text }) => (/^\s*:-+:/.test(text) ? 'centre' : /-:/.test(text) ? 'end' : ''));
  /** @param {TextLine} line @returns {Part} */
  function showRow(line) {
    if (line === lines[1]) return { tag: 'tr', look: 'mark pipe', inside: [line.text] };
    const { cells, rest } = readRow(line);
    const tag = line === lines[0] ? 'th' : 'td';
    /** @type {Part[]} */
    const inside = cells.map(({ mark, text }, at) => ({
      tag,
      look: alignments[at] ?? '',
      inside: [hidden(mark, 'mark pipe'), ...readInline(text).flatMap(hideEscapes)],
    }));
    return { tag: 'tr', inside: [...inside, hidden(rest, 'mark pipe')] };
  }
  return [{ tag: 'div', look: 'table', tabIndex: 0, inside: [{ tag: 'table', inside: lines.slice(from, to).map(showRow) }] }];
}

/** @type {Record<import('./scanner.js').TextBlock['kind'], ShowLines>} */
const SHOW = {
  fence: showFence,
  quote: showQuote,
  list: showList,
  pipes: showPipes,
  columns: (lines, from, to) => [
    { tag: 'code', look: 'block', inside: alignCells(join(lines.slice(from, to)), (cell) => readInline(cell, true)) },
  ],
  prose: (lines, from, to) => readInline(join(lines.slice(from, to))),
};

/**
 * Makes the parts for the lines `from` up to `to` of a text.
 * @param {import('./scanner.js').TextBlock[]} blocks @param {number} from @param {number} to
 */
export function showBlocks(blocks, from, to) {
  return blocks.flatMap(({ kind, lines }) => {
    const first = Math.max(0, from - lines[0].number);
    const end = Math.min(lines.length, to - lines[0].number);
    return first < end ? SHOW[kind](lines, first, end) : [];
  });
}
