// @ts-check
// How names are folded for a search, and turned into avatars.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { assignColours } from '../../../crates/web/assets/widgets/colours.js';
import { fold } from '../../../crates/web/assets/store/names.js';
import { initialsOf } from '../../../crates/web/assets/widgets/avatar.js';

test('names are folded as the server folds them', () => {
  const cases = readFileSync(new URL('../../../chat/src/types/searchable/cases.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  for (const [name, typed] of cases.map((line) => line.split('|'))) assert.equal(fold(name), typed);
});

test('initials leave out what follows a name', () => {
  const names = ['Zoë O’Brien', 'Anna Kim (she/her)', 'Anna Kim | SRE', 'Anna Kim - on leave', '(anna)', 'anna.kim', '🦊'];
  assert.deepEqual(names.map(initialsOf), ['ZO', 'AK', 'AK', 'AK', 'A', 'AK', '🦊']);
});

test('no colour is used twice before all are used', () => {
  for (const size of [6, 24, 500]) {
    const team = Array.from({ length: size }, (_, at) => `user${at * at}`);
    assert.equal(new Set(team.map(assignColours(team)).map(({ ground }) => ground)).size, Math.min(size, 24));
  }
});
