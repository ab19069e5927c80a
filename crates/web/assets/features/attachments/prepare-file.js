// @ts-check
// Checks a file that a person has chosen, and makes the forms in which it can be sent.

import { inside, unturned } from '../../connection/wire.js';
import { detectType } from './file-types.js';
import { isHarmlessVideo } from './harmless-videos.js';
import { preparePicture } from './prepare-picture.js';
import { removeVideoLocation } from './video-location.js';

/** A file as it can be sent. @typedef {{ name: string, body: Blob }} FileForm */

/**
 * The first form is the default, and a second one is the original. A file with a `problem` has none.
 * @typedef {{ forms: FileForm[], problem?: string, warning?: string }} PreparedFile
 */

/** The server's limit for the name of a file. */
const NAME_BYTES = 128;
/** A name that is shortened keeps so much of its end, which has the extension, and often a version or a date. */
const NAME_END_BYTES = 48;
const ELLIPSIS = '…';
/** The types that have no camera's notes. The empty one is neither a picture nor a video. */
const HARMLESS_TYPES = ['', 'image/bmp', 'image/x-icon'];

const countBytes = (/** @type {string} */ text) => new TextEncoder().encode(text).length;

/** Returns the first characters that fit into so many bytes. @param {string[]} characters @param {number} bytes */
function takeFitting(characters, bytes) {
  let used = 0;
  return characters.filter((character) => (used += countBytes(character)) <= bytes);
}

/** A name that the server takes. One that is too long loses its middle. @param {string} name */
export function fileName(name) {
  const clean =
    unturned(name)
      .replace(/[/\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/gu, '_')
      .trim() || 'file';
  if (countBytes(clean) <= NAME_BYTES) return clean;
  const end =
    ELLIPSIS +
    takeFitting([...clean].reverse(), NAME_END_BYTES)
      .reverse()
      .join('');
  return takeFitting([...clean], NAME_BYTES - countBytes(end)).join('') + end;
}

/** @param {number} bytes */
export function sizeOf(bytes) {
  const size = bytes / 1024;
  return size < 1000 ? `${Math.ceil(size)} KB` : `${Number((size / 1024).toFixed(1))} MB`;
}

/** @param {File} file @param {string} name @param {number} limit in bytes @returns {Promise<PreparedFile>} */
export async function prepareFile(file, name, limit) {
  const refuse = (/** @type {string} */ problem) => ({ forms: [], problem });
  if (!limit) return refuse('Files cannot be sent here. Send a link, or paste the text of the file.');
  const type = await detectType(file).catch(() => '');
  const typed = file.slice(0, file.size, type);
  const picture = await preparePicture(typed, limit).catch(() => null);
  if ((picture ?? file).size > limit) return refuse(`${inside(name)} is too large: this server takes files of up to ${sizeOf(limit)}.`);
  // The file can change before it is sent. A copy through a stream need not fit into the page's memory.
  const copy = await new Response((file.size > limit ? picture : file)?.stream()).blob().catch(() => null);
  if (!copy) return refuse(`${inside(name)} is a folder or cannot be read. Folders can be sent as an archive.`);
  if (!copy.size) return refuse(`${inside(name)} is empty.`);
  const original = { body: copy, name };
  if (picture === typed || (!picture && HARMLESS_TYPES.includes(type))) return { forms: [original] };
  if (!picture) {
    // A WebM or MKV file is only checked.
    const cleaned = type === 'video/webm' ? copy : await removeVideoLocation(copy);
    const body = cleaned ?? copy;
    const forms = body === copy ? [original] : [{ body, name }, original];
    if (cleaned && (await isHarmlessVideo(cleaned, type))) return { forms };
    return { forms, warning: `${inside(name)} ${body === copy ? 'will be sent as it is, and ' : ''}may tell where it was taken.` };
  }
  const ending = picture.type === 'image/jpeg' ? '.jpg' : picture.type.replace('image/', '.');
  const safe = { body: picture, name: picture.type === type ? name : fileName(name.replace(/(\.\w+)?$/, ending)) };
  return { forms: file.size <= limit ? [safe, original] : [safe] };
}
