// @ts-check
// The outbox: tabs that share it, its order, refusals, restores, limits, and the texts that release 0.9.0 has stored.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { endSnooze } from '../../../crates/web/assets/features/oncall/incident-actions.js';
import { countDown } from '../../../crates/web/assets/connection/durations.js';
import { LIMITS } from '../../../crates/web/assets/store/action-limits.js';
import { loadActions } from '../../../crates/web/assets/store/action-storage.js';
import { Fake } from '../support/fake.mjs';
import { Page, joined, numbers } from '../support/pages.mjs';

/** @import { NewAction } from '../../../crates/web/assets/store/action-types.js' */

/** Ann is in `#ops`, where she has written these texts. @param {string[]} texts */
function start(...texts) {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  for (const text of texts) ann.talk.messages.say(text, ann.now);
  ann.settle();
  return { fake, ann, ids: fake.said.map(({ id }) => id), said: () => fake.said.map(({ text }) => text) };
}

/** Another tab of the same browser. @param {Page} page */
function openTab({ fake, name, keep }) {
  const tab = Object.assign(new Page(fake, name), { keep, keys: 10_000 });
  reload(tab);
  return tab;
}

/** @param {Page} page */
function reload(page) {
  page.reload().login.readStored();
  page.talk.show('#ops');
  page.talk.client.tick(page.now);
}

/** From now on, the replicas greet with these ids of their cluster, and then with the last. @param {Fake} fake @param {string[]} ids */
function greetWith(fake, ...ids) {
  const connect = fake.connect.bind(fake);
  fake.connect = (...all) => Object.assign(connect(...all), { queue: [`hello|1|1|fake|${ids.length > 1 ? ids.shift() : ids[0]}`] });
}

test('at random: two tabs that share the outbox send each message once and in order, and lose no edit', () => {
  for (let seed = 0; seed < Number(process.env.PAGE_SEEDS ?? 30); seed++) {
    const random = numbers(seed * 7919);
    const { fake, ann, ids, said } = start('first');
    const tabs = [ann, openTab(ann)];
    const typed = ['first'];
    /** @type {string[][]} */
    const [edits, applied] = [[], []];
    const edit = fake.do_edit;
    fake.do_edit = (connection, args, account) => (
      args[0] === `${ids[0]}` && applied.push(args[1]),
      edit.call(fake, connection, args, account)
    );
    for (let step = 0; step < 150; step++) {
      const tab = tabs[Math.floor(random() * 2)];
      const dice = random();
      if (dice < 0.2) tab.talk.outbox.sync();
      if (dice < 0.1) tab.talk.messages.say(`${typed[typed.push(`line ${step}`) - 1]}`, tab.now);
      else if (dice < 0.15) tab.talk.messages.edit(ids[0], edits[edits.push(`edit ${step}`) - 1]);
      else if (dice < 0.25) tab.cut();
      else if (dice < 0.28) reload(tab);
      else if (dice < 0.3) fake.hasQuorum = !fake.hasQuorum;
      else if (dice < 0.5) {
        if (!tab.connection) tab.dial();
        tab.talk.client.tick((tab.now += 1500));
      } else for (let lines = 0; lines < 5; lines++) tab.hear();
    }
    fake.hasQuorum = true;
    for (const tab of [...tabs, ...tabs]) {
      tab.talk.outbox.sync();
      tab.settle();
    }
    typed[0] = applied.at(-1) ?? typed[0];
    assert.deepEqual([said(), ...tabs.map((tab) => tab.texts())], [typed, typed, typed], `seed ${seed}`);
    // A tab that has not heard of the other one's edit starts from an outdated text.
    const refused = loadActions(ann.keep).map(({ text, isFinal }) => isFinal && text);
    assert.deepEqual(
      [[...applied, ...refused].sort(), applied],
      [edits.toSorted(), edits.filter((text) => applied.includes(text))],
      `seed ${seed}`,
    );
  }
});

test('a tab leaves an action to the tab that has made it, and takes over when that one is gone', () => {
  const { ann, said } = start();
  const other = openTab(ann);
  other.settle();
  ann.cut();
  ann.talk.messages.say('hello', ann.now);
  other.talk.outbox.sync();
  assert.deepEqual([other.texts(), said()], [['hello'], []]);
  other.settle();
  assert.deepEqual(said(), ['hello']);
});

test('a tab that has slept does not send what another has taken back', () => {
  const { fake, ann, said } = start();
  const other = openTab(ann);
  other.settle();
  ann.cut();
  ann.talk.messages.say('oops', ann.now);
  other.talk.outbox.sync();
  assert.ok(ann.talk.messages.takeBack(loadActions(ann.keep)[0].key));
  other.settle();
  assert.deepEqual([said(), other.texts(), fake.said], [[], [], []]);
});

test('the caller of a page gets its incident, also if another tab has sent it', async () => {
  const { fake, ann } = start();
  ann.cut();
  const result = ann.talk.incidents.trigger('#ops', '', 'help');
  openTab(ann).settle();
  ann.talk.outbox.sync();
  assert.deepEqual([await ann.finish(result), fake.oncall.stored.length], [{ problem: '', id: fake.said[0].id }, 1]);
});

test('a chat that is held up holds up neither another chat, nor a page, nor an answer', async () => {
  const { fake, ann, said } = start();
  joined(fake, 'bob');
  const send = fake.do_send;
  fake.do_send = (connection, args, account) => (args[0] === '#ops' ? 'retry|SLOW_DOWN|later' : send.call(fake, connection, args, account));
  ann.talk.messages.say('stuck', ann.now);
  ann.talk.show('bob');
  ann.talk.messages.say('direct', ann.now);
  const { id } = await ann.finish(ann.talk.incidents.trigger('#ops', '', 'help'));
  assert.equal((await ann.finish(ann.talk.incidents.act('acknowledge', id, 1))).count, 1);
  assert.deepEqual(said(), ['direct', 'help']);
});

test('after an outage a page goes first, and it is accepted when the outbox is full', () => {
  const { ann, said } = start();
  ann.cut();
  assert.ok(ann.talk.outbox.add(...Array.from({ length: 1000 }, () => ({ kind: 'message', chat: '#ops', text: 'more' }))));
  assert.ok(!ann.talk.messages.say('too much', ann.now));
  assert.match(ann.problem, /^Too much is waiting/);
  ann.talk.incidents.trigger('#ops', '', 'help');
  ann.dial();
  while (!said().length) ann.hear();
  assert.equal(said()[0], 'help');
});

test('a refusal stays if its caller cannot show it in time, and holds nothing up', async () => {
  const { fake, ann, said } = start();
  fake.do_trigger = () => 'err|FORBIDDEN|no';
  assert.match((await ann.finish(ann.talk.incidents.trigger('#ops', '', 'at once'))).problem, /refused/);
  ann.cut();
  ann.talk.outbox.add({ kind: 'message', chat: '#ops', text: 'no\nline' });
  ann.talk.messages.say('next', ann.now);
  await ann.finish(ann.talk.incidents.trigger('#ops', '', 'late'));
  reload(ann);
  assert.deepEqual([ann.talk.outbox.refused.map(({ text }) => text), said()], [['no\nline', 'late'], ['next']]);
});

test('a small action passes a bulky one only if that is merely slow', () => {
  for (const trouble of ['none', 'a setback', 'an outage']) {
    const { ann, said } = start();
    const { outbox, messages } = ann.talk;
    outbox.define({
      bulky: { limit: LIMITS.day, describe: () => '', isBulky: true, send: (_, { onSetback }) => trouble === 'a setback' && onSetback() },
    });
    outbox.add({ kind: 'bulky', chat: '#ops' });
    messages.say('small', ann.now);
    assert.deepEqual(said(), []);
    if (trouble === 'an outage') ann.cut();
    ann.settle();
    assert.deepEqual(said(), trouble === 'none' ? ['small'] : [], trouble);
  }
});

test('a tab leaves a bulky action alone for as long as another one is sending it', () => {
  const { ann } = start();
  const other = openTab(ann);
  other.settle();
  /** @type {Page[]} */
  const senders = [];
  for (const tab of [ann, other])
    tab.talk.outbox.define({ bulky: { limit: LIMITS.day, describe: () => '', isBulky: true, send: () => senders.push(tab) } });
  ann.talk.outbox.add({ kind: 'bulky', chat: '#ops' });
  for (let second = 0; second < 10; second++) {
    other.talk.outbox.sync();
    for (const tab of [ann, other]) tab.talk.client.tick((tab.now += 1000));
  }
  assert.equal(senders.length, 1);
  other.settle();
  assert.equal(senders[1], other);
});

test('an action that the browser cannot store is sent all the same', () => {
  const { ann, said } = start();
  ann.cut();
  Object.preventExtensions(ann.keep.storage);
  ann.talk.messages.say('hello', ann.now);
  assert.ok(ann.talk.outbox.hasUnstored);
  ann.settle();
  assert.deepEqual([said(), ann.talk.outbox.hasUnstored], [['hello'], false]);
});

test('another account neither sees nor sends the actions, and a tab of the first one keeps them', () => {
  const { fake, ann } = start();
  joined(fake, 'bob');
  ann.cut();
  ann.talk.messages.say('mine', ann.now);
  const bob = openTab(ann);
  bob.talk.login.sign('login', 'bob', 'secret');
  bob.settle();
  assert.deepEqual([bob.talk.outbox.actions, loadActions(ann.keep), fake.said], [[], [], []]);
  ann.talk.outbox.sync();
  ann.settle();
  assert.equal(`${fake.said.map(({ from, text }) => `${from}: ${text}`)}`, 'ann: mine');
});

for (const ids of [['restored'], ['-', 'restored']]) {
  test(`at a cluster that greets with ${ids.join(' and then ')}, only what names no message is sent`, () => {
    const { fake, ann, ids: targets, said } = start('one');
    const [id] = targets;
    ann.cut();
    const { messages, pins, incidents } = ann.talk;
    messages.say('reply', ann.now, id);
    messages.edit(id, 'edited');
    messages.react(id, '👀');
    pins.setPinned('#ops', id, true);
    incidents.act('resolve', id, 1);
    endSnooze(ann.talk, [id]);
    messages.erase(id);
    messages.say('plain', ann.now);
    const log = ann.talk.logs.get('#ops');
    greetWith(fake, ...ids);
    ann.settle();
    for (const { key } of ann.talk.outbox.refused) ann.talk.outbox.retry(key);
    ann.settle();
    assert.deepEqual([said(), ann.talk.outbox.refused.length], [['one', 'plain'], 7]);
    assert.notEqual(ann.talk.logs.get('#ops'), log, 'the old ids are forgotten');
    ann.talk.show('#ops');
    ann.talk.messages.edit(id, 'new');
    ann.settle();
    assert.equal(said()[0], 'new');
  });
}

test('the texts that 0.9.0 has stored are kept, and are sent once after a confirmation', () => {
  const { fake, ann, ids, said } = start('typo', 'other');
  const device = fake.connect();
  for (const request of ['login|ann|secret', '@a|send|#ops|arrived', 'trigger|#ops|||disk']) device.write(request);
  const incident = fake.said.at(-1)?.id;
  const toLine = (/** @type {string} */ key, /** @type {string} */ text) => ({ key, chat: '#ops', text, after: 0, time: 1 });
  const page = { fields: ['trigger', '#ops', '', '', 'help'], key: 'p' };
  ann.keep.set('cluster');
  ann.keep.set('left', {
    of: 'ann',
    lines: [toLine('a', 'arrived'), toLine('b', 'both')],
    drafts: { 'draft #ops': 'half' },
    actions: [page],
  });
  ann.tab.set('lines', [
    toLine('b', 'both'),
    { ...toLine('c', 'reply'), original: ids[0] },
    { ...toLine('d', 'refused'), thread: 9, error: 'No.' },
  ]);
  ann.tab.set('acts', [
    { fields: ['edit', ids[0], 'fixed'], key: 'e' },
    { fields: ['react', ids[1], '👀'], key: 'r' },
  ]);
  ann.tab.set('incidentActions', [page, { fields: ['acknowledge', `${incident}`], key: 'k', time: 1 }]);
  for (let load = 0; load < 2; load++) ann.reload().login.readStored();
  ann.settle();
  const overdue = ann.talk.outbox.refused.filter(({ isOverdue }) => isOverdue);
  assert.equal(`${overdue.map(({ text }) => text)}`, 'both,reply,fixed,help');
  for (const { key } of overdue) {
    ann.talk.outbox.retry(key);
    ann.settle();
  }
  assert.deepEqual(said(), ['fixed', 'other', 'arrived', 'disk', 'both', 'reply', 'help']);
  assert.deepEqual([fake.said.at(-2)?.original, fake.oncall.stored[0].state], [ids[0], 'triggered']);
  assert.deepEqual(
    loadActions(ann.keep).map(({ text, target, error }) => [text, target, error]),
    [['refused', 9, 'No.']],
  );
  assert.equal(ann.tab.get('draft #ops'), 'half');
});

test('a row without a limit is not accepted', () => {
  const row = /** @type {any} */ ({ describe: () => '', toRequest: () => ['ping'] });
  assert.throws(() => start().ann.talk.outbox.define({ row }), /no limit/);
});

test('each kind of action is held after its limit, also if the clock was set back', (context) => {
  const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
  /** @type {[number, Omit<NewAction, 'chat'>[]][]} */
  const cases = [
    [minute, ['deleteRoom', 'private', 'removeMember', 'leave'].map((kind) => ({ kind }))],
    [15 * minute, [{ kind: 'page' }, { kind: 'answer', fields: ['escalate', 1] }]],
    [hour, ['archive', 'block', 'defaultLevel', 'topicBy'].map((kind) => ({ kind }))],
    [hour, ['acknowledge', 'resolve'].map((op) => ({ kind: 'answer', fields: [op, 1] }))],
    [day, ['message', 'edit', 'reaction', 'pin', 'topic', 'remind', 'later', 'absence', 'profile'].map((kind) => ({ kind }))],
    [day, ['unread', 'level', 'star', 'follow', 'endSnooze'].map((kind) => ({ kind, target: 1 }))],
    [day, [{ kind: 'answer', fields: ['acknowledge', 1, '2d'] }]],
    [7 * day, ['delete', 'private', 'block'].map((kind) => ({ kind, isOn: true }))],
  ];
  const typedAt = 100 * day;
  context.mock.timers.enable({ apis: ['Date'] });
  for (const [limit, actions] of cases) {
    for (const direction of [1, -1]) {
      context.mock.timers.setTime(typedAt);
      const { ann } = start();
      ann.cut();
      ann.talk.outbox.add(...actions.map((action) => ({ ...action, chat: '#ops' })));
      for (const late of [0, 1]) {
        context.mock.timers.setTime(typedAt + direction * (limit + late));
        ann.talk.client.tick((ann.now += 1000));
        assert.equal(ann.talk.outbox.refused.length, late * actions.length, JSON.stringify(actions));
      }
    }
  }
});

test('an overdue action that the person has not asked for is dropped, and one from before a restore cannot be confirmed', (context) => {
  context.mock.timers.enable({ apis: ['Date'], now: 1 });
  const { fake, ann, ids } = start('one');
  ann.cut();
  ann.talk.outbox.add({ kind: 'unread', chat: '#ops' });
  ann.talk.messages.edit(ids[0], 'edited');
  context.mock.timers.tick(LIMITS.week.within);
  ann.talk.client.tick(ann.now);
  greetWith(fake, 'restored');
  ann.settle();
  assert.match(`${ann.talk.outbox.actions.map(({ text, error }) => `${text}: ${error}`)}`, /^edited: The server was restored[^,]*,[^,]*$/);
});

test('a tab that has slept does not hold what another has confirmed meanwhile', (context) => {
  context.mock.timers.enable({ apis: ['Date'], now: 1 });
  const { ann, said } = start();
  ann.cut();
  ann.talk.messages.say('hello', ann.now);
  context.mock.timers.tick(LIMITS.week.within);
  const other = openTab(ann);
  other.talk.outbox.retry(other.talk.outbox.refused[0].key);
  ann.talk.outbox.pump();
  ann.settle();
  assert.deepEqual(said(), ['hello']);
});

test('a duration loses the time that it has waited', () => {
  /** @type {[string, number, string | undefined][]} */
  const cases = [
    ['2h', 2, '2h'],
    ['2h', 600, '110m'],
    ['10m', 30, '570s'],
    ['10m', 590, '60s'],
    ['30s', 10, '30s'],
    ['10m', 600, undefined],
    ['2027-01-04T09:00', 600, '2027-01-04T09:00'],
  ];
  for (const [typed, seconds, left] of cases) assert.equal(countDown(typed, seconds * 1000, 60), left, `${typed} after ${seconds} s`);
});

test('the stored copy of a chat never cuts a message', () => {
  const texts = Array.from({ length: 8 }, (_, at) => `${at}`.repeat(7000));
  const { ann } = start(...texts);
  reload(ann);
  assert.deepEqual(ann.texts(), texts);
});
