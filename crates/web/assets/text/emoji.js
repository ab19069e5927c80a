// @ts-check
// Emoji by their names, as in `:warning:`. The terminal client reads the same list, `emoji.txt`. Pure.

/** The most used ones come first. Empty until the list is there. @type {Map<string, string>} */
export const EMOJI = new Map();

/** Names in a row. Behind a letter or a colon there is none: `root:x:0`, `std::link::a`. */
const NAMES = /(?<![\p{L}\p{N}:])(?::[\w+-]+:)+/gu;

/** @param {string} list lines of `name emoji` */
export function learnEmoji(list) {
  for (const [, name, emoji] of list.matchAll(/(\S+) (.+)/g)) EMOJI.set(name, emoji);
}

/** Whether the name at `start` to `end` is a number in a slice such as `a[:100:2]`. The server has the same rule. @param {string} text @param {number} start @param {number} end */
const isSlice = (text, start, end) =>
  /^:[+-]?\d+:$/.test(text.slice(start, end)) && (text[start - 1] === '[' || /\d/.test(text.charAt(end)));

/** A text with emoji in place of their names. @param {string} text */
export const withEmoji = (text) =>
  text.replace(NAMES, (names, first) =>
    names.replace(/:(.+?):/g, (all, name, at) => (isSlice(text, first + at, first + at + all.length) ? all : (EMOJI.get(name) ?? all))),
  );

/**
 * Emoji whose names begin so, each once: a whole name first, and last those in which only a later word does.
 * @param {string} begun @returns {Choice[]}
 */
export function findEmoji(begun) {
  const names = [`:${begun}:`, `:${begun}`, `_${begun}`].flatMap((part) => [...EMOJI].filter(([name]) => `:${name}:`.includes(part)));
  return names
    .filter(([, emoji], at) => names.findIndex((other) => other[1] === emoji) === at)
    .map(([name, emoji]) => [emoji, `:${name}:`]);
}
