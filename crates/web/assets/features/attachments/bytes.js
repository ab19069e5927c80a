// @ts-check
// Reads texts and numbers from the bytes of a file. Pure.

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

export const textAt = (/** @type {Bytes} */ bytes, /** @type {number} */ at, length = 4) =>
  String.fromCharCode(...bytes.subarray(at, at + length));
export const viewOf = (/** @type {Bytes} */ bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
export const readBytes = async (/** @type {Blob} */ file, /** @type {number} */ at, /** @type {number} */ length) =>
  new Uint8Array(await file.slice(at, at + length).arrayBuffer());
