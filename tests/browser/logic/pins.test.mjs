// @ts-check
// The logic of pins and their saved copy, against the cluster in memory.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { listSavedRooms, loadPins, savePins } from '../../../crates/web/assets/features/pins/saved-pins.js';
import { Keep } from '../../../crates/web/assets/store/keep.js';
import { setTopic } from '../../../crates/web/assets/store/rooms.js';
import { Fake } from '../support/fake.mjs';
import { joined, numbers } from '../support/pages.mjs';

/** @typedef {import('../support/pages.mjs').Page} Page */

/** ann has a page that shows `#lobby`, and is also in `#ops`. bob owns `#ops`, and sends plain requests. */
function team() {
  const fake = new Fake();
  const connection = fake.connect();
  const bob = (/** @type {string[]} */ ...lines) => lines.forEach(connection.write);
  bob('create|bob|secret', 'join|#ops');
  const ann = joined(fake, 'ann', '#lobby');
  bob('join|#ops|ann');
  ann.settle();
  const pin = (/** @type {string} */ text, room = '#ops') => {
    bob(`send|${room}|${text}`);
    const { id } = fake.said.at(-1) ?? assert.fail();
    bob(`pin|${id}`);
    return id;
  };
  return { fake, ann, bob, pin };
}

/** @param {Page} page */
const stored = (page, room = '#ops') => loadPins(page.keep, room)?.lines.map(({ text }) => text);

test('the copy of a room that is not open follows pins, edits, unpins and erasures', () => {
  const { ann, bob, pin } = team();
  const [first, second, third] = ['runbook', 'phone list', 'hunter2'].map((text) => pin(text));
  ann.settle();
  assert.deepEqual(stored(ann), ['runbook', 'phone list', 'hunter2']);
  bob(`edit|${first}|runbook | v2`, `unpin|${second}`, `erase|${third}`);
  ann.settle();
  assert.deepEqual(stored(ann), ['runbook | v2']);
  assert.doesNotMatch(JSON.stringify(ann.keep), /hunter2/);
});

test('own pins, edits and unpins reach the copy, although no event reports them', () => {
  const { fake, ann } = team();
  ann.talk.messages.say('wifi', ann.now);
  ann.settle();
  const { id } = fake.said[0];
  ann.talk.pins.setPinned('#lobby', id, true);
  ann.settle();
  ann.talk.messages.edit(id, 'wifi: guest');
  ann.settle();
  assert.deepEqual(stored(ann, '#lobby'), ['wifi: guest']);
  ann.talk.pins.setPinned('#lobby', id, false);
  ann.settle();
  assert.deepEqual(stored(ann, '#lobby'), []);
});

test('after a reload without a majority, the whole text is there as a saved copy with its time', () => {
  const { fake, ann, pin } = team();
  const runbook = 'step '.repeat(1500).trim();
  const begun = Date.now();
  pin(runbook);
  ann.settle();
  assert.ok(ann.talk.pins.isCurrent('#ops'));
  fake.hasQuorum = false;
  ann.reload().login.readStored();
  const { pins, chats } = ann.talk;
  ann.settle();
  assert.deepEqual([ann.talk.pins.linesOf('#ops').map(({ text }) => text), ann.talk.pins.isCurrent('#ops')], [[runbook], false]);
  assert.ok(chats.get('#ops') && pins.savedAt('#ops') >= begun);
  fake.hasQuorum = true;
  ann.settle();
  assert.ok(ann.talk.pins.isCurrent('#ops'));
});

test('the copy goes when the room is left, also while the device is away, at sign-out, and for another account', () => {
  const { fake, ann, bob, pin } = team();
  for (const room of ['#a', '#b', '#ops']) {
    bob(`join|${room}`, `join|${room}|ann`);
    pin('secret plan', room);
  }
  ann.settle();
  bob('leave|#a|ann');
  ann.settle();
  assert.deepEqual([stored(ann, '#a'), stored(ann, '#b')], [undefined, ['secret plan']]);
  ann.reload();
  bob('leave|#b|ann');
  ann.settle();
  assert.deepEqual(listSavedRooms(ann.keep).sort(), ['#lobby', '#ops']);
  const copy = { ...ann.keep.storage };
  ann.talk.login.signOut();
  ann.settle();
  assert.deepEqual(ann.keep.names(), []);

  Object.assign(ann.keep.storage, copy);
  ann.talk.login.sign('create', 'cyd', 'secret');
  ann.settle();
  assert.ok(fake.accounts.has('cyd'));
  assert.doesNotMatch(JSON.stringify([ann.keep, [...ann.talk.pins.rooms]]), /secret plan/);
});

test('without versions, many rooms are fetched slowly and once each, the open one and those with pins first', () => {
  const { fake, ann, bob, pin } = team();
  fake.hasVersions = false;
  pin('runbook');
  for (let at = 0; at < 60; at++) bob(`join|#room${at}`, `join|#room${at}|ann`, `send|#room${at}|hello`);
  ann.settle();
  ann.talk.show('#room0');
  ann.dial();
  fake.people.served = [];
  const fetched = () => fake.people.served.filter((line) => line.startsWith('pins|'));
  ann.settle();
  assert.deepEqual(fetched().slice(0, 2), ['pins|#room0', 'pins|#ops']);
  // That took 25 seconds.
  assert.ok(fetched().length <= 1 + 10 + 25 / 2, `${fetched().length}`);
  for (let round = 0; round < 5; round++) ann.settle();
  assert.deepEqual([fetched().length, listSavedRooms(ann.keep).length], [62, 62]);
  // Its history describes the pin again.
  ann.talk.show('#ops');
  ann.settle();
  assert.equal(fetched().length, 62);
});

test('the copy ends up equal to the pins, whatever overtakes a reply or is lost', () => {
  for (let seed = 0; seed < 60; seed++) {
    const { fake, ann, bob, pin } = team();
    const random = numbers(seed * 7919);
    const ids = [pin('first')];
    const any = () => ids[Math.floor(random() * ids.length)];
    fake.isLate = true;
    const steps = [
      () => ids.push(pin(`text ${fake.id}`)),
      () => bob(`pin|${any()}`),
      () => bob(`unpin|${any()}`),
      () => bob(`edit|${any()}|edit ${random()}`),
      () => random() < 0.3 && bob(`erase|${any()}`),
      () => random() < 0.1 && ann.dial(),
      () => ann.talk.show(random() < 0.5 ? '#ops' : '#lobby'),
      () => ann.connection && (ann.connection.isBehind = random() < 0.1),
      () => ann.talk.pins.refresh('#ops'),
    ];
    for (let step = 0; step < 60; step++) {
      steps[Math.floor(random() * steps.length)]();
      for (let lines = random() * 12; lines > 1; lines--) ann.hear();
      ann.talk.client.tick((ann.now += 100));
    }
    ann.settle();
    assert.deepEqual(
      stored(ann),
      fake.people.pinnedIn('#ops').map(({ text }) => text),
      `seed ${seed}`,
    );
  }
});

test('copies leave room in the storage, and one that no longer fits is not kept out of date', () => {
  const keep = new Keep({});
  const pins = (/** @type {number} */ length) => ({
    lines: [{ id: 1, from: 'bob', to: '#a', time: 0, text: 'x'.repeat(length) }],
    savedAt: 1,
    topicBy: 'owner',
  });
  for (const room of ['#a', '#b', '#c']) savePins(keep, room, pins(390_000));
  savePins(keep, '#d', pins(10));
  savePins(keep, '#d', pins(390_000));
  assert.deepEqual(listSavedRooms(keep), ['#a', '#b', '#c']);
});

test('members set the topic only while the owner lets them', async () => {
  const { fake, ann, bob } = team();
  assert.match(await ann.finish(setTopic(ann.talk, '#ops', 'mine')), /Only the owner/);
  bob('set|#ops|topic_by|members');
  ann.settle();
  assert.ok(ann.talk.pins.isTopicShared('#ops'));
  assert.equal(await ann.finish(setTopic(ann.talk, '#ops', 'mine')), '');
  assert.equal((await ann.finish(ann.talk.outbox.submit({ kind: 'topicBy', chat: '#lobby', value: 'members' }))).problem, '');
  assert.ok(ann.talk.pins.isTopicShared('#lobby') && fake.people.sharedTopics.has('#lobby'));
});
