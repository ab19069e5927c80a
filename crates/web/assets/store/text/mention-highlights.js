// @ts-check
// Highlights the `@names` in a message that mean an account or a team. Pure.

import { inside } from '../../connection/wire.js';
import { MENTIONS_MAX, locateMentions } from './mentions.js';

/** @import { Part } from './text.js' */

/** A table that was not fenced looks like code, but its mentions count. @param {Exclude<Part, string>} part */
function mayHaveMentions({ tag, look, code }) {
  if (tag === 'code') return look === 'block' && code === undefined;
  return tag === 'span' ? look === 'cell' : tag !== 'a';
}

/**
 * Wraps the mentions of `names` in parts of their own. Those of the reader, and of `everyone` in the room, get a stronger look. After as
 * many as the server reads, a name is highlighted only the first time. `teams` has the names of teams, each with the person to show.
 * @param {Part[]} parts @param {string[]} names @param {string} me @param {string[]} everyone @param {[string, string][]} teams
 * @returns {Part[]}
 */
export function highlightMentions(parts, names, me, everyone = ['all'], teams = []) {
  const people = new Map(teams);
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
      if (start < done || (count >= MENTIONS_MAX && !unseen.has(name)) || (people.has(name) && part[end] === '/')) continue;
      const [typed, person] = [part.slice(start, end), people.get(name)];
      const look = name === me || everyone.includes(name) ? 'mention self' : 'mention';
      pieces.push(part.slice(done, start), { tag: 'span', look, dir: 'ltr', inside: [person ? `${typed} (${inside(person)})` : typed] });
      done = end;
      unseen.delete(name);
      count++;
    }
    return [...pieces, part.slice(done)].filter(Boolean);
  }

  return names.length ? parts.flatMap(highlight) : parts;
}
