// @ts-check
// An answer covers only what the person has seen.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { hasWorsened } from '../../../crates/web/assets/features/oncall/answers.js';
import { IncidentSelection } from '../../../crates/web/assets/features/oncall/selection.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

/** @type {Record<string, number>} */
const RANKS = { critical: 4, crit: 4, error: 3, warning: 2, info: 1 };
/** @param {string} word */
const severityOf = (word) => (word ? { word, rank: RANKS[word] ?? 0 } : undefined);

/** Ann's page shows three warnings. `raise` makes one critical. */
function storm() {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const bob = fake.connect();
  ['create|bob|secret', 'join|#ops'].forEach(bob.write);
  const ids = ['one', 'two', 'three'].map((text) => (bob.write(`trigger|#ops|||${text}`), fake.id));
  /** @type {Map<number, string>} */
  const words = new Map();
  /** @param {number} id */
  function raise(id, word = 'critical') {
    words.set(id, `${word}|${RANKS[word]}`);
    fake.oncall.announce('#ops', undefined, 'severity', 'bob', id, words.get(id));
  }
  const list = fake.do_incidents;
  fake.do_incidents = (connection, args, account) => {
    if (args[1] === 'cards') connection.queue.push(...ids.map((id) => `card|${id}|#ops|bob|${fake.time()}|${words.get(id)}|1|`));
    return list(connection, args, account);
  };
  for (const id of ids) raise(id, 'warning');
  ann.settle();
  return { fake, ann, bob, ids, raise, states: () => fake.oncall.stored.map(({ state }) => state) };
}

test('an incident is worse if its severity is or may be higher, or if it has more alerts', () => {
  const isWorse = (/** @type {string} */ pair) => {
    const [before, after] = pair.split('>').map((word) => ({ severity: severityOf(word) }));
    return hasWorsened(before, after);
  };
  for (const pair of ['warning>critical', 'warning>', '>error', 'error>urgent', 'odd>urgent', '>urgent']) assert.ok(isWorse(pair), pair);
  for (const pair of ['>', 'critical>crit', 'critical>warning', 'error>', 'critical>urgent', 'urgent>urgent', 'urgent>'])
    assert.ok(!isWorse(pair), pair);
  assert.deepEqual(
    [3, 2, 1, undefined].map((firing) => hasWorsened({ firing }, { firing: 2 })),
    [false, false, true, false],
  );
});

test('an incident that worsens while a command is typed is left out, and a repeat includes it', async () => {
  const { ann, ids, raise, states } = storm();
  const { notices } = ann;
  const run = (/** @type {string} */ command) => ann.finish(ann.run(command) ?? assert.fail());
  ann.talk.incidents.markSeen(ids);
  raise(ids[1]);
  ann.settle();
  await run('/resolve all');
  assert.deepEqual(states(), ['resolved', 'triggered', 'resolved']);
  assert.deepEqual(notices, [`You resolved 2 incidents. Incident ${ids[1]} has got worse since you saw it, and was left out.`]);
  assert.equal(ann.talk.incidents.get(ids[1])?.state, 'triggered');
  await run(`/ack ${ids[1]}`);
  assert.equal(states()[1], 'acknowledged');
});

for (const wait of ['an outage', 'a reload', 'a lost request', 'a refusal for now']) {
  test(`an answer that has waited through ${wait} reads its incidents again`, async () => {
    const { fake, ann, ids, raise, states } = storm();
    const { do_acknowledge: acknowledge } = fake;
    if (wait === 'a lost request') ann.connection?.close();
    else if (wait === 'a refusal for now') fake.do_acknowledge = () => 'retry|UNKNOWN|no leader';
    else ann.cut();
    const answer = ann.talk.incidents.act('acknowledge', ids, 1, ['8h']);
    fake.do_acknowledge = acknowledge;
    raise(ids[0]);
    if (wait === 'a lost request') ann.cut();
    if (wait === 'a reload') {
      ann.reload();
      await ann.finish(new Promise(setImmediate));
      assert.match(ann.problem, /has got worse/);
    } else assert.deepEqual((await ann.finish(answer)).leftOut, [ids[0]]);
    assert.deepEqual(states(), ['triggered', 'acknowledged', 'acknowledged']);
  });
}

test('an answer that has waited leaves out a group in which one alert has replaced another', async () => {
  const { fake, ann, ids, states } = storm();
  const list = fake.do_incidents;
  ann.talk.incidents.cards.fetch();
  ann.settle();
  ann.cut();
  const answer = ann.talk.incidents.act('acknowledge', ids, 1);
  fake.do_incidents = (connection, args, account) => {
    const last = list(connection, args, account);
    if (args[1] === 'cards') connection.queue.push(`incident_grown|${ids[2]}|${fake.id + 1}`);
    return last;
  };
  assert.deepEqual((await ann.finish(answer)).leftOut, [ids[2]]);
  assert.deepEqual(states(), ['acknowledged', 'acknowledged', 'triggered']);
});

test('an answer whose reply was lost is not given again for fewer incidents', async () => {
  const { ann, bob, ids, raise, states } = storm();
  const answer = ann.talk.incidents.act('acknowledge', ids, 1);
  ann.cut();
  raise(ids[0]);
  bob.write(`escalate|${ids[1]}`);
  assert.equal((await ann.finish(answer)).problem, '');
  assert.equal(states()[1], 'triggered');
});

test('an escalation is sent whatever has worsened, and does not overtake an answer that waits', async () => {
  const { ann, ids, raise, states } = storm();
  const { incidents } = ann.talk;
  ann.cut();
  const actions = [incidents.act('acknowledge', ids[0], 1), incidents.act('escalate', ids[0], 1), incidents.act('escalate', ids[1], 1)];
  raise(ids[1]);
  assert.deepEqual(
    (await ann.finish(Promise.all(actions))).map(({ count }) => count),
    [1, 1, 1],
  );
  assert.equal(states()[0], 'triggered');
});

test('in the list, an incident that worsens is new again, and Acknowledge leaves a snooze alone', () => {
  const { ann, bob, ids, raise } = storm();
  const selection = new IncidentSelection(ann.talk.incidents);
  selection.refresh();
  selection.selected = new Set(selection.selectable);
  raise(ids[0]);
  bob.write(`acknowledge|${ids[1]}|8h`);
  ann.settle();
  selection.update();
  assert.deepEqual([[...selection.arrived], selection.selectable], [[ids[0]], ids.slice(1)]);
  assert.deepEqual([selection.chosenFor('resolve'), selection.chosenFor('acknowledge')], [ids.slice(1), [ids[2]]]);
});

test('a double click sends one test page, and a later click another', async (context) => {
  const { fake, ann } = storm();
  const { incidents } = ann.talk;
  await ann.finish(Promise.all([incidents.sendTestPage('#ops'), incidents.sendTestPage('#ops')]));
  await ann.finish(incidents.sendTestPage('#ops'));
  assert.equal(fake.oncall.stored.length, 4);
  const later = Date.now() + 5000;
  context.mock.method(Date, 'now', () => later);
  await ann.finish(incidents.sendTestPage('#ops'));
  assert.equal(fake.oncall.stored.length, 5);
});
