// @ts-check
// The logic of the page under random people: they change chats while lines wait, erase and correct, lose connections and events, are
// signed out, and leave the tab to somebody else. Pushes overtake the answers to their reads.
// `PAGE_SEEDS=1000 node --test tests/browser/logic/people.test.mjs` tries more of them.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { loadActions } from '../../../crates/web/assets/store/action-storage.js';
import { Fake } from '../support/fake.mjs';
import { joined, numbers } from '../support/pages.mjs';

const SEEDS = Number(process.env.PAGE_SEEDS ?? 60);
const STEPS = 400;
const ROOMS = ['#a', '#b'];
const PEOPLE = ['alice', 'bob', 'carol'];

/** @typedef {import('../support/pages.mjs').Page} Page */

/** Some pages of some people, and all that was typed. */
class World {
  fake = new Fake();
  /** Each text names its writer and its chat. @type {Set<string>} */
  typed = new Set();
  /** @type {Set<string>} */
  erased = new Set();
  /** Lines that waited in a tab which another person took. @type {Set<string>} */
  lost = new Set();
  /** The ids of which a tab has heard that they are erased, since it was loaded. @type {Map<object, Set<number>>} */
  heard = new Map();

  /** @param {number} seed */
  constructor(seed) {
    this.random = numbers(seed);
    this.pages = PEOPLE.map((name) => joined(this.fake, name, ROOMS[0]));
    for (const page of this.pages) {
      page.talk.search.find(ROOMS[1], () => {});
      page.settle();
    }
    this.fake.isLate = true;
  }

  /** @template T @param {T[]} list */
  one = (list) => list[Math.floor(this.random() * list.length)];

  /** @param {Page} page */
  type(page) {
    const { me } = page.talk;
    if (!me) return;
    const { open } = page.talk.chats;
    const text = `${me} to ${open}, ${this.typed.size}`;
    if (page.talk.messages.say(text, page.now)) this.typed.add(text);
  }

  /** Opens a room or a person, while lines wait. @param {Page} page */
  change(page) {
    const name = this.one([...ROOMS, ...PEOPLE, '']);
    if (name !== page.talk.me) page.talk.show(name);
  }

  /** Erases or corrects one of the last own lines: others are likely to be fetching it. @param {Page} page */
  regret(page) {
    const own = page.shown().filter(({ id, isMine, text, to }) => id && isMine && text && to?.startsWith('#')).slice(-3);
    if (!own.length || !page.talk.session.isLoggedIn || !this.fake.hasQuorum) return;
    const line = this.one(own);
    if (this.random() < 0.6) page.talk.messages.erase(line.id);
    else page.talk.messages.edit(line.id, `${line.text}!`);
    this.erased.add(line.text);
  }

  /** The page reads some lines. What it has heard to be erased is never there again. @param {Page} page @param {number} seed */
  hear(page, seed) {
    const { talk } = page;
    const heard = this.heard.get(talk.client) ?? new Set();
    this.heard.set(talk.client, heard);
    for (let left = 1 + Math.floor(this.random() * 8); left > 0; left--) {
      const [, id] = page.connection?.queue[0]?.match(/^event\|.*\|erased\|\w+\|(\d+)$/) ?? [];
      if (id) heard.add(Number(id));
      page.hear();
      const back = [...page.shown(), ...page.listStored()].find((line) => heard.has(line.id));
      assert.equal(back, undefined, `seed ${seed}: ${page.name} has "${back?.text}" again`);
    }
  }

  /** The account has a new password, and the next person at this tab may be another one. @param {Page} page */
  replace(page) {
    const account = this.fake.accounts.get(page.talk.me);
    if (!account || !this.fake.hasQuorum) return;
    account.tickets.clear();
    this.fake.logOut(account);
    while (page.hear());
    if (page.talk.login.account) return;
    this.heard.delete(page.client);
    const next = this.one(PEOPLE);
    if (next !== account.name) loadActions(page.keep).forEach((/** @type {{ text: string }} */ { text }) => this.lost.add(text));
    page.name = next;
    page.cut();
    page.talk.login.sign('login', next, 'secret');
  }

  /** @param {number} seed */
  step(seed) {
    const page = this.one(this.pages);
    const dice = this.random();
    const { talk } = page;
    const { connection } = page;
    if (dice < 0.12) this.type(page);
    else if (dice < 0.2) this.change(page);
    else if (dice < 0.27) this.regret(page);
    else if (dice < 0.31 && connection) connection.isBehind = !connection.isBehind;
    else if (dice < 0.33) page.cut();
    else if (dice < 0.345) page.reload();
    else if (dice < 0.35) this.replace(page);
    else if (dice < 0.37) this.fake.hasQuorum = this.random() < 0.7;
    else if (dice < 0.41) talk.marks?.see();
    else if (dice < 0.56) {
      page.now += 700;
      if (!page.connection && talk.client.isWaiting) page.dial();
      talk.client.tick(page.now);
    } else this.hear(page, seed);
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
    const texts = (/** @type {Page} */ page) => loadActions(page.keep).map((/** @type {{ text: string }} */ { text }) => text);
    const waiting = new Set(this.pages.flatMap(texts));
    for (const text of this.typed) {
      const isThere = said.has(text) || this.erased.has(text) || this.lost.has(text) || waiting.has(text);
      assert.ok(isThere, `seed ${seed}: "${text}" was lost`);
    }
    for (const page of this.pages.filter(({ talk }) => talk.session.isLoggedIn)) this.checkPage(page, seed);
  }

  /** @param {Page} page @param {number} seed */
  checkPage({ talk, name, listStored }, seed) {
    const texts = (/** @type {{ text: string }[]} */ lines) => lines.flatMap(({ text }) => text ?? []);
    for (const [chat, log] of talk.logs.all) {
      const there = this.fake.seen(talk.me, chat).filter(({ id }) => id >= Number(log.from));
      assert.deepEqual(texts(log.lines), texts(there), `seed ${seed}: ${name} sees other lines in ${chat}`);
    }
    const said = texts(this.fake.said);
    const gone = texts(listStored()).filter((text) => !said.includes(text));
    assert.deepEqual(gone, [], `seed ${seed}: the browser of ${name} still stores these`);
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
      world.step(seed);
      if (step % 20 === 0) world.checkSaid(seed);
    }
    world.checkEnd(seed);
  }
});
