// @ts-check
// A connection that speaks the line protocol (docs/reference/protocol.md). It reads only final lines, unless a test asks for the others.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';

import { WITHIN, until } from './wait.mjs';

/** A stored message. `before` is the time just before its request, `time` the one that the cluster gave it. */
/** @typedef {{ id: number, before: number, time: number }} Sent */

export class Client {
  /** The requests without an answer, the oldest first. @type {((line: string) => void)[]} */
  #waiting = [];
  #socket;
  /** The lines that are not final, while `lines` collects them. @type {string[] | undefined} */
  #collected;
  /** The account, and the ticket of this connection. */
  name = '';
  ticket = '';

  /** @param {import('node:net').Socket} socket */
  constructor(socket) {
    this.#socket = socket;
    let rest = '';
    socket.setEncoding('utf8').on('data', (text) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const [, final] = line.match(/^(?:@[^|]+\|)?((?:ok|err|retry)\|.*)$/s) ?? [];
        if (final) this.#waiting.shift()?.(final);
        else this.#collected?.push(line);
      }
    });
    socket.on('error', () => {}).on('close', () => this.#waiting.splice(0).forEach((answer) => answer('closed')));
  }

  /** @param {number} port */
  static async connect(port) {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    return new Client(socket);
  }

  /**
   * The final line of one attempt, or `closed`.
   * @param {string} line
   * @returns {Promise<string>}
   */
  #attempt(line) {
    if (this.#socket.destroyed) return Promise.resolve('closed');
    const deadline = setTimeout(() => this.close(), WITHIN);
    this.#socket.write(`${line}\n`);
    return new Promise((resolve) => this.#waiting.push(resolve)).finally(() => clearTimeout(deadline));
  }

  /** The final line of a request, which is repeated under one key while the answer is `retry`. @param {string} line */
  ask(line) {
    const keyed = `@${randomUUID()}|${line}`;
    return until(`an answer to ${line}`, async () => {
      const answer = await this.#attempt(keyed);
      return !answer.startsWith('retry|') && answer;
    });
  }

  /** The fields after `ok|<op>`. @param {string} line */
  async ok(line) {
    const answer = await this.ask(line);
    assert.ok(answer.startsWith('ok|'), `${line} is answered ${answer}`);
    return answer.split('|').slice(2);
  }

  /** The lines that arrive before the `ok` of a request. @param {string} line */
  async lines(line) {
    /** @type {string[]} */
    const lines = (this.#collected = []);
    await this.ok(line);
    this.#collected = undefined;
    return lines.map((one) => one.replace(/^@[^|]+\|/, ''));
  }

  /** @param {string} code @param {string} line */
  async refused(code, line) {
    const answer = await this.ask(line);
    assert.ok(answer.startsWith(`err|${code}|`), `${line} is answered ${answer}, not ${code}`);
  }

  /** A `send` or a `reply`. @param {string} line @returns {Promise<Sent>} */
  async post(line) {
    const before = Date.now();
    const [, id, time] = await this.ok(line);
    return { id: Number(id), before, time: Date.parse(time) };
  }

  /** @param {string} chat @param {string} text */
  send(chat, text) {
    return this.post(`send|${chat}|${text}`);
  }

  close() {
    this.#socket.destroy();
  }
}
