// @ts-check
// Tells pictures and videos by their first bytes. A browser takes `file.type` from the name, and Windows has none for HEIC.

import { readBytes, textAt } from './bytes.js';
import { decodeText } from './text-files.js';

const HEAD_BYTES = 1024;

/** The first that matches counts. @type {[string, RegExp][]} */
const SIGNATURES = [
  ['image/jpeg', /^\xff\xd8\xff/],
  ['image/png', /^\x89PNG/],
  ['image/gif', /^GIF8[79]a/],
  ['image/webp', /^RIFF....WEBP/s],
  ['image/bmp', /^BM....\0{4}/s],
  ['image/x-icon', /^\0\0[\x01\x02]\0[^\0]\0...\0/s],
  ['image/avif', /^\0...ftyp(....){0,8}avi[fs]/s],
  ['image/heic', /^\0...ftyp(....){0,8}(mif1|msf1|hei[cx])/s],
  // TIFF and raw photos, JPEG XL, JPEG 2000 and Photoshop.
  ['image/*', /^(\0...ftypcrx |II[*+U\xbc]|IIR[OS]|MM\0[*+]|MMOR|II\x1a\0|FUJIFILM|FOVb|\0MRM|\xff\n|\0\0\0\f(JXL|jP) |8BPS)/s],
  // Old QuickTime files have no `ftyp`.
  ['video/mp4', /^[\0-\x08]...(ftyp|moov|mdat|wide|free|skip|pnot)/s],
  ['video/webm', /^\x1aE\xdf\xa3/],
  // AVI, WMV, Flash, MXF, MPEG's program stream, Ogg Theora, and MPEG's transport stream.
  ['video/*', /^(RIFF....AVI |0&\xb2u|FLV\x01|\x06\x0e\+4|\0\0\x01\xba|OggS.*(theora|fishead)|(....)?G[\0@].{186}(....)?G)/s],
];

/** Returns the media type of a picture or a video, or an empty string for any other file. @param {Blob} file */
export async function detectType(file) {
  const bytes = await readBytes(file, 0, HEAD_BYTES);
  const head = textAt(bytes, 0, HEAD_BYTES);
  const type = SIGNATURES.find(([, signature]) => signature.test(head))?.[0];
  // The name counts only for a format that is unknown here. A text, such as an SVG or TypeScript file, comes from no camera.
  return type ?? (/^(image|video)\//.test(file.type) && decodeText(bytes) === undefined ? `${file.type.slice(0, 5)}/*` : '');
}
