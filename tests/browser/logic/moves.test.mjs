// @ts-check
// The web client leaves a replica that cannot reach the leader. The conversation and the link run in simulated time.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Link } from '../../../crates/web/assets/connection/link.js';
import { Fake } from '../support/fake.mjs';
import { joined, numbers } from '../support/pages.mjs';

const DOORS = ['http://a:1', 'http://b:2', 'http://c:3', 'http://d:4', 'http://e:5'];
const CODES = ['NO_LEADER', 'NO_QUORUM'];
const STEP = 50;

/** A page in a room, which chooses its replica with a `Link`. It begins at the first address. @param {string[]} doors */
function tab(doors, seed = 0) {
  const fake = Object.assign(new Fake(), { doors });
  const page = joined(fake, 'ann');
  const link = new Link(doors[0], numbers(seed));
  link.learn(doors);
  const leave = () => {
    link.lost(page.now);
    page.cut();
  };
  const moveOn = () => {
    const isLeaving = link.leaveCutOff();
    if (isLeaving) leave();
    return isLeaving;
  };
  Object.assign(page, { leave, moveOn, onServed: () => link.served() });
  /** Everything that the status line has said. @type {Set<string>} */
  const states = new Set();
  const run = (/** @type {number} */ milliseconds) => {
    for (const end = page.now + milliseconds; page.now < end; page.now += STEP) {
      if (link.next(page.now) === 'dial') {
        page.connection = fake.connect(link.dial(page.now));
        link.came(page.now);
        page.client.onConnected(page.now);
      }
      while (page.hear()) states.add(page.talk.session.state);
      page.talk.client.tick(page.now);
    }
  };
  page.cut();
  run(1000);
  assert.deepEqual([link.door, page.talk.session.state], [doors[0], 'connected']);
  return { fake, page, link, run, states };
}

test('a tab that only listens moves within two seconds, also past a second replica that is cut off', () => {
  for (const code of CODES) {
    for (let seed = 0; seed < 20; seed++) {
      const { fake, page, link, run } = tab(DOORS, seed * 7919);
      for (const door of DOORS.slice(0, 2)) fake.cut(door, code);
      run(2000);
      assert.ok(!fake.cutOff.has(link.door), `${code}, seed ${seed}`);
      assert.equal(page.talk.session.state, 'connected');
    }
  }
});

test('a refused message moves the page without a note, and is stored once', () => {
  for (const code of CODES) {
    const { fake, page, run } = tab(DOORS);
    fake.cutOff.set(DOORS[0], code);
    for (const text of ['one', 'two']) page.talk.messages.say(text, page.now);
    run(2000);
    assert.deepEqual(
      [fake.said.map(({ text }) => text), page.texts()],
      [
        ['one', 'two'],
        ['one', 'two'],
      ],
      code,
    );
  }
});

test('a message whose answer is overtaken by the note is stored once, and no outage is reported', () => {
  const { fake, page, run, states } = tab(DOORS);
  fake.cut(DOORS[0], 'NO_LEADER');
  fake.cutOff.clear();
  page.talk.messages.say('stored', page.now);
  run(2000);
  assert.deepEqual([fake.said.length, page.texts()], [1, ['stored']]);
  assert.deepEqual([...states].sort(), ['connected', 'connecting']);
});

test('while no replica has a leader, each address is tried once, and then one in ten seconds', () => {
  for (const code of CODES) {
    const { fake, page, link, run } = tab(DOORS);
    const before = link.dials;
    for (const door of DOORS) fake.cut(door, code);
    page.talk.messages.say('waits', page.now);
    run(9000);
    assert.equal(link.dials - before, DOORS.length - 1);
    assert.match(page.talk.session.state, /^Too many servers are down/);
    run(120_000);
    assert.ok(link.dials - before <= DOORS.length + 12, `${link.dials - before} connections`);
    fake.cutOff.clear();
    run(7000);
    assert.deepEqual([fake.said.length, page.texts(), page.talk.session.state], [1, ['waits'], 'connected']);

    const { door } = link;
    fake.cut(door, code);
    run(2000);
    assert.notEqual(link.door, door, 'the next cut is a new one');
  }
});

test('a page that meets a cut-off replica after a long time without a network moves at once', () => {
  const { fake, page, link, run } = tab(DOORS.slice(0, 3));
  page.cut();
  for (let failed = 0; failed < 20; failed++) {
    link.dial(page.now);
    link.lost(page.now);
  }
  page.connection = fake.connect(link.dial(page.now));
  fake.cut(link.door, 'NO_LEADER');
  link.came(page.now);
  page.client.onConnected(page.now);
  run(2 * STEP);
  assert.equal(page.talk.session.state, 'connected');
});

test('with a single address the page stays, and goes on when the leader is back', () => {
  const { fake, page, link, run } = tab(DOORS.slice(0, 1));
  fake.cut(DOORS[0], 'NO_LEADER');
  page.talk.messages.say('waits', page.now);
  run(9000);
  fake.cutOff.clear();
  page.connection?.queue.push('note|QUORUM_BACK|back');
  run(20_000);
  assert.deepEqual([link.dials, fake.said.length, page.talk.session.state], [1, 1, 'connected']);
});

test('a replica that is 400 ms away has the time to answer on a new HTTPS connection before the first ping has measured that', () => {
  const connecting = 3 * 400;
  const link = new Link('https://a:1', () => 0.5);
  link.dial(0);
  assert.equal(link.next(connecting), '');
  link.came(connecting);
  link.ping(5000);
  assert.deepEqual([link.isLate(5000 + 400), link.next(5000 + connecting)], [false, '']);
});
