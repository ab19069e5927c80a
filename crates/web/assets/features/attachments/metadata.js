// @ts-check
// Removes a camera's notes, such as the location, from the bytes of a JPEG, PNG, WebP or GIF file. Only the pixels, and what is known to be
// harmless, stay as they are. Pure.

import { textAt, viewOf } from './bytes.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */
/**
 * A picture without its notes. `parts` are its bytes. `isLossless` is true of the formats that screenshots and drawings use.
 * @typedef {{ type: string, parts: Bytes[], isLossless: boolean, isAnimated: boolean }} Stripped
 */

/** The markers of a JPEG file. APP1 holds Exif or XMP, APP2 a colour profile or the index of further pictures, and APP14 the colour model. */
const [APP0, APP1, APP2, APP14, APP15, COMMENT, START_OF_SCAN, END_OF_IMAGE] = [0xe0, 0xe1, 0xe2, 0xee, 0xef, 0xfe, 0xda, 0xd9];
const ORIENTATION_TAG = 0x0112;
/** The bits of a WebP file's VP8X chunk that announce Exif and XMP. */
const WEBP_NOTE_FLAGS = 0x0c;
/** A longer JFIF segment has a thumbnail. */
const JFIF_BYTES = 18;
/** Matches the type of a chunk, and the keyword of a text. */
const HARMLESS_PNG =
  /^(IHDR|PLTE|IDAT|IEND|tRNS|gAMA|cHRM|sRGB|iCCP|cICP|mDCV|cLLI|sBIT|bKGD|pHYs|tIME|acTL|fcTL|fdAT|tEXt(Software\0|date:))/;
const HARMLESS_WEBP = /^(VP8[ LX]|ALPH|ANIM|ANMF|ICCP)/;
/** Matches a picture, its timing, the number of loops, and a colour profile. */
const HARMLESS_GIF = /^(,|!\xf9|!\xff\x0b(NETSCAPE|ANIMEXTS|ICCRGBG1))/;

const bytesOf = (/** @type {string} */ text) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));

/** Returns how an Exif block says the picture is turned. 1 is upright. @param {Bytes} exif */
function readOrientation(exif) {
  const tiff = textAt(exif, 0) === 'Exif' ? exif.subarray(6) : exif;
  const view = viewOf(tiff);
  const isLittleEndian = textAt(tiff, 0, 2) === 'II';
  const directory = view.getUint32(4, isLittleEndian);
  for (let entry = 0; entry < view.getUint16(directory, isLittleEndian); entry++) {
    const at = directory + 2 + 12 * entry;
    if (view.getUint16(at, isLittleEndian) === ORIENTATION_TAG) return view.getUint16(at + 8, isLittleEndian);
  }
  return 1;
}

/** Returns a JPEG segment with an Exif block that has nothing but the orientation. @param {number} orientation */
const orientationSegment = (orientation) =>
  bytesOf(`\xff\xe1\0\x22Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0${String.fromCharCode(orientation)}\0\0\0\0\0\0`);

/** Also drops what follows the picture, where phones put videos and further pictures. @param {Bytes} bytes @returns {Stripped | null} */
function stripJpeg(bytes) {
  const parts = [bytes.subarray(0, 2)];
  // Within a scan, 0xff is followed by a zero or a restart marker.
  const endsScan = (/** @type {number} */ at) => bytes[at] === 0xff && bytes[at + 1] !== 0 && (bytes[at + 1] & 0xf8) !== 0xd0;
  for (let at = 2; bytes[at] === 0xff;) {
    const marker = bytes[at + 1];
    if (marker === END_OF_IMAGE)
      return { type: 'image/jpeg', parts: [...parts, bytes.subarray(at, at + 2)], isLossless: false, isAnimated: false };
    let end = at + 2 + viewOf(bytes).getUint16(at + 2);
    if (marker === START_OF_SCAN) while (end < bytes.length && !endsScan(end)) end++;
    const label = textAt(bytes, at + 4);
    const isForDecoder =
      marker === APP14 || (marker === APP2 && label === 'ICC_') || (marker === APP0 && label === 'JFIF' && end - at <= JFIF_BYTES);
    const isNote = marker === COMMENT || (marker >= APP0 && marker <= APP15 && !isForDecoder);
    const orientation = marker === APP1 && label === 'Exif' ? readOrientation(bytes.subarray(at + 4, end)) : 1;
    if (!isNote) parts.push(bytes.subarray(at, end));
    else if (orientation > 1) parts.push(orientationSegment(orientation));
    at = end;
  }
  return null;
}

/** @param {Bytes} bytes @returns {Stripped | null} */
function stripPng(bytes) {
  const parts = [bytes.subarray(0, 8)];
  let isAnimated = false;
  for (let at = 8; at < bytes.length;) {
    const chunk = bytes.subarray(at, at + 12 + viewOf(bytes).getUint32(at));
    const kind = textAt(chunk, 4);
    if (kind === 'eXIf' && readOrientation(chunk.subarray(8)) > 1) return null;
    if (HARMLESS_PNG.test(textAt(chunk, 4, 16))) parts.push(chunk);
    isAnimated ||= kind === 'acTL';
    if (kind === 'IEND') return { type: 'image/png', parts, isLossless: true, isAnimated };
    at += chunk.length;
  }
  return null;
}

/** @param {Bytes} bytes @returns {Stripped | null} */
function stripWebp(bytes) {
  const head = bytes.slice(0, 12);
  const parts = [head];
  let isAnimated = false;
  for (let at = 12; at < bytes.length;) {
    const length = viewOf(bytes).getUint32(at + 4, true);
    const chunk = bytes.slice(at, at + 8 + length + (length % 2));
    const kind = textAt(chunk, 0);
    if (kind === 'EXIF' && readOrientation(chunk.subarray(8)) > 1) return null;
    if (kind === 'VP8X') chunk[8] &= ~WEBP_NOTE_FLAGS;
    if (HARMLESS_WEBP.test(kind)) parts.push(chunk);
    isAnimated ||= kind === 'ANIM';
    at += chunk.length;
  }
  viewOf(head).setUint32(
    4,
    parts.reduce((sum, part) => sum + part.length, -8),
    true,
  );
  return { type: 'image/webp', parts, isLossless: true, isAnimated };
}

/** @param {Bytes} bytes @returns {Stripped | null} */
function stripGif(bytes) {
  const measurePalette = (/** @type {number} */ flags) => (flags & 0x80 ? 6 << (flags & 7) : 0);
  let at = 13 + measurePalette(bytes[10]);
  const parts = [bytes.subarray(0, at)];
  while (/[,!]/.test(textAt(bytes, at, 1))) {
    // A block has a header, and then pieces that each begin with their length.
    let end = at + (textAt(bytes, at, 1) === '!' ? 2 : 11 + measurePalette(bytes[at + 9]));
    while (bytes[end]) end += 1 + bytes[end];
    if (HARMLESS_GIF.test(textAt(bytes, at, 11))) parts.push(bytes.subarray(at, end + 1));
    at = end + 1;
  }
  return textAt(bytes, at, 1) === ';' ? { type: 'image/gif', parts: [...parts, bytesOf(';')], isLossless: true, isAnimated: false } : null;
}

/**
 * Returns a picture without its notes. Returns null for another format, for a damaged file, and for a PNG or WebP file that only its
 * notes turn upright.
 * @param {Bytes} bytes
 */
export function stripMetadata(bytes) {
  try {
    if (textAt(bytes, 0, 2) === '\xff\xd8') return stripJpeg(bytes);
    if (textAt(bytes, 0) === '\x89PNG') return stripPng(bytes);
    if (textAt(bytes, 0) === 'GIF8') return stripGif(bytes);
    return textAt(bytes, 0) === 'RIFF' && textAt(bytes, 8) === 'WEBP' ? stripWebp(bytes) : null;
  } catch {
    // A length or an offset leads past the end.
    return null;
  }
}
