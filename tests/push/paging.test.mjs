// @ts-check
// The pushes of on-call pages: their headers and payload, and that nothing holds them back.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { accept, hang, status } from './service.mjs';
import { Stage, ownStage } from './stage.mjs';
import { until } from './wait.mjs';

/** @typedef {import('./service.mjs').Device} Device */

/** The pages that a device has got so far. @param {Device} device */
const pagesOf = (device) => device.pushes.filter(({ note }) => note.page);
/** Waits for a device's page with this index. @param {Device} device */
const page = (device, index = 0) => until(`page ${index + 1} to ${device.endpoint}`, () => pagesOf(device)[index]);

/** Creates a room in which bob is on call, and his phone is subscribed. @param {Stage} stage */
async function onCall(stage, escalate = '5m', service = stage.service) {
  const [alice, bob] = await Promise.all([stage.account(), stage.account()]);
  const room = await stage.room(alice, bob);
  await alice.ok(`set|${room}|rotation|${bob.name}`);
  await until('the handoff', async () => (await alice.lines(`history|${room}`)).some((line) => line.includes('is now on call')));
  const phone = await stage.subscribe(bob, service.device());
  await alice.ok(`set|${room}|escalate|${escalate}`);
  const trigger = async (text = 'disk 3 is full') => Number((await alice.ok(`trigger|${room}|||${text}`))[0]);
  return { alice, bob, phone, room, trigger };
}

describe('a page', { concurrency: true }, () => {
  const stage = new Stage();
  before(() => stage.start({ more: { oncall: { min_seconds: 1 } } }));
  after(() => stage.stop());

  it('goes to each device of the account on call, with a TTL equal to escalate', async () => {
    const { alice, bob, phone, room, trigger } = await onCall(stage, '7m');
    const laptop = await stage.subscribe(await stage.login(bob));
    const sender = await stage.subscribe(alice);
    const id = await trigger('**disk 3** is "full"\u2028on db1');
    for (const device of [phone, laptop]) {
      const { note, ttl, urgency } = await page(device);
      const text = 'disk 3 is "full"\non db1';
      const summary = { title: 'disk 3 is "full"', body: `${text}\nIncident ${id} in ${room}`, lead: id, seen: 0 };
      assert.deepEqual({ ...note, seen: 0 }, { chat: room, id, from: alice.name, text, count: 1, page: true, ...summary });
      assert.deepEqual([ttl, urgency], ['420', 'high']);
    }
    assert.deepEqual(pagesOf(sender), []);
  });

  it('has the first 300 characters of a long text', async () => {
    const { phone, trigger } = await onCall(stage);
    await trigger('😀'.repeat(1000));
    assert.equal((await page(phone)).note.text, '😀'.repeat(300));
  });

  it('has a Topic that no ordinary push of the room replaces, and keeps it when it is repeated', async () => {
    const { alice, bob, phone, room, trigger } = await onCall(stage, '1s');
    const ordinary = await phone.about(await alice.send(room, `@${bob.name} hello`));
    const id = await trigger();
    const [first, second] = [await page(phone), await page(phone, 1)];
    await alice.ok(`resolve|${id}`);
    assert.deepEqual([first.note.id, second.note.id, second.topic], [id, id, first.topic]);
    assert.notEqual(first.topic, ordinary.topic);
  });

  it('ignores notification levels and read marks', async () => {
    const { alice, bob, phone, room, trigger } = await onCall(stage, '1s');
    await bob.ok(`notify|${room}|nothing`);
    const id = await trigger();
    await bob.ok(`read|${room}|${id}`);
    // The next page may have been on its way already, but the one after it was not.
    assert.equal((await page(phone, pagesOf(phone).length + 1)).note.id, id);
    await alice.ok(`resolve|${id}`);
  });

  it('is not what tells a person of maintenance and of a handoff, which are pushed even from a muted room', async () => {
    const { alice, bob, phone, room } = await onCall(stage);
    const next = await stage.subscribe(alice);
    for (const member of [alice, bob]) await member.ok(`notify|${room}|nothing`);
    await alice.ok(`maintenance|${room}|2h`);
    await until('the push about maintenance', () => phone.pushes.some(({ note }) => note.text?.includes('started maintenance for 2h')));
    await bob.ok(`override|${room}|${alice.name}||8h`);
    await until('the push about the handoff', () => next.pushes.some(({ note }) => note.text?.includes(`${alice.name} is now on call`)));
    assert.deepEqual([pagesOf(phone), pagesOf(next)], [[], []]);
  });

  it('ends a subscription that is gone', async () => {
    const { bob, phone, room, trigger } = await onCall(stage);
    const subscriptions = async () => (await bob.lines(`oncall|${room}`)).find((line) => line.startsWith('oncall|'));
    assert.equal(await subscriptions(), `oncall|${bob.name}|1`);
    phone.otherwise = status(410);
    await trigger();
    await page(phone);
    await until('the end of the subscription', async () => (await subscriptions()) === `oncall|${bob.name}|0`);
  });

  it('is followed by the next step after the push service has failed', async () => {
    const { alice, bob, phone, room, trigger } = await onCall(stage, '1s');
    const next = await stage.subscribe(alice);
    await alice.ok(`set|${room}|rotation|${bob.name},${alice.name}`);
    phone.otherwise = status(503);
    const id = await trigger();
    assert.equal((await page(next)).note.id, id);
    await alice.ok(`resolve|${id}`);
    assert.equal((await page(phone)).note.id, id);
  });
});

describe('a page among other pushes', { concurrency: true }, () => {
  it('does not wait for push.after_seconds', async (test) => {
    const { phone, trigger } = await onCall(await ownStage(test, { afterSeconds: 3600 }));
    const id = await trigger();
    assert.equal((await page(phone)).note.id, id);
  });

  it('waits neither for ordinary pushes nor for pages at another service that hang', async (test) => {
    const stage = await ownStage(test, { services: { stuck: {} } });
    const { stuck } = stage.services;
    const healthy = await onCall(stage);
    // Forty pushes of pages are more than one host may have open.
    const crowd = [await onCall(stage, '5m', stuck), await onCall(stage, '5m', stuck)];
    const devices = crowd.map(({ phone }) => phone);
    for (const { bob } of crowd) {
      for (let count = 1; count < 20; count++) devices.push(await stage.subscribe(await stage.login(bob), stuck.device()));
    }
    for (const device of devices) device.otherwise = hang;
    healthy.phone.answers = [hang];
    const ordinary = await healthy.phone.about(await healthy.alice.send(healthy.bob.name, 'hello'));
    await Promise.all(crowd.map(({ trigger }) => trigger()));
    await until('32 open pushes', () => stuck.pushes.length >= 32);

    await healthy.trigger();
    await page(healthy.phone);
    assert.equal(ordinary.closed, undefined, 'the ordinary push is still open');
    assert.deepEqual(
      stuck.pushes.map(({ closed }) => closed),
      Array(32).fill(undefined),
    );

    for (const device of devices) device.otherwise = accept;
    stuck.pushes.forEach(accept);
    await Promise.all(devices.map((device) => page(device)));
  });
});
