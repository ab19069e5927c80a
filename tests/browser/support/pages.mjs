// @ts-check
// Pages without a browser, for tests: each speaks to the cluster in memory (fake.mjs), and reads when the test lets it.

import { parseFinalLine } from '../../../crates/web/assets/connection/exchange.js';
import { request } from '../../../crates/web/assets/connection/wire.js';
import { Link } from '../../../crates/web/assets/connection/link.js';
import { Site } from '../../../crates/web/assets/connection/site.js';
import { Client } from '../../../crates/web/assets/shell/client.js';
import { attachments } from '../../../crates/web/assets/features/attachments/index.js';
import { later } from '../../../crates/web/assets/features/later/index.js';
import { notifications } from '../../../crates/web/assets/features/notifications/index.js';
import { passwords } from '../../../crates/web/assets/features/passwords/index.js';
import { bindCommands } from '../../../crates/web/assets/features/feature.js';
import { listCommands, runCommand } from '../../../crates/web/assets/shell/commands.js';
import { COMMANDS, oncall } from '../../../crates/web/assets/features/oncall/index.js';
import { profiles } from '../../../crates/web/assets/features/people/index.js';
import { pins } from '../../../crates/web/assets/features/pins/index.js';
import { MemoryDatabase } from './memory-database.mjs';
import { Keep } from '../../../crates/web/assets/store/keep.js';
import { Log, view } from '../../../crates/web/assets/store/log.js';

/** @import { Fields, Line } from '../../../crates/web/assets/connection/wire.js' */

/** @typedef {import('./fake.mjs').Fake} Fake */
/** @typedef {import('../../../crates/web/assets/features/oncall/index.js').Needs} OnCallNeeds */
/** @typedef {import('../../../crates/web/assets/features/admin/index.js').Needs} AdminNeeds */
/** @typedef {ReturnType<typeof listParts> & OnCallNeeds & AdminNeeds} Parts */

/** Returns all parts of a client side by side. Without a login, only some exist. @param {Client} client */
function listParts(client) {
  const { store, features } = /** @type {import('../../../crates/web/assets/shell/client.js').SignedIn} */ (client.signedIn ?? {});
  const { session, login } = client;
  return {
    ...store,
    .../** @type {ReturnType<typeof listFeatures>} */ (features && listFeatures(features)),
    client,
    store,
    features,
    session,
    login,
    me: login.me,
    show: (/** @type {string} */ name) => store?.show(name),
  };
}

/** @param {import('../../../crates/web/assets/features/feature.js').Features} features */
const listFeatures = (features) => ({
  ...features.get(oncall),
  ...features.get(later),
  ...features.get(profiles),
  pins: features.get(pins),
  passwords: features.get(passwords),
  push: features.get(notifications).push,
  pictures: features.get(attachments).pictures,
});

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
  database = new MemoryDatabase();

  /** @param {Fake} fake @param {string} name */
  constructor(fake, name) {
    this.fake = fake;
    this.name = name;
    this.reload();
  }

  /** The last notice. */
  problem = '';
  /** @type {string[]} */
  notices = [];
  moveOn = () => false;
  onServed = () => {};
  leave = () => {
    this.leaves += 1;
    this.cut();
  };
  /** @type {(line: string) => unknown} */
  write = (line) => this.connection?.write(line);
  changed = () => {};
  /** @type {import('../../../crates/web/assets/features/notifications/push-subscription.js').Pusher | undefined} */
  pusher;
  client = /** @type {Client} */ ({});
  site = /** @type {Site} */ ({});
  /** The parts of the present login. */
  talk = new Proxy(/** @type {Parts} */ ({}), { get: (_, name) => listParts(this.client)[/** @type {keyof ReturnType<typeof listParts>} */ (name)] });

  reload() {
    this.connection?.close();
    this.connection = null;
    this.problem = '';
    this.site = new Site((requests) => exchange(this.fake, requests), (doors) => (this.doors = doors), () => {});
    this.client = new Client({
      keep: this.keep,
      tab: this.tab,
      site: this.site,
      openDatabase: this.database.open,
      link: new Link('http://127.0.0.1', () => 0),
      write: (line) => this.write(line),
      changed: () => this.changed(),
      showNotice: (text) => this.notices.push((this.problem = text)),
      leave: () => this.leave(),
      moveOn: () => this.moveOn(),
      onServed: () => this.onServed(),
      onEnded: (why) => Object.assign(this, { why }).cut(),
      createKey: () => `${this.name}-${(this.keys += 1)}`,
    });
    const { host } = this.client.login;
    const { openStore } = host;
    host.openStore = (name) => {
      openStore(name);
      this.talk.features.addHooks({ onAlert: (line) => this.told.push(line.text) });
      this.talk.push.pusher = this.pusher;
    };
    const ticket = this.keep.get('ticket');
    if (ticket) this.talk.login.sign('login', this.name, ticket);
    return this.talk;
  }

  /** Runs a slash command. @param {string} typed @param {Partial<OnCallNeeds>} [views] stand in for those of a page */
  run(typed, views) {
    const needs = /** @type {OnCallNeeds} */ (/** @type {unknown} */ ({ ...listParts(this.client), showNewest() {}, ...views }));
    return runCommand(listCommands(this.talk.store, { ...this.talk.features.commands, ...bindCommands(needs, COMMANDS) }), typed);
  }

  dial() {
    this.cut();
    this.connection = this.fake.connect();
    this.client.onConnected(this.now);
  }

  cut() {
    if (!this.connection) return;
    this.connection.close();
    this.connection = null;
    this.client.onDisconnected();
  }

  /** Reads one line, if there is one. */
  hear() {
    if (!this.connection?.queue.length) this.connection?.release();
    const line = this.connection?.queue.shift();
    if (line !== undefined) this.talk.session.onLine(line, this.now);
    return line !== undefined;
  }

  /** Reads all there is, and lets time pass. */
  settle() {
    for (let at = 0; at < 50; at++) {
      if (!this.connection && this.talk.client.isWaiting) this.dial();
      while (this.hear());
      this.now += 500;
      this.talk.client.tick(this.now);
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
    if (!talk.me) return [];
    const log = talk.logs?.shown ?? new Log();
    const items = view(log, talk.messages.listUnsent(talk.chats.open), talk.me, talk.marks.mark, this.now);
    talk.outbox.preview(items);
    return items;
  }

  /** The messages of the stored copy. @returns {Line[]} */
  listStored = () => [...this.database.records.values()].flatMap((text) => JSON.parse(text).lines ?? []);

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
