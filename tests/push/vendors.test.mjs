// @ts-check
// Pushes to mocks that have the names of the real services and enforce their rules. The replica has the default `push.hosts`, and
// reaches the mocks through a proxy. So that it cannot reach the real ones, the cases run in a network that has only loopback.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';

import { IS_ISOLATED } from './cluster.mjs';
import { Stage, assertWaited, ownStage } from './stage.mjs';
import { MICROSOFT_LIMIT, apple, google, microsoft, mozilla } from './vendors.mjs';
import { until } from './wait.mjs';

const services = {
  firefox: { name: 'updates.push.services.mozilla.com', vendor: mozilla },
  safari: { name: 'web.push.apple.com', vendor: apple },
  chrome: { name: 'fcm.googleapis.com', vendor: google },
  chromium: { name: 'jmt17.google.com', vendor: google },
  edge: { name: 'wns2-par02p.notify.windows.com', vendor: microsoft },
};
const options = { services, hasDefaultHosts: true, proxy: {} };

it('the mocks refuse or delay what the real services do', () => {
  const token = (/** @type {object} */ claims) => `vapid t=e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.AA, k=AA`;
  const authorization = token({ sub: 'mailto:a@b.org' });
  const good = { bytes: 2800, topic: 'a'.repeat(32), ttl: '86400', urgency: 'high', authorization, at: 0, earlier: [] };
  assert.deepEqual(
    [mozilla, apple, google].map((vendor) => vendor({ ...good, ttl: undefined }).code),
    [400, 400, 400],
  );
  assert.deepEqual(
    [3015, 3016].map((bytes) => mozilla({ ...good, bytes }).code),
    [201, 413],
  );
  const contacts = ['https://b.org', undefined, 'mailto:root@localhost', 'mailto: a@b.org'];
  assert.deepEqual(
    contacts.map((sub) => apple({ ...good, authorization: token({ sub }) }).code),
    [201, 403, 403, 403],
  );
  const changes = [{}, { urgency: 'normal' }, { earlier: Array(19).fill(good) }, { earlier: Array(20).fill(good) }];
  assert.deepEqual(
    changes.map((change) => google({ ...good, ...change }).isDelayed),
    [false, true, false, true],
  );
});

if (IS_ISOLATED) {
  describe('the real push services', { concurrency: true }, () => {
    const stage = new Stage();
    before(() => stage.start(options));
    after(() => stage.stop());

    /** Sends one routine line to each of so many new rooms, and waits until the service has accepted all pushes. */
    async function pushInRooms(/** @type {string} */ role, /** @type {number} */ count) {
      const { alice, bob, phone } = await stage.pair(stage.services[role]);
      const rooms = await Promise.all(Array.from({ length: count }, () => stage.room(alice, bob)));
      await Promise.all(rooms.map((room) => bob.ok(`notify|${room}|all`)));
      await Promise.all(rooms.map((room) => alice.send(room, '😀'.repeat(400))));
      await until(`${count} accepted pushes`, () => phone.pushes.filter(({ verdict }) => verdict.code === 201).length >= count);
      return phone.pushes;
    }

    for (const role of ['firefox', 'safari']) {
      it(`${role} accepts the longest push, which has a Topic`, async () => {
        const [push, ...others] = await pushInRooms(role, 1);
        assert.match(`${push.topic}`, /^[0-9a-f]{32}$/);
        assert.equal(others.length, 0);
      });
    }

    for (const role of ['chrome', 'chromium']) {
      it(`${role} delays none of 25 pushes about routine lines, and gets no Topic`, async () => {
        const pushes = await pushInRooms(role, 25);
        assert.deepEqual(
          pushes.map(({ verdict, topic }) => [verdict.isDelayed, topic]),
          Array(25).fill([false, undefined]),
        );
      });
    }

    for (const role of Object.keys(services)) {
      const hasTopic = !role.startsWith('chrom');
      it(`${role} accepts the longest page at once, ${hasTopic ? 'with' : 'without'} a Topic`, async () => {
        const { alice, bob, phone } = await stage.pair(stage.services[role]);
        await alice.ok(`trigger|${await stage.room(alice, bob)}|${bob.name}||${'😀'.repeat(400)}`);
        const { verdict, topic, ttl } = await until('the page', () => phone.pushes.find(({ note }) => note.page));
        assert.deepEqual([verdict.code, Boolean(verdict.isDelayed), topic !== undefined, ttl], [201, false, hasTopic, '300']);
      });
    }

    it('edge gets a push again that it has throttled, and the log has its reason', async () => {
      const pushes = await pushInRooms('edge', MICROSOFT_LIMIT.pushes + 1);
      const [throttled, repeated] = pushes.slice(MICROSOFT_LIMIT.pushes);
      assert.equal(throttled.verdict.code, 406);
      assertWaited(throttled.at, repeated.at, MICROSOFT_LIMIT.seconds);
      assert.match(stage.cluster.replicas[0].log, /notify\.windows\.com answers with status 406: Throttled/);
    });

    const reasons = {
      firefox: '401: {"errno":109}',
      safari: '400: {"reason":"VapidPk',
      chrome: '403: the VAPID',
      edge: '403: Not authorized',
    };
    for (const [role, reason] of Object.entries(reasons)) {
      it(`${role} refuses another key, and the log has its reason`, async () => {
        const { bob, phone } = await stage.pair(stage.services[role]);
        phone.defect = 'other key';
        assert.deepEqual(await bob.ok('push|test'), ['refused']);
        const line = `${stage.services[role].name} answers with status ${reason}`;
        await until(`"${line}" in the log`, () => stage.cluster.replicas[0].log.includes(line));
      });

      it(`${role} ends a subscription that has expired`, async () => {
        const { bob, phone } = await stage.pair(stage.services[role]);
        phone.defect = 'expired';
        assert.deepEqual(await bob.ok('push|test'), ['refused']);
        await bob.refused('FORBIDDEN', 'push|test');
      });
    }

    for (const contact of ['mailto:root@localhost', '']) {
      it(`safari refuses the contact "${contact}", and the operator is told at the start and at the push`, async (test) => {
        const own = await ownStage(test, { ...options, contact });
        const [replica] = own.cluster.replicas;
        const { bob } = await own.pair(own.services.safari);
        assert.deepEqual(await bob.ok('push|test'), ['refused']);
        await until('the reason in the log', () => /apple\.com answers with status 403: .*BadJwtToken.*push\.contact/.test(replica.log));
        assert.match(replica.log, /WARN.*`push\.contact`: .* is local/);
      });
    }
  });
} else {
  it('the real push services, in a network namespace', () => {
    const isolated = (/** @type {string[]} */ ...command) => {
      const args = ['--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...command];
      const env = { ...process.env, NODE_TEST_CONTEXT: undefined, PLAINSONG_ISOLATED: '1' };
      return spawnSync('unshare', args, { encoding: 'utf8', env });
    };
    const { status, stdout, stderr } = isolated(process.execPath, '--test-reporter=spec', fileURLToPath(import.meta.url));
    return assert.equal(status, 0, stdout + stderr);
  });
}
