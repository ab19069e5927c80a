// @ts-check
// A cluster, its push services, and accounts. Tests share a stage and run at the same time, each with accounts of its own.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { authority } from './certificates.mjs';
import { Client } from './client.mjs';
import { Cluster, WEB_URL, freePort } from './cluster.mjs';
import { Proxy } from './proxy.mjs';
import { Service } from './service.mjs';

/**
 * @typedef {object} Options
 * @property {number} [replicas] One by default: it never changes its leader, so no push comes twice.
 * @property {number} [afterSeconds]
 * @property {string} [contact]
 * @property {string[]} [hosts] Entries of `push.hosts` besides the services.
 * @property {boolean} [hasDefaultHosts] The config has no `push.hosts`.
 * @property {{ exceptions?: string }} [proxy] The replicas get `HTTPS_PROXY`, and the exceptions as `NO_PROXY`.
 * @property {object} [more] Other settings.
 * @property {Record<string, ServiceOptions>} [services] Services besides `stage.service`.
 */
/**
 * @typedef {object} ServiceOptions
 * @property {string} [name] The host in its endpoints.
 * @property {string} [certified] The names in its certificate.
 * @property {boolean} [isUntrusted] The replicas do not know its authority.
 * @property {boolean} [isDown] Its port is closed until `listen`.
 * @property {import('./vendors.mjs').Vendor} [vendor] The real service whose rules it enforces.
 */

/** Milliseconds by which the clocks of two processes may seem to differ. */
const CLOCK_SLACK = 100;
/**
 * Connections that log in at a time. For a replica, all that are not logged in yet are one user. On a busy machine, a hundred of them
 * would keep each other at `BUSY` for good.
 */
const LOGINS_MAX = 3;

/** Asserts that `time` is at least `seconds` after `start`. A slow machine cannot break such a bound. */
export function assertWaited(/** @type {number} */ start, /** @type {number} */ time, /** @type {number} */ seconds) {
  assert.ok(time - start >= seconds * 1000 - CLOCK_SLACK, `after ${time - start} ms, not ${seconds} s`);
}

export class Stage {
  #folder = '';
  /** @type {Client[]} */
  #clients = [];
  #names = 0;
  /** The last login of each of the queues in which logins wait. @type {Promise<unknown>[]} */
  #logins = Array(LOGINS_MAX).fill(Promise.resolve());
  /** @type {Cluster | undefined} */
  #cluster;
  /** @type {Record<string, Service>} */
  services = {};
  /** @type {Proxy | undefined} */
  proxy;

  get cluster() {
    return this.#cluster ?? assert.fail('the stage has not started');
  }

  /** The service that works. */
  get service() {
    return this.services.main;
  }

  /** @param {Options} options */
  async start({
    replicas = 1,
    afterSeconds = 2,
    contact = 'mailto:ops@chat.example',
    hosts = [],
    more = {},
    services = {},
    ...network
  } = {}) {
    this.#folder = mkdtempSync(join(tmpdir(), 'plainsong-push-'));
    const trusted = await authority(this.#folder, 'trusted');
    for (const [role, options] of Object.entries({ main: /** @type {ServiceOptions} */ ({}), ...services })) {
      const { name = '127.0.0.1', certified = name === '127.0.0.1' ? `IP:${name}` : `DNS:${name}` } = options;
      const issuer = options.isUntrusted ? await authority(this.#folder, role) : trusted;
      const service = (this.services[role] = new Service(await issuer.issue(certified), name));
      service.contact = contact || WEB_URL;
      service.vendor = options.vendor;
      if (options.isDown) service.port = await freePort();
      else await service.listen();
    }
    const allowed = network.hasDefaultHosts ? undefined : [...Object.values(this.services).map(({ host }) => host), ...hosts];
    this.#cluster = new Cluster(this.#folder, trusted.file, { hosts: allowed, after_seconds: afterSeconds, contact }, more);
    if (network.proxy) {
      this.proxy = new Proxy(Object.values(this.services));
      this.#cluster.env = { HTTPS_PROXY: await this.proxy.listen(), NO_PROXY: network.proxy.exceptions ?? '' };
    }
    await this.#cluster.found(replicas);
  }

  /** Ends everything. Fails if any request was wrong, or a replica has crashed. */
  async stop() {
    for (const client of this.#clients) client.close();
    const crashes = (await this.#cluster?.stop()) ?? [];
    const services = Object.values(this.services);
    for (const service of services) service.close();
    this.proxy?.close();
    rmSync(this.#folder, { recursive: true, force: true });
    const faults = [...crashes, ...services.flatMap((service) => [...service.faults])];
    assert.ok(faults.length === 0, faults.join('\n'));
  }

  /** A connection that is not logged in. */
  async connect(replica = this.cluster.replicas[0]) {
    const client = await Client.connect(replica.port);
    this.#clients.push(client);
    return client;
  }

  /**
   * Connects and logs in, when it is this connection's turn.
   * @param {import('./cluster.mjs').Replica} replica @param {string} name @param {(client: Client) => Promise<unknown>} logIn
   */
  #enter(replica, name, logIn) {
    const entered = Promise.resolve(this.#logins.shift()).then(async () => {
      const client = await this.connect(replica);
      client.name = name;
      await logIn(client);
      return client;
    });
    this.#logins.push(entered.catch(() => {}));
    return entered;
  }

  /** A connection of a new account, without a ticket. */
  account(replica = this.cluster.replicas[0]) {
    return this.#enter(replica, `user${++this.#names}`, async (client) => {
      const answer = await client.ask(`create|${client.name}`);
      // The name is taken if the first attempt ended in `UNKNOWN`, but was done.
      if (!answer.startsWith('ok|')) await client.ok(`login|${client.name}`);
    });
  }

  /** Another connection of an account, without a ticket. @param {{ name: string }} account */
  login({ name }, replica = this.cluster.replicas[0]) {
    return this.#enter(replica, name, (client) => client.ok(`login|${name}`));
  }

  /** Takes a new ticket, and subscribes a device with it. @param {Client} client */
  async subscribe(client, device = this.service.device()) {
    [client.ticket] = await client.ok('ticket');
    return device.subscribe(client);
  }

  /** Two new accounts. Bob's phone is subscribed. */
  async pair(service = this.service) {
    const [alice, bob] = await Promise.all([this.account(), this.account()]);
    return { alice, bob, phone: await this.subscribe(bob, service.device()) };
  }

  /** A new room. @param {Client[]} members */
  async room(...members) {
    const room = `#room${++this.#names}`;
    for (const member of members) await member.ok(`join|${room}`);
    return room;
  }

  /**
   * Returns when each push that is due within `seconds` would have arrived. The proof is a control push that was due later: on a slow
   * machine it is as late as the others.
   */
  async settle(seconds = 2.5) {
    const end = Date.now() + seconds * 1000;
    for (;;) {
      const { alice, bob, phone } = await this.pair();
      const control = await alice.send(bob.name, 'control');
      await phone.about(control);
      if (control.before + 2000 > end) return;
    }
  }
}

/** Starts a stage that ends with one test. @param {import('node:test').TestContext} test @param {Options} [options] */
export async function ownStage(test, options) {
  const stage = new Stage();
  test.after(() => stage.stop());
  await stage.start(options);
  return stage;
}
