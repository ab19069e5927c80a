// @ts-check
// Tells videos by their first bytes. The type that a sender claims is never used, so no file is opened as anything but a video. Pure.

/** The name only decides whether a button is offered. @param {string} name */
export const mayBeVideo = (name) => /\.(?:m4v|mkv|mov|mp4|ogv|webm)$/i.test(name);

/** Returns the type of a video, or nothing. @param {Uint8Array} bytes */
export function findVideoType(bytes) {
  const start = String.fromCharCode(...bytes.subarray(0, 8));
  if (start.endsWith('ftyp')) return 'video/mp4';
  if (start.startsWith('\x1a\x45\xdf\xa3')) return 'video/webm';
  return start.startsWith('OggS\0') ? 'video/ogg' : undefined;
}
