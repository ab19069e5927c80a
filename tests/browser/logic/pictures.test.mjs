// @ts-check
// How pictures are scaled and their notes removed, without a browser: `node --test tests/browser/logic/pictures.test.mjs`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { stripMetadata } from '../../../crates/web/assets/features/attachments/metadata.js';
import { findScale } from '../../../crates/web/assets/features/attachments/prepare-picture.js';

const [JPEG, PNG] = ['wide-photo.jpg', 'tall-screenshot.png'].map((name) =>
  readFileSync(new URL(`../support/${name}`, import.meta.url), 'latin1'),
);

/** Returns an Exif block with this orientation and more bytes. @param {number} orientation */
const exif = (orientation, more = 'GPS 48.1') =>
  `MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0${String.fromCharCode(orientation)}\0\0\0\0\0\0${more}`;
/** @param {string} marker @param {string} data */
const segment = (marker, data) => `\xff${marker}\0${String.fromCharCode(data.length + 2)}${data}`;
/** @param {string} kind @param {string} data */
const pngChunk = (kind, data) => `\0\0\0${String.fromCharCode(data.length)}${kind}${data}crc!`;
/** @param {string} kind @param {string} data */
const riffChunk = (kind, data) => `${kind}${String.fromCharCode(data.length)}\0\0\0${data}${data.length % 2 ? '\0' : ''}`;
/** @param {string} file @param {number} at @param {string} more */
const insert = (file, at, more) => file.slice(0, at) + more + file.slice(at);
/** @param {string} file */
const strip = (file) => stripMetadata(new Uint8Array(Buffer.from(file, 'latin1')));
/** @param {string} file */
const stripped = (file) => Buffer.concat(strip(file)?.parts ?? []).toString('latin1');

test('a photo is limited by its longer side, and a long picture by its shorter one', () => {
  for (const [width, height, expected] of [
    [4032, 3024, 2048],
    [800, 600, 800],
    [1080, 9000, 1080],
    [1170, 2532, 1170],
    [12_000, 2880, 6000],
  ]) {
    assert.equal(Math.round(width * findScale({ width, height })), expected);
  }
});

test('a JPEG loses its notes and what follows the picture, and keeps its orientation', () => {
  const notes = segment('\xe1', `Exif\0\0${exif(6)}`) + segment('\xe1', 'http://ns.adobe.com/xap/1.0/\0GPS') + segment('\xfe', 'GPS');
  assert.ok(stripped(`${insert(JPEG, 2, notes)}a video with GPS`) === insert(JPEG, 2, segment('\xe1', `Exif\0\0${exif(6, '')}`)));
  assert.ok(stripped(insert(JPEG, 2, segment('\xe1', `Exif\0\0${exif(1)}`))) === JPEG);
});

test('a PNG loses its notes, unless they turn it upright', () => {
  assert.ok(
    stripped(
      insert(PNG, 33, pngChunk('eXIf', exif(1)) + pngChunk('iTXt', 'XML:com.adobe.xmp\0GPS') + pngChunk('tEXt', 'exif:GPSLatitude\x0048')),
    ) === PNG,
  );
  assert.equal(strip(insert(PNG, 33, pngChunk('eXIf', exif(6)))), null);
  assert.equal(strip(insert(PNG, 33, pngChunk('acTL', '12345678')))?.isAnimated, true);
});

test('a WebP file loses its notes and their flags', () => {
  const webp = (/** @type {string} */ flags, more = '') =>
    riffChunk('RIFF', `WEBP${riffChunk('VP8X', `${flags}123456789`)}${riffChunk('VP8L', 'odd')}${more}`);
  assert.equal(stripped(webp('\x1c', riffChunk('EXIF', exif(1)) + riffChunk('XMP ', 'GPS'))), webp('\x10'));
});

test('a file that is cut short or of another format is not rewritten', () => {
  for (const file of [JPEG, PNG])
    for (const length of [0, 3, 9, 21, 500, file.length - 13]) assert.equal(strip(file.slice(0, length)), null, `${length}`);
  assert.equal(strip('GIF89a'), null);
});
