// @ts-check
// Prepares a picture for sending: without the camera's notes, small enough to load without a click, and with a preview if it is a photo.
//
// What the picture shows must survive. So a screenshot keeps its pixels unless it is heavy, a long picture keeps its width, and
// transparency and motion stay.

import { drawScaled, encodeCanvas, hasTransparency } from './canvas.js';
import { stripMetadata } from './metadata.js';
import { HEAVY } from './pictures.js';
import { PREVIEW_BYTES, addPreview } from './preview.js';

/** The longer side of a photo that is sent, in pixels. */
const LONG_SIDE = 2048;
/** A picture with a greater ratio of its sides is a panorama or a screenshot. Only its shorter side is limited. */
const PHOTO_RATIO = 2;
const SHORT_SIDE = 1440;
/** The JPEG qualities that are tried, until the picture is light enough. */
const QUALITIES = [0.8, 0.65, 0.5];

/** Returns the factor by which a photo of this size is shrunk. @param {{ width: number, height: number }} size */
export function findScale({ width, height }) {
  const long = Math.max(width, height);
  const short = Math.min(width, height);
  return Math.min(1, long > PHOTO_RATIO * short ? SHORT_SIDE / short : LONG_SIDE / long);
}

/**
 * Draws a picture again with at most `limit` bytes, or as few as its content allows. Returns null if the browser cannot.
 * @param {ImageBitmap} image @param {boolean} isLossless @param {number} limit
 */
async function shrink(image, isLossless, limit) {
  /** @type {Blob | null} */
  let blob = null;
  // The text of a screenshot suffers less from JPEG than from scaling.
  for (const scale of new Set([isLossless ? 1 : findScale(image), findScale(image)])) {
    const pen = drawScaled(image, scale);
    if (!pen) continue;
    const isTransparent = hasTransparency(pen);
    for (const quality of isTransparent ? [1] : QUALITIES) {
      blob = await encodeCanvas(pen, isTransparent ? 'image/png' : 'image/jpeg', quality);
      if (!blob || blob.size <= limit) return blob;
    }
  }
  return blob;
}

/**
 * Returns what to send by default for a file, which is the file itself if it needs no change. Returns null if it is no picture, or if
 * this browser cannot remove its notes.
 * @param {Blob} file with the type that its bytes show @param {number} most the server's limit in bytes @returns {Promise<Blob | null>}
 */
export async function preparePicture(file, most) {
  if (!file.type.startsWith('image/')) return null;
  const bytes = new Uint8Array(await file.arrayBuffer());
  const stripped = stripMetadata(bytes);
  const copy = stripped && new Blob(stripped.parts, { type: stripped.type });
  const intact = copy?.size === file.size ? file : copy;
  const limit = Math.min(HEAVY, most);
  const isLight = Boolean(intact && intact.size <= limit);
  // Any GIF may have motion.
  const isAnimated = stripped?.isAnimated || file.type === 'image/gif' || String.fromCharCode(...bytes.subarray(4, 12)) === 'ftypavis';
  if (isAnimated || (stripped?.isLossless && isLight)) return intact;

  const image = await createImageBitmap(file).catch(() => null);
  if (!image) return intact;
  // Unless the server's limit is very low, a photo leaves room for its preview.
  const photoLimit = Math.max(limit - PREVIEW_BYTES, limit / 2);
  const needsShrinking = !intact || intact.size > photoLimit || findScale(image) < 1;
  const drawn = needsShrinking
    ? await shrink(image, stripped?.isLossless ?? /png|webp|bmp/.test(file.type), photoLimit).catch(() => null)
    : null;
  const best = drawn && (!intact || drawn.size < intact.size) ? drawn : intact;
  const prepared = best && (await addPreview(best, image, limit));
  image.close();
  return prepared;
}
