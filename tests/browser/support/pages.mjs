// @ts-check
// Pages without a browser, for tests: each speaks to the cluster in memory (fake.mjs), and reads when the test lets it.

import { parseFinalLine } from '../../../crates/web/assets/connection/exchange.js';
import { request } from '../../../crates/web/assets/connection/wire.js';
import { Keep } from '../../../crates/web/assets/store/keep.js';
import { Log, view } from '../../../crates/web/assets/store/log.js';
import { Talk } from '../../../crates/web/assets/shell/talk.js';

/** @typedef {import('./fake.mjs').Fake} Fake */

/** Numbers from 0 to 1 that are the same in every run. @param {number} seed */
export function numbers(seed) {
  let state = seed + 1;
  return () => {
    state = (state * 48271) % 2147483647;
    return state / 2147483647;
  };
}

/** Sends requests on a connection of their own, as the web client does. @param {Fake} fake @param {Fields[]} requests */
export async function exchange(fake, requests) {
  const connection = fake.connect();
  requests.forEach((fields) => connection.write(request(...fields)));
  connection.close();
  return connection.queue.flatMap((line) => parseFinalLine(line) ?? []);
}

/** A page: what it stores survives `reload`. */
export class Page {
  now = 1000;
  keys = 0;
  /** @type {string[]} */
  told = [];
  leaves = 0;
  /** Why the login has ended. @type {string | null} */
  why = null;
  /** @type {import('./fake.mjs').Connection | null} */
  connection = null;
  /** @type {string[]} */
  doors = [];

  keep = new Keep({});
  tab = new Keep({});

  /** @param {Fake} fake @param {string} name */
  constructor(fake, name) {
    this.fake = fake;
    this.name = name;
    /** @type {Talk} */
    this.talk = this.reload();
  }

  /** @returns {Talk} */
  reload() {
    this.connection?.close();
    this.connection = null;
    const shell = {
      write: (/** @type {string} */ line) => this.connection?.write(line),
      changed() {},
      leave: () => {
        this.leaves += 1;
        this.cut();
      },
      moveOn: () => false,
      exchange: (/** @type {Fields[]} */ requests) => exchange(this.fake, requests),
      learned: (/** @type {string[]} */ doors) => (this.doors = doors),
      served() {},
      ended: (/** @type {string} */ why) => Object.assign(this, { why }).cut(),
      tell: (/** @type {{ text: string }} */ line) => this.told.push(line.text),
      key: () => `${this.name}-${(this.keys += 1)}`,
    };
    this.talk = new Talk(this.keep, this.tab, shell);
    const ticket = this.keep.get('ticket');
    if (ticket) this.talk.login.sign('login', this.name, ticket);
    return this.talk;
  }

  dial() {
    this.cut();
    this.connection = this.fake.connect();
    this.talk.up(this.now);
  }

  cut() {
    if (!this.connection) return;
    this.connection.close();
    this.connection = null;
    this.talk.down();
  }

  /** Reads one line, if there is one. */
  hear() {
    if (!this.connection?.queue.length) this.connection?.release();
    const line = this.connection?.queue.shift();
    if (line !== undefined) this.talk.heard(line, this.now);
    return line !== undefined;
  }

  /** Reads all there is, and lets time pass. */
  settle() {
    for (let at = 0; at < 50; at++) {
      if (!this.connection && this.talk.isWaiting) this.dial();
      while (this.hear());
      this.now += 500;
      this.talk.tick(this.now);
    }
  }

  /** Reads until an action of this page has its result. @template T @param {Promise<T>} action */
  async finish(action) {
    let isDone = false;
    const result = action.finally(() => (isDone = true));
    for (let round = 0; round < 100 && !isDone; round++) {
      this.settle();
      await new Promise(setImmediate);
    }
    if (!isDone) throw new Error('the action has no result');
    return result;
  }

  shown() {
    const { talk } = this;
    const log = talk.log ?? new Log();
    const items = view(log, talk.messages.listUnsent(talk.open), talk.me, talk.marks.mark, this.now);
    talk.outbox.preview(items);
    return items;
  }

  texts = () => this.shown().filter((item) => item.text).map((item) => item.text);
}

/** A page that is signed up and shows a room. @param {Fake} fake @param {string} name */
export function joined(fake, name, room = '#ops') {
  const page = new Page(fake, name);
  page.talk.login.sign('create', name, 'secret');
  page.settle();
  page.talk.search.find(room, (found) => page.talk.show(found));
  page.settle();
  return page;
}
