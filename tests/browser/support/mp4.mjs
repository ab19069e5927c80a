// @ts-check
// Builds MP4 files as texts, with one character for each byte.

/** @param {number[]} values */
export const words = (...values) => Buffer.from(Uint32Array.from(values).buffer).swap32().toString('latin1');
/** @param {string} type @param {string[]} parts */
export const box = (type, ...parts) => words(8 + parts.join('').length) + type + parts.join('');
/** @param {string} type @param {string} body */
export const longBox = (type, body) => words(1) + type + words(0, 16 + body.length) + body;
/** Returns the free space that replaces these bytes. @param {string} bytes */
export const free = (bytes) => box('free', '\0'.repeat(bytes.length - 8));
/** @param {string} type @param {string} value */
export const tag = (type, value) => box(type, box('data', words(1, 0), value));
/** @param {string} format @param {string[]} tables */
export const track = (format, ...tables) => box('trak', box('mdia', box('minf', box('stbl', box('stsd', words(0, 1), format), ...tables))));

export const START = box('ftyp', 'qt  ', words(0));
export const FRAMES = box('mdat', 'frames');
/** @param {string[]} boxes */
export const movie = (...boxes) => START + FRAMES + box('moov', ...boxes);

/** @param {string} file */
export const blobOf = (file) => new Blob([Buffer.from(file, 'latin1')]);
