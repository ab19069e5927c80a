// @ts-check
// Finds the code in a text, by the server's rule (chat/src/types/fence.rs). Both are tested against one table of cases. Pure.
//
// A *fence* is a run of three or more backticks, anywhere in a line. Its code ends at the next run that is at least as long, or with the
// text. Outside of fences, code stands between two backticks on one line.

const FENCE = /`{3,}/g;
const INLINE_CODE = /`[^`\n\u2028]+`/g;
/** A single word after the opening fence. */
const FIRST_WORD = /^([a-z][\w+#-]{0,19}) *\n(?!$)/i;
const COMMON_LANGUAGES =
  /^(?:(?:ba|z)?sh|shell|console|c|cpp|c\+\+|css|diff|go|html|java|js|javascript|json|patch|py|python|ruby|rust|sql|text|toml|ts|typescript|xml|ya?ml)$/i;

/**
 * Where a piece of code stands, with its backticks, and how many of them are at each side. `closing` is 0 if it is not closed.
 * @typedef {{ start: number, end: number, opening: number, closing: number }} CodeRange
 */

/** @param {string} text @returns {CodeRange[]} */
export function findFenced(text) {
  const ranges = [];
  /** @type {CodeRange | undefined} */
  let open;
  for (const { index, 0: fence } of text.matchAll(FENCE)) {
    if (!open) {
      open = { start: index, end: text.length, opening: fence.length, closing: 0 };
      ranges.push(open);
    } else if (fence.length >= open.opening) {
      open.end = index + fence.length;
      open.closing = fence.length;
      open = undefined;
    }
  }
  return ranges;
}

/** Replaces each character in the ranges, so that all others keep their positions. @param {string} text @param {CodeRange[]} ranges @param {string} filler */
function fill(text, ranges, filler) {
  let filled = '';
  for (const { start, end } of ranges) filled += text.slice(filled.length, start) + filler.repeat(end - start);
  return filled + text.slice(filled.length);
}

/** Finds code of both kinds, in its order. @param {string} text @returns {CodeRange[]} */
export function findCode(text) {
  if (!text.includes('`')) return [];
  const ranges = findFenced(text);
  for (const { index, 0: code } of fill(text, ranges, '\n').matchAll(INLINE_CODE)) {
    ranges.push({ start: index, end: index + code.length, opening: 1, closing: 1 });
  }
  return ranges.sort((a, b) => a.start - b.start);
}

/** Overwrites the code in a text, so that a search finds nothing in it. @param {string} text */
export const maskCode = (text, filler = '`') => fill(text, findCode(text), filler);

/** Whether a text ends inside a block. @param {string} text */
export const endsInCode = (text) => findFenced(text).at(-1)?.closing === 0;

/**
 * Splits a block into its `head` (the fence, and the rest of its line unless that is code), its `body` and its `foot`. People who close a
 * block on its last line of code also begin the code on the first line, so there only a common language counts as one.
 * @param {string} block begins with a fence
 */
export function splitBlock(block) {
  const [{ end, opening, closing }] = findFenced(block);
  const inside = block.slice(opening, end - closing);
  const [, word = ''] = inside.match(FIRST_WORD) ?? [];
  const language = COMMON_LANGUAGES.test(word) || (closing && /\n *$/.test(inside)) ? word : '';
  const [lineEnd = ''] = inside.slice(language.length).match(/^ *\n/) ?? [];
  const head = block.slice(0, opening + language.length + lineEnd.length);
  return { language, head, body: block.slice(head.length, end - closing), foot: block.slice(end - closing) };
}
