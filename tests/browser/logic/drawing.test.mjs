// @ts-check
// What causes a draw, which rows a draw builds, and how many round trips the start and the look back take.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readResolved } from '../../../crates/web/assets/features/oncall/past-incidents.js';
import { MARGIN, RANGE_MAX, SIDE_MAX, STEP, canGrow, chooseRange } from '../../../crates/web/assets/shell/messages/row-range.js';
import { formatDate } from '../../../crates/web/assets/store/dates.js';
import { Fake } from '../support/fake.mjs';
import { joined, numbers } from '../support/pages.mjs';

/** @import { Session } from '../../../crates/web/assets/connection/session.js' */
/** @import { Done, Fields } from '../../../crates/web/assets/connection/wire.js' */

/** @typedef {import('../support/pages.mjs').Page} Page */

/** Returns whether the replies to what is asked cause a draw. @param {Page} page @param {() => void} ask */
function isDrawn(page, ask) {
  let hasChanged = false;
  ask();
  page.changed = () => (hasChanged = true);
  while (page.hear());
  return hasChanged;
}

test('a quiet reply and an unchanged list draw nothing, and all else draws', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const { talk } = ann;
  const ping = () => talk.session.ask(['ping'], undefined, { isQuiet: true });
  const fetchRooms = () => talk.directory.fetchRooms(() => {});
  assert.deepEqual([isDrawn(ann, ping), isDrawn(ann, () => talk.session.ask(['ping']))], [false, true]);
  assert.deepEqual([isDrawn(ann, fetchRooms), isDrawn(ann, fetchRooms)], [true, false]);
  const bob = joined(fake, 'bob', '#news');
  assert.deepEqual([isDrawn(ann, fetchRooms), isDrawn(ann, fetchRooms)], [true, false]);
  assert.ok(isDrawn(ann, () => bob.connection?.write('send|ann|hello')));

  fake.hasQuorum = false;
  assert.ok(isDrawn(ann, fetchRooms), 'the majority is lost');
  fake.hasQuorum = true;
  assert.ok(isDrawn(ann, fetchRooms), 'the majority is back');
});

test('the last page of a list draws if an earlier one has changed', () => {
  const ann = joined(new Fake(), 'ann');
  const { talk } = ann;
  talk.session.poll(['ping'], () => {});
  ann.settle();
  const readFirstPage = () => {
    talk.session.poll(['rooms'], () => talk.session.poll(['ping'], () => {}));
    while (talk.session.flights[0].fields[0] === 'rooms') ann.hear();
  };
  assert.deepEqual([isDrawn(ann, readFirstPage), isDrawn(ann, readFirstPage)], [true, false]);
});

for (const hasQuorum of [true, false]) {
  test(`a stored login asks once for the open chat, before its answer, which is ${hasQuorum ? 'yes' : 'not now'}`, () => {
    const fake = new Fake();
    const ann = joined(fake, 'ann');
    joined(fake, 'bob').connection?.write('send|#ops|overnight');
    const talk = ann.reload();
    talk.login.readStored();
    talk.show('#ops');
    /** @type {string[]} */
    const sent = [];
    const { write } = ann;
    ann.write = (line) => sent.push(line.split('|')[0]) && write(line);
    const listReads = () => sent.filter((op) => op === 'chats' || op === 'toplevel');
    fake.hasQuorum = hasQuorum;
    ann.dial();
    assert.deepEqual(listReads(), ['chats', 'toplevel']);
    while (ann.hear());
    assert.deepEqual(listReads(), ['chats', 'toplevel']);
    fake.hasQuorum = true;
    ann.settle();
    assert.deepEqual(ann.texts(), ['overnight']);
  });
}

test('a range of rows begins with a screenful, grows in steps, and stays short wherever the reader goes', () => {
  const random = numbers(1);
  const [length, screenful] = [1000, 25];
  let built = chooseRange({ length, centre: length, screenful }, 0);
  assert.deepEqual(built, { from: length - screenful, to: length });
  let centre = length;
  for (let move = 0; move < 500; move++) {
    const isJump = random() < 0.05;
    centre = isJump ? Math.floor(random() * length) : Math.max(0, Math.min(length, centre - 30 + Math.floor(random() * 50)));
    built = chooseRange({ length, centre, screenful, built }, 0);
    assert.ok(built.from <= Math.max(0, centre - screenful) && built.to >= Math.min(length, centre + screenful), 'the view is filled');
    assert.deepEqual(chooseRange({ length, centre, screenful, built }, 0), built, 'a draw alone adds nothing');
    for (let steps = 0; canGrow(built, centre, length); steps++) {
      assert.ok(steps < MARGIN / STEP, 'growth ends');
      const grown = chooseRange({ length, centre, screenful, built }, STEP);
      assert.ok(built.from - grown.from <= STEP && grown.to - built.to <= STEP);
      built = grown;
    }
    assert.ok(built.to - built.from <= (centre < length ? RANGE_MAX : SIDE_MAX));
  }
});

test('a date follows the zone of the device, also after that has changed', () => {
  const options = /** @type {const} */ ({ weekday: 'short', hour: '2-digit', minute: '2-digit' });
  for (const zone of ['Europe/Berlin', 'Asia/Kathmandu', 'America/St_Johns']) {
    process.env.TZ = zone;
    for (const time of [Date.UTC(2027, 0, 4, 23, 5), Date.UTC(2027, 6, 4, 1, 5)])
      assert.equal(formatDate(time, options), new Date(time).toLocaleString('en-GB', options));
  }
  assert.equal(formatDate(NaN, options), '');
});

/** Reads incidents with these times from each of some rooms, and counts the round trips. @param {number} rooms @param {number[]} times ascending */
async function lookBack(rooms, times) {
  /** @type {(() => void)[]} */
  const answers = [];
  /** @param {Fields} request @param {Done} done */
  function ask([, room, , from, until], done) {
    const [start, end] = [from, until].map((time) => Date.parse(`${time}`));
    // A page names the next one by its last id.
    const isBefore = (/** @type {number} */ id) => (`${until}`.startsWith('id') ? id < Number(`${until}`.slice(2)) : times[id] < end);
    const ids = [...times.keys()].filter((id) => times[id] >= start && isBefore(id)).reverse();
    const data = ids.slice(0, 500).map((id) => ['incident_summary', `${id}`, `${room}`, '', '', new Date(times[id]).toISOString()]);
    answers.push(() => done({ data, fields: ['ok', 'incidents', 'resolved', '', ids.length > 500 ? `id${ids[499]}` : ''] }));
  }
  const names = Array.from({ length: rooms }, (_, at) => `#room${at}`);
  const read = readResolved(/** @type {Session} */ ({ isLoggedIn: true, ask }), names, { from: 0, until: 1e9 }, () => true);
  let trips = 0;
  for (; answers.length; trips++) {
    answers.splice(0).forEach((answer) => answer());
    await new Promise(setImmediate);
  }
  const { incidents, isCut } = await read;
  return { trips, isCut, ids: incidents.map(({ id }) => id) };
}

test('the look back takes one round trip for any number of rooms, and few for many incidents', async () => {
  assert.equal((await lookBack(200, [5, 6])).trips, 1);
  const random = numbers(2);
  const evenly = Array.from({ length: 3000 }, (_, at) => 1e8 + 1000 * at);
  const inStorms = evenly.map(() => 1e6 * Math.floor(random() ** 3 * 40)).sort((a, b) => a - b);
  for (const times of [evenly, inStorms, evenly.map(() => 7)]) {
    const { trips, ids, isCut } = await lookBack(1, times);
    assert.deepEqual([ids, isCut], [[...times.keys()].reverse(), false]);
    assert.ok(trips <= (times === evenly ? 2 : 7), `${trips} round trips`);
  }
  assert.ok((await lookBack(8, evenly)).isCut);
});

test('a person who is shown is looked up again after a minute, without any draw', () => {
  const ann = joined(new Fake(), 'ann');
  const { people } = ann.talk;
  people.get('ann');
  ann.settle();
  people.get('ann');
  const { now } = ann;
  for (let round = 0; round < 3; round++) ann.settle();
  assert.ok(Number(people.cache.get('ann')?.fetchedAt) > now);
});
