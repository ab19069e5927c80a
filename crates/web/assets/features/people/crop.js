// @ts-check
// The dialog that crops a picture to a face. The result is drawn anew, so it has none of the camera's notes.

import { el } from '../../widgets/dom.js';
import { labelControl, showRequestForm } from '../../widgets/forms.js';
import { drawScaled, encodeCanvas } from '../attachments/canvas.js';
import { toBase64 } from './faces.js';

/** @import { Needs } from './index.js' */

/** The side of a face in pixels: enough for the largest avatar on a phone. */
const FACE_SIDE = 192;
const QUALITY = 0.85;
/** The side of the dialog's canvas in pixels. */
const SHOWN_SIDE = 480;
const ZOOM_MAX = 4;
/** An arrow key moves the picture by this part of the square. */
const KEY_STEP = 0.05;
/** @type {Record<string, number[]>} */
const DIRECTIONS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

/**
 * Returns the square with this centre, moved into the picture if necessary. Without zoom, it is as large as the picture allows.
 * @param {{ width: number, height: number }} size @param {number} zoom @param {{ x: number, y: number }} centre
 */
export function findSquare({ width, height }, zoom, { x, y }) {
  const side = Math.min(width, height) / zoom;
  const place = (/** @type {number} */ middle, /** @type {number} */ length) => Math.max(0, Math.min(middle - side / 2, length - side));
  return { left: place(x, width), top: place(y, height), width: side, height: side };
}

/** @param {ImageBitmap} image @param {import('../attachments/canvas.js').Area} square */
async function encodeFace(image, square) {
  const pen = drawScaled(image, FACE_SIDE / square.width, square);
  if (!pen) return null;
  // JPEG would make transparent parts black.
  Object.assign(pen, { globalCompositeOperation: 'destination-over', fillStyle: '#fff' }).fillRect(0, 0, FACE_SIDE, FACE_SIDE);
  return encodeCanvas(pen, 'image/jpeg', QUALITY);
}

/**
 * Lets the person crop a file, and saves it as their face. Resolves with why that cannot begin, if so.
 * @param {Needs} needs @param {Blob} file
 */
export async function cropFace(needs, file) {
  const image = await createImageBitmap(file).catch(() => null);
  if (!image) return 'This browser cannot read this file as a picture. Choose a JPEG or PNG file.';
  const canvas = el('canvas', {
    className: 'crop',
    width: SHOWN_SIDE,
    height: SHOWN_SIDE,
    tabIndex: 0,
    role: 'application',
    ariaLabel: 'Your picture. The arrow keys move it.',
  });
  const zoom = el('input', { type: 'range', min: '1', max: `${ZOOM_MAX}`, step: '0.05', value: '1', oninput: () => move(0, 0) });
  let square = findSquare(image, 1, { x: image.width / 2, y: image.height / 2 });

  /** Moves the picture by these parts of the square, and draws it. */
  const move = (/** @type {number} */ right, /** @type {number} */ down) => {
    const { left, top, width: side } = square;
    square = findSquare(image, zoom.valueAsNumber, { x: left + side * (0.5 - right), y: top + side * (0.5 - down) });
    const pen = canvas.getContext('2d');
    pen?.clearRect(0, 0, SHOWN_SIDE, SHOWN_SIDE);
    pen?.drawImage(image, square.left, square.top, square.width, square.height, 0, 0, SHOWN_SIDE, SHOWN_SIDE);
  };

  let pointer = { clientX: 0, clientY: 0 };
  canvas.onpointerdown = (event) => {
    canvas.setPointerCapture(event.pointerId);
    pointer = event;
  };
  canvas.onpointermove = (event) => {
    if (!event.isPrimary || !canvas.hasPointerCapture(event.pointerId)) return;
    move((event.clientX - pointer.clientX) / canvas.clientWidth, (event.clientY - pointer.clientY) / canvas.clientHeight);
    pointer = event;
  };
  canvas.onkeydown = (event) => {
    const direction = DIRECTIONS[event.key];
    if (!direction) return;
    event.preventDefault();
    move(direction[0] * KEY_STEP, direction[1] * KEY_STEP);
  };
  move(0, 0);

  const note = el('p', { className: 'hint' }, 'Drag the picture to move it. Everybody with an account here can see it.');
  const dialog = showRequestForm('Your picture', 'Save', [note, canvas, labelControl('Zoom', zoom)], async () => {
    const face = await encodeFace(image, square);
    if (!face) return 'The privacy settings of this browser do not let it crop pictures. Use another browser for this.';
    return (await needs.outbox.submit({ kind: 'face', chat: needs.me, value: await toBase64(face) })).problem;
  });
  dialog.addEventListener('close', () => image.close());
  return '';
}
