// @ts-check
// Which attachments are text, and what is shown of them. Pure.

import { BREAK, asText } from '../connection/wire.js';

/** So many bytes of a file are shown. */
export const SHOWN_BYTES = 512 * 1024;

/** Text has too many extensions to list them, so these are the ones that are known not to be text. */
const BINARY =
  /\.(?:7z|apk|avif?|bin|bmp|bz2|db|deb|dll|dmg|docx?|exe|gif|gz|heic|ico|iso|jar|jpe?g|m4a|mkv|mov|mp[34]|msi|od[pst]|ogg|pcap(?:ng)?|pdf|png|pptx?|rar|rpm|so|sqlite|tar|tgz|tiff?|wav|web[mp]|xlsx?|xz|zip|zst)$/i;

/** @param {string} name */
export const mayBeText = (name) => !BINARY.test(name);

/** Returns the text in the first bytes of a file, without terminal colours, or nothing if they are not text. @param {Uint8Array} bytes */
export function decodeText(bytes) {
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[bytes.subarray(0, 2).join()] ?? 'utf-8';
  // The last character may be cut off.
  let text = new TextDecoder(encoding).decode(bytes, { stream: bytes.length >= SHOWN_BYTES });
  const isSingleByte = text.includes('\ufffd') && !/[^\p{ASCII}\ufffd]/u.test(text);
  if (isSingleByte && encoding === 'utf-8') text = new TextDecoder('windows-1252').decode(bytes);
  return text.includes('\0') ? undefined : asText(text).replaceAll(BREAK, '\n');
}
