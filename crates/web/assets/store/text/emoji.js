// @ts-check
// Emoji by their names, as in `:warning:`. The terminal client reads the same list, `emoji.txt`. Pure.

/**
 * What a suggestion puts into its field, and its name, if that is another.
 * @typedef {[text: string, name?: string, availability?: string]} Choice
 */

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

/** An emoji that Slack's name of a skin tone follows. */
const TONE = /(\p{Emoji_Modifier_Base})\ufe0f?((?:\u200d.\ufe0f?){0,4}):skin-tone-([2-6]):/gu;
const COUNTRIES = new Intl.DisplayNames('en', { type: 'region', fallback: 'none' });

/** Returns the emoji of the list, or the flag for a name such as `flag-de`. @param {string} name */
function findNamed(name) {
  const country = name.match(/^flag[-_](?!zz)([a-z]{2})$/)?.[1].toUpperCase();
  if (!country || !COUNTRIES.of(country)) return EMOJI.get(name);
  return String.fromCodePoint(...[...country].map((letter) => 0x1f1a5 + letter.charCodeAt(0)));
}

/** A text with emoji in place of their names. @param {string} text */
export const withEmoji = (text) =>
  text
    .replace(NAMES, (names, first) =>
      names.replace(/:(.+?):/g, (all, name, at) => (isSlice(text, first + at, first + at + all.length) ? all : (findNamed(name) ?? all))),
    )
    .replace(TONE, (_, emoji, rest, tone) => emoji + String.fromCodePoint(0x1f3f9 + Number(tone)) + rest);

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
