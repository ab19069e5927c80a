// @ts-check
// Which files are cleaned or get a warning, without a browser: `node --test tests/browser/logic/locations.test.mjs`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { prepareFile } from '../../../crates/web/assets/features/attachments/prepare-file.js';
import { START, blobOf, box, tag, track, words } from '../support/mp4.mjs';
import { numbers } from '../support/pages.mjs';

const PLACE = '+48.8577+002.2950/';
const [PNG, MP4] = ['tall-screenshot.png', 'located-video.mp4'].map((name) =>
  readFileSync(new URL(`../support/${name}`, import.meta.url), 'latin1'),
);

/** Returns what is sent by default for a file, and whether there is a warning. @param {string} bytes */
async function prepare(bytes, type = '') {
  const { forms, warning } = await prepareFile(new File([blobOf(bytes)], 'file', { type }), 'file', 1 << 20);
  return { sent: Buffer.from(await forms[0].body.arrayBuffer()).toString('latin1'), warns: Boolean(warning) };
}

/** @param {boolean} warns @param {Record<string, string>} files */
async function expectWarning(warns, files) {
  for (const [name, file] of Object.entries(files)) assert.equal((await prepare(file)).warns, warns, name);
}

/** Returns an MP4 file with one frame, and with more bytes in one of these places. */
function mp4({ format = 'avc1', afterFrame = '', inTable = '', inTrack = '', inIndex = '', atEnd = '' }) {
  const frame = 'a frame that is long enough';
  const tables = [box('stsz', words(0, frame.length, 1)), box('stsc', words(0, 1, 1, 1, 1)), box('stco', words(0, 1, START.length + 8))];
  const video = box('trak', track(box(format), ...tables, inTable).slice(8), inTrack);
  return START + box('mdat', frame, afterFrame) + box('moov', video, inIndex) + atEnd;
}

/** Returns an element of Matroska. @param {string} id in hexadecimal @param {string[]} parts */
const element = (id, ...parts) => Buffer.from(id, 'hex').toString('latin1') + words(0x10000000 + parts.join('').length) + parts.join('');
const simpleTag = (/** @type {string} */ name, inner = '') => element('67c8', element('45a3', name), element('4487', PLACE), inner);
const tags = (/** @type {string} */ inner) => element('1254c367', element('7373', element('63c0'), inner));
const tracks = (/** @type {string} */ codec) => element('1654ae6b', element('ae', element('d7', '\x01'), element('86', codec)));
/** Like a recorder, it leaves the sizes of the segment and the cluster unknown. @param {string} more */
const webm = (more) =>
  `${element('1a45dfa3')}\x18\x53\x80\x67\xff${tracks('V_VP9')}\x1f\x43\xb6\x75\x01${'\xff'.repeat(7)}${element('a3', 'x'.repeat(300_000))}${more}`;

test('the first bytes decide what is a picture or a video, whatever type the browser reports', async () => {
  const binary = '\x01\x02\x03'.repeat(9);
  for (const type of ['', 'text/plain', 'image/gif']) {
    for (const head of [box('ftyp', 'heic', words(0), 'mif1'), 'II*\0', '\xff\n', 'RIFF1234AVI ', 'OggS\0\x80theora', '\xff\xd8\xff'])
      assert.deepEqual(await prepare(head + binary, type), { sent: head + binary, warns: true }, head);
    assert.doesNotMatch((await prepare(MP4, type)).sent, /48\.85/);
  }
  assert.ok((await prepare(binary, 'video/x-new')).warns);
  for (const [file, type] of [
    [binary, ''],
    [`OggS\0OpusHead${binary}`, 'audio/ogg'],
    [`BM1234\0\0\0\0${binary}`, 'image/bmp'],
    [`\0\0\x01\0\x01\0   \0${binary}`, 'image/x-icon'],
    ['The free text', ''],
    ['const route = 1;', 'video/mp2t'],
    ['<svg/>', 'image/svg+xml'],
  ])
    assert.deepEqual(await prepare(file, type), { sent: file, warns: false }, file);
});

test('a picture keeps only the parts that are known to be harmless', async () => {
  const chunk = (/** @type {string} */ kind, /** @type {string} */ data) => `${words(data.length)}${kind}${data}crc!`;
  const png = (/** @type {string} */ more) => PNG.slice(0, 33) + chunk('tEXt', 'Software\0paint') + more + PNG.slice(33);
  const riff = (/** @type {string} */ kind, /** @type {string} */ data) => `${kind}${String.fromCharCode(data.length)}\0\0\0${data}`;
  const webp = (/** @type {string} */ more) => riff('RIFF', `WEBP${riff('VP8L', 'pixels')}${more}`);
  const gif = (/** @type {string} */ more) =>
    `GIF89a\x01\0\x01\0\x80\0\0rgbrgb!\xff\x0bNETSCAPE2.0\x03\x01\0\0\0${more}!\xf9\x04\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\x80rgbrgb\x02\x02D\x01\0;`;
  const jpeg = (/** @type {string} */ more) => `\xff\xd8${more}\xff\xda\0\x02pixels\xff\xd9`;
  // Node.js decodes no picture, so none is drawn again.
  Object.assign(globalThis, { createImageBitmap: () => Promise.reject(new Error('not here')) });
  for (const [make, note] of /** @type {const} */ ([
    [png, chunk('tEXt', `Comment\0${PLACE}`) + chunk('zTXt', `Raw profile type iptc\0${PLACE}`) + chunk('caBX', PLACE)],
    [webp, riff('C2PA', PLACE)],
    [gif, `!\xfe\x12${PLACE}\0!\xff\x0bXMP DataXMP\x12${PLACE}\0`],
    [jpeg, `\xff\xe0\0\x19JFIF\0${PLACE}`],
  ]))
    assert.ok(await prepare(make(note)).then(({ sent, warns }) => sent === make('') && !warns), note);
  assert.ok((await prepare(gif('').slice(0, -3))).warns);
});

test('an MP4 file gets a warning for whatever is not known to be harmless', async () => {
  await expectWarning(true, {
    'between the frames': mp4({ afterFrame: PLACE }),
    "a dashcam's index": mp4({ inIndex: box('gps ', words(0, 0)) }),
    "Insta360's trailer": mp4({ atEnd: `${words(3)}${PLACE}8db42d694ccc418790edff439fe026bf` }),
    'a short trailer': mp4({ atEnd: 'N48E2' }),
    'a box at the top': mp4({ atEnd: box('gps0', PLACE) }),
    'a box that only resembles free space': mp4({ atEnd: box('SKIP', PLACE) }),
    'a box in the index': mp4({ inIndex: box('new!', PLACE) }),
    'a box in a track': mp4({ inTrack: box('new!', PLACE) }),
    'notes in a table': mp4({ inTable: box('udta', box('©xyz', PLACE)) }),
    subtitles: mp4({ format: 'tx3g' }),
    'an unknown track': mp4({ format: 'RVMI' }),
  });
  await expectWarning(false, {
    plain: mp4({}),
    cleaned: MP4,
    'an erased route': mp4({ format: 'gpmd' }),
    padding: mp4({ afterFrame: '\0'.repeat(999) }),
  });
  const { sent, warns } = await prepare(mp4({ format: 'tx3g', inIndex: box('udta', box('©xyz', PLACE)) }));
  assert.ok(warns && !sent.includes(PLACE), 'what is known is still removed');
});

test('an MP4 file loses the tags and the free space that are not known to be harmless', async () => {
  const meta = (/** @type {string[]} */ ...boxes) => box('udta', box('meta', words(0), ...boxes));
  for (const inIndex of [
    box('free', PLACE),
    box('udta', box('©new', PLACE)),
    meta(box('ilst', tag('covr', PLACE))),
    meta(box('ilst'), box('idat', PLACE)),
  ]) {
    const { sent, warns } = await prepare(mp4({ inIndex }));
    assert.ok(!warns && !sent.includes(PLACE), inIndex);
  }
});

test('the boxes that a camera has left among the frames are erased', async () => {
  for (const afterFrame of [
    box('hoov', box('udta', box('©xyz', PLACE))),
    box('moof'),
    box('free', 'GPS ', PLACE),
    `${box('wide')}${words(0)}mdat`,
  ])
    assert.deepEqual(await prepare(mp4({ afterFrame })), { sent: mp4({ afterFrame: '\0'.repeat(afterFrame.length) }), warns: false });
});

test('the fragments of an MP4 file must account for their frames', async () => {
  const frames = 'x'.repeat(60);
  for (const tables of [
    box('tfhd', words(0, 1)) + box('trun', words(0x301, 2, 0, 9, 20, 9, 40)),
    box('tfhd', words(0x19, 1, 0, 0, 9, 30)) + box('trun', words(0, 2)),
  ]) {
    const fragment = (/** @type {string} */ data) => mp4({ atEnd: box('moof', box('traf', tables)) + box('mdat', data) });
    await expectWarning(false, { whole: fragment(frames) });
    await expectWarning(true, { more: fragment(frames + PLACE) });
  }
});

test('a WebM or MKV file gets a warning for whatever is not known to be harmless', async () => {
  await expectWarning(false, { plain: webm(''), tagged: webm(tags(simpleTag('ENCODER')) + element('ec', '\0\0')) });
  await expectWarning(true, {
    location: webm(tags(simpleTag('LOCATION'))),
    nested: webm(tags(simpleTag('TITLE', simpleTag('RECORDING_LOCATION')))),
    subtitles: webm(tracks('S_TEXT/UTF8')),
    attachment: webm(tags('') + element('1941a469', PLACE)),
    'left behind': webm(element('ec', PLACE)),
    trailer: webm(PLACE),
  });
});

test('at random: a damaged video can still be sent', async () => {
  const random = numbers(1);
  for (const file of [mp4({}), webm('').slice(0, 60) + tags(simpleTag('TITLE'))])
    for (let round = 0; round < 100; round++) {
      const at = Math.floor(random() * (file.length - 4));
      const damaged = file.slice(0, at) + words(Math.floor(2 ** (32 * random())) - 1) + file.slice(at + 4);
      assert.equal((await prepare(damaged)).sent.length, file.length);
    }
});
