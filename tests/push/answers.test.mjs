// @ts-check
// What the sender does with each answer of a push service, and without one.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { accept, hang, status } from './service.mjs';
import { Stage, assertWaited, ownStage } from './stage.mjs';
import { until } from './wait.mjs';

/** @typedef {import('./service.mjs').Answer} Answer */

/** Longer than the first pause before a repeat, which has 5 s. */
const NO_REPEAT_SECONDS = 7;

describe('answers of the push service', { concurrency: true }, () => {
  const stage = new Stage();
  const services = {
    'for another name': { name: 'localhost', certified: 'DNS:other.localhost,IP:127.0.0.1' },
    'for a name instead of the address': { certified: 'DNS:localhost' },
    'of an unknown authority': { isUntrusted: true },
  };
  before(() => stage.start({ services: { ...services, target: {} } }));
  after(() => stage.stop());

  /** Sends a message, and waits for its first push. The service gives these answers, and accepts later pushes. @param {Answer[]} answers */
  async function answered(...answers) {
    const { alice, bob, phone } = await stage.pair();
    phone.answers = answers;
    const sent = await alice.send(bob.name, 'hello');
    return { alice, bob, phone, sent, first: await phone.next() };
  }

  for (const code of [200, 202, 204, 400, 401, 403, 413]) {
    it(`after ${code} the message is not pushed again, but the next one is`, async () => {
      const { alice, bob, phone, sent } = await answered(status(code));
      await stage.settle(NO_REPEAT_SECONDS);
      const next = await alice.send(bob.name, 'next');
      await phone.about(next);
      phone.got(sent, next);
    });
  }

  it('201 is done, although its body never ends', async () => {
    const { phone, sent } = await answered(({ response }) => response.writeHead(201).write('and so on'));
    await stage.settle(10 + NO_REPEAT_SECONDS);
    phone.got(sent);
  });

  it('201 is done, although its head is longer than what is read', async () => {
    const { phone, sent } = await answered(status(201, { Padding: 'x'.repeat(20_000) }));
    await stage.settle(NO_REPEAT_SECONDS);
    phone.got(sent);
  });

  it('a refusal whose body never ends is not repeated, and the log has the beginning of that body', async () => {
    const { phone, sent, first } = await answered(({ response }) => response.writeHead(418).write(`no\nsuch ${response.req.url} key`));
    await until('the sender closes the connection', () => first.closed);
    await stage.settle(NO_REPEAT_SECONDS);
    phone.got(sent);
    assert.match(stage.cluster.replicas[0].log, /answers with status 418: no such \/send\/\(hidden\) key/);
  });

  for (const code of [301, 303, 307, 308]) {
    it(`a redirect with ${code} is not followed, even to an allowed host`, async () => {
      const { target } = stage.services;
      const { phone, sent } = await answered(status(code, { Location: target.device().endpoint }));
      await stage.settle(NO_REPEAT_SECONDS);
      phone.got(sent);
      assert.equal(target.connections.opened, 0);
    });
  }

  for (const code of [404, 410]) {
    it(`${code} ends this subscription, and the login can subscribe again`, async () => {
      const { alice, bob, phone, sent } = await answered(status(code));
      const laptop = await stage.subscribe(await stage.login(bob));
      await laptop.about(await alice.send(bob.name, 'for the laptop'));
      await stage.settle(NO_REPEAT_SECONDS);
      phone.got(sent);
      await phone.subscribe(bob);
      await phone.about(await alice.send(bob.name, 'for both'));
    });
  }

  it('a late 410 does not end the subscription that has replaced its own', async () => {
    const { alice, bob, first } = await answered(hang);
    const fresh = await stage.service.device().subscribe(bob);
    status(410)(first);
    await stage.settle();
    await fresh.about(await alice.send(bob.name, 'next'));
  });

  for (const code of [406, 429, 503]) {
    it(`${code} is repeated after the seconds of Retry-After`, async () => {
      const { phone, first } = await answered(status(code, { 'Retry-After': '8' }));
      const second = await phone.next();
      assertWaited(first.at, second.at, 8);
      assert.deepEqual([second.topic, second.note], [first.topic, first.note]);
    });
  }

  it('429 is repeated at the date of Retry-After', async () => {
    let date = '';
    const { phone, sent } = await answered((push) => {
      date = new Date(Date.now() + 10_000).toUTCString();
      status(429, { 'Retry-After': date })(push);
    });
    assertWaited(Date.parse(date), (await phone.next()).at, 0);
    phone.got(sent, sent);
  });

  it('5xx is repeated after 5 s, and then after 10 s', async () => {
    const { phone, sent, first } = await answered(status(500), status(502));
    const [second, third] = [await phone.next(), await phone.next()];
    assertWaited(first.at, second.at, 5);
    assertWaited(second.at, third.at, 10);
    phone.got(sent, sent, sent);
  });

  /** @type {Record<string, Answer>} */
  const failures = {
    '406 without Retry-After': status(406),
    '429 without Retry-After': status(429),
    '429 with a Retry-After that is no time': status(429, { 'Retry-After': 'soon' }),
    'an endless row of 100 Continue': ({ response }) =>
      response.socket?.write(`${'HTTP/1.1 100 Continue\r\n\r\n'.repeat(1000)}HTTP/1.1 201 OK\r\n\r\n`),
    'a connection that ends without an answer': ({ response }) => response.destroy(),
  };
  for (const [what, answer] of Object.entries(failures)) {
    it(`${what} is repeated after 5 s`, async () => {
      const { phone, sent, first } = await answered(answer);
      assertWaited(first.at, (await phone.next()).at, 5);
      phone.got(sent, sent);
    });
  }

  it('a repeat tells what is newest then', async () => {
    const { alice, bob, phone, first } = await answered(status(429, { 'Retry-After': '20' }));
    const newer = await alice.send(bob.name, 'newer');
    const { note, topic, at } = await phone.next();
    assert.deepEqual([note.id, note.count, topic], [newer.id, 2, first.topic]);
    assertWaited(first.at, at, 20);
  });

  it('a message that was read meanwhile is not repeated', async () => {
    const { alice, bob, phone, sent } = await answered(status(429, { 'Retry-After': '20' }));
    await bob.ok(`read|${alice.name}|${sent.id}`);
    await stage.settle(21);
    phone.got(sent);
  });

  it('a subscription that must wait neither delays nor repeats the pushes to another one', async () => {
    const { alice, bob, phone } = await stage.pair();
    const laptop = await stage.subscribe(await stage.login(bob));
    phone.otherwise = status(429, { 'Retry-After': '9'.repeat(9) });
    const first = await alice.send(bob.name, 'one');
    await Promise.all([phone.about(first), laptop.about(first)]);
    const second = await alice.send(bob.name, 'two');
    await laptop.about(second);
    await stage.settle(NO_REPEAT_SECONDS);
    phone.got(first);
    laptop.got(first, second);
  });

  /** @type {Record<string, Answer>} */
  const hangs = {
    hangs: hang,
    'sends its head byte by byte': ({ response }) => {
      response.socket?.write('HTTP/1.1 ');
      const drip = setInterval(() => response.socket?.write(' '), 1000);
      response.on('close', () => clearInterval(drip));
    },
  };
  for (const [what, answer] of Object.entries(hangs)) {
    it(`a service that ${what} gets 10 s and a repeat`, async () => {
      const { phone, sent, first } = await answered(answer);
      assertWaited(sent.before, await until('the sender gives up', () => first.closed), 2 + 10);
      assertWaited(sent.before, (await phone.next()).at, 2 + 10 + 5);
      phone.got(sent, sent);
    });
  }

  it('others are served while a request hangs', async () => {
    // A slow machine can miss the 10 s of one request. A sender that waits for it misses them each time.
    await until('a push while a request is open', async () => {
      const other = await stage.pair();
      const { first } = await answered(hang);
      const { at } = await other.phone.about(await other.alice.send(other.bob.name, 'meanwhile'));
      return at < (first.closed ?? Infinity);
    });
  });

  for (const role of Object.keys(services)) {
    it(`a service with a certificate ${role} gets no request`, async () => {
      const service = stage.services[role];
      const { alice, bob, phone } = await stage.pair(service);
      await alice.send(bob.name, 'secret');
      await until('a connection ends', () => service.connections.ended > 0);
      await stage.settle();
      phone.got();
    });
  }

  for (const [limit, whose, accounts, devices] of /** @type {const} */ ([
    [2, 'one account', 1, 5],
    [16, 'one host', 10, 2],
  ])) {
    it(`${whose}: at most ${limit} requests are open at a time, and the others follow`, async (test) => {
      const own = await ownStage(test);
      const alice = await own.account();
      const people = await Promise.all(Array.from({ length: accounts }, () => own.account()));
      const logins = people.flatMap((person) => Array.from({ length: devices }, () => own.login(person)));
      const phones = await Promise.all(logins.map(async (login) => own.subscribe(await login)));
      for (const phone of phones) phone.otherwise = hang;
      await Promise.all(people.map(({ name }) => alice.send(name, 'hello')));
      const open = () => own.service.pushes.filter(({ closed }) => !closed);
      // On a slow machine, the first of them can time out before the last has arrived.
      await until(`${limit} requests`, () => own.service.pushes.length >= limit);
      // No control push can pass while all connections are taken.
      await sleep(2000);
      assert.ok(open().length <= limit, `${open().length} open requests`);
      for (const phone of phones) phone.otherwise = accept;
      open().forEach(accept);
      await Promise.all(phones.map((phone) => phone.next()));
    });
  }
});
