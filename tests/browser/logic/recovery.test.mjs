// @ts-check
// How the web client recovers when a replica answers `retry`, or tells it that it has missed events.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

/** @typedef {import('../support/pages.mjs').Page} Page */

/** Returns Ann and Bob in #ops, where Bob has sent these texts. @param {string[]} texts */
function chatWith(texts) {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const bob = joined(fake, 'bob');
  for (const text of texts) bob.talk.messages.say(text, bob.now);
  bob.settle();
  ann.settle();
  assert.deepEqual(ann.texts(), texts);
  return { fake, ann, bob, ids: fake.said.map(({ id }) => id) };
}

/**
 * Answers the next request of one kind with `retry`. Returns the list in which all requests of that kind are recorded.
 * @param {Fake} fake @param {string} op @param {string} code
 */
function refuseOnce(fake, op, code) {
  const serve = fake.serve.bind(fake);
  /** @type {string[]} */
  const requests = [];
  fake.serve = (connection, line) => {
    const key = line.match(/^@[^|]+\|/)?.[0] ?? '';
    const isFirst = line.startsWith(`${key}${op}|`) && requests.push(line) === 1;
    return isFirst ? connection.queue.push(`${key}retry|${code}|not now`) : serve(connection, line);
  };
  return requests;
}

/** Erases messages with a single request, as another client of this account can. @param {Page} page @param {number[]} ids */
function eraseAll(page, ids) {
  page.talk.session.act(['erase', ids.join(',')]);
  page.settle();
}

for (const { code, leaves } of [
  { code: 'BUSY', leaves: 0 },
  { code: 'SLOW_DOWN', leaves: 0 },
  { code: 'UNKNOWN', leaves: 0 },
  { code: 'DRAINING', leaves: 1 },
  { code: 'NOT_READY', leaves: 1 },
  { code: 'DISK_FULL', leaves: 1 },
]) {
  test(`a message that gets retry|${code} is sent again with its key, ${leaves ? 'at another' : 'at the same'} replica`, () => {
    const { fake, ann, bob } = chatWith([]);
    const requests = refuseOnce(fake, 'send', code);
    ann.talk.messages.say('one', ann.now);
    ann.talk.messages.say('two', ann.now);
    while (ann.hear());
    assert.equal(requests.length, 1, 'the client pauses before it tries again');
    ann.settle();
    bob.settle();
    assert.equal(requests[1], requests[0]);
    assert.deepEqual(bob.texts(), ['one', 'two']);
    assert.deepEqual(ann.talk.outbox.actions, []);
    assert.equal(ann.problem, '');
    assert.equal(ann.leaves, leaves);
  });
}

test('an edit that gets a retry is repeated, and a later edit does not overtake it', () => {
  const { fake, ann, bob, ids } = chatWith(['first']);
  const requests = refuseOnce(fake, 'edit', 'BUSY');
  bob.talk.messages.edit(ids[0], 'second');
  while (bob.hear());
  bob.talk.messages.edit(ids[0], 'third');
  bob.settle();
  ann.settle();
  assert.equal(requests.length, 3);
  assert.deepEqual(ann.texts(), ['third']);
  assert.equal(bob.problem, '');
});

test('a history that gets a retry is requested again', () => {
  const { fake } = chatWith(['one', 'two']);
  const requests = refuseOnce(fake, 'history', 'BUSY');
  assert.deepEqual(joined(fake, 'cyd').texts(), ['one', 'two']);
  assert.equal(requests[1], requests[0]);
});

test('an event that erases several messages removes all of them', () => {
  const { ann, bob, ids } = chatWith(['secret 1', 'stays', 'secret 2']);
  eraseAll(bob, [ids[0], ids[2]]);
  ann.settle();
  assert.deepEqual(ann.texts(), ['stays']);
  assert.doesNotMatch(JSON.stringify(ann.keep) + ann.database.text, /secret \d/);
});

for (const open of ['#ops', 'bob']) {
  test(`messages that were erased while events were missed disappear without a reconnection, with ${open} open`, () => {
    const { ann, bob, ids } = chatWith(['secret 1', 'stays', 'secret 2']);
    ann.talk.show(open);
    ann.settle();
    const connection = ann.connection ?? assert.fail('Ann is connected');
    connection.isBehind = true;
    eraseAll(bob, [ids[0], ids[2]]);
    assert.match(connection.queue.join('\n'), /^note\|EVENTS_MISSED\|.*$/);
    ann.settle();
    assert.deepEqual(
      ann.talk.logs.get('#ops')?.lines.flatMap(({ text }) => text ?? []),
      ['stays'],
    );
    assert.doesNotMatch(JSON.stringify(ann.keep) + ann.database.text, /secret \d/);
    assert.equal(ann.connection, connection);
  });
}
