// @ts-check
// Finds the mentions in a text by the server's rule (chat/src/types/mention.rs). Both are tested against one table of cases. Pure.

/** The server reads so many mentions of a text, and tries so many ends of a word and of a letter for each. */
const MENTIONS_MAX = 50;
const WORD_ENDS_MAX = 4;
const LETTER_ENDS_MAX = 12;
/** No name that is typed has more characters. */
const TYPED_MAX = 96;

/** The names that mention all members of a room. All but the first do so only if no member has that name. */
export const EVERYONE = ['all', 'here', 'channel', 'everyone'];

/** The scripts that put no spaces around names: Thai, Lao, Tibetan, Burmese, Khmer, Chinese, Japanese and Korean. */
const UNSPACED =
  /[\u0e00-\u109f\u1100-\u11ff\u1780-\u17ff\u3005-\u3007\u3040-\u31ff\u3400-\u9fff\uac00-\ud7ff\uf900-\ufaff\uff66-\uffdc\u{20000}-\u{3ffff}]/u;
const CJK_PUNCTUATION = '\u3001-\u3004\u3008-\u301f！（），：；？｡､';
const LETTER = /(?![_·・･]|\ufe0e|\ufe0f)\p{XIDC}/u;
const SPACED_LETTER = `(?!${UNSPACED.source})${LETTER.source}`;
const HOST = '[a-zA-Z\\d.-]*[a-zA-Z\\d]\\.[a-zA-Z]{2,}';

const FENCED_CODE = /`{3,}[^]*?(?:```|$)/g;
const INLINE_CODE = /`[^`\n\u2028]+`/g;
const ADDRESS = new RegExp(`(?:://|(?<![@＠﹫a-zA-Z\\d.-])${HOST}/)[^\\s<>"${CJK_PUNCTUATION}]*`, 'gu');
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

/** Finds the at signs outside of code and web addresses. Each match has the word after its sign. @param {string} text */
function findSigns(text) {
  if (!/[@＠﹫]/.test(text)) return [];
  const blank = (/** @type {string} */ code) => '\n'.repeat(code.length);
  const prose = text.replace(FENCED_CODE, blank).replace(INLINE_CODE, blank);
  return [...prose.replace(ADDRESS, (address) => address.replace(SIGN_IN_ADDRESS, '/')).matchAll(MENTION)];
}

/** Lists the names with which a word can begin, the longest first. @param {string} word */
function listNames(word) {
  const letters = [...word];
  const names = [];
  let [wordEnds, letterEnds] = [0, 0];
  for (let end = 1; end <= letters.length && wordEnds < WORD_ENDS_MAX; end++) {
    const typed = letters.slice(0, end).join('');
    const isUnspacedEnd = UNSPACED.test(letters[end - 1] + letters[end]) && NEW_LETTER.test(letters[end]);
    if (!MORE_OF_WORD.test(word.slice(typed.length))) wordEnds++;
    else if (isUnspacedEnd && letterEnds < LETTER_ENDS_MAX) letterEnds++;
    else continue;
    names.unshift(foldName(typed));
  }
  return names;
}

/**
 * Lists the names that fit each mention of a text, the longest first. The first one that has an account is meant.
 * @param {string} text
 */
export function findMentions(text) {
  const words = new Set(findSigns(text).map(([, word]) => word));
  return [...words].slice(0, MENTIONS_MAX).map(listNames);
}

/** Finds where a text mentions any of these names. @param {string} text @param {string[]} names */
export function locateMentions(text, names) {
  return findSigns(text).flatMap(({ index, 1: word }) => {
    const name = listNames(word).find((one) => names.includes(one));
    if (!name) return [];
    // Folding can change the length of a name.
    let length = word.length;
    while (length > 0 && foldName(word.slice(0, length)) !== name) length--;
    return { start: index, end: index + 1 + length, name };
  });
}

/** Whether a text mentions this name, unless a longer one that also fits has an account. @param {string} text @param {string} name */
export const mayMention = (text, name) => findMentions(text).some((names) => names.includes(name));

/** Returns the mention that ends at the cursor, with its at sign, or an empty string. @param {string} text @param {number} cursor */
export function findTypedMention(text, cursor) {
  const sign = findSigns(text).findLast(({ index }) => index < cursor);
  if (!sign || cursor > sign.index + 1 + sign[1].length) return '';
  const typed = text.slice(sign.index, cursor);
  return /^.[^@＠﹫]+$/.test(typed) ? typed : '';
}
