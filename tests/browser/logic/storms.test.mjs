// @ts-check
// Which incidents of a room share one row.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { inside } from '../../../crates/web/assets/connection/wire.js';
import { titleOfText } from '../../../crates/web/assets/features/oncall/titles.js';
import { findStorms } from '../../../crates/web/assets/features/oncall/storms.js';
import { parseAlertLine } from '../../../crates/web/assets/store/text/alerts.js';

/** @import { Item } from '../../../crates/web/assets/store/item-types.js' */

/** @type {Record<string, { from: string, text: string }>} */
const MESSAGES = {
  f: { from: 'prometheus', text: 'FIRING DiskFull' },
  r: { from: 'prometheus', text: 'RESOLVED DiskFull' },
  n: { from: '@pager', text: 'ann ended maintenance.' },
  p: { from: 'ann', text: 'I am on it' },
};

/** Each letter is a message, 50 seconds after the previous one. Returns the positions in each storm. @param {string} letters */
function stormsIn(letters) {
  const items = [...letters].map((letter, id) => /** @type {Item} */ ({ ...MESSAGES[letter], id, time: id * 50_000 }));
  return findStorms(items, ({ id }) => letters[id] === 'f').map((storm) => storm.map(({ id }) => id).join(''));
}

test('a storm takes four incidents and their recoveries, and ends at a pause or at a message of a person', () => {
  assert.deepEqual(stormsIn('fff'), []);
  assert.deepEqual(stormsIn('fnfrffpr'), ['024537']);
  assert.deepEqual(stormsIn('fnnffff'), ['3456']);
  assert.deepEqual(stormsIn('fpffff'), ['2345']);
});

test('only the first word of a text gives the state of an alert', () => {
  assert.deepEqual(parseAlertLine('FIRING DiskFull'), { isFiring: true, rest: 'DiskFull' });
  assert.deepEqual(parseAlertLine('RESOLVED DiskFull'), { isFiring: false, rest: 'DiskFull' });
  for (const text of ['FIRING', 'firing DiskFull', 'FIRINGS today', 'see\nFIRING DiskFull'])
    assert.equal(parseAlertLine(text), undefined, text);
});

test('neither a title nor any other text in a sentence can turn the words after it around', () => {
  assert.equal(titleOfText('disk\u2069\u202e is full'), 'disk is full');
  assert.equal(inside('disk\u2069\u202e is \u2067full'), '\u2068disk is \u2067full\u2069\u2069');
  assert.equal(inside(`to ${inside('שרה')}`), '\u2068to \u2068שרה\u2069\u2069');
});
