// @ts-check
// A mock push service with TLS on 127.0.0.1, and the devices that have an endpoint there. It checks each request, and a test decides
// how it answers. With a `vendor`, it also enforces the rules of a real service.

import assert from 'node:assert/strict';
import { createECDH, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import { buffer } from 'node:stream/consumers';

import { checkBody, checkHead, checkToken, decrypt } from './request.mjs';
import { until } from './wait.mjs';

/** @typedef {import('node:http').ServerResponse} Response */
/**
 * A request, as it arrived `at` a time. `closed` is the time at which it was answered, or its connection ended.
 * @typedef {{ note: import('./request.mjs').Note, topic?: string, ttl?: string, urgency: string, authorization: string, at: number,
 *   closed?: number, verdict: import('./vendors.mjs').Verdict, response: Response }} Push
 */
/** What the service does with a request. @typedef {(push: Push) => void} Answer */

/** @param {number} code @param {Record<string, string>} [headers] @returns {Answer} */
export const status = (code, headers) => (push) => push.response.writeHead(code, headers).end();
export const accept = status(201);
/** Leaves the request open. @type {Answer} */
export const hang = () => {};

/** A browser's `PushSubscription`, and what has arrived for it. */
export class Device {
  keys = createECDH('prime256v1');
  p256dh = this.keys.generateKeys('base64url');
  auth = randomBytes(16);
  /** The cluster's key, once the device is subscribed. */
  key = '';
  /** @type {Push[]} */
  pushes = [];
  /** The answers to the next requests. @type {Answer[]} */
  answers = [];
  /** The answer when `answers` is empty. */
  otherwise = accept;
  /** Why a service with a `vendor` refuses all pushes to it. @type {import('./vendors.mjs').Defect | undefined} */
  defect;
  #taken = 0;

  /** @param {string} endpoint */
  constructor(endpoint) {
    this.endpoint = endpoint;
  }

  /** The request that subscribes it. @param {{ p256dh?: string, auth?: string, endpoint?: string }} other fields than its own */
  line({ p256dh = this.p256dh, auth = this.auth.toString('base64url'), endpoint = this.endpoint } = {}) {
    return `push|${p256dh}|${auth}|${endpoint}`;
  }

  /** @param {import('./client.mjs').Client} client */
  async subscribe(client) {
    [this.key] = await client.ok(this.line());
    return this;
  }

  /** The oldest push that this has not returned yet. */
  next() {
    const index = this.#taken++;
    return until(`push ${index + 1} to ${this.endpoint}`, () => this.pushes[index]);
  }

  /** The first push about a message. @param {{ id: number }} message */
  about({ id }) {
    return until(`a push about message ${id}`, () => this.pushes.find(({ note }) => note.id === id));
  }

  /** Asserts that the pushes so far were about exactly these messages. @param {{ id: number }[]} messages */
  got(...messages) {
    assert.deepEqual(
      this.pushes.map(({ note }) => note.id),
      messages.map(({ id }) => id),
    );
  }
}

export class Service {
  /** By the path of their endpoint. @type {Map<string, Device>} */
  #devices = new Map();
  #server;
  /** What was wrong with requests. @type {Set<string>} */
  faults = new Set();
  /** The `sub` that tokens must have. */
  contact = '';
  /** Connections that were opened, and those of them that have ended. */
  connections = { opened: 0, ended: 0 };
  port = 0;
  /** The real service whose name and rules it has. @type {import('./vendors.mjs').Vendor | undefined} */
  vendor;

  /** @param {import('./certificates.mjs').Identity} identity @param {string} name in its endpoints */
  constructor(identity, name) {
    this.name = name;
    this.#server = createServer(identity, (request, response) => {
      this.#serve(request, response).catch((error) => {
        this.faults.add(`${request.url}: ${error}`);
        response.destroy();
      });
    });
    this.#server.on('connection', (socket) => {
      this.connections.opened++;
      socket.on('close', () => this.connections.ended++);
    });
  }

  /** Its entry in `push.hosts`. With a real name it has the usual port, and only the proxy knows its own. */
  get host() {
    return this.vendor ? this.name : `${this.name}:${this.port}`;
  }

  async listen() {
    await once(this.#server.listen(this.port, '127.0.0.1'), 'listening');
    this.port = /** @type {import('node:net').AddressInfo} */ (this.#server.address()).port;
  }

  close() {
    this.#server.close().closeAllConnections();
  }

  /** A new device. It replaces one with the same path. */
  device(path = `/send/${randomBytes(16).toString('hex')}`) {
    const device = new Device(`https://${this.host}${path}`);
    this.#devices.set(path, device);
    return device;
  }

  /** The pushes to all of its devices. */
  get pushes() {
    return [...this.#devices.values()].flatMap((device) => device.pushes);
  }

  /** @param {import('node:http').IncomingMessage} request @param {Response} response */
  async #serve(request, response) {
    const at = Date.now();
    const body = await buffer(request).catch(() => undefined);
    // A replica can be killed in the middle of a request.
    if (!body) return;
    const device = this.#devices.get(request.url ?? '') ?? assert.fail('no device has this endpoint');
    const { topic, ttl, urgency = '', authorization = '' } = /** @type {Record<string, string | undefined>} */ (request.headers);
    const earlier = device.pushes.filter(({ verdict }) => verdict.code === 201);
    const refusedAt = device.pushes.find(({ verdict }) => verdict.code !== 201)?.at;
    const facts = { bytes: body.length, topic, ttl, urgency, authorization, at, earlier, refusedAt, defect: device.defect };
    const verdict = this.vendor?.(facts) ?? { code: 201 };
    /** @type {Push} */
    const push = { note: decrypt(body, device), topic, ttl, urgency, authorization, at, verdict, response };
    response.on('close', () => (push.closed = Date.now()));
    const origin = `https://${this.host}`;
    const checks = [
      async () => checkHead(request, origin, push.note),
      async () => checkBody(body, push.note),
      () => checkToken(authorization, { origin, key: device.key, contact: this.contact }),
    ];
    // A wrong header fails the suite at its end. The push still counts, so that one fault does not hide all others.
    await Promise.all(checks.map((check) => check().catch((error) => this.faults.add(`${error}`))));
    device.pushes.push(push);
    if (verdict.code === 201) (device.answers.shift() ?? device.otherwise)(push);
    else
      response.writeHead(verdict.code, verdict.headers).end(typeof verdict.body === 'object' ? JSON.stringify(verdict.body) : verdict.body);
  }
}
