// @ts-check
// The request `push`: what it refuses, and how long a subscription lasts.

import assert from 'node:assert/strict';
import { ECDH, createHash, randomBytes } from 'node:crypto';
import { after, before, describe, it } from 'node:test';

import { Stage } from './stage.mjs';

/** @typedef {import('./client.mjs').Client} Client */

describe('subscriptions', { concurrency: true }, () => {
  const stage = new Stage();
  before(() => stage.start({ hosts: ['*.push.localhost', 'one.localhost', '*.ports.localhost:8443'] }));
  after(() => stage.stop());

  it('push names one key, a point of P-256', async () => {
    const { bob, phone } = await stage.pair();
    assert.match(phone.key, /^[\w-]{87}$/);
    assert.equal(ECDH.convertKey(phone.key, 'prime256v1', 'base64url', 'base64url', 'uncompressed'), phone.key);
    for (const line of ['push', '31', 'PUSH']) assert.equal(await bob.ask(line), `ok|push|${phone.key}`);
    assert.equal((await stage.pair()).phone.key, phone.key);
  });

  it('a subscription needs a login and a valid ticket', async () => {
    const line = stage.service.device().line();
    await (await stage.connect()).refused('NOT_LOGGED_IN', line);
    const bob = await stage.account();
    await bob.refused('FORBIDDEN', line);
    const [ticket] = await bob.ok('ticket');
    const page = await stage.connect();
    await page.ok(`login|${bob.name}|${ticket}`);
    await page.ok(line);
    await bob.ok('ticket|end');
    await bob.refused('FORBIDDEN', line);
    assert.doesNotMatch(await page.ask(line), /^ok/);
  });

  it('the last subscribed device is removed only with the word anyway', async () => {
    const bob = await stage.account();
    const listed = async () => (await bob.lines('device')).filter((line) => line.startsWith('device|')).map((line) => line.split('|'));
    for (let count = 0; count < 2; count++) {
      for (const request of ['ticket', stage.service.device().line()]) await bob.ok(request);
    }
    const [first, second] = await listed();
    assert.deepEqual([first[3], second[3]], ['pages', 'own pages']);
    await bob.ok(`device|remove|${second[1]}`);
    assert.deepEqual(
      (await listed()).map((fields) => fields[3]),
      ['pages last'],
    );
    await bob.refused('FORBIDDEN', `device|remove|${first[1]}`);
    await bob.ok(`device|remove|${first[1]}|anyway`);
    assert.deepEqual(await listed(), []);
  });

  it('malformed keys and endpoints are BAD_REQUEST, and leave the subscription as it is', async () => {
    const { alice, bob, phone } = await stage.pair();
    const { host, port } = stage.service;
    const offCurve = phone.keys.getPublicKey();
    offCurve[64] ^= 1;
    const points = [offCurve, Buffer.alloc(65).fill(4, 0, 1), Buffer.alloc(65, 255).fill(4, 0, 1), offCurve.subarray(0, 64)];
    const endpoints = [
      ...['', `http://${host}/a`, `${host}/a`, `https://${host}`, 'https:///a', `https://:${port}/a`, `https://bob@${host}/a`],
      ...['https://127.0.0.1:65536/a', 'https://127.0.0.1:x/a', `https://${host}?a`, `https://${host}/`.padEnd(1025, 'a')],
      ...['@', '\\', '#', ' ', '\t', '\r', '\x7f', 'é'].map((character) => `https://${host}/a${character}b`),
    ];
    const lines = [
      ...['', '!'.repeat(87), ...points.map((point) => point.toString('base64url'))].map((p256dh) => phone.line({ p256dh })),
      ...['!'.repeat(22), ...[0, 15, 17].map((bytes) => randomBytes(bytes).toString('base64url'))].map((auth) => phone.line({ auth })),
      ...endpoints.map((endpoint) => phone.line({ endpoint })),
      ...['push|stop', `push|${phone.p256dh}`, `push|${phone.p256dh}|${phone.auth.toString('base64url')}`],
    ];
    for (const line of lines) await bob.refused('BAD_REQUEST', line);
    await phone.about(await alice.send(bob.name, 'hello'));
  });

  it('an endpoint of 1,024 bytes is pushed to', async () => {
    const { alice, bob } = await stage.pair();
    const device = await stage.service.device('/'.padEnd(1024 - `https://${stage.service.host}`.length, 'a')).subscribe(bob);
    await device.about(await alice.send(bob.name, 'hello'));
  });

  it('only the hosts of the config are allowed', async () => {
    // This account gets no message, so nothing connects to these hosts.
    const { bob, phone } = await stage.pair();
    const { port } = stage.service;
    const line = (/** @type {string} */ host) => phone.line({ endpoint: `https://${host}/a` });
    const allowed = ['a.push.localhost', 'a.b.push.localhost', 'a.push.localhost:443', 'one.localhost', 'a.ports.localhost:8443'];
    for (const host of allowed) await bob.ok(line(host));
    const forbidden = [
      ...['127.0.0.1', `127.0.0.1:${port - 1}`, `127.0.0.2:${port}`, `localhost:${port}`],
      ...['push.localhost', 'apush.localhost', 'a.push.localhost.other.localhost', 'a.push.localhost:8443'],
      ...['a.one.localhost', 'one.localhost:8443', 'a.ports.localhost'],
    ];
    for (const host of forbidden) await bob.refused('FORBIDDEN', line(host));
  });

  /** @type {Record<string, (bob: Client) => Promise<unknown>>} */
  const endings = {
    'push|end': async (bob) => {
      for (let round = 0; round < 2; round++) assert.equal(await bob.ask('push|end'), 'ok|push|');
    },
    'ticket|end': (bob) => bob.ok('ticket|end'),
    'ticket|end by its hash': async ({ name, ticket }) => {
      await (await stage.connect()).ok(`ticket|end|${name}|${createHash('sha256').update(ticket).digest('hex')}`);
    },
    'a 21st ticket, when all others have a subscription,': async (bob) => {
      for (let tickets = 2; tickets < 21; tickets++) await stage.subscribe(await stage.login(bob));
    },
  };
  for (const [what, end] of Object.entries(endings)) {
    it(`${what} ends the subscription of one login`, async () => {
      const { alice, bob, phone } = await stage.pair();
      const laptop = await stage.subscribe(await stage.login(bob));
      await end(bob);
      await laptop.about(await alice.send(bob.name, 'hello'));
      await stage.settle();
      phone.got();
    });
  }

  it('newer tickets without a subscription do not displace the oldest one, which has one', async () => {
    const { alice, bob, phone } = await stage.pair();
    for (let tickets = 0; tickets < 21; tickets++) await (await stage.login(bob)).ok('ticket');
    await phone.about(await alice.send(bob.name, 'hello'));
  });

  /** @type {Record<string, (bob: Client) => Promise<unknown>>} */
  const endingsOfAll = {
    passwd: (bob) => bob.ok('passwd|correct horse'),
    'a password from the operator': (bob) => stage.cluster.run('account', 'password', bob.name, '--generate', '--yes'),
    'delete, also if the name is taken again,': async (bob) => {
      await bob.ok('delete');
      await bob.ok(`create|${bob.name}`);
    },
  };
  for (const [what, end] of Object.entries(endingsOfAll)) {
    it(`${what} ends all subscriptions`, async () => {
      const { alice, bob, phone } = await stage.pair();
      const laptop = await stage.subscribe(await stage.login(bob));
      await end(await stage.login(bob));
      await alice.send(bob.name, 'hello');
      await stage.settle();
      phone.got();
      laptop.got();
    });
  }

  it('a login has one subscription: the last', async () => {
    const { alice, bob, phone } = await stage.pair();
    const page = await stage.connect();
    await page.ok(`login|${bob.name}|${bob.ticket}`);
    const last = await stage.service.device().subscribe(page);
    await last.about(await alice.send(bob.name, 'hello'));
    await stage.settle();
    phone.got();
  });

  it('an endpoint moves to another account, and stays when the first one signs out', async () => {
    const { alice, bob, phone } = await stage.pair();
    const carol = await stage.account();
    await stage.subscribe(carol, phone);
    await alice.send(bob.name, 'for bob');
    await stage.settle();
    await bob.ok('push|end');
    await bob.ok('ticket|end');
    const sent = await alice.send(carol.name, 'for carol');
    await phone.about(sent);
    phone.got(sent);
  });

  it('an endpoint moves to another login of the account, with new keys', async () => {
    const { alice, bob, phone } = await stage.pair();
    const moved = await stage.subscribe(await stage.login(bob), stage.service.device(new URL(phone.endpoint).pathname));
    const sent = await alice.send(bob.name, 'hello');
    await moved.about(sent);
    await stage.settle();
    moved.got(sent);
  });

  it('a repeated push loses no waiting message, and repeats none', async () => {
    const { alice, bob, phone } = await stage.pair();
    const first = await alice.send(bob.name, 'one');
    await phone.subscribe(bob);
    const { topic } = await phone.about(first);
    await phone.subscribe(bob);
    await stage.settle();
    const second = await alice.send(bob.name, 'two');
    assert.equal((await phone.about(second)).topic, topic);
    phone.got(first, second);
  });

  it('nothing older than the subscription is pushed', async () => {
    const { alice, bob, phone } = await stage.pair();
    const other = await stage.login(bob);
    const old = await alice.send(bob.name, 'old');
    const laptop = await stage.subscribe(other);
    await phone.about(old);
    const sent = await (await stage.account()).send(bob.name, 'new');
    await laptop.about(sent);
    await stage.settle();
    laptop.got(sent);
  });

  it('a suspended account gets nothing until it is resumed', async () => {
    const { alice, bob, phone } = await stage.pair();
    const room = await stage.room(alice, bob);
    await stage.cluster.run('account', 'suspend', bob.name, '--yes');
    await alice.send(room, `@${bob.name} suspended`);
    await stage.settle();
    phone.got();
    await stage.cluster.run('account', 'resume', bob.name, '--yes');
    await phone.about(await alice.send(room, `@${bob.name} resumed`));
  });
});
