// @ts-check
// How a video loses its location, without a browser: `node --test tests/browser/logic/videos.test.mjs`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { removeVideoLocation } from '../../../crates/web/assets/features/attachments/video-location.js';
import { FRAMES, START, blobOf, box, free, longBox, movie, tag, track, words } from '../support/mp4.mjs';
import { numbers } from '../support/pages.mjs';

/** ffmpeg has written this video with `loci`, and ExifTool has added `©xyz` twice, Apple's keys and XMP. */
const REAL = readFileSync(new URL('../support/located-video.mp4', import.meta.url), 'latin1');
const PLACE = '+48.8577+002.2950/';

/** @param {string} file */
async function clean(file) {
  const blob = await removeVideoLocation(blobOf(file));
  return blob && Buffer.from(await blob.arrayBuffer()).toString('latin1');
}

test('a real video loses its location, and keeps its title, its tracks and its frames in their places', async () => {
  const cleaned = (await clean(REAL)) ?? assert.fail('it was refused');
  assert.match(REAL, /Eiffel/);
  assert.doesNotMatch(cleaned, /48\.85|Eiffel|loci|xyz|location/);
  assert.match(cleaned, /Holiday[^]*iPhone|iPhone[^]*Holiday/);
  for (const part of [/trak[^]*stco.{12}/s, /mdat[^]*/]) assert.deepEqual(part.exec(cleaned)?.[0], part.exec(REAL)?.[0]);
  assert.equal(cleaned.length, REAL.length);
  const again = blobOf(cleaned);
  assert.equal(await removeVideoLocation(again), again, 'a video without a location is left alone');
});

test('each box that can hold a location becomes free space, wherever it is', async () => {
  const title = box('©nam', 'Holiday') + box('chpl', 'chapters');
  const inUserData = [
    box('©xyz', PLACE),
    box('loci', 'Eiffel'),
    box('XMP_', PLACE),
    box('NCDT', PLACE),
    box('GPMF', PLACE),
    longBox('©xyz', PLACE),
  ];
  const anywhere = [
    box('uuid', '\xbe\x7a\xcf\xcb\x97\xa9\x42\xe8\x9c\x71\x99\x94\x91\xe3\xaf\xac', PLACE),
    box('meta', words(0), box('hdlr', 'nrtm'), box('xml ', PLACE)),
    box('udta', `no boxes, but ${PLACE}`),
    box('free', box('moov', box('udta', box('©xyz', PLACE)))),
    box('sefd', PLACE),
  ];
  /** @type {((boxes: string) => string)[]} */
  const places = [
    (boxes) => movie() + boxes,
    movie,
    (boxes) => movie(box('trak', boxes)),
    (boxes) => movie(box('trak', box('mdia', boxes))),
  ];
  for (const place of places) {
    for (const note of anywhere) assert.equal(await clean(place(note)), place(free(note)));
    for (const note of inUserData)
      assert.equal(await clean(place(box('udta', note, title, words(0)))), place(box('udta', free(note), title, words(0))));
  }
  const spherical = movie(box('trak', box('uuid', '\xff\xcc\x82\x63\xf8\x55\x4a\x93\x88\x14\x58\x7a\x02\x52\x1f\xdd', 'sphere')));
  assert.equal(await clean(spherical), spherical);
});

test('the keys and tags of a location go, and the other tags keep their keys', async () => {
  const [place, model, accuracy] = ['location.ISO6709', 'model', 'location.accuracy.horizontal'].map((name) =>
    box('mdta', `com.apple.quicktime.${name}`),
  );
  const [placeTag, accuracyTag] = [tag(words(1), PLACE), tag(words(3), '4.7')];
  const before = box('keys', words(0, 3), place, model, accuracy) + box('ilst', accuracyTag, placeTag, tag(words(2), 'iPhone'));
  const after =
    box('keys', words(0, 1), model) + free(place + accuracy) + box('ilst', tag(words(1), 'iPhone')) + free(placeTag + accuracyTag);
  for (const version of ['', words(0)]) {
    const meta = (/** @type {string} */ lists) => box('meta', version, box('hdlr', 'mdta'), lists);
    assert.equal(await clean(movie(meta(before), box('trak', meta(before)))), movie(meta(after), box('trak', meta(after))));
  }
  const named = tag('©xyz', PLACE) + box('----', box('name', words(0), 'GPSCoordinates'), box('data', PLACE));
  const title = tag('©nam', 'On location');
  const tagged = (/** @type {string} */ lists) => movie(box('udta', box('meta', words(0), lists)));
  assert.equal(await clean(tagged(longBox('ilst', named + title))), tagged(longBox('ilst', title) + free(named)));
});

test('a track with the route goes, and so do its samples among the frames', async () => {
  const at = START.length + 8;
  const sizes = [box('stsz', words(0, 0, 4, 1, 2, 1, 3)), box('stsc', words(0, 2, 1, 2, 1, 2, 1, 1))];
  const file = (/** @type {string} */ frames, /** @type {string} */ tracks) => START + box('mdat', frames) + box('moov', tracks);
  for (const route of [
    track(box('gpmd'), ...sizes, box('stco', words(0, 3, at + 1, at + 5, at + 7))),
    track(box('mebx', 'com.apple.quicktime.location.ISO6709'), ...sizes, box('co64', words(0, 3, 0, at + 1, 0, at + 5, 0, at + 7))),
  ]) {
    const others = track(box('avc1')) + track(box('mebx', 'com.apple.quicktime.video-orientation'));
    assert.equal(await clean(file('aGPSbGcGPSd', others + route)), file('a\0\0\0b\0c\0\0\0d', others + free(route)));
    assert.equal(await clean(file('aGPSbGcGPSd', route + box('mvex'))), null);
    assert.equal(await clean(file('', route)), null, 'its samples would be in the index');
  }
});

test('a video whose frames are cut short, or which is followed by other bytes, is still cleaned', async () => {
  const note = box('©xyz', PLACE);
  for (const end of [FRAMES.slice(0, -2), `${words(0)}mdatframes`, `${FRAMES}${words(3)}trailer`]) {
    assert.equal(await clean(box('moov', box('udta', note)) + end), box('moov', box('udta', free(note))) + end);
  }
});

test('pictures, other formats and videos whose index cannot be cleaned are not rewritten', async () => {
  const index = box('moov', box('uuid', 'what a raw photo needs'));
  for (const file of [
    '',
    'a text that is long enough',
    box('ftyp', 'heic', words(0), 'mif1') + index,
    box('ftyp', 'crx ') + index,
    START + FRAMES,
    movie(box('udta', box('©xyz', PLACE))).slice(0, -1),
    movie(box('cmov', 'compressed')),
    movie(box('gps ', 'offsets')),
  ])
    assert.equal(await clean(file), null, file);
});

test('the frames are not read', async () => {
  const file = blobOf(START + longBox('mdat', 'x'.repeat(1_000_000)) + box('moov', box('udta', box('©xyz', PLACE))));
  const { arrayBuffer } = Blob.prototype;
  const reading = test.mock.method(Blob.prototype, 'arrayBuffer', arrayBuffer);
  assert.equal((await removeVideoLocation(file))?.size, file.size);
  assert.ok(reading.mock.calls.reduce((sum, call) => sum + /** @type {Blob} */ (call.this).size, 0) < 2000);
  reading.mock.restore();
});

test('at random: a damaged video is refused or keeps its length', async () => {
  const random = numbers(1);
  for (let round = 0; round < 300; round++) {
    const at = Math.floor(random() * REAL.length);
    const damaged = REAL.slice(0, at) + words(Math.floor(2 ** (32 * random())) - 1) + REAL.slice(at + 4);
    assert.equal(((await clean(damaged)) ?? damaged).length, damaged.length);
  }
});
