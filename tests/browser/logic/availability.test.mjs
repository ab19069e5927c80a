// @ts-check
// How a status, an absence and a pause are worded, which square of a picture becomes a face, and which pictures stay in memory.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';

import { stripMetadata } from '../../../crates/web/assets/features/attachments/metadata.js';
import { PictureCache } from '../../../crates/web/assets/features/attachments/picture-cache.js';
import { embedPreview } from '../../../crates/web/assets/features/attachments/preview.js';
import { describeAvailability } from '../../../crates/web/assets/features/people/availability.js';
import { findSquare } from '../../../crates/web/assets/features/people/crop.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

const MIB = 1024 * 1024;
const blobOf = (/** @type {number} */ size) => /** @type {Blob} */ ({ size });

test('each part of an availability has its end, and a shared end is named once', () => {
  const at = (/** @type {number} */ day, /** @type {number} */ hour) => new Date(2027, 0, day, hour).getTime();
  const describe = (/** @type {number[]} */ ...[until, absentUntil, pausedUntil]) =>
    describeAvailability({ status: { text: 'Out', until }, pausedUntil }, absentUntil, at(6, 9)).replace(/[\u2068\u2069]/g, '');
  assert.equal(describe(Infinity, 0, 0), 'Out');
  assert.equal(describe(at(18, 0), at(18, 0), at(18, 0)), 'Out, absent, notifications paused until Mon 18 Jan');
  assert.equal(describe(at(6, 14), at(8, 9), at(6, 10)), 'Out until 14:00 · Absent until Fri 09:00 · Notifications paused until 10:00');
  assert.equal(describe(at(6, 8), at(6, 8), at(6, 8)), '');
});

test('a search for people keeps the status that only a lookup reports', () => {
  const { people } = joined(new Fake(), 'ann').talk;
  const person = ['person', 'bob', 'member', 'active', '-', 'Bob'];
  people.onLookup(['bob'], { data: [person, ['picture', 'bob', '1f'], ['status', 'bob', '-', 'out']] });
  const [found, ...others] = people.learn([person, ['picture', 'bob', '2e']]);
  assert.deepEqual([found.displayName, found.picture, found.status, others], ['Bob', '2e', { text: 'out', until: Infinity }, []]);
  people.onLookup(['bob'], { data: [person] });
  assert.deepEqual([people.get('bob').picture, people.get('bob').status], ['', undefined]);
});

test('the square of a face stays within its picture', () => {
  const size = { width: 400, height: 200 };
  assert.deepEqual(findSquare(size, 1, { x: 200, y: 100 }), { left: 100, top: 0, width: 200, height: 200 });
  assert.deepEqual(findSquare(size, 2, { x: 900, y: -9 }), { left: 300, top: 0, width: 100, height: 100 });
});

test('a preview follows the JFIF segment, has the checksum of its photo, and is removed before that is sent again', async () => {
  const photo = Buffer.from('\xff\xd8\xff\xe0\0\x07JFIF\0\xff\xda\0\x02large\xff\xd9', 'latin1');
  const whole = Buffer.from(await embedPreview(new Uint8Array(photo), new Blob(['small'])).arrayBuffer());
  assert.equal(whole.toString('latin1', 11, 46), `\xff\xef\0\x21Plainsong preview\0${crc32(photo).toString(16).padStart(8, '0')}small`);
  assert.deepEqual(Buffer.concat(stripMetadata(new Uint8Array(whole))?.parts ?? []), photo);
});

test('the pictures in memory are limited, and the one that was not used for longest goes first', () => {
  const cache = new PictureCache();
  for (const id of [1, 2, 3]) cache.set(id, blobOf(10 * MIB));
  cache.get(1);
  cache.set(4, blobOf(10 * MIB));
  cache.set(5, blobOf(33 * MIB));
  assert.deepEqual(
    [1, 2, 3, 4, 5].filter((id) => cache.get(id)),
    [1, 3, 4],
  );
});

test('a picture leaves the memory with its message, also if the erasure was missed, and with the login', () => {
  const fake = new Fake();
  const [ann, bob] = [joined(fake, 'ann'), joined(fake, 'bob')];
  for (const text of ['erased', 'missed', 'kept']) bob.talk.messages.say(text, bob.now);
  for (const page of [bob, ann]) page.settle();
  const ids = fake.said.map(({ id }) => id);
  const listCached = () => ids.filter((id) => ann.talk.pictures.get(id));
  for (const id of ids) ann.talk.pictures.set(id, blobOf(9));
  bob.talk.messages.erase(ids[0], 'erase', '#ops');
  for (const page of [bob, ann]) page.settle();
  assert.deepEqual(listCached(), ids.slice(1));
  fake.said.splice(-2, 1);
  ann.talk.session.onLine('note|EVENTS_MISSED|', ann.now);
  ann.settle();
  assert.deepEqual(listCached(), ids.slice(2));
  ann.cut();
  ann.talk.login.sign('login', 'ann', 'secret');
  ann.settle();
  assert.deepEqual(listCached(), []);
});
