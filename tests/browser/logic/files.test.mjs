// @ts-check
// Names and sizes of files, and what a page learns about the files of others.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fileName, sizeOf } from '../../../crates/web/assets/features/attachments/prepare-file.js';
import { isPicture } from '../../../crates/web/assets/features/attachments/pictures.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

test('a name becomes one that the server takes, and keeps its extension', () => {
  assert.equal(fileName('a|b "c" 页.png'), 'a|b "c" 页.png');
  assert.equal(fileName('../x\n\u0007\ud800.txt'), '.._x___.txt');
  assert.equal(fileName('bill\u202egnp.exe'), 'billgnp.exe');
  assert.equal(fileName(' '), 'file');
  for (const letter of ['a', 'é', '页', '😀']) {
    const name = fileName(`${letter.repeat(200)}.tar.gz`);
    assert.match(name, /^[\p{L}\p{So}]+…[\p{L}\p{So}]+\.tar\.gz$/u);
    const bytes = Buffer.byteLength(name);
    assert.ok(bytes <= 128 && bytes > 124, `${bytes}`);
  }
  assert.equal(Buffer.byteLength(fileName(`${'.'.repeat(10)}${'a'.repeat(200)}`)), 128);
  assert.equal(fileName('a'.repeat(128)), 'a'.repeat(128));
  assert.equal(
    fileName('Протокол совещания о переносе базы данных в новый центр обработки, редакция 2.docx'),
    'Протокол совещания о переносе базы данных…тр обработки, редакция 2.docx',
  );
});

test('sizes are readable', () => {
  assert.deepEqual([1, 1024, 184_000, 1_048_576, 1_600_000, 10_485_760].map(sizeOf), ['1 KB', '1 KB', '180 KB', '1 MB', '1.5 MB', '10 MB']);
});

test('only pictures are shown that cannot hold a program', () => {
  assert.ok(isPicture('image/png') && isPicture('image/avif'));
  assert.ok(!isPicture('image/svg+xml') && !isPicture('text/html') && !isPicture('x image/png'));
});

test('a file is known live and from a history, also after a correction', () => {
  const fake = Object.assign(new Fake(), { fileBytes: 100 });
  const [ann, bob] = [joined(fake, 'ann'), joined(fake, 'bob')];
  const login = `Basic ${Buffer.from(`ann:${ann.keep.get('ticket')}`).toString('base64')}`;
  const asked = { method: 'POST', url: '/rooms/ops?file=a%7Cb.png', login, key: 'k', body: Buffer.from('\x89PNG', 'latin1') };
  assert.match(`${fake.answer(asked).body}`, /^ok\|sent\|#ops\|/);
  assert.equal(fake.answer(asked).body, fake.answer(asked).body);
  const { id } = fake.said[0];
  const told = { name: 'a|b.png', type: 'image/png', bytes: 4 };
  const files = () => [ann, bob].map((page) => (page.settle(), page.shown().find((item) => item.id === id)?.file));
  assert.deepEqual(files(), [told, told]);
  ann.talk.messages.edit(id, 'our disks');
  assert.deepEqual(files(), [told, told]);
  bob.reload();
  bob.settle();
  bob.talk.show('#ops');
  assert.deepEqual(files(), [told, told]);
  assert.deepEqual([bob.texts(), fake.said.length], [['our disks'], 1]);
});
