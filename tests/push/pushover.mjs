// @ts-check
// A mock of Pushover's API on loopback. Each violation of a documented rule is refused, and noted in `faults`.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { until } from './wait.mjs';

/** @typedef {{ fields: Record<string, string>, receipt: string, acknowledgedBy: string, isCancelled: boolean, polls: number[] }} Message */
/** @typedef {[number, object] | 'hang'} Answer */

const CONNECTIONS_MAX = 2;
/** The shortest time between two polls of a receipt, and before a request is repeated after a server error. */
const PAUSE = 5000;
/** Requests take this long, so that those which are made together overlap. */
const LATENCY = 200;
const LENGTHS_MAX = { message: 1024, title: 250, url: 512 };

export const newKey = () => randomBytes(15).toString('hex');

export class Pushover {
  token = newKey();
  url = '';
  /** The valid user keys, each with the answers that its next messages get. @type {Map<string, Answer[]>} */
  users = new Map();
  /** @type {Message[]} */
  messages = [];
  /** @type {string[]} */
  faults = [];
  #open = 0;
  /** When each request that has failed may be repeated. @type {Map<string, number>} */
  #notBefore = new Map();
  #server = createServer(async (request, response) => {
    if (++this.#open > CONNECTIONS_MAX) this.faults.push('too many connections');
    const closed = once(response, 'close');
    const { pathname, search } = new URL(`${request.url}`, this.url);
    const isForm = request.headers['content-type'] === 'application/x-www-form-urlencoded';
    const fields = Object.fromEntries(new URLSearchParams(isForm ? await text(request).catch(() => '') : search));
    // A link names the replica that sends it.
    const identity = JSON.stringify([pathname, { ...fields, url: '' }]);
    if (Date.now() < (this.#notBefore.get(identity) ?? 0)) this.faults.push(`repeated: ${identity}`);
    const answer = this.#answer(`${request.method} ${pathname}`, fields);
    if (answer !== 'hang' && answer[0] >= 400) this.#notBefore.set(identity, answer[0] < 500 ? Infinity : Date.now() + PAUSE);
    await (answer === 'hang' ? closed : sleep(LATENCY));
    this.#open--;
    if (answer !== 'hang') response.writeHead(answer[0]).end(JSON.stringify({ status: Number(answer[0] === 200), ...answer[1] }));
  });

  async listen() {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (this.#server.address()).port}`;
    return this;
  }

  close() {
    this.#server.close().closeAllConnections();
  }

  /** Returns the key of a new user. @param {Answer[]} answers */
  addUser(...answers) {
    const key = newKey();
    this.users.set(key, answers);
    return key;
  }

  /** @param {string} part */
  awaitMessage(part) {
    return until(`a Pushover message says ${part}`, () => this.messages.find(({ fields }) => fields.message.includes(part)));
  }

  /** @param {string} fault @returns {Answer} */
  #refuse(fault) {
    this.faults.push(fault);
    return [400, { errors: [fault] }];
  }

  /** @param {string} route @param {Record<string, string>} fields @returns {Answer} */
  #answer(route, fields) {
    if (fields.token !== this.token) return [400, { token: 'invalid', errors: ['application token is invalid'] }];
    if (route === 'POST /1/messages.json') return this.#send(fields);
    if (route === 'POST /1/users/validate.json')
      return this.users.has(fields.user) ? [200, { devices: ['phone'] }] : [400, { user: 'invalid' }];
    const [, tag] = route.match(/^POST \/1\/receipts\/cancel_by_tag\/([^/]+)\.json$/) ?? [];
    if (tag) {
      const tagged = this.messages.filter((message) => message.fields.tags?.split(',').includes(tag));
      for (const message of tagged) message.isCancelled = true;
      return [200, { canceled: tagged.length }];
    }
    const message = this.messages.find(({ receipt }) => route === `GET /1/receipts/${receipt}.json`);
    if (!message) return this.#refuse(`unknown: ${route}`);
    if (Date.now() - (message.polls.at(-1) ?? 0) < PAUSE) return this.#refuse('a receipt is polled too often');
    message.polls.push(Date.now());
    return [
      200,
      {
        acknowledged: Number(Boolean(message.acknowledgedBy)),
        acknowledged_by: message.acknowledgedBy,
        expired: Number(message.isCancelled),
      },
    ];
  }

  /** @param {Record<string, string>} fields @returns {Answer} */
  #send(fields) {
    const answers = this.users.get(fields.user);
    if (!answers) return [400, { user: 'invalid', errors: [`user identifier ${fields.user} is not valid`] }];
    if (!fields.message?.trim()) return this.#refuse('the message is blank');
    for (const [name, max] of Object.entries(LENGTHS_MAX))
      if ([...(fields[name] ?? '')].length > max) return this.#refuse(`${name} is too long`);
    const [retry, expire] = [fields.retry, fields.expire].map(Number);
    const isEmergency = fields.priority === '2';
    if (isEmergency && !(retry >= 30 && expire > 0 && expire <= 10_800 && expire / retry <= 50))
      return this.#refuse('retry or expire is invalid');
    const planned = isEmergency ? answers.shift() : undefined;
    if (planned && planned !== 'hang') return planned;
    const receipt = newKey();
    this.messages.push({ fields, receipt, acknowledgedBy: '', isCancelled: false, polls: [] });
    return planned ?? [200, isEmergency ? { receipt } : {}];
  }
}
