// @ts-check
// Draws a picture again, and encodes it. Nothing is taken from a canvas that does not give back what was drawn on it.

/** Safari on iOS draws nothing on a larger canvas. */
const CANVAS_PIXELS = 4096 * 4096;
/** Privacy settings may add this much noise to a colour channel, which nobody sees. */
const NOISE = 8;

/** A rectangle of a picture, in its pixels. @typedef {{ left: number, top: number, width: number, height: number }} Area */

/**
 * Whether a canvas gives back what is drawn on it. With `privacy.resistFingerprinting`, Firefox gives a made-up pattern instead.
 * @param {CanvasRenderingContext2D} pen
 */
function isFaithful(pen) {
  const isRight = [
    [200, 30, 90],
    [20, 180, 240],
  ].every((colour) => {
    pen.fillStyle = `rgb(${colour})`;
    pen.fillRect(0, 0, 1, 1);
    const { data } = pen.getImageData(0, 0, 1, 1);
    return colour.every((value, channel) => Math.abs(data[channel] - value) <= NOISE);
  });
  pen.clearRect(0, 0, 1, 1);
  return isRight;
}

/**
 * Draws a picture, or an area of it, on a new canvas. Returns null if this browser cannot do that faithfully.
 * @param {ImageBitmap} image @param {number} scale @param {Area} [area]
 */
export function drawScaled(image, scale, area = { left: 0, top: 0, width: image.width, height: image.height }) {
  const [width, height] = [area.width, area.height].map((side) => Math.round(side * scale) || 1);
  if (width * height > CANVAS_PIXELS) return null;
  const pen = Object.assign(document.createElement('canvas'), { width, height }).getContext('2d');
  if (!pen || !isFaithful(pen)) return null;
  pen.imageSmoothingQuality = 'high';
  pen.drawImage(image, area.left, area.top, area.width, area.height, 0, 0, width, height);
  return pen;
}

/** @param {CanvasRenderingContext2D} pen */
export function hasTransparency(pen) {
  const { data } = pen.getImageData(0, 0, pen.canvas.width, pen.canvas.height);
  for (let alpha = 3; alpha < data.length; alpha += 4) if (data[alpha] < 255 - NOISE) return true;
  return false;
}

/** @param {CanvasRenderingContext2D} pen @param {string} type @param {number} [quality] @returns {Promise<Blob | null>} */
export const encodeCanvas = (pen, type, quality) => new Promise((done) => pen.canvas.toBlob(done, type, quality));
