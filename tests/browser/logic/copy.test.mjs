// @ts-check
// The stored copy and its upkeep, against the cluster in memory. A `settle` lets 25 seconds pass.

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';

import { searchStored } from '../../../crates/web/assets/features/search/stored-search.js';
import { isCopyExpired } from '../../../crates/web/assets/store/copy/lifetime.js';
import { chooseKept } from '../../../crates/web/assets/store/copy/ranking.js';
import { hasChanged } from '../../../crates/web/assets/store/inputs.js';
import { Places } from '../../../crates/web/assets/store/places.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

/** @import { Page } from '../support/pages.mjs' */

/**
 * ann has a page that shows `#lobby`, and is cut off. bob has put her into these rooms, and sends plain requests.
 * @param {string[]} rooms
 */
function team(...rooms) {
  const fake = new Fake();
  const connection = fake.connect();
  const bob = (/** @type {string[]} */ ...lines) => lines.forEach(connection.write);
  bob('create|bob|secret');
  const ann = joined(fake, 'ann', '#lobby');
  ann.cut();
  for (const room of rooms) bob(`join|${room}`, `join|${room}|ann`);
  /** @param {string} request */
  const post = (request) => (bob(request), (fake.said.at(-1) ?? assert.fail()).id);
  return { fake, ann, bob, post };
}

/** @param {Page} page @param {string} key @returns {string[] | undefined} */
const stored = (page, key) => page.database.get(key)?.lines.map((/** @type {{ text: string }} */ { text }) => text);

/** Returns the list to which the requests of a page are added. @param {Page} page */
function record(page) {
  /** @type {string[]} */
  const requests = [];
  page.write = (line) => requests.push(line) && page.connection?.write(line);
  return requests;
}

/** Loads the page again, and lets it read its copy without a connection. @param {Page} page */
function reloadOffline(page) {
  page.reload().login.readStored();
  for (let round = 0; round < 10; round++) page.client.tick((page.now += 500));
}

/** @param {string[]} requests */
const listFetched = (requests) => requests.flatMap((line) => line.match(/^(?:toplevel|history)\|([^|]+)/)?.[1] ?? []);

test('chats are fetched ahead by their importance, one at a time, and nothing becomes read or delivered', () => {
  const { fake, ann, bob, post } = team('#old', '#recent', '#unread', '#starred', '#red');
  bob('send|#red|@ann look', 'send|#starred|a', 'send|#unread|b');
  const { read } = fake.accounts.get('ann') ?? assert.fail();
  for (const room of ['#old', '#recent']) read.set(room, post(`send|${room}|c`));
  const before = new Map(read);
  ann.talk.stars.stored.add('#starred');
  const requests = record(ann);
  ann.dial();
  for (let round = 0; round < 100; round++) {
    while (ann.hear());
    const count = requests.length;
    ann.client.tick((ann.now += 100));
    assert.ok(listFetched(requests.slice(count)).length <= 1);
  }
  assert.deepEqual([...new Set(listFetched(requests))], ['#lobby', '#red', '#starred', '#unread', '#recent', '#old']);
  assert.deepEqual(read, before);
  assert.equal(fake.accounts.get('ann')?.seen.size, 0);

  const count = requests.length;
  ann.talk.show('#recent');
  assert.deepEqual(ann.texts(), ['c']);
  assert.deepEqual(listFetched(requests.slice(count)), []);
});

test('nothing is fetched ahead while a request is unanswered', () => {
  const { ann } = team('#a', '#b');
  const requests = record(ann);
  ann.dial();
  while (ann.hear());
  ann.talk.session.ask(['ping'], () => {});
  for (let round = 0; round < 20; round++) ann.client.tick((ann.now += 100));
  assert.deepEqual(listFetched(requests), ['#lobby']);
});

test('after a reload without a connection, the newest 200 messages are there, whole and with their reactions', () => {
  const { ann, bob, post } = team('#ops');
  for (let at = 0; at < 250; at++) bob(`send|#ops|line ${at}`);
  const long = 'word '.repeat(600).trim();
  bob(`react|${post(`send|#ops|${long}`)}|👍`);
  bob('join|#other', 'send|#other|not for ann');
  ann.settle();
  reloadOffline(ann);
  assert.deepEqual([...ann.talk.chats.all.keys()].sort(), ['#lobby', '#ops']);
  ann.talk.show('#ops');
  assert.deepEqual([ann.texts().length, ann.texts()[0], ann.texts().at(-1)], [200, 'line 51', long]);
  assert.deepEqual(ann.shown().at(-1)?.reactions, [{ kind: '👍', names: ['bob'], others: 0 }]);
  assert.doesNotMatch(ann.database.text, /not for ann/);
});

test('checking an unchanged copy of 60 chats fetches only the open one, and costs under 20 KB', () => {
  const rooms = Array.from({ length: 60 }, (_, at) => `#room-${at}`);
  const { ann, bob } = team(...rooms);
  for (const room of rooms) for (let at = 0; at < 20; at++) bob(`send|${room}|${'text '.repeat(20)}`);
  for (let round = 0; round < 6; round++) ann.settle();
  assert.equal(ann.listStored().length, 1200);
  reloadOffline(ann);
  ann.talk.show('#lobby');
  const requests = record(ann);
  let bytes = 0;
  ann.dial();
  for (let round = 0; round < 30; round++) {
    do bytes += ann.connection?.queue[0]?.length ?? 0;
    while (ann.hear());
    ann.client.tick((ann.now += 500));
  }
  assert.ok(rooms.every((room) => ann.talk.logs.get(room)?.isChecked));
  assert.deepEqual([...new Set(listFetched(requests))], ['#lobby']);
  assert.ok(bytes + requests.join().length < 20_000, `${bytes}`);
});

for (const hasVersions of [true, false]) {
  test(`${hasVersions ? 'with' : 'without'} versions, the copy of chats that nobody opens follows what happened meanwhile`, () => {
    const { fake, ann, bob, post } = team('#erased', '#edited', '#lost', '#grown');
    fake.hasVersions = hasVersions;
    const [erased, edited] = ['#erased', '#edited', '#lost', '#grown'].map((room) => post(`send|${room}|hunter2 in ${room}`));
    const direct = post('send|ann|hunter2 in private');
    ann.settle();
    assert.equal(ann.listStored().length, 5);
    ann.reload();
    bob(`erase|${erased}`, `edit|${edited}|harmless`, 'leave|#lost|ann', 'send|#grown|more', `unsend|${direct}`);
    ann.settle();
    assert.deepEqual(ann.database.text.match(/hunter2 in [#\w]+|#lost/g), ['hunter2 in #grown']);
    assert.deepEqual([stored(ann, 'chat #edited'), stored(ann, 'chat #grown')], [['harmless'], ['hunter2 in #grown', 'more']]);
  });
}

test('an erasure in a chat that is not checked leaves the device at once, and takes nothing else along', () => {
  const { ann, bob, post } = team('#ops');
  bob('send|#ops|stays');
  const id = post('send|#ops|hunter2');
  ann.settle();
  ann.talk.logs.checkNext('#ops');
  bob(`erase|${id}`);
  while (ann.hear());
  assert.deepEqual(stored(ann, 'chat #ops'), ['stays']);
});

test('an expiry, of which no event tells, leaves the copy within a minute', () => {
  const { fake, ann, bob } = team('#ops');
  bob('send|#ops|expires', 'send|#ops|stays');
  ann.settle();
  fake.said.shift();
  ann.settle();
  assert.deepEqual(stored(ann, 'chat #ops'), ['stays']);
});

test('a changed chat that cannot be fetched within a minute loses its stored texts', () => {
  const { ann, bob, post } = team('#changed', '#same');
  const id = post('send|#changed|hunter2');
  bob('send|#same|stays');
  ann.settle();
  ann.reload();
  bob(`edit|${id}|harmless`);
  ann.write = (line) =>
    line.startsWith('toplevel|#changed') ? ann.connection?.queue.push('err|TOO_MANY|not now') : ann.connection?.write(line);
  const end = ann.now + 60_000;
  ann.dial();
  while (ann.now < end) {
    while (ann.hear());
    ann.client.tick((ann.now += 500));
  }
  assert.doesNotMatch(ann.database.text, /hunter2/);
  assert.deepEqual(stored(ann, 'chat #same'), ['stays']);
});

test('rows count as read only once their chat has been checked', () => {
  const { fake, ann, post } = team('#ops');
  const id = post('send|#ops|unread');
  ann.settle();
  reloadOffline(ann);
  ann.talk.show('#ops');
  const requests = record(ann);
  ann.dial();
  while (!ann.talk.logs.shown?.isChecked) {
    ann.talk.marks.see();
    assert.ok(Number(ann.talk.chats.get('#ops')?.read) < id && !requests.some((line) => /^(@[^|]+\|)?(read|skim)\|/.test(line)));
    assert.ok(ann.hear());
  }
  ann.settle();
  ann.talk.marks.see();
  ann.settle();
  assert.equal(fake.accounts.get('ann')?.read.get('#ops'), id);
});

test('the last 20 threads that were opened are stored', () => {
  const { ann, bob, post } = team('#ops');
  const roots = Array.from({ length: 21 }, (_, at) => post(`send|#ops|root ${at}`));
  for (const root of roots) bob(`reply|${root}|reply to ${root}`);
  ann.settle();
  ann.talk.show('#ops');
  for (const root of roots) {
    ann.talk.threads.open(root);
    while (ann.hear());
  }
  ann.settle();
  assert.deepEqual(
    roots.filter((root) => !stored(ann, `thread ${root}`)),
    [roots[0]],
  );
  assert.deepEqual(stored(ann, `thread ${roots[20]}`), ['root 20', `reply to ${roots[20]}`]);
});

test('the copy is bounded, and keeps the most important chats', () => {
  const sizes = new Map(Object.entries({ a: 4, b: 4, c: 4, d: 1 }));
  assert.deepEqual([...chooseKept(['a', 'b', 'c', 'd'], sizes, 10)], ['a', 'b']);

  const rooms = Array.from({ length: 10 }, (_, at) => `#room-${at}`);
  const { ann, bob } = team(...rooms);
  for (const room of rooms) bob(`send|${room}|${'x'.repeat(4000)}`);
  ann.database.quota = 30_000;
  ann.settle();
  const requests = record(ann);
  ann.settle();
  assert.deepEqual([stored(ann, 'chat #room-9')?.length, stored(ann, 'chat #room-0')], [1, undefined]);
  assert.deepEqual(listFetched(requests), []);
  ann.talk.show('#room-0');
  ann.settle();
  assert.equal(ann.texts().length, 1);
});

test('the copy gives way to a file, and is written again when none waits', async () => {
  const { ann, bob } = team('#ops');
  bob('send|#ops|hello');
  ann.settle();
  const { copy, outbox } = ann.talk;
  const waiting = mock.getter(outbox, 'actions', () => [{ file: {} }]);
  await copy.giveWay();
  copy.save();
  assert.equal(ann.database.text, '');
  waiting.mock.restore();
  copy.save();
  assert.deepEqual(stored(ann, 'chat #ops'), ['hello']);
});

test('a copy without its id is never read, and is deleted', () => {
  const { ann, bob } = team('#ops');
  bob('send|#ops|hunter2');
  ann.settle();
  ann.cut();
  ann.keep.set('copy');
  reloadOffline(ann);
  assert.equal(ann.talk.logs.get('#ops'), undefined);
  assert.equal(ann.database.text, '');
});

test('the copy expires after 30 days without a replica', (t) => {
  const { ann } = team();
  const day = 86_400_000;
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 29 * day });
  assert.equal(isCopyExpired(ann.keep), false);
  t.mock.timers.tick(2 * day);
  assert.equal(isCopyExpired(ann.keep), true);
  ann.settle();
  assert.equal(isCopyExpired(ann.keep), false);
});

test('the search in the copy finds parts of words, and obeys the filters', () => {
  const { ann, bob } = team('#ops', '#db');
  bob('send|#ops|The Failover worked', 'send|#db|another failover', 'send|#db|nothing');
  ann.settle();
  reloadOffline(ann);
  /** @param {string[]} filters */
  const find = (...filters) => searchStored(ann.talk.logs.list(), { words: ['ailove'], emoji: [], filters }, 'ann').map(({ text }) => text);
  assert.deepEqual(find(), ['another failover', 'The Failover worked']);
  assert.deepEqual(find('in:#ops', 'from:bob'), ['The Failover worked']);
  assert.deepEqual(find('from:ann'), []);
});

test('inputs count as changed by their content, also if they were changed in place', () => {
  const [owner, inputs] = [{}, { names: new Set(['ann']), counts: new Map([['#ops', 1]]), list: [{ id: 1 }] }];
  assert.deepEqual([hasChanged(owner, inputs), hasChanged(owner, structuredClone(inputs)), hasChanged({}, inputs)], [true, false, true]);
  for (const change of [
    () => inputs.names.add('bob'),
    () => inputs.counts.set('#ops', 2),
    () => inputs.list[0].id++,
    () => inputs.list.pop(),
  ]) {
    change();
    assert.deepEqual([hasChanged(owner, inputs), hasChanged(owner, inputs)], [true, false]);
  }
});

test('each entry of the history keeps its own place in a chat', () => {
  const places = new Places();
  places.entry = 'first';
  places.note('#ops', { id: 7, offset: 3 });
  places.entry = 'second';
  places.note('#ops', null);
  assert.deepEqual([places.ofEntry('first'), places.ofChat('#ops'), places.ofChat('#db')], [{ id: 7, offset: 3 }, null, undefined]);
});
