// @ts-check
// Makes the preview of a photo: a small JPEG file inside an application segment of the large one, which decoders skip. So it goes wherever
// its file goes. A replica answers `GET /files/ID?preview` with only that part, if it has the checksum of the rest of the file.

import { drawScaled, encodeCanvas } from './canvas.js';
import { TALL } from './pictures.js';

/** With its segment, a preview has at most this many bytes. A phone shows five at most. */
export const PREVIEW_BYTES = 40 * 1024;
/** A smaller file is its own preview. */
const WORTHWHILE_BYTES = 1.25 * PREVIEW_BYTES;
/** Twice the size of a picture's box in `style.css`. */
const BOX = { width: 640, height: 400 };
/** The parts of that size, and the JPEG qualities, that are tried until the preview is light enough. */
const ATTEMPTS = [
  [1, 0.75],
  [1, 0.55],
  [0.75, 0.55],
  [0.5, 0.5],
];
const LABEL = 'Plainsong preview\0';
const [APP0, APP1, APP15] = [0xe0, 0xe1, 0xef];
const CHECKSUM_DIGITS = 8;
/** A segment begins with its marker and its length. */
const HEAD_BYTES = 4 + LABEL.length + CHECKSUM_DIGITS;

/** Returns the CRC-32 in hexadecimal. A page without HTTPS has no `crypto.subtle`. @param {Uint8Array} bytes */
function computeChecksum(bytes) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (0xedb88320 & -(crc & 1));
  }
  return (~crc >>> 0).toString(16).padStart(CHECKSUM_DIGITS, '0');
}

/** @param {Uint8Array<ArrayBuffer>} jpeg @param {Blob} preview */
export function embedPreview(jpeg, preview) {
  // JFIF and Exif must come first.
  let at = 2;
  while (jpeg[at] === 0xff && [APP0, APP1].includes(jpeg[at + 1])) at += 2 + 256 * jpeg[at + 2] + jpeg[at + 3];
  const length = HEAD_BYTES - 2 + preview.size;
  const head = Uint8Array.of(0xff, APP15, length >> 8, length & 0xff);
  return new Blob([jpeg.subarray(0, at), head, LABEL, computeChecksum(jpeg), preview, jpeg.subarray(at)], { type: 'image/jpeg' });
}

/** Draws what the box shows of a picture: all of it, or the top of a long one. @param {ImageBitmap} image */
async function makePreview(image) {
  const { width } = image;
  const height = image.height > TALL * width ? (width * BOX.height) / BOX.width : image.height;
  const scale = Math.min(1, BOX.width / width, BOX.height / height);
  for (const [part, quality] of ATTEMPTS) {
    const pen = drawScaled(image, scale * part, { left: 0, top: 0, width, height });
    const preview = pen && (await encodeCanvas(pen, 'image/jpeg', quality));
    if (!preview || HEAD_BYTES + preview.size <= PREVIEW_BYTES) return preview;
  }
  return null;
}

/**
 * Returns a photo with its preview, or as it is if it needs none, or if this browser cannot make one.
 * @param {Blob} photo @param {ImageBitmap} image what it shows @param {number} limit the most bytes of the result
 */
export async function addPreview(photo, image, limit) {
  if (photo.type !== 'image/jpeg' || photo.size <= WORTHWHILE_BYTES) return photo;
  const preview = await makePreview(image).catch(() => null);
  const whole = preview && embedPreview(new Uint8Array(await photo.arrayBuffer()), preview);
  return whole && whole.size <= limit ? whole : photo;
}
