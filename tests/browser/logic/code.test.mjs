// @ts-check
// Blocks of code, and text attachments as people save them.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SHOWN_BYTES, decodeText, mayBeText } from '../../../crates/web/assets/features/attachments/text-files.js';
import { learnEmoji, withEmoji } from '../../../crates/web/assets/store/text/emoji.js';
import { flat, shape } from '../../../crates/web/assets/store/text/text.js';

/** @import { Part } from '../../../crates/web/assets/store/text/text.js' */

test('a language after a fence is not code, but a first line of code is', () => {
  for (const [block, language, code] of [
    ['```promql\nup == 0\n```\n', 'promql', 'up == 0'],
    ['```js\n  f()```', 'js', '  f()'],
    ['```\nls\n```', '', 'ls'],
    ['```ls\npwd```', '', 'ls\npwd'],
    ['```uptime\n```', '', 'uptime'],
    ['```df -h\npwd\n```', '', 'df -h\npwd'],
  ]) {
    const shown = /** @type {Exclude<Part, string>} */ (shape(block).first[0]);
    assert.deepEqual([shown.title ?? '', shown.code], [language, code], block);
  }
  assert.equal(flat('```sh\u2028ls\u2028```').trim(), 'ls');
});

test('a text file is read in its encoding, and other files are not shown', () => {
  const text = 'größe\r\n\x1b[31mcafé';
  const wide = () => Buffer.from(`\ufeff${text}`, 'utf16le');
  for (const bytes of [Buffer.from(text), Buffer.from(`\ufeff${text}`), Buffer.from(text, 'latin1'), wide(), wide().swap16()])
    assert.equal(decodeText(bytes), 'größe\ncafé');
  assert.equal(decodeText(Buffer.from(`${' '.repeat(SHOWN_BYTES - 2)}aé`).subarray(0, SHOWN_BYTES))?.trim(), 'a');
  assert.equal(decodeText(Buffer.from(`before\n${'\0'.repeat(4095)}after`)), 'before\nafter');
  assert.equal(decodeText(Buffer.from('Größe: 5\r\n', 'utf16le')), 'Größe: 5');
  assert.equal(decodeText(Buffer.from('cef8e8e1eae020e1e0e7fb', 'hex')), 'Ошибка базы');
  assert.equal(decodeText(Buffer.from('a3f3649f', 'hex'), 'windows-1250'), 'Łódź');
  assert.equal(decodeText(Buffer.from('\x7fELF\0\0')), undefined);
  assert.deepEqual(['Dockerfile', 'syslog.1', 'dump.tar.gz', 'Plan.PDF'].map(mayBeText), [true, true, false, false]);
});

test('a link keeps its final star, unless that ends bold text', () => {
  for (const [text, link] of [
    ['https://a.example/?q=*', 'https://a.example/?q=*'],
    ['<https://a.example/app-*>', 'https://a.example/app-*'],
    ['2 * 3: https://a.example/*.', 'https://a.example/*'],
    ['*see https://a.example/x*', 'https://a.example/x'],
  ])
    assert.equal(JSON.stringify(shape(text).all()).match(/"link":"(.*?)"/)?.[1], link);
});

test('skin tones and flags are shown as emoji', () => {
  learnEmoji('+1 👍');
  assert.equal(withEmoji(':+1::skin-tone-4: 👋:skin-tone-2: :flag-de: :flag-qq:'), '👍🏽 👋🏻 🇩🇪 :flag-qq:');
});

test('a list with a lead-in and indented items is a list, and indented text is still code', () => {
  const tags = (/** @type {string[]} */ ...lines) =>
    shape(lines.join('\u2028')).first.map((part) => (typeof part === 'string' ? 'text' : part.tag));
  assert.deepEqual(tags('For the release:', '* Database', '  * migrate first', '  * keep the index', '* Website'), ['text', 'ul']);
  assert.deepEqual(tags('steps:', '  - name: build', '    run: make', '    shell: sh'), ['code']);
});
