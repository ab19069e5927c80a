// @ts-check
// Highlights the `@names` in a message that have an account. Pure.

import { locateMentions } from './mentions.js';

/**
 * Wraps the mentions of `names` in parts of their own. Those of the reader, and of `everyone` in the room, get a stronger look.
 * @param {Part[]} parts @param {string[]} names @param {string} me @returns {Part[]}
 */
export function highlightMentions(parts, names, me, everyone = ['all']) {
  if (!names.length) return parts;
  return parts.flatMap((part) => {
    if (typeof part !== 'string') {
      const isVerbatim = part.tag === 'code' || part.tag === 'a' || part.look;
      return isVerbatim && part.tag !== 'li' ? part : { ...part, inside: highlightMentions(part.inside, names, me, everyone) };
    }
    /** @type {Part[]} */
    const pieces = [];
    let done = 0;
    for (const { start, end, name } of locateMentions(part, names)) {
      if (start < done) continue;
      const look = name === me || everyone.includes(name) ? 'mention self' : 'mention';
      pieces.push(part.slice(done, start), { tag: 'span', look, dir: 'ltr', inside: [part.slice(start, end)] });
      done = end;
    }
    return [...pieces, part.slice(done)].filter(Boolean);
  });
}
