// @ts-check
// When a push is sent. `after_seconds` is long here: so it differs from the 2 s after a message, and a slow machine reads in time.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { Stage, assertWaited } from './stage.mjs';
import { until } from './wait.mjs';

/** @typedef {import('./client.mjs').Client} Client */

const AFTER_SECONDS = 20;

describe('when a push is sent', { concurrency: true }, () => {
  const stage = new Stage();
  before(() => stage.start({ afterSeconds: AFTER_SECONDS }));
  after(() => stage.stop());

  /** Writes in a chat that alerts no account. @param {Client} client */
  const write = async (client) => client.send(await stage.room(client), 'I am here');

  it('an account that wrote is left alone for after_seconds, and an idle one is not', async () => {
    const [busy, idle] = [await stage.pair(), await stage.pair()];
    const wrote = await write(busy.bob);
    const first = await busy.alice.send(busy.bob.name, 'first');
    const second = await idle.alice.send(idle.bob.name, 'second');
    const [late, soon] = [await busy.phone.about(first), await idle.phone.about(second)];
    assertWaited(wrote.before, late.at, AFTER_SECONDS);
    assert.ok(soon.at < second.time + AFTER_SECONDS * 1000, `the idle account waited ${soon.at - second.time} ms`);
  });

  it('an account that read is left alone for after_seconds', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    const { id } = await alice.send(room, 'no alert');
    const read = Date.now();
    await bob.ok(`read|${room}|${id}`);
    assertWaited(read, (await phone.about(await alice.send(bob.name, 'hello'))).at, AFTER_SECONDS);
  });

  it('what an account does after the message postpones nothing', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    await write(bob);
    const sent = await alice.send(bob.name, 'hello');
    await until('a push to an account that keeps writing and reading', async () => {
      await bob.send(room, 'still here');
      await bob.ok(`read|${room}|${(await alice.send(room, 'no alert')).id}`);
      await sleep(500);
      return phone.pushes.length > 0;
    });
    phone.got(sent);
  });

  it('a chat is pushed once in after_seconds, and another chat does not wait for that', async () => {
    const { alice, bob, phone } = await stage.pair();
    const carol = await stage.account();
    const first = await alice.send(bob.name, 'one');
    await phone.about(first);
    await alice.send(bob.name, 'two');
    const third = await alice.send(bob.name, 'three');
    const other = await carol.send(bob.name, 'other chat');
    const { at, note } = await phone.about(third);
    assertWaited(first.before, at, 2 + AFTER_SECONDS);
    assert.equal(note.count, 3);
    phone.got(first, other, third);
  });

  it('messages that keep coming do not postpone the push', async () => {
    const { alice, bob, phone } = await stage.pair();
    await until('a push while messages keep coming', async () => {
      await alice.send(bob.name, 'again');
      await sleep(500);
      return phone.pushes.length > 0;
    });
  });

  it('a message that is read within a second is not pushed', async (test) => {
    const { alice, bob, phone } = await stage.pair();
    const sent = await alice.send(bob.name, 'hello');
    await sleep(700);
    await bob.ok(`read|${alice.name}|${sent.id}`);
    if (Date.now() - sent.time > 1900) return test.skip('the machine is too slow to read in time');
    await stage.settle();
    phone.got();
  });

  /** @type {Record<string, (scene: { alice: Client, bob: Client, room: string, id: number }) => Promise<unknown>>} */
  const endings = {
    'is read on another connection': async ({ bob, room, id }) => (await stage.login(bob)).ok(`read|${room}|${id}`),
    'is erased': ({ alice, id }) => alice.ok(`erase|${id}`),
    'is in a room that the account mutes': ({ bob, room }) => bob.ok(`notify|${room}|nothing`),
    'is in a room that removes the account': ({ alice, bob, room }) => alice.ok(`leave|${room}|${bob.name}`),
    'is for a subscription that ends': ({ bob }) => bob.ok('push|end'),
  };
  for (const [what, end] of Object.entries(endings)) {
    it(`a waiting message is not pushed if it ${what}`, async () => {
      const { alice, bob, phone } = await stage.pair();
      const room = await stage.room(alice, bob);
      await write(bob);
      const { id } = await alice.send(room, `@${bob.name} hello`);
      await end({ alice, bob, room, id });
      await stage.settle(AFTER_SECONDS + 1);
      phone.got();
    });
  }

  it('a waiting message is pushed with its edited text', async () => {
    const { alice, bob, phone } = await stage.pair();
    await write(bob);
    const sent = await alice.send(bob.name, 'the deploi');
    await alice.ok(`edit|${sent.id}|the deploy`);
    assert.equal((await phone.about(sent)).note.text, 'the deploy');
  });
});
