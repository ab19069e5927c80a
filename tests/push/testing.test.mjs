// @ts-check
// `push|test`: a login asks for a test notification, and learns whether the push service accepted it.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { hang, status } from './service.mjs';
import { Stage, assertWaited } from './stage.mjs';

describe('a test notification', { concurrency: true }, () => {
  const stage = new Stage();
  before(() => stage.start({ replicas: 3 }));
  after(() => stage.stop());

  for (const index of [0, 1, 2]) {
    it(`goes from replica ${index + 1} to the subscription of this login alone`, async () => {
      const bob = await stage.account(stage.cluster.replicas[index]);
      const [phone, laptop] = [await stage.subscribe(bob), await stage.subscribe(await stage.login(bob))];
      assert.deepEqual(await bob.ok('push|test'), ['accepted']);
      const expected = { chat: bob.name, id: 0, from: 'plainsong', text: 'This is a test notification.', count: 1, test: true };
      assert.deepEqual(
        phone.pushes.map(({ note }) => note),
        [expected],
      );
      laptop.got();
    });
  }

  it('is sent at most once in ten seconds, also after a new subscription', async () => {
    const { bob } = await stage.pair();
    const start = Date.now();
    await bob.ok('push|test');
    const phone = await stage.service.device().subscribe(bob);
    // The client repeats a request while the answer is `retry`.
    assert.deepEqual(await bob.ok('push|test'), ['accepted']);
    assertWaited(start, (await phone.next()).at, 10);
  });

  for (const [what, answer] of Object.entries({ 403: status(403), 503: status(503), 'no answer': hang })) {
    it(`is refused after ${what}, and not repeated`, async () => {
      const { bob, phone } = await stage.pair();
      phone.answers = [answer];
      assert.deepEqual(await bob.ok('push|test'), ['refused']);
      await stage.settle(7);
      assert.equal(phone.pushes.length, 1);
    });
  }

  it('ends the subscription after 410', async () => {
    const { bob, phone } = await stage.pair();
    phone.otherwise = status(410);
    assert.deepEqual(await bob.ok('push|test'), ['refused']);
    // The entry that ends it can be lost with a leader, and the next test then repeats it.
    if ((await bob.ask('push|test')).startsWith('ok|')) assert.equal(phone.pushes.length, 2);
    await bob.refused('FORBIDDEN', 'push|test');
  });

  it('can be a test page, whose acknowledgement counts while its subscription lasts', async () => {
    const { bob, phone } = await stage.pair();
    await bob.refused('FORBIDDEN', 'contact|tested');
    assert.deepEqual(await bob.ok('contact|test|push'), ['test', 'push', 'accepted', '']);
    assert.ok('testPage' in (await phone.next()).note);
    await bob.ok('contact|tested');
    assert.match(`${await bob.lines('contact')}`, /contact\|push\|active\|\d{4}-/);
    await stage.service.device().subscribe(bob);
    assert.deepEqual(await bob.lines('contact'), ['contact|push|active||']);
  });

  it('needs a ticket and a subscription', async () => {
    const bob = await stage.account();
    await bob.refused('FORBIDDEN', 'push|test');
    await bob.ok('ticket');
    await bob.refused('FORBIDDEN', 'push|test');
  });
});
