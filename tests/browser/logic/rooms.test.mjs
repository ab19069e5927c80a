// @ts-check
// How the web client creates rooms and reads their settings, without a browser: `node --test tests/browser/logic/rooms.test.mjs`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { createRoom, nameGroup, openGroup, toRoomName, readDefault } from '../../../crates/web/assets/store/rooms.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

const ROUNDS_MAX = 100;

/** Lets a page read its answers until a promise is settled. @template T @param {import('../support/pages.mjs').Page} page @param {Promise<T>} promise */
async function finish(page, promise) {
  let isDone = false;
  promise.finally(() => (isDone = true));
  for (let round = 0; round < ROUNDS_MAX && !isDone; round++) {
    page.settle();
    await nextTurn();
  }
  assert.ok(isDone, 'it has ended');
  return promise;
}

function team() {
  const fake = new Fake();
  const [ann, bob, eve] = ['ann', 'bob', 'eve', 'cyd'].map((name) => joined(fake, name));
  return { fake, ann, bob, eve };
}

test('typed names and groups become names of rooms', () => {
  assert.deepEqual([' Book  club ', '# ops', '#', 'a|b'].map(toRoomName), ['#book-club', '#ops', '', '']);
  assert.equal(nameGroup(['cyd', 'ann', 'bob']), '#ann-bob-cyd');
  assert.equal(nameGroup(['ä'.repeat(30), 'ö'.repeat(30)]), `#${'ä'.repeat(29)}`);
});

test('a new room never turns out to be an existing one', async () => {
  const { fake, ann, bob } = team();
  bob.talk.session.ask(['join', '#plans']);
  const { name, problem } = await finish(ann, createRoom(ann.talk, '#plans', true, ['cyd']));
  assert.deepEqual([name, fake.rooms.get('#plans')?.members], [undefined, ['bob']]);
  assert.match(problem, /already exists/);
  // Bob is faster by a moment.
  const creating = createRoom(ann.talk, '#race', true, ['cyd']);
  bob.talk.session.ask(['join', '#race']);
  assert.match((await finish(ann, creating)).problem, /already exists/);
  assert.deepEqual(fake.rooms.get('#race')?.members, ['bob']);
});

test('whoever joins a new room before it is private is removed', async () => {
  const { fake, ann, eve } = team();
  const set = fake.do_set.bind(fake);
  fake.do_set = (...all) => {
    eve.talk.session.ask(['join', '#plans']);
    return set(...all);
  };
  assert.deepEqual(await finish(ann, createRoom(ann.talk, '#plans', true, ['bob'])), { name: '#plans', problem: '' });
  assert.deepEqual([fake.rooms.get('#plans')?.members, fake.rooms.get('#plans')?.isClosed], [['ann', 'bob'], true]);
});

test('nobody is added to a room that could not be made private', async () => {
  const { fake, ann } = team();
  fake.do_set = () => 'err|TOO_MANY|no';
  assert.match((await finish(ann, createRoom(ann.talk, '#plans', true, ['bob']))).problem, /so it is public/);
  assert.deepEqual([fake.rooms.get('#plans')?.members, ann.talk.directory.isPrivate('#plans')], [['ann'], false]);
});

test('a group gets the same private room again, and never one that others can read', async () => {
  const { fake, ann, bob } = team();
  for (const name of ['', 'ann', 'cyd']) bob.talk.session.ask(['join', '#ann-bob-cyd', name]);
  assert.equal((await finish(ann, openGroup(ann.talk, ['cyd', 'bob']))).name, '#ann-bob-cyd-2');
  assert.equal((await finish(bob, openGroup(bob.talk, ['ann', 'cyd']))).name, '#ann-bob-cyd-2');
  bob.talk.session.ask(['join', '#ann-bob-cyd-2', 'eve']);
  assert.equal((await finish(ann, openGroup(ann.talk, ['cyd', 'bob']))).name, '#ann-bob-cyd-3');
  assert.ok(fake.rooms.get('#ann-bob-cyd-3')?.isClosed);
});

test('reading the default level keeps the level of the owner', async () => {
  const { fake, ann } = team();
  const own = () => fake.accounts.get('ann')?.levels.get('#ops');
  ann.talk.session.ask(['set', '#ops', 'notify', 'all']);
  assert.deepEqual([await finish(ann, readDefault(ann.talk.session, '#ops')), own()], ['all', undefined]);
  ann.talk.alerts.setLevel('#ops', 'nothing');
  assert.deepEqual([await finish(ann, readDefault(ann.talk.session, '#ops')), own()], ['all', 'nothing']);
});
