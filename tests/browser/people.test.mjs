// @ts-check
// The logic of the page under random people: they change chats while lines wait, erase, lose connections and events, are signed out,
// and leave the tab to somebody else. `PAGE_SEEDS=1000 node --test tests/browser/people.test.mjs` tries more of them.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Fake } from './fake.mjs';
import { joined, numbers } from './pages.mjs';

const SEEDS = Number(process.env.PAGE_SEEDS ?? 60);
const STEPS = 300;
const ROOMS = ['#a', '#b'];
const PEOPLE = ['alice', 'bob', 'carol'];

/** @typedef {import('./pages.mjs').Page} Page */

/** Some pages of some people, and all that was typed. */
class World {
  fake = new Fake();
  /** Each text names its writer and its chat. @type {Set<string>} */
  typed = new Set();
  /** @type {Set<string>} */
  erased = new Set();
  /** Lines that waited in a tab which another person took. @type {Set<string>} */
  lost = new Set();

  /** @param {number} seed */
  constructor(seed) {
    this.random = numbers(seed);
    this.pages = PEOPLE.map((name) => joined(this.fake, name, ROOMS[0]));
    for (const page of this.pages) {
      page.talk.search.find(ROOMS[1], () => {});
      page.settle();
    }
  }

  /** @template T @param {T[]} list */
  one = (list) => list[Math.floor(this.random() * list.length)];

  /** @param {Page} page */
  type(page) {
    const { open, me } = page.talk;
    const text = `${me} to ${open}, ${this.typed.size}`;
    if (page.talk.outbox.say(text, page.now)) this.typed.add(text);
  }

  /** Opens a room or a person, while lines wait. @param {Page} page */
  change(page) {
    const name = this.one([...ROOMS, ...PEOPLE, '']);
    if (name !== page.talk.me) page.talk.show(name);
  }

  /** @param {Page} page */
  erase(page) {
    const own = page.shown().filter(({ id, isMine, text, to }) => id && isMine && text && to?.startsWith('#'));
    if (!own.length || !page.talk.isIn || !this.fake.hasQuorum) return;
    const line = this.one(own);
    page.talk.about.erase(line.id);
    this.erased.add(line.text);
  }

  /** A replica drops what a client has not read, and says so. @param {Page} page */
  miss(page) {
    const { connection } = page;
    if (!connection?.me) return;
    connection.queue = connection.queue.filter((line) => !/^event\|/.test(line));
    connection.queue.push('note|EVENTS_MISSED|ask again');
  }

  /** The account has a new password, and the next person at this tab may be another one. @param {Page} page */
  replace(page) {
    const account = this.fake.accounts.get(page.talk.me);
    if (!account || !this.fake.hasQuorum) return;
    account.tickets.clear();
    this.fake.logOut(account);
    while (page.hear());
    if (page.talk.login.account) return;
    const next = this.one(PEOPLE);
    if (next !== account.name) page.tab.get('lines', []).forEach((/** @type {{ text: string }} */ { text }) => this.lost.add(text));
    page.name = next;
    page.cut();
    page.talk.login.sign('login', next, 'secret');
  }

  step() {
    const page = this.one(this.pages);
    const dice = this.random();
    const { talk } = page;
    if (dice < 0.12) this.type(page);
    else if (dice < 0.2) this.change(page);
    else if (dice < 0.23) this.erase(page);
    else if (dice < 0.25) this.miss(page);
    else if (dice < 0.28) page.cut();
    else if (dice < 0.3) page.reload();
    else if (dice < 0.31) this.replace(page);
    else if (dice < 0.33) this.fake.hasQuorum = !this.fake.hasQuorum;
    else if (dice < 0.36) talk.marks.see();
    else if (dice < 0.5) {
      page.now += 700;
      if (!page.connection && talk.isWaiting) page.dial();
      talk.tick(page.now);
    } else page.hear();
  }

  /** What was stored is what was typed: by its writer, in its chat, once, in order. @param {number} seed */
  checkSaid(seed) {
    const texts = this.fake.said.map(({ from, to, text }) => {
      assert.ok(text.startsWith(`${from} to ${to},`), `seed ${seed}: "${text}" came from ${from} to ${to}`);
      return text;
    });
    assert.equal(new Set(texts).size, texts.length, `seed ${seed}: a line is there twice`);
  }

  /** @param {number} seed */
  checkEnd(seed) {
    this.fake.hasQuorum = true;
    for (let round = 0; round < 3; round++) this.pages.forEach((page) => page.settle());
    this.checkSaid(seed);
    const said = new Set(this.fake.said.map(({ text }) => text));
    const texts = (/** @type {Page} */ page) => page.tab.get('lines', []).map((/** @type {{ text: string }} */ { text }) => text);
    const waiting = new Set(this.pages.flatMap(texts));
    for (const text of this.typed) {
      const isThere = said.has(text) || this.erased.has(text) || this.lost.has(text) || waiting.has(text);
      assert.ok(isThere, `seed ${seed}: "${text}" was lost`);
    }
    for (const page of this.pages.filter(({ talk }) => talk.isIn)) this.checkPage(page, seed);
  }

  /** @param {Page} page @param {number} seed */
  checkPage({ talk, name }, seed) {
    for (const log of talk.logs.all.values()) {
      if (log !== talk.logs.get(talk.open)) continue;
      const gone = log.lines.find(({ text }) => text && !this.fake.said.some((line) => line.text === text));
      assert.equal(gone, undefined, `seed ${seed}: ${name} still sees "${gone?.text}"`);
    }
    const account = this.fake.accounts.get(talk.me);
    for (const chat of talk.chats.all.values()) {
      const others = this.fake.seen(talk.me, chat.name).filter(({ from }) => from !== talk.me);
      const unread = others.filter(({ id }) => id > (account?.read.get(chat.name) ?? 0)).length;
      assert.equal(chat.unread, unread, `seed ${seed}: ${name} has ${unread} unread lines in ${chat.name || 'no chat'}`);
    }
  }
}

test('random people write, erase, leave and come back, and each line goes where it was written', () => {
  for (let seed = 0; seed < SEEDS; seed++) {
    const world = new World(seed);
    for (let step = 0; step < STEPS; step++) {
      world.step();
      if (step % 20 === 0) world.checkSaid(seed);
    }
    world.checkEnd(seed);
  }
});
