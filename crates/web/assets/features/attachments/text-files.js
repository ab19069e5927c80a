// @ts-check
// Which attachments are text, and what is shown of them. Pure.

import { BREAK, asText } from '../../connection/wire.js';

/** @import { Texts } from '../../connection/wire.js' */

/** So many bytes of a file are shown. */
export const SHOWN_BYTES = 512 * 1024;

/** Text has too many extensions to list them, so these are the ones that are known not to be text. */
const BINARY =
  /\.(?:7z|apk|avif?|bin|bmp|bz2|db|deb|dll|dmg|docx?|exe|gif|gz|heic|ico|iso|jar|jpe?g|m4a|mkv|mov|mp[34]|msi|od[pst]|ogg|pcap(?:ng)?|pdf|png|pptx?|rar|rpm|so|sqlite|tar|tgz|tiff?|wav|web[mp]|xlsx?|xz|zip|zst)$/i;

/** @param {string} name */
export const mayBeText = (name) => !BINARY.test(name);

/** The encodings that a person can choose, by their names. @type {Texts} */
export const ENCODINGS = {
  'UTF-8': 'utf-8',
  'UTF-16': 'utf-16le',
  'UTF-16, big-endian': 'utf-16be',
  Western: 'windows-1252',
  'Central European': 'windows-1250',
  Cyrillic: 'windows-1251',
  'Cyrillic, KOI8': 'koi8-r',
  'Cyrillic, DOS': 'ibm866',
  Greek: 'windows-1253',
  Turkish: 'windows-1254',
  Hebrew: 'windows-1255',
  Arabic: 'windows-1256',
  Japanese: 'shift_jis',
  Korean: 'euc-kr',
  'Simplified Chinese': 'gb18030',
  'Traditional Chinese': 'big5',
};

/** Random bytes have four times as many control characters as this. */
const CONTROL_SHARE_MAX = 0.02;

/** The last character may be cut off. @param {Uint8Array} bytes @param {string} encoding */
const decode = (bytes, encoding) => new TextDecoder(encoding).decode(bytes, { stream: bytes.length >= SHOWN_BYTES });

/** @param {string} text @param {RegExp} pattern */
const countMatched = (text, pattern) => text.length - text.replace(pattern, '').length;

/** @param {Uint8Array} bytes */
export function guessEncoding(bytes) {
  const marked = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[bytes.subarray(0, 2).join()];
  if (marked) return marked;
  // In UTF-16, every ASCII character has a zero byte on the same side.
  const lean = bytes.reduce((sum, byte, at) => sum + (byte ? 0 : at % 2 ? 1 : -1), 0);
  if (Math.abs(lean) > Math.max(1, bytes.length / 20)) return lean > 0 ? 'utf-16le' : 'utf-16be';
  const text = decode(bytes, 'utf-8');
  const invalid = countMatched(text, /\ufffd/g);
  if (invalid <= countMatched(text, /[^\p{ASCII}\ufffd]/gu)) return 'utf-8';
  // Accented letters stand among ASCII ones, and Cyrillic letters form whole words.
  return countMatched(text, /\ufffd{3,}/g) > invalid / 2 ? 'windows-1251' : 'windows-1252';
}

/** Returns the text in the first bytes of a file, without terminal colours, or nothing if they are not text. @param {Uint8Array} bytes */
export function decodeText(bytes, encoding = guessEncoding(bytes)) {
  // A crash or a rotation leaves runs of zero bytes in a log.
  const text = decode(bytes, encoding).replace(/\n?\0+/g, '\n');
  const isBinary = countMatched(text, /[\x01-\x06\x0e-\x1a\x1c-\x1f\x7f]/g) > CONTROL_SHARE_MAX * text.length;
  return isBinary ? undefined : asText(text).replaceAll(BREAK, '\n');
}
