// @ts-check
// What the page knows about messages: replies, mentions, edits, reactions, and which of them alert a person.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Fake } from '../support/fake.mjs';
import { Page, joined, numbers } from '../support/pages.mjs';

/** @import { Line } from '../../../crates/web/assets/connection/wire.js' */

/** Two people in a room, and what both see. */
function pair() {
  const fake = new Fake();
  const [ann, bob] = [joined(fake, 'ann'), joined(fake, 'bob')];
  const settle = () => [ann, bob, ann].forEach((page) => page.settle());
  const says = (/** @type {Page} */ page, /** @type {string} */ text, /** @type {number} */ original = 0) => {
    page.talk.messages.say(text, page.now, original || undefined);
    settle();
    return fake.said.at(-1)?.id ?? 0;
  };
  return { fake, ann, bob, settle, says };
}

/** The row of a message. @param {Page} page @param {number} id */
const row = (page, id) => page.shown().find((item) => item.id === id) ?? assert.fail('it is not shown');
const reactions = (/** @type {Page} */ page, /** @type {number} */ id) =>
  row(page, id)
    .reactions?.map(({ kind, names, others }) => `${kind} ${names.join()} ${others}`)
    .join('; ');

test('reactions are counted once, live and in a history, and taken back', () => {
  const { fake, ann, bob, settle, says } = pair();
  fake.hasVersions = false;
  const id = says(ann, 'the deploy is done');
  bob.talk.messages.react(id, '👀');
  assert.equal(reactions(bob, id), '👀 bob 0', 'at once');
  settle();
  ann.talk.messages.react(id, '👀');
  settle();
  assert.deepEqual([reactions(ann, id), reactions(bob, id)], ['👀 bob,ann 0', '👀 bob,ann 0']);
  ann.reload();
  ann.settle();
  ann.talk.show('#ops');
  ann.settle();
  assert.equal(reactions(ann, id), '👀 ann,bob 0');
  // Taken back while the other page is away.
  ann.cut();
  bob.talk.messages.react(id, '👀');
  settle();
  assert.equal(reactions(ann, id), '👀 ann 0');
  ann.talk.messages.react(id, '👀');
  settle();
  assert.deepEqual([reactions(ann, id), reactions(bob, id), fake.said[0].reactions?.size], ['', '', 0]);
});

test('of many reactions, the names of some and the number of others are known', () => {
  const { fake, ann, says } = pair();
  fake.hasVersions = false;
  const id = says(ann, 'lunch?');
  for (let at = 0; at < 14; at++) {
    const guest = fake.connect();
    for (const line of [`create|p${at}|x`, 'join|#ops', `react|${id}|👍`]) guest.write(line);
  }
  ann.reload();
  ann.settle();
  ann.talk.show('#ops');
  ann.settle();
  assert.match(reactions(ann, id) ?? '', /^👍 p0,.*,p9 4$/);
  ann.talk.messages.react(id, '👍');
  ann.settle();
  assert.match(reactions(ann, id) ?? '', /,ann 4$/);
});

test('a reaction that is refused disappears, with a sentence', () => {
  const { fake, ann, says } = pair();
  const id = says(ann, 'one');
  fake.said = [];
  fake.hasVersions = false;
  ann.talk.messages.react(id, '✅');
  ann.settle();
  assert.equal(reactions(ann, id), undefined);
  assert.match(`${ann.talk.outbox.refused[0].error}`, /^This message does not exist any more/);
});

test('an edit replaces the text everywhere, and waits while there is no majority', () => {
  const { fake, ann, bob, settle, says } = pair();
  const id = says(ann, 'the deploi');
  assert.ok(ann.talk.messages.edit(id, 'the deploy'));
  assert.deepEqual([row(ann, id).text, row(ann, id).state], ['the deploy', 'sending']);
  settle();
  for (const page of [ann, bob])
    assert.deepEqual([row(page, id).text, row(page, id).isEdited, row(page, id).state], ['the deploy', true, undefined]);
  fake.hasQuorum = false;
  ann.talk.messages.edit(id, 'the | deploy');
  ann.talk.client.tick((ann.now += 100));
  while (ann.hear());
  assert.equal(row(ann, id).state, 'sending');
  fake.hasQuorum = true;
  settle();
  assert.deepEqual([row(ann, id).text, row(bob, id).text], ['the | deploy', 'the | deploy']);
  for (const text of ['/login ann secret', 'x'.repeat(9000)]) assert.ok(!ann.talk.messages.edit(id, text));
  assert.match(ann.problem, /^Not saved/);
});

test('a reply names its original, which may be old, or gone', () => {
  const { ann, bob, settle, says } = pair();
  ann.talk.show('bob');
  bob.talk.show('ann');
  settle();
  const first = says(ann, 'who has the key?');
  for (let at = 0; at < 210; at++) bob.talk.messages.say(`line ${at}`, bob.now);
  settle();
  const id = says(bob, 'I have it', first);
  assert.equal(row(ann, id).quoted?.text, 'who has the key?');
  assert.equal(row(bob, id).quoted?.text, 'who has the key?');
  ann.talk.marks.see();
  ann.settle();
  ann.reload();
  ann.settle();
  ann.talk.show('bob');
  ann.settle();
  assert.ok(!ann.texts().includes('who has the key?'), 'it is older than the lines that are there');
  assert.equal(row(ann, id).quoted?.text, 'who has the key?');
  ann.talk.messages.erase(first, 'unsend');
  settle();
  assert.equal(row(bob, id).quoted, null);
  bob.talk.messages.say('too late', bob.now, first);
  settle();
  assert.match(bob.shown().at(-1)?.error ?? '', /does not exist any more/);
  bob.talk.outbox.retry(bob.shown().at(-1)?.key ?? '');
  settle();
  assert.deepEqual([ann.texts().includes('too late'), bob.shown().at(-1)?.state], [false, 'failed'], 'it stays a reply');
});

test('a mention is told once, also by @all, a reply, or while no page was connected', () => {
  const { ann, bob, settle, says } = pair();
  const own = says(ann, 'my question');
  ann.talk.show('');
  ann.settle();
  says(bob, 'nothing for ann');
  says(bob, 'lunch, @all');
  says(bob, 'the answer', own);
  assert.deepEqual(ann.told, ['lunch, @all', 'the answer']);
  ann.cut();
  bob.talk.messages.say('wake up, @all', bob.now);
  bob.settle();
  settle();
  assert.deepEqual(ann.told, ['lunch, @all', 'the answer', 'wake up, @all']);
  assert.ok(ann.talk.alerts.counts(true).get('#ops'));
});

test('which messages alert a person is the same on all devices, and what one browser had muted is sent once', () => {
  const { fake, ann, settle, says, bob } = pair();
  ann.keep.set('muted', ['#ops', '#gone']);
  ann.reload();
  settle();
  assert.deepEqual([fake.accounts.get('ann')?.levels.get('#ops'), ann.keep.get('muted')], ['nothing', undefined]);
  const phone = Object.assign(new Page(fake, 'ann'), { keys: 1000 });
  phone.talk.login.sign('login', 'ann', 'secret');
  phone.settle();
  assert.deepEqual(
    [phone.talk.alerts.level('#ops'), phone.talk.alerts.level('bob'), phone.talk.alerts.level('#other')],
    ['nothing', 'all', 'mentioned'],
  );
  says(bob, 'hello, @ann');
  assert.ok(ann.talk.alerts.counts(true).get('#ops'), 'a muted chat shows the mention');
  assert.deepEqual([ann.told, ann.talk.chats.unread()], [[], 0]);
  phone.talk.alerts.setLevel('#ops', 'all');
  phone.settle();
  settle();
  assert.equal(ann.talk.alerts.level('#ops'), 'all');
  says(bob, 'for everybody');
  assert.deepEqual(ann.told, ['for everybody']);
});

test('a chat that is marked as unread stays so until it is opened again', () => {
  const { ann, says, bob, settle } = pair();
  const [, id] = [says(bob, 'one'), says(bob, 'two'), says(ann, 'three')];
  const news = () => ann.shown().flatMap(({ isNew }, at, items) => (isNew ? items[at + 1].text : []));
  ann.talk.marks.see();
  settle();
  ann.talk.marks.markUnread(id);
  assert.deepEqual([news(), Object.fromEntries(ann.talk.unreadMarks.all)], [['two'], { '#ops': id }]);
  ann.talk.show('');
  ann.reload();
  settle();
  assert.deepEqual(Object.fromEntries(ann.talk.unreadMarks.all), { '#ops': id });
  ann.talk.show('#ops');
  settle();
  assert.deepEqual([news(), Object.fromEntries(ann.talk.unreadMarks.all)], [['two'], {}]);
  ann.talk.show('');
  ann.talk.show('#ops');
  settle();
  assert.deepEqual(news(), []);
});

test('without a majority the newest lines can be read, also after a reload, and what is written is sent later', () => {
  const { fake, ann, bob, settle, says } = pair();
  for (const text of ['one', 'two', 'an error']) says(bob, text);
  fake.hasQuorum = false;
  ann.reload();
  ann.settle();
  assert.ok(ann.talk.chats.all.has('#ops'));
  ann.talk.show('#ops');
  ann.settle();
  assert.deepEqual(ann.texts(), ['one', 'two', 'an error']);
  assert.match(ann.talk.session.state, /^Too many servers are down/);
  assert.ok(ann.talk.messages.say('two', ann.now));
  assert.deepEqual(ann.texts(), ['one', 'two', 'an error', 'two']);
  // Erased while it could not be seen.
  fake.said.splice(2, 1);
  fake.hasQuorum = true;
  settle();
  assert.deepEqual([ann.texts(), ann.talk.session.state], [['one', 'two', 'two'], 'connected']);
  assert.match(JSON.stringify(ann.keep) + ann.database.text, /two/);
  ann.talk.login.signOut();
  ann.settle();
  assert.deepEqual(ann.keep.storage, {});
});

test('at random: two people react and edit while connections break, and see the same in the end', () => {
  for (let seed = 0; seed < Number(process.env.PAGE_SEEDS ?? 20); seed++) {
    const random = numbers(seed);
    const { fake, ann, bob, settle, says } = pair();
    const ids = [says(ann, 'one'), says(bob, 'two')];
    fake.isLate = true;
    for (let step = 0; step < 100; step++) {
      const page = random() < 0.5 ? ann : bob;
      const at = Math.floor(random() * 2);
      const dice = random();
      if (dice < 0.2) page.talk.messages.react(ids[at], random() < 0.5 ? '👀' : '👍');
      else if (dice < 0.25) page.talk.messages.edit(ids[page === ann ? 0 : 1], `text ${step}`);
      else if (dice < 0.3) page.cut();
      else if (dice < 0.4) {
        page.now += 700;
        if (!page.connection) page.dial();
        page.talk.client.tick(page.now);
      } else page.hear();
    }
    settle();
    settle();
    for (const id of ids) {
      const line = fake.said.find((one) => one.id === id) ?? assert.fail('it is gone');
      const there = [...(line.reactions ?? [])].map(([kind, names]) => `${kind} ${[...names].sort()}`).sort();
      for (const page of [ann, bob]) {
        const seen =
          row(page, id)
            .reactions?.map(({ kind, names, others }) => `${kind} ${[...names].sort()}${others || ''}`)
            .sort() ?? [];
        assert.deepEqual([seen, row(page, id).text], [there, line.text], `seed ${seed}, ${page.name}`);
      }
    }
  }
});

test('who calls people that are not in the room is told so', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  for (const name of ['bob', 'cyd']) joined(fake, name, name === 'bob' ? '#ops' : '#dev');
  ann.talk.presence.look();
  ann.settle();
  /** @type {[string, string][]} */
  const cases = [
    ['@bob @all root@cyd look', ''],
    ['@Cyd, @bob: look', '\u2068cyd\u2069 is not in \u2068#ops\u2069'],
  ];
  for (const [text, told] of cases) {
    ann.problem = '';
    ann.talk.messages.say(text, ann.now);
    ann.settle();
    assert.ok(told ? ann.problem.startsWith(told) : !ann.problem, `${text}: ${ann.problem}`);
  }
});

test('a stored line that was erased unnoticed came back without a majority, and stayed', () => {
  const { fake, ann, bob, says } = pair();
  const id = says(bob, 'hunter2');
  ann.reload();
  bob.talk.messages.erase(id);
  ann.dial();
  while (ann.hear());
  fake.hasQuorum = false;
  ann.talk.show('#ops');
  while (ann.hear());
  ann.talk.client.tick(ann.now);
  assert.deepEqual(ann.texts(), ['hunter2'], 'no replica could tell');
  fake.hasQuorum = true;
  ann.settle();
  assert.deepEqual(ann.texts(), []);
  assert.doesNotMatch(JSON.stringify(ann.keep) + ann.database.text, /hunter2/);
});

test('what is erased or corrected leaves the storage, also if its chat is not open and the event is missed', () => {
  for (const isMissed of [false, true]) {
    const { ann, bob, says, settle } = pair();
    const ids = [says(bob, 'hunter2'), says(bob, 'it is hunter3')];
    ann.reload();
    ann.settle();
    assert.match(JSON.stringify(ann.keep) + ann.database.text, /hunter2.*hunter3/);
    if (isMissed) ann.cut();
    bob.talk.messages.erase(ids[0]);
    bob.talk.messages.edit(ids[1], 'it is secret');
    settle();
    assert.deepEqual(
      ann.database.get('chat #ops').lines.map((/** @type {Line} */ { text }) => text),
      ['it is secret'],
    );
  }
});

test('the quote of an old line follows its correction and its end', () => {
  const { ann, bob, says, settle } = pair();
  ann.talk.show('bob');
  bob.talk.show('ann');
  settle();
  const first = says(bob, 'hunter2');
  for (let at = 0; at < 210; at++) bob.talk.messages.say(`line ${at}`, bob.now);
  const id = says(bob, 'sorry', first);
  ann.talk.marks.see();
  settle();
  ann.reload();
  ann.settle();
  ann.talk.show('bob');
  settle();
  assert.ok(!ann.texts().includes('hunter2'));
  const quote = () => (settle(), row(ann, id).quoted);
  assert.equal(quote()?.text, 'hunter2');
  bob.talk.messages.edit(first, 'secret');
  assert.equal(quote()?.text, 'secret');
  bob.talk.messages.erase(first, 'unsend');
  assert.equal(quote(), null);
});

test('a request that needs an upgrade is refused like any other, and is not repeated', () => {
  const fake = new Fake();
  const [ann] = [joined(fake, 'ann'), joined(fake, 'bob')];
  ann.talk.show('bob');
  ann.talk.messages.say('hunter2', ann.now);
  ann.settle();
  fake.do_unsend = () => 'retry|UPGRADING|missing: 3';
  ann.talk.messages.erase(fake.said[0].id, 'unsend');
  ann.settle();
  assert.equal(ann.talk.outbox.refused[0].error, 'This is not available until all servers are upgraded.');
  assert.deepEqual([ann.texts(), ann.talk.session.postponed], [['hunter2'], []]);
});

test('the default of a room was unknown if its first message overtook the list of chats', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const bob = joined(fake, 'bob', '#pager');
  Object.assign(fake.rooms.get('#pager') ?? {}, { level: 'all' });
  const phone = fake.connect();
  for (const text of ['login|ann|secret', 'join|#pager']) phone.write(text);
  bob.talk.messages.say('db1 is down', bob.now);
  ann.settle();
  bob.settle();
  bob.talk.messages.say('db2 is down', bob.now);
  ann.settle();
  assert.equal(ann.told.at(-1), 'db2 is down');
});

test('the writer is told when an edit adds a mention, and only then', () => {
  const { fake, ann, settle, says } = pair();
  fake.connect().write('create|田中|secret');
  const id = says(ann, 'db1 is down');
  const told = ['db1 is down @nobody `@bob` @ann', '@bob db1', '@bob, db1', '@bob @田中さん', '@田中 @all'].map((text) => {
    ann.problem = '';
    ann.talk.messages.edit(id, text);
    settle();
    return ann.problem.replace(/[\u2068\u2069]/g, '');
  });
  const warning = (/** @type {string} */ name) => `Saved, but an edit notifies no one. To notify ${name}, send a new message.`;
  assert.deepEqual(told, ['', warning('@bob'), '', warning('@田中'), warning('@all')]);
});

test('a mention of a longer name alerts only its account, and the writer learns that it is not in the room', () => {
  const { fake, ann, says } = pair();
  const tanaka = joined(fake, '田中');
  fake.connect().write('create|田中太郎|secret');
  tanaka.talk.show('');
  says(ann, '@田中さん');
  assert.equal(ann.problem, '');
  says(ann, '@田中太郎さん');
  tanaka.settle();
  assert.deepEqual(tanaka.told, ['@田中さん']);
  assert.match(ann.problem, /^.田中太郎. is not in/);
});
