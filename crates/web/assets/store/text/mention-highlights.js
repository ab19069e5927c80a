// @ts-check
// Highlights the `@names` in a message that have an account. Pure.

import { MENTIONS_MAX, locateMentions } from './mentions.js';

/** A table that was not fenced looks like code, but its mentions count. @param {Exclude<Part, string>} part */
function mayHaveMentions({ tag, look, code }) {
  if (tag === 'code') return look === 'block' && code === undefined;
  return tag === 'span' ? look === 'cell' : tag !== 'a';
}

/**
 * Wraps the mentions of `names` in parts of their own. Those of the reader, and of `everyone` in the room, get a stronger look. After as
 * many as the server reads, a name is highlighted only the first time.
 * @param {Part[]} parts @param {string[]} names @param {string} me @returns {Part[]}
 */
export function highlightMentions(parts, names, me, everyone = ['all']) {
  const unseen = new Set(names);
  let count = 0;

  /** @param {Part} part @returns {Part | Part[]} */
  function highlight(part) {
    if (count >= MENTIONS_MAX && !unseen.size) return part;
    if (typeof part !== 'string') return mayHaveMentions(part) ? { ...part, inside: part.inside.flatMap(highlight) } : part;
    /** @type {Part[]} */
    const pieces = [];
    let done = 0;
    for (const { start, end, name } of locateMentions(part, names)) {
      if (start < done || (count >= MENTIONS_MAX && !unseen.has(name))) continue;
      const look = name === me || everyone.includes(name) ? 'mention self' : 'mention';
      pieces.push(part.slice(done, start), { tag: 'span', look, dir: 'ltr', inside: [part.slice(start, end)] });
      done = end;
      unseen.delete(name);
      count++;
    }
    return [...pieces, part.slice(done)].filter(Boolean);
  }

  return names.length ? parts.flatMap(highlight) : parts;
}
