// @ts-check
// Cuts a text that is too long for one message. Pure.

import { BREAK } from '../../connection/wire.js';
import { findFenced, splitBlock } from './fences.js';

/** With key, name and a closing fence, a part of this size fits the server's usual limit for a line. */
const PART_BYTES = 8000;
/** Code that is cut is opened again with at most this many backticks, so that a fence cannot fill the parts. */
const REOPENED_FENCE_MAX = 16;

/** Returns the lines that close the code in which a text ends, and open it again in its language. @param {string} text */
function findSeam(text) {
  const last = findFenced(text).at(-1);
  if (!last || last.closing) return { closing: '', opening: '' };
  const fence = '`'.repeat(Math.min(last.opening, REOPENED_FENCE_MAX));
  const { language } = splitBlock(text.slice(last.start).replaceAll(BREAK, '\n'));
  return { closing: BREAK + fence, opening: fence + language + BREAK };
}

/**
 * A text in parts that can be sent: cut at a line break or a space, if there is one. Code that is cut is code in both parts.
 * @param {string} text
 */
export function pieces(text) {
  const found = [];
  const room = new Uint8Array(PART_BYTES);
  let opening = '';
  for (let rest = text; rest;) {
    const fits = new TextEncoder().encodeInto(opening + rest, room).read - opening.length;
    if (fits === rest.length) return [...found, opening + rest];
    const begin = rest.slice(0, fits);
    const end = Math.max(begin.lastIndexOf(BREAK), 0) || Math.max(begin.lastIndexOf(' '), 0) || fits;
    const part = opening + rest.slice(0, end);
    const seam = findSeam(part);
    found.push(part + seam.closing);
    opening = seam.opening;
    rest = rest.slice(end).replace(/^[\u2028 ]/, '');
  }
  return found;
}
