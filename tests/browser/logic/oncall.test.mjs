// @ts-check
// Incidents, schedules and the notifications of pages in the web client, without a browser: `node --test tests/browser/logic/oncall.test.mjs`.

/* global Ring */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as promisesRun } from 'node:timers/promises';

import '../../../crates/web/assets/features/notifications/chat-notification.js';
import { IncidentSelection } from '../../../crates/web/assets/features/oncall/selection.js';
import { describeIncident, describeOnCall, describePages, describeState } from '../../../crates/web/assets/features/oncall/wording.js';
import { loadActions } from '../../../crates/web/assets/store/action-storage.js';
import { Fake } from '../support/fake.mjs';
import { joined, numbers } from '../support/pages.mjs';
import { describeAge, formatTime } from '../../../crates/web/assets/store/dates.js';

/** @typedef {import('../support/pages.mjs').Page} Page */

process.env.TZ = 'Europe/Berlin';

/** Ann has a web client that shows #ops. `by` sends requests as Bob, and `trigger` returns the id of a new incident. */
function team() {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const bob = fake.connect();
  const by = (/** @type {string[]} */ ...lines) => lines.forEach(bob.write);
  by('create|bob|secret', 'join|#ops');
  const trigger = (text = 'disk full', room = '#ops') => (by(`trigger|${room}|||${text}`), fake.id);
  ann.settle();
  return { fake, oncall: fake.oncall, ann, by, trigger };
}

/** Lets a page read its replies, and the promises that wait for them run. @param {Page} page */
async function settle(page, rounds = 2) {
  for (let round = 0; round < rounds; round++) {
    page.settle();
    await promisesRun();
  }
}

/** @template T @param {Page} page @param {Promise<T>} request */
const finish = async (page, request) => (await settle(page), request);
/** @param {Page} page */
const shown = (page) =>
  page.talk.incidents.open.sort((a, b) => a.id - b.id).map(({ state, name, text }) => `${text}: ${state} ${name}`.trim());
/** @param {Page} page @param {number} id */
const steps = (page, id) => page.talk.incidents.get(id)?.steps.map(({ what, name }) => `${what} ${name}`);

/** Returns the requests that a page sends from now on, without their keys. @param {Page} page */
function record(page) {
  /** @type {string[]} */
  const sent = [];
  const { write } = page;
  page.write = (line) => {
    // The stored copy fetches ahead.
    if (!/^versions\||\|cards$/.test(line)) sent.push(line.replace(/^@[^|]*\|/, ''));
    write(line);
  };
  return sent;
}

test('an incident follows events and the replies to own requests, without further requests', async () => {
  const { oncall, ann, by, trigger } = team();
  const sent = record(ann);
  const id = trigger('a | b');
  const states = [];
  for (const step of [
    () => oncall.page(id, 'ann'),
    () => ann.talk.incidents.act('acknowledge', id, 1),
    () => oncall.expire(id),
    () => by(`acknowledge|${id}`),
    () => ann.talk.incidents.act('escalate', id, 1),
    () => oncall.page(id, 'bob'),
    () => ann.talk.incidents.act('resolve', id, 1),
  ]) {
    step();
    await settle(ann);
    states.push(shown(ann).join().replace('a | b: ', ''));
  }
  assert.deepEqual(states, ['triggered ann', 'acknowledged ann', 'triggered', 'acknowledged bob', 'triggered', 'triggered bob', '']);
  assert.deepEqual(
    sent.filter((line) => line.startsWith('incidents')),
    [],
  );
  const all = [
    'triggered bob',
    'paged ann',
    'acknowledged ann',
    'expired ann',
    'acknowledged bob',
    'escalated ann',
    'paged bob',
    'resolved ann',
  ];
  assert.deepEqual(steps(ann, id), all);
  ann.cut();
  await settle(ann);
  assert.deepEqual(steps(ann, id), all, 'the history does not double own steps');
});

test('a login lists the incidents of all rooms, and steps are fetched for those that are shown', () => {
  const { oncall, ann, by, trigger } = team();
  const ids = ['#a', '#b', '#c'].map((room) => (by(`join|${room}`, `join|${room}|ann`), trigger(room, room)));
  oncall.page(ids[1], 'ann');
  ann.reload();
  const sent = record(ann);
  ann.settle();
  assert.deepEqual(
    [sent.filter((line) => /^(incidents|oncall)/.test(line)), shown(ann)],
    [['incidents||details'], ['#a: triggered', '#b: triggered ann', '#c: triggered']],
  );
  ann.talk.incidents.fetchSteps(ann.talk.incidents.open.slice(1));
  ann.settle();
  assert.deepEqual([steps(ann, ids[1]), ann.talk.incidents.pages.size], [['triggered bob', 'paged ann'], 0]);
});

test('only a new page of this account or of @all rings, also in a muted room and after a lost connection', () => {
  const { oncall, ann, by, trigger } = team();
  ann.talk.alerts.setLevel('#ops', 'nothing');
  const [id, old] = [trigger(), trigger()];
  const rings = [
    () => oncall.page(id, 'bob'),
    () => oncall.page(id, 'ann'),
    () => oncall.page(id, 'ann'),
    () => ann.cut(),
    () => oncall.page(id, '@all'),
    () => oncall.page(id, 'bob'),
    () => (ann.cut(), oncall.page(id, 'ann')),
    () => (ann.cut(), oncall.page(old, 'ann'), by(`resolve|${old}`)),
    () => ann.talk.session.ask(['find', 'disk']),
  ].map((step) => {
    step();
    ann.settle();
    const count = ann.talk.incidents.pages.size;
    ann.talk.incidents.pages.clear();
    return count;
  });
  assert.deepEqual(rings, [0, 1, 1, 0, 1, 0, 1, 0, 0]);
});

test('the result of a page changes the label but not the state, and an unknown one is a failure', () => {
  const { ann, trigger } = team();
  const id = trigger();
  ann.settle();
  const incident = ann.talk.incidents.get(id) ?? assert.fail();
  let time = incident.steps[0].time;
  for (const [event, label] of [
    [`page_result|@all|${id}|unreachable|nobody is left`, 'Triggered, could not page anyone'],
    [`paged|bob|${id}`, 'Triggered, paging bob'],
    [`page_result|bob|${id}|bounced|a | b`, 'Triggered, could not page bob'],
    [`paged|@all|${id}`, 'Triggered, paging everyone'],
    [`page_result|@all|${id}|accepted|1 of 2 members`, 'Triggered, paging everyone'],
    [`acknowledged|bob|${id}`, 'Acknowledged by bob'],
    [`page_result|ann|${id}|failed|no route`, 'Acknowledged by bob'],
    [`resolved|bob|${id}`, 'Resolved by bob'],
    [`page_result|ann|${id}|failed|no route`, 'Resolved by bob'],
  ]) {
    ann.talk.session.onLine(`event|#ops|${new Date(++time).toISOString()}|${event}`, ann.now);
    assert.equal(describeState(incident, 'ann', time).label, label, event);
  }
  assert.deepEqual(
    describePages(incident, 'ann', time).map(({ label, isFailure }) => [label.replace(/^.*?\d\d:\d\d /, ''), isFailure]),
    [
      ['page to bob failed: a | b', true],
      ['page sent to everyone: 1 of 2 members', false],
      ['page to ann failed: no route (repeatedly)', true],
    ],
  );
});

test('an overflow incident at the end of a list that was cut off resolves none of those before it', () => {
  const { incidents } = team().ann.talk;
  const unlisted = incidents.meet(2000, '#db');
  const ids = [...Array.from({ length: 1000 }, (_, at) => at + 1), 3000];
  incidents.takeList(
    '',
    ids.map((id) => ['incident', `${id}`, '#ops', 'triggered', '', 'disk full']),
    new Set(),
  );
  assert.deepEqual([unlisted.state, incidents.get(3000)?.state], ['triggered', 'triggered']);
});

test('a resolved incident does not show up while its history arrives', () => {
  const { oncall, ann, by, trigger } = team();
  const id = trigger();
  oncall.page(id, 'ann');
  by(`resolve|${id}`);
  ann.reload();
  ann.settle();
  ann.talk.show('#ops');
  while (ann.hear()) assert.deepEqual(shown(ann), []);
  assert.deepEqual([ann.talk.incidents.get(id)?.state, ann.talk.incidents.get(id)?.name], ['resolved', 'bob']);
});

test('editing or removing the message, and joining or leaving the room, change the list', async () => {
  const { ann, by, trigger } = team();
  const [first, second] = [trigger('one'), trigger('two')];
  const { id: own } = await finish(ann, ann.talk.incidents.trigger('#ops', '', 'three\nlines'));
  assert.equal(ann.texts().at(-1), 'three\u2028lines');
  by(`erase|${first}`, `edit|${second}|2`, 'join|#db');
  trigger('four', '#db');
  ann.talk.messages.erase(own);
  by('join|#db|ann');
  await settle(ann);
  assert.deepEqual(shown(ann), ['2: triggered', 'four: triggered']);
  by('leave|#db|ann');
  await settle(ann);
  assert.deepEqual(shown(ann), ['2: triggered']);
});

test('removing a heartbeat that is down also removes its incident from the list', async () => {
  const { ann, by } = team();
  by('heartbeat|#ops|backup|fail');
  await settle(ann);
  assert.deepEqual(shown(ann), ['heartbeat backup failed: triggered']);
  await finish(ann, ann.talk.schedule.change(['heartbeat', '#ops', 'backup', 0]));
  assert.deepEqual(shown(ann), []);
});

test('a request whose reply was lost is done once, and does not hide what happened after it', async () => {
  const { oncall, ann, by, trigger } = team();
  const id = trigger();
  ann.settle();
  const acknowledging = ann.talk.incidents.act('acknowledge', id, 1);
  const triggering = ann.talk.incidents.trigger('#ops', 'bob', 'help');
  ann.cut();
  by(`escalate|${id}`);
  oncall.page(id, 'bob');
  await finish(ann, Promise.all([acknowledging, triggering]));
  assert.deepEqual(shown(ann), ['disk full: triggered bob', 'help: triggered']);
  assert.equal(oncall.eventsOf(id).length, 4);
});

for (const ending of ['a reload', 'a closed tab']) {
  test(`actions outlast ${ending}, and are done once even if only their replies were lost`, async () => {
    const { oncall, ann, by, trigger } = team();
    const [first, second] = [trigger('one'), trigger('two')];
    ann.settle();
    ann.talk.incidents.act('acknowledge', first, 1);
    ann.talk.incidents.trigger('#ops', '', 'arrived');
    ann.cut();
    ann.talk.incidents.act('acknowledge', second, 1);
    ann.talk.incidents.trigger('#ops', '', 'waited');
    by(`escalate|${first}`);
    if (ending === 'a closed tab') ann.tab.clear();
    ann.reload();
    await settle(ann);
    assert.deepEqual(shown(ann), ['one: triggered', 'two: acknowledged ann', 'arrived: triggered', 'waited: triggered']);
    assert.deepEqual([oncall.eventsOf(first).length, loadActions(ann.keep)], [3, []]);
  });
}

test('the saved copy has its age, claims no paging, yields to the cluster, and is not for the next account', async () => {
  const { oncall, ann, by, trigger } = team();
  const now = Date.parse('2027-01-05T12:00Z');
  const id = trigger();
  oncall.page(id, 'bob');
  await finish(ann, ann.talk.schedule.change(['set', '#ops', 'rotation', 'bob,ann']));
  ann.talk.schedule.update(now);
  await settle(ann);
  ann.talk.savedOnCall.update(now);
  ann.reload().login.readStored();
  const label = () => describeIncident(ann.talk, ann.talk.incidents.open[0], now).label;
  assert.equal(label(), 'Triggered, last paged bob');
  ann.talk.session.onLine('note|NO_QUORUM|', ann.now);
  assert.equal(label(), 'Triggered, no majority');
  ann.talk.savedOnCall.update(now + 300_000);
  assert.equal(describeAge(ann.talk.savedOnCall.currentAt, now + 300_000), '13:00 (5 minutes ago)');
  assert.equal(describeOnCall(ann.talk.schedule.rooms.get('#ops'), now), 'On call: bob · Backup: ann');

  by(`resolve|${id}`);
  await settle(ann);
  assert.deepEqual(shown(ann), []);
  ann.reload().login.sign('login', 'bob', 'secret');
  await settle(ann);
  assert.deepEqual([ann.keep.get('oncall'), ann.talk.schedule.rooms.size], [undefined, 0]);
});

test('rows keep their places, and only what was shown can stay selected', () => {
  const { ann, by, trigger } = team();
  const [disk, pod, cache] = ['disk', 'pod', 'cache'].map((text) => trigger(text));
  ann.settle();
  const selection = new IncidentSelection(ann.talk.incidents);
  selection.refresh();
  selection.selected = new Set(selection.selectable);
  const late = trigger('another pod');
  by(`resolve|${cache}`, `acknowledge|${pod}`);
  ann.settle();
  selection.update();
  assert.deepEqual(
    [selection.rows.map(({ id }) => id), selection.selectable, [...selection.selected]],
    [
      [disk, pod, cache, late],
      [disk, pod],
      [disk, pod],
    ],
  );
  selection.filter = 'POD #ops';
  selection.refresh();
  assert.deepEqual([selection.selectable, [...selection.selected]], [[late, pod], [pod]]);
});

test('incidents beyond the first 1,000 of all rooms are listed too', () => {
  const { ann, by, trigger } = team();
  for (let count = 0; count < 1000; count++) trigger();
  by('join|#db', 'join|#db|ann');
  trigger('the newest', '#db');
  ann.reload();
  ann.settle();
  assert.deepEqual([shown(ann).length, shown(ann).at(-1)], [1001, 'the newest: triggered']);
});

test('the list agrees with the server after any mix of requests, late replies, missed events and lost connections', async () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = numbers(seed * 7919);
    const pick = (/** @type {number} */ count) => Math.floor(random() * count);
    const { fake, oncall, ann, by, trigger } = team();
    fake.isLate = seed % 2 === 0;
    const ids = [trigger('first')];
    for (let turn = 0; turn < 40; turn++) {
      const id = ids[pick(ids.length)];
      const op = ['acknowledge', 'acknowledge', 'escalate', 'escalate', 'resolve'][pick(5)];
      const state = oncall.stored.find((incident) => incident.id === id)?.state;
      const moves = [
        () => ids.push(trigger(`alert ${turn}`)),
        () => by(`${op}|${id}`),
        () => ann.talk.incidents.act(op, id, 1),
        () => ann.talk.incidents.act('acknowledge', ids, 1),
        () => state === 'triggered' && oncall.page(id, pick(2) ? 'ann' : 'bob'),
        () => state === 'acknowledged' && oncall.expire(id),
        () => pick(4) || by(`erase|${id}`),
        () => pick(2) || ann.dial(),
        () => ann.connection && (ann.connection.isBehind = !pick(3)),
        () => ann.talk.incidents.fetchSteps(ann.talk.incidents.open),
        () => ann.talk.client.tick((ann.now += 500)),
      ];
      moves[pick(moves.length)]();
      for (let lines = pick(12); lines > 0 && ann.hear(); lines--) await promisesRun();
    }
    await settle(ann, 3);
    const describe = (/** @type {number} */ id, /** @type {string} */ state, /** @type {string} */ name) =>
      `${id} ${state} ${state === 'triggered' ? '' : name}`;
    const wanted = oncall.stored
      .filter(({ state }) => state !== 'resolved')
      .map(({ id, state, acknowledger }) => describe(id, state, acknowledger));
    assert.deepEqual(ann.talk.incidents.open.map(({ id, state, name }) => describe(id, state, name)).sort(), wanted.sort(), `seed ${seed}`);
  }
});

test('a refused change says why', async () => {
  const { ann } = team();
  assert.match(await finish(ann, ann.talk.schedule.change(['override', '#ops', 'bob', '', '1s'])), /between 60s and 366d/);
});

test('the line says when another person takes over, and follows handoffs and overrides', async () => {
  const { oncall, ann, by } = team();
  let now = Date.parse('2027-01-05T12:00Z');
  oncall.now = () => now;
  const line = async () => {
    await settle(ann);
    ann.talk.schedule.update(now);
    await settle(ann, 10);
    return describeOnCall(ann.talk.schedule.current, now);
  };
  assert.equal(await line(), '');
  ann.talk.schedule.change(['set', '#ops', 'rotation', 'ann,bob', '1w', '2027-01-04T08:00[UTC]']);
  assert.equal(await line(), 'On call: ann, until Mon 09:00 · Backup: bob');
  by('override|#ops|ann|2027-01-10T00:00Z|2d');
  assert.equal(await line(), 'On call: ann, until Tue 12 Jan 01:00 · Backup: bob');
  now = Date.parse('2027-01-12T00:00Z');
  assert.equal(await line(), 'On call: bob, until Mon 09:00 · Backup: ann');
  ann.talk.schedule.showRoom('#ops');
  await line();
  assert.deepEqual(
    ann.talk.schedule.current?.shifts.slice(0, 4).map(({ name }) => name),
    ['bob', 'ann', 'bob', 'ann'],
  );
  by('leave|#ops');
  assert.equal(await line(), 'On call: ann');
  assert.equal(formatTime(Date.parse('2027-03-29T07:00Z'), now), 'Mon 29 Mar 09:00');
});

test('the notification of a page always rings, and has a tag that no chat has', () => {
  const page = { chat: '#größe', id: 52, from: 'alerts', text: 'disk 3 is full', count: 1, page: true };
  const note = Ring.noteOfPage(page);
  assert.deepEqual([note.renotify, note.requireInteraction, note.silent, note.actions[0].title], [true, true, false, 'Acknowledge']);
  assert.equal(Ring.addressOf(Ring.pageOf(note) ?? assert.fail()), '#gr%C3%B6%C3%9Fe/52');
  assert.equal(Ring.pageOf(Ring.noteOf({ ...page, chat: 'page' })), undefined);
  assert.equal(Ring.noteOfPage({ ...page, count: 7 }).actions[0].title, 'Acknowledge 1');
  const bundle = Ring.noteOfPage({ ...page, count: 7, ids: [52, 53, 54, 55, 56, 57, 58] });
  assert.deepEqual([bundle.tag, bundle.title, bundle.actions[0].title], [note.tag, '🚨 7 incidents in #größe', 'Acknowledge all']);
  assert.notEqual(Ring.noteOfPage({ ...page, id: 53 }).tag, note.tag);
});
