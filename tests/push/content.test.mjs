// @ts-check
// Which messages are pushed, and what a push says.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { Stage, assertWaited } from './stage.mjs';

describe('what is pushed', { concurrency: true }, () => {
  const stage = new Stage();
  before(() => stage.start({ services: { named: { name: 'localhost' } } }));
  after(() => stage.stop());

  it('a direct message is pushed once after 2 s, although the account is online', async () => {
    const { alice, bob, phone } = await stage.pair();
    const sent = await alice.send(bob.name, 'lunch?');
    const { note, urgency, at } = await phone.next();
    assert.deepEqual(note, { chat: alice.name, id: sent.id, from: alice.name, text: 'lunch?', count: 1, badge: 1, chats: [alice.name] });
    assert.equal(urgency, 'high');
    assertWaited(sent.before, at, 2);
    await stage.settle(6);
    phone.got(sent);
  });

  it('a reminder is pushed like a direct message', async () => {
    const { bob, phone } = await stage.pair();
    const { id } = await bob.send(bob.name, 'call the bank');
    await bob.ok(`later|${id}|1s`);
    const { note, urgency } = await phone.next();
    assert.deepEqual([note.chat, note.from, note.text, urgency], ['@pager', '@pager', `Reminder: /#@${bob.name}/${id}`, 'high']);
  });

  it('a message that was delivered but not read is pushed to an account that is offline', async () => {
    const { alice, bob, phone } = await stage.pair();
    const sent = await alice.send(bob.name, 'delivered');
    await bob.ok('deliver');
    await bob.ok('quit');
    await phone.about(sent);
  });

  it('a mention is pushed, and the other messages of its room are not', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    const text = `@${bob.name} disk 3 is full`;
    await alice.send(room, 'before');
    const sent = await alice.send(room, text);
    await alice.send(room, 'after');
    const { note, urgency } = await phone.next();
    assert.deepEqual(note, { chat: room, id: sent.id, from: alice.name, text, count: 1, badge: 1, chats: [room] });
    assert.equal(urgency, 'high');
    await alice.send(room, 'later');
    await stage.settle();
    phone.got(sent);
  });

  it('@all and a reply are mentions', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    const question = await bob.send(room, 'is it done?');
    const reply = await phone.about(await alice.post(`reply|${question.id}|yes`));
    const all = await phone.about(await alice.send(room, '@all it is done'));
    assert.deepEqual([reply.urgency, all.urgency, all.note.count], ['high', 'high', 2]);
  });

  it('the level all pushes each message, always with a high urgency', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    await bob.ok(`notify|${room}|all`);
    const plain = await phone.about(await alice.send(room, 'plain'));
    assert.deepEqual([plain.urgency, plain.note.chat, plain.note.count], ['high', room, 1]);
    const mention = await phone.about(await alice.send(room, `@${bob.name} look`));
    assert.deepEqual([mention.urgency, mention.note.count, mention.note.badge], ['high', 2, 2]);
  });

  it("the level of a room counts for members who have chosen none, and not for the sender's own message", async () => {
    const { alice, bob, phone } = await stage.pair();
    const own = await stage.subscribe(alice);
    const room = await stage.room(alice, bob);
    await alice.ok(`set|${room}|notify|all`);
    await phone.about(await alice.send(room, 'plain'));
    await alice.send(alice.name, 'a note to myself');
    await stage.settle();
    own.got();
  });

  it('the level nothing pushes no mention and no direct message, and keeps them out of the badge', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    for (const chat of [room, alice.name]) await bob.ok(`notify|${chat}|nothing`);
    await alice.send(room, `@${bob.name} muted`);
    await alice.send(bob.name, 'muted');
    const carol = await stage.account();
    const sent = await carol.send(bob.name, 'not muted');
    const { note } = await phone.about(sent);
    assert.deepEqual([note.badge, note.chats], [1, [carol.name]]);
    await stage.settle();
    phone.got(sent);
  });

  it('a mention wins over a routine line after it', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    await bob.ok(`notify|${room}|all`);
    const [mention, routine] = await Promise.all([alice.send(room, `@${bob.name} the database is down`), alice.send(room, 'routine')]);
    const { note } = await phone.next();
    assert.deepEqual([note.id, note.text], [mention.id, `@${bob.name} the database is down`]);
    // A slow machine may store the second message too late for the first push.
    if (routine.time - mention.time < 500) assert.equal(note.count, 2);
  });

  it('a blocked account neither rings nor counts', async () => {
    const { alice, bob, phone } = await stage.pair();
    const carol = await stage.account();
    const room = await stage.room(alice, bob, carol);
    await bob.ok(`notify|${room}|all`);
    await bob.ok(`block|${alice.name}`);
    for (const text of [`@${bob.name} hello`, '@all hello', 'hello']) await alice.send(room, text);
    await stage.settle();
    const sent = await carol.send(room, 'from a friend');
    const { note } = await phone.next();
    assert.deepEqual([note.id, note.count, note.badge], [sent.id, 1, 1]);
  });

  for (const isRoom of [false, true]) {
    it(`a message that is taken back ${isRoom ? 'in a room' : 'from a person'} is replaced by a push without its text`, async () => {
      const { alice, bob, phone } = await stage.pair();
      const sent = await alice.send(isRoom ? await stage.room(alice, bob) : bob.name, `@${bob.name} the password is hunter2`);
      const first = await phone.next();
      await alice.ok(`unsend|${sent.id}`);
      const second = await phone.next();
      assert.deepEqual(second.note, { ...first.note, text: '', count: 0, badge: 0, chats: [], unsent: true });
      assert.equal(second.topic, first.topic);
      await stage.settle();
      phone.got(sent, sent);
    });
  }

  it('an endpoint may have characters that a URL escapes', async () => {
    const { alice, bob } = await stage.pair();
    const phone = stage.service.device('/a%3Cb%3E|{c}');
    phone.endpoint = phone.endpoint.replace('%3Cb%3E', '<b>');
    await phone.subscribe(bob);
    await phone.about(await alice.send(bob.name, 'hello'));
  });

  it('100 alerts in a second are one push', async () => {
    const { alice, bob, phone } = await stage.pair();
    const burst = await Promise.all(Array.from({ length: 100 }, (_, index) => alice.send(bob.name, `alert ${index + 1}`)));
    const { note } = await phone.about(burst[99]);
    assert.deepEqual([note.text, note.count, note.badge], ['alert 100', 100, 100]);
    await stage.settle();
    // A slow machine needs more than a second to store them.
    const seconds = Math.floor((burst[99].time - burst[0].time) / 1000);
    assert.ok(phone.pushes.length <= 1 + seconds, `${phone.pushes.length} pushes`);
  });

  it('count is of one chat, badge and chats are of all, and read messages leave them', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    const summary = async (/** @type {{ id: number }} */ sent) => {
      const { note } = await phone.about(sent);
      return [note.count, note.badge, note.chats?.toSorted()];
    };
    const first = await alice.send(room, `@${bob.name} one`);
    await alice.send(room, 'no alert');
    await alice.send(room, `@${bob.name} two`);
    assert.deepEqual(await summary(await alice.send(room, `@${bob.name} three`)), [3, 3, [room]]);
    const direct = await alice.send(bob.name, 'direct');
    assert.deepEqual(await summary(direct), [1, 4, [room, alice.name]]);
    await bob.ok(`read|${alice.name}|${direct.id}`);
    await bob.ok(`read|${room}|${first.id}`);
    assert.deepEqual(await summary(await alice.send(room, `@${bob.name} four`)), [3, 3, [room]]);
  });

  it('chats are left out if they do not fit, and the badge still counts them', async () => {
    const { alice, bob, phone } = await stage.pair();
    const rooms = Array.from({ length: 50 }, (_, index) => `#${bob.name}-${index}-`.padEnd(64, 'x'));
    await Promise.all(rooms.flatMap((room) => [alice.ok(`join|${room}`), alice.ok(`join|${room}|${bob.name}`)]));
    const sent = await Promise.all(rooms.map((room) => alice.send(room, `@${bob.name}`)));
    // The pushes come one after the other, so each gets a deadline of its own.
    for (let count = 0; count < sent.length; count++) await phone.next();
    const pushes = await Promise.all(sent.map((message) => phone.about(message)));
    assert.deepEqual([pushes[49].note.badge, pushes[49].note.chats], [50, undefined]);
    assert.equal(new Set(pushes.map(({ topic }) => topic)).size, 50);
  });

  const escaped = 'a "quote", a \\, a\ttab, a | and </script> in Köln';
  for (const [what, text, expected] of [
    ['emoji names and markup do not appear raw', ':rotating_light: *db1* is down', '🚨 db1 is down'],
    ['a notice is shown without its prefix', '/notice backup failed', 'backup failed'],
    ['U+2028 is a line feed', 'one\u2028two\u2028three', 'one\ntwo\nthree'],
    ['characters that JSON escapes arrive as they are', escaped, escaped],
    ['300 characters of four bytes arrive whole', '😀'.repeat(300), '😀'.repeat(300)],
  ]) {
    it(what, async () => {
      const { alice, bob, phone } = await stage.pair();
      assert.equal((await phone.about(await alice.send(bob.name, text))).note.text, expected);
    });
  }

  it('a longer text is cut to 300 characters', async () => {
    const { alice, bob, phone } = await stage.pair();
    const { note } = await phone.about(await alice.send(bob.name, 'é😀"'.repeat(1000)));
    assert.match(note.text, /^(é😀"){99}é😀["…]$/u);
  });

  it('each subscription of an account is pushed to, with a Topic for each chat', async () => {
    const { alice, bob, phone } = await stage.pair();
    const laptop = await stage.subscribe(await stage.login(bob), stage.services.named.device('/w/?token=a%2Fb+c:d='));
    const topics = async (/** @type {{ id: number }} */ sent) => [(await phone.about(sent)).topic, (await laptop.about(sent)).topic];
    const first = await topics(await alice.send(bob.name, 'one'));
    const other = await topics(await (await stage.account()).send(bob.name, 'other chat'));
    assert.equal(new Set([...first, ...other]).size, 4);
    assert.deepEqual(await topics(await alice.send(bob.name, 'two')), first);
  });

  it('an origin gets the same token again', async () => {
    const { alice, bob, phone } = await stage.pair();
    for (const text of ['one', 'two']) await phone.about(await alice.send(bob.name, text));
    assert.equal(new Set(stage.service.pushes.map(({ authorization }) => authorization)).size, 1);
  });
});
