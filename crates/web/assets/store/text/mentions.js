// @ts-check
// Finds the mentions in a text by the server's rule (chat/src/types/mention.rs). Both are tested against one table of cases. Pure.

import { maskCode } from './fences.js';
import { findPathEnd } from './links.js';
import { CJK_PUNCTUATION, UNSPACED } from './scripts.js';

/** The server reads so many mentions of a text, and tries so many ends of a word and of a letter for each. */
export const MENTIONS_MAX = 50;
const WORD_ENDS_MAX = 4;
const LETTER_ENDS_MAX = 12;
/** No name that is typed has more characters. */
const TYPED_MAX = 96;

/** The names that mention all members of a room. All but the first do so only if no member has that name. */
export const EVERYONE = ['all', 'here', 'channel', 'everyone'];

const LETTER = /(?![_·・･]|\ufe0e|\ufe0f)\p{XIDC}/u;
const SPACED_LETTER = `(?!${UNSPACED.source})${LETTER.source}`;
const HOST = '[a-zA-Z\\d.-]*[a-zA-Z\\d]\\.[a-zA-Z]{2,}';

const ADDRESS_START = new RegExp(`://|(?<![@＠﹫a-zA-Z\\d.-])${HOST}/`, 'gu');
const ADDRESS_END = new RegExp(`[\\s<>${CJK_PUNCTUATION}]`, 'u');
/** Chinese and Japanese writers put no space between an address and a mention. */
const SIGN_IN_ADDRESS = new RegExp(`(?<!${UNSPACED.source})[@＠﹫]`, 'gu');
/** An at sign that can begin a mention, and the word after it. */
const MENTION = new RegExp(`(?<!${SPACED_LETTER})[@＠﹫](?![@＠﹫])(?=([^\\s|${CJK_PUNCTUATION}]{1,${TYPED_MAX}}))`, 'gu');
/** How a word goes on: `annabel`, `anna.k`, `anna_k`, `anna-k` and `anna@social.example` do not mention anna. */
const MORE_OF_WORD = new RegExp(`^(?:${LETTER.source}|(?:\\.|[_-]+)${SPACED_LETTER}|@${HOST}\\.*(?![a-zA-Z\\d.-]))`, 'u');
/** A letter or a digit that is not part of the letter before it, as an accent or a vowel of decomposed Hangul is. */
const NEW_LETTER = /(?![\u1160-\u11ff])[\p{XIDS}\d０-９]/u;

/** Spells a typed name as the server stores it. @param {string} typed */
export function foldName(typed) {
  const narrow = typed.replace(/[\uff00-\uffef]/g, (letter) => letter.normalize('NFKC'));
  return Array.from(narrow, (letter) => letter.toLowerCase())
    .join('')
    .normalize('NFC');
}

/** Overwrites the at signs in web addresses. @param {string} text */
function maskAddresses(text) {
  let masked = '';
  for (const { index } of text.matchAll(ADDRESS_START)) {
    if (index < masked.length) continue;
    const address = text.slice(
      index,
      findPathEnd(text, index, (at) => ADDRESS_END.test(text[at])),
    );
    masked += text.slice(masked.length, index) + address.replace(SIGN_IN_ADDRESS, '/');
  }
  return masked + text.slice(masked.length);
}

/** Finds the at signs outside of code and web addresses. Each match has the word after its sign. @param {string} text */
function findSigns(text) {
  if (!/[@＠﹫]/.test(text)) return [];
  const prose = maskCode(text, '\n');
  return (prose.includes('/') ? maskAddresses(prose) : prose).matchAll(MENTION);
}

/** Lists the names with which a word can begin, the longest first, and the length of each as it was typed. @param {string} word */
function listNames(word) {
  const letters = [...word];
  const names = [];
  let [wordEnds, letterEnds, length] = [0, 0, 0];
  for (let end = 1; end <= letters.length && wordEnds < WORD_ENDS_MAX; end++) {
    length += letters[end - 1].length;
    const isUnspacedEnd = UNSPACED.test(letters[end - 1] + letters[end]) && NEW_LETTER.test(letters[end]);
    if (!MORE_OF_WORD.test(word.slice(length))) wordEnds++;
    else if (isUnspacedEnd && letterEnds < LETTER_ENDS_MAX) letterEnds++;
    else continue;
    names.unshift({ name: foldName(word.slice(0, length)), length });
  }
  return names;
}

/** The mentions of recent texts, the oldest first. Every draw asks for those of each row. @type {Map<string, string[][]>} */
const remembered = new Map();
const REMEMBERED_MAX = 500;

/**
 * Lists the names that fit each mention of a text, the longest first. The first one that has an account is meant.
 * @param {string} text @returns {string[][]}
 */
export function findMentions(text) {
  const known = remembered.get(text);
  if (known) return known;
  const words = new Set();
  for (const [, word] of findSigns(text)) {
    if (words.add(word).size === MENTIONS_MAX) break;
  }
  const mentions = [...words].map((word) => listNames(word).map(({ name }) => name));
  if (mentions.length) remembered.set(text, mentions);
  if (remembered.size > REMEMBERED_MAX) remembered.delete(remembered.keys().next().value ?? '');
  return mentions;
}

/** Finds where a text mentions any of these names. @param {string} text @param {string[]} names */
export function locateMentions(text, names) {
  const places = [];
  /** @type {Map<string, { name: string, length: number } | undefined>} */
  const meant = new Map();
  for (const { index, 1: word } of findSigns(text)) {
    if (!meant.has(word)) {
      if (meant.size === MENTIONS_MAX) break;
      meant.set(
        word,
        listNames(word).find(({ name }) => names.includes(name)),
      );
    }
    const mention = meant.get(word);
    if (mention) places.push({ start: index, end: index + 1 + mention.length, name: mention.name });
  }
  return places;
}

/** Whether a text mentions this name, unless a longer one that also fits has an account. @param {string} text @param {string} name */
export const mayMention = (text, name) => findMentions(text).some((names) => names.includes(name));

/** Returns the mention that ends at the cursor, with its at sign, or an empty string. @param {string} text @param {number} cursor */
export function findTypedMention(text, cursor) {
  const sign = [...findSigns(text)].findLast(({ index }) => index < cursor);
  if (!sign || cursor > sign.index + 1 + sign[1].length) return '';
  const typed = text.slice(sign.index, cursor);
  return /^.[^@＠﹫]+$/.test(typed) ? typed : '';
}
