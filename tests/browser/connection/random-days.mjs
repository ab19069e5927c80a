// @ts-check
// Two people do random things in their browsers, through outages, reloads, erasures, removals and a restore. After each round, the stored
// copies must agree with the cluster. PLAINSONG_SEED chooses the things, and PLAINSONG_ROUNDS how many rounds there are.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { numbers } from '../support/pages.mjs';
import { PASSWORD, box, chat, replicas, say, sign, startReplicas, status, until, visit } from '../support/real.mjs';
import { readRecords } from '../support/stored-copy.mjs';
import { connectPages, cutPages } from '../support/waiting.mjs';

/** @import { Page } from 'playwright-core' */

/**
 * `draft` is what stands in the field of `#home`, and `opened` has the rooms that were on screen.
 * @typedef {{ name: string, page: Page, draft: string, opened: Set<string> }} Person
 */

const SEED = Number(process.env.PLAINSONG_SEED ?? 1);
const ROUNDS = Number(process.env.PLAINSONG_ROUNDS ?? 3);
const STEPS = 10;
/** People write in the first two. Nobody opens the others, and bob is removed from the last one now and then. */
const ROOMS = ['#home', '#ops', '#unopened', '#revolving'];

const cluster = await startReplicas({ election_timeout_min_ms: 1500, election_timeout_max_ms: 4000, request_timeout_ms: 10_000 });
const random = numbers(SEED);
/** @template T @param {T[]} choices */
const choose = (choices) => choices[Math.floor(random() * choices.length)];
let texts = 0;
const createText = () => `text ${(texts += 1)}.`;

/** Acts as another device of an account. @template T @param {string} name @param {(client: Client) => Promise<T>} act */
async function as(name, act) {
  const client = await Client.connect(replicas[0].port);
  try {
    await client.ok(`login|${name}|${PASSWORD}`);
    return await act(client);
  } finally {
    client.close();
  }
}

/** @param {Client} client @param {string} room */
async function readRoom(client, room) {
  const fields = (await client.lines(`history|${room}||200`)).map((line) => line.split('|'));
  return fields.filter(([word]) => word === 'past').map(([, id, from, , , text]) => ({ id: Number(id), from, text }));
}

/** Returns the read mark of each room of an account. @param {Client} client */
async function readMarks(client) {
  const fields = (await client.lines('chats')).map((line) => line.split('|'));
  return new Map(fields.filter(([word]) => word === 'chat').map(([, room, , , read]) => [room, Number(read)]));
}

/** The texts that people have sent, of which none may be lost or doubled. @type {string[]} */
let typed = [];

/** @param {Person} person @param {string} room */
async function open(person, room) {
  await chat(person.page, room).click();
  await person.page.getByPlaceholder(`Message ${room}`, { exact: true }).waitFor();
  person.opened.add(room);
}

/** The owner changes one of its own messages. @param {(id: number) => string} toRequest */
const change = (toRequest) =>
  as('owner', async (owner) => {
    const message = choose((await readRoom(owner, choose(ROOMS))).filter(({ from }) => from === 'owner'));
    if (message) await owner.ok(toRequest(message.id));
  });

/** @type {Record<string, (person: Person) => Promise<unknown> | void>} */
const DEEDS = {
  async write(person) {
    await open(person, '#ops');
    typed.push(createText());
    await say(person.page, `${typed.at(-1)}`);
  },
  async draft(person) {
    await open(person, '#home');
    await box(person.page, 'Message').fill((person.draft = createText()));
  },
  reload: ({ page }) => page.reload(),
  cut: cutPages,
  connect: connectPages,
  post: () => as('owner', (owner) => Promise.all(ROOMS.map((room) => owner.send(room, createText())))),
  edit: () => change((id) => `edit|${id}|${createText()}`),
  erase: () => change((id) => `erase|${id}`),
  async revolve() {
    const isMember = (await as('bob', readMarks)).has('#revolving');
    await as('owner', (owner) => owner.ok(`${isMember ? 'leave' : 'join'}|#revolving|bob`));
  },
};

/** Waits until all is quiet, and the device of a person has exactly what the cluster has. @param {Person} person @param {Client} client */
async function check(person, client) {
  const { page, opened } = person;
  await status(page, 'connected').waitFor();
  /** @type {Record<string, unknown>[]} */
  let [stored, expected] = [{}, {}];
  await until('the copy follows the cluster', async () => {
    [stored, expected] = [{}, {}];
    for (const room of (await readMarks(client)).keys()) expected[`chat ${room}`] = await readRoom(client, room);
    for (const [key, record] of Object.entries(await readRecords(page))) {
      /** @type {{ id: number, from: string, text: string }[] | undefined} */
      const lines = JSON.parse(record).lines;
      if (lines) stored[key] = lines.map(({ id, from, text }) => ({ id, from, text }));
    }
    const sent = JSON.stringify(expected);
    const sort = (/** @type {object} */ rooms) => JSON.stringify(Object.entries(rooms).sort(([a], [b]) => a.localeCompare(b)));
    return sort(stored) === sort(expected) && typed.every((text) => sent.includes(text));
  }).catch(() => {});
  assert.deepEqual(stored, expected, `the copy of ${person.name}`);
  const written = (await readRoom(client, '#ops')).filter(({ from }) => from !== 'owner');
  assert.deepEqual(written.map(({ text }) => text).sort(), typed.toSorted());

  const marks = await readMarks(client);
  for (const room of ['#home', '#ops', '#unopened'].filter((room) => !opened.has(room)))
    assert.ok(
      (await readRoom(client, room)).every(({ id }) => id > Number(marks.get(room))),
      `${person.name} has read ${room}`,
    );
  if (!person.draft) return;
  await open(person, '#home');
  assert.equal(await box(page, 'Message').inputValue(), person.draft);
}

/** Restores a backup. What was sent since is lost with it. @param {string} backup @param {string[]} typedBefore */
async function restore(backup, typedBefore) {
  await cluster.stop();
  for (const id of ['3', '2', '1']) await cluster.run('restore', '--from', backup, '-i', id, '--whole-cluster', '--ignore-newer', '--yes');
  cutPages();
  await cluster.start(...cluster.replicas);
  typed = typedBefore;
  // These get the ids of lost messages.
  await as('owner', (owner) => Promise.all(ROOMS.toReversed().flatMap((room) => [1, 2, 3].map(() => owner.send(room, createText())))));
}

test(`the stored copies follow the cluster with seed ${SEED}`, async () => {
  /** @type {Person[]} */
  const people = [];
  for (const name of ['owner', 'ann', 'bob']) {
    const client = await Client.connect(replicas[0].port);
    for (const request of [`create|${name}|${PASSWORD}`, ...ROOMS.map((room) => `join|${room}`)]) await client.ok(request);
    client.close();
    if (name === 'owner') continue;
    const page = await visit(1);
    await sign(page, 'Sign in', name);
    await page.evaluate(() => navigator.serviceWorker.ready);
    people.push({ name, page, draft: '', opened: new Set() });
  }
  async function checkAll() {
    connectPages();
    await Promise.all(people.map((person) => as(person.name, (client) => check(person, client))));
  }
  await DEEDS.post(people[0]);
  await checkAll();

  const backup = join(cluster.folder, 'backup');
  /** @type {string[]} */
  let typedBefore = [];
  /** Each deed has its turn before any has a second one. @type {string[]} */
  let deck = [];
  for (let round = 1; round <= ROUNDS; round++) {
    if (round === ROUNDS - 1) {
      await cluster.awaitVoters();
      await cluster.run('backup', '-i', `${(await cluster.leader()).id}`, '--to', backup);
      typedBefore = [...typed];
    }
    if (round === ROUNDS) {
      await restore(backup, typedBefore);
      await checkAll();
    }
    for (let step = 0; step < STEPS; step++) {
      if (!deck.length) deck = Object.keys(DEEDS);
      const [deed] = deck.splice(Math.floor(random() * deck.length), 1);
      const person = choose(people);
      console.log(`round ${round}: ${deed}, ${person.name}`);
      await DEEDS[deed](person);
    }
    await checkAll();
  }
});
