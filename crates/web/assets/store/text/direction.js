// @ts-check
// The direction in which a text is written. Pure.

/** What is written in the same way in every language: mentions, rooms, links, code, names of emoji, and the command of an action. */
const NEUTRAL = /(?<![^\s(*_~])[@#]\S+|https?:\/\/\S+|`[^`]*`|:[\w+-]+:|^\/\w+ /g;
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufeff\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
/** The first letter of a text is looked for among so many characters. */
const EXAMINED = 1000;

/** Returns the value of `dir`. A browser would decide by the first letter, even if that belongs to a mention. @param {string} text */
export function directionOf(text) {
  const [letter] = text.slice(0, EXAMINED).replace(NEUTRAL, '').match(/\p{L}/u) ?? [];
  if (!letter) return 'auto';
  return RIGHT_TO_LEFT.test(letter) ? 'rtl' : 'ltr';
}
