// @ts-check
// How pushes get out: through a proxy, and next to a push service that hangs.

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { hang } from './service.mjs';
import { ownStage } from './stage.mjs';
import { until } from './wait.mjs';

describe('the way to a push service', { concurrency: true }, () => {
  it('HTTPS_PROXY gets all hosts but those of NO_PROXY, and certificates are still checked', async (test) => {
    const services = { far: { name: 'far.localhost' }, forged: { name: 'forged.localhost', certified: 'DNS:far.localhost' } };
    const stage = await ownStage(test, { services, proxy: { exceptions: 'other.localhost,127.0.0.0/8' } });
    const { main, far, forged } = stage.services;
    for (const [service, expected] of /** @type {const} */ ([
      [main, 'accepted'],
      [far, 'accepted'],
      [forged, 'refused'],
    ])) {
      assert.deepEqual(await (await stage.pair(service)).bob.ok('push|test'), [expected]);
    }
    assert.deepEqual(stage.proxy?.targets, [far.host, forged.host]);
    assert.equal(forged.pushes.length, 0);
    const { alice, bob, phone } = await stage.pair(far);
    await phone.about(await alice.send(bob.name, 'through the tunnel'));
  });

  it('the log names a proxy that refuses, but not its password', async (test) => {
    const stage = await ownStage(test, { proxy: {} });
    Object.assign(stage.proxy ?? {}, { credentials: 'another:password' });
    assert.deepEqual(await (await stage.pair()).bob.ok('push|test'), ['refused']);
    const [replica] = stage.cluster.replicas;
    await until('the reason in the log', () => /proxy http:\/\/127\.0\.0\.1:\d+.*authorization required/.test(replica.log));
    assert.doesNotMatch(replica.log, /tunnel-password/);
    assert.equal(stage.service.connections.opened, 0);
  });

  it('a push to a healthy service does not wait for one that hangs with 100 people', async (test) => {
    const stage = await ownStage(test, { services: { stuck: {} } });
    const { stuck } = stage.services;
    const { alice, bob, phone } = await stage.pair();
    const people = await Promise.all(Array.from({ length: 100 }, () => stage.account()));
    for (const person of [...people, await stage.login(bob), await stage.login(bob)]) {
      (await stage.subscribe(person, stuck.device())).otherwise = hang;
    }
    await Promise.all(people.map(({ name }) => alice.send(name, 'hello')));
    await until('requests hang', () => stuck.pushes.length >= 16);
    await phone.about(await alice.send(bob.name, 'help'));
    // In one queue for all hosts, it would come after the 100. Each 10 s that a slow machine needs lets 16 of them pass.
    assert.ok(stuck.pushes.length <= 48, `it came after ${stuck.pushes.length} others`);
  });
});
