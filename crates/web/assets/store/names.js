// @ts-check
// The rules for display names, and how typed text is matched against a person's two names. Pure.

import { BREAK, asText, inside, quoted } from '../connection/wire.js';

/** @import { Texts } from '../connection/wire.js' */

const DISPLAY_NAME_BYTES = 128;
const DIRECTION_CONTROLS = /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;
/** Characters that Unicode does not decompose, with what people type for them. @type {Texts} */
const PLAIN_LETTERS = Object.fromEntries(
  Object.entries({
    ae: 'æ',
    b: 'ɓƀ',
    d: 'đðɗɖ',
    e: 'əǝɛ',
    f: 'ƒ',
    g: 'ǥɣ',
    h: 'ħ',
    i: 'ıɨ',
    k: 'ƙĸ',
    l: 'łƚ',
    n: 'ŋɲ',
    o: 'øɔ',
    oe: 'œ',
    ss: 'ß',
    t: 'ŧ',
    th: 'þ',
    u: 'ʉ',
    v: 'ʋ',
    y: 'ƴ',
    z: 'ƶʒ',
    σ: 'ς',
    "'": '’‘ʼʻ',
    '': '·\u200c\u200d',
  }).flatMap(([plain, letters]) => [...letters].map((letter) => [letter, plain])),
);

/** Turns typed or pasted text into a display name: one line, with single spaces. @param {string} typed */
export const asDisplayName = (typed) => asText(typed).replaceAll(BREAK, ' ').replace(DIRECTION_CONTROLS, '').replace(/\s+/g, ' ').trim();

/** Returns why the server would refuse a display name, or an empty string. @param {string} displayName */
export function checkDisplayName(displayName) {
  if (/[@＠﹫]/.test(displayName)) return 'A display name cannot contain @.';
  return new TextEncoder().encode(displayName).length > DISPLAY_NAME_BYTES ? 'This display name is too long.' : '';
}

/** Names a person in plain text, as the chat shows them. Only a name beyond ASCII can turn its neighbours around. @param {string} name */
export function describePerson(name, displayName = '') {
  const isolate = (/** @type {string} */ text) => (/[^ -~]/.test(text) ? inside(text) : text);
  return displayName ? `${isolate(displayName)} @${isolate(name)}` : isolate(name);
}

/** Removes case and accents from a text, as the server does for `people`. @param {string} text */
export const fold = (text) =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/\p{M}/gu, '')
    .replace(/[^ -~]/g, (letter) => PLAIN_LETTERS[letter] ?? letter);

/** Whether a word of the display name begins with the typed text, ignoring case and accents. @param {string} displayName @param {string} typed */
export const matchesDisplayName = (displayName, typed) =>
  Boolean(displayName) && new RegExp(`(?<![a-z\\d])${quoted(fold(typed))}`).test(fold(displayName));

/** Whether the typed text begins the account name or a word of the display name. @param {string} name @param {string} displayName @param {string} typed */
export const matchesPerson = (name, displayName, typed) => fold(name).startsWith(fold(typed)) || matchesDisplayName(displayName, typed);
