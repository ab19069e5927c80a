// @ts-check
// The outbox in a real browser, while real replicas die and tabs are reloaded and closed. `OUTBOX_SEEDS=7,8` runs other seeds.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { useAction } from '../support/menus.mjs';
import { numbers } from '../support/pages.mjs';
import { PASSWORD, box, button, guest, line, order, proxies, say, startReplicas, status, until, url } from '../support/real.mjs';
import { readCopy } from '../support/stored-copy.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** What the cluster has in a room: the lines of its history and of its pins. @typedef {{ history: string[], pins: string[] }} Stored */
/** `count` says how often an action has taken effect. If it is refused, its row shows `text`. @typedef {{ text: string, count(stored: Stored): number }} Check */

const SEEDS = (process.env.OUTBOX_SEEDS ?? '9').split(',').map(Number);
/** Each kind of action is done this often in a run. The browser's copy of a chat must have room for all their messages. */
const ROUNDS = 2;

const cluster = await startReplicas();

/** Runs requests as another device of an account. @template T @param {string} name @param {(client: Client) => Promise<T>} run */
async function asDevice(name, run) {
  const client = await Client.connect(Number(cluster.replicas.find(({ process }) => process)?.port));
  await client.ok(`login|${name}|${PASSWORD}`);
  return run(client).finally(() => client.close());
}

/** A page in a room with some messages of its own, which can be loaded and read without a replica. @param {string} name @param {string[]} texts */
async function prepare(name, texts) {
  const room = `#${name}`;
  const page = await guest(1, name, room);
  /** @type {Map<string, number>} */
  const ids = new Map();
  await asDevice(name, async (client) => {
    for (const text of texts) ids.set(text, (await client.send(room, text)).id);
  });
  await page.evaluate(() => navigator.serviceWorker.ready);
  await until('the chat is stored', async () => (await readCopy(page)).includes(`${texts.at(-1)}`));
  return { page, room, ids };
}

/** @param {string} name @returns {Promise<Stored>} */
const readRoom = (name) =>
  asDevice(name, async (client) => ({ history: await client.lines(`history|#${name}||200`), pins: await client.lines(`pins|#${name}`) }));

const countLines = (/** @type {string[]} */ lines, /** @type {string} */ pattern) =>
  lines.filter((one) => new RegExp(pattern).test(one)).length;
const row = (/** @type {Page} */ page, /** @type {string} */ text) =>
  page.locator('#log .line').filter({ has: page.getByText(text, { exact: true }) });
const refusals = (/** @type {Page} */ page) => page.getByRole('list', { name: 'Refused actions' }).getByRole('listitem');
const cutPages = () => proxies.forEach((proxy) => proxy.cut());
const connectPages = () => proxies.forEach((proxy) => (proxy.isCut = false));
const listDatabases = (/** @type {Page} */ page) =>
  page.evaluate(async () => (await indexedDB.databases()).filter(({ name }) => name !== 'plainsong.copy'));

/** Waits until nothing in the outbox waits. @param {Page} page */
const drain = (page) =>
  until('the outbox has its answers', () =>
    page.evaluate(() =>
      Object.entries(localStorage).every(([key, action]) => !key.startsWith('plainsong.outbox ') || JSON.parse(action).error),
    ),
  );

/** @param {Page} page @param {string} text @param {string} action */
async function use(page, text, action) {
  // The toolbar stays with the focus, while a banner that comes or goes moves the rows from under the pointer.
  await until('the message has the toolbar', async () => {
    await row(page, text).hover();
    return row(page, text).evaluate((element) => {
      /** @type {HTMLElement | null} */ (element.querySelector('[name=menu]'))?.focus();
      return element.matches(':focus-within');
    });
  });
  await page.mouse.move(0, 0);
  await useAction(page, action, (target) => target.and(page.locator('#tools *, dialog *')).press('Enter'));
  if (action === 'Delete') await button(page.getByRole('dialog', { name: 'Delete this message' }), 'Delete').click();
}

/** @param {Page} page @param {string} name @param {string} caption */
async function sendFile(page, name, caption) {
  await page.locator('#file').setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(name) });
  await say(page, caption);
}

/** Each does something with a new `text` or to the message `target`. @type {Record<string, (page: Page, text: string, target: string, id: number) => Promise<Check>>} */
const ACTIONS = {
  async message(page, text) {
    await say(page, text);
    return { text, count: ({ history }) => countLines(history, `^past.*\\|${text}$`) };
  },
  async reply(page, text, target, id) {
    await use(page, target, 'Reply in thread');
    await box(page, 'Reply in thread').fill(text);
    await box(page, 'Reply in thread').press('Enter');
    await button(page, 'Close the thread').click();
    // It must not arrive as a plain message.
    return {
      text,
      count: ({ history }) => (countLines(history, `\\|replied\\|.*\\|${id}$`) ? 1 : -1) * countLines(history, `^past.*\\|${text}$`) || 0,
    };
  },
  async edit(page, text, target, id) {
    await use(page, target, 'Edit');
    await say(page, text);
    return { text, count: ({ history }) => countLines(history, `^past\\|${id}\\|.*\\|${text}$`) };
  },
  async delete(page, _, target, id) {
    await use(page, target, 'Delete');
    return { text: 'Delete a message', count: ({ history }) => 1 - countLines(history, `^past\\|${id}\\|`) };
  },
  async react(page, _, target, id) {
    await use(page, target, '👀');
    return { text: 'React with', count: ({ history }) => countLines(history, `\\|reacted\\|.*\\|${id}\\|👀\\|1$`) };
  },
  async pin(page, _, target, id) {
    await use(page, target, 'Pin');
    return { text: 'Pin a message', count: ({ pins }) => countLines(pins, `^\\w+\\|${id}\\|`) };
  },
  async file(page, text) {
    await sendFile(page, `${text}.txt`, text);
    return {
      text,
      count: ({ history }) => Math.min(countLines(history, `\\|file\\|.*\\|${text}.txt$`), countLines(history, `^past.*\\|${text}$`)),
    };
  },
  async page(page, text) {
    await say(page, `/page @${await page.evaluate(() => JSON.parse(localStorage['plainsong.name']))} ${text}`);
    return { text, count: ({ history }) => countLines(history, `^past\\|\\d+\\|[^@].*\\|${text}$`) };
  },
};

for (const seed of SEEDS) {
  test(`at random, seed ${seed}: each action takes effect once, or is shown as refused`, async (context) => {
    const random = numbers(seed * 7919);
    const pick = /** @template T @param {T[]} list */ (list) => list[Math.floor(random() * list.length)];
    const kinds = Array.from({ length: ROUNDS }, () => Object.keys(ACTIONS)).flat();
    const steps = kinds
      .map((kind, at) => ({ kind, text: `${kind} ${at}`, target: `old ${at}`, rank: random() }))
      .sort((a, b) => a.rank - b.rank);
    const name = `ann${seed}`;
    const {
      page: first,
      room,
      ids,
    } = await prepare(
      name,
      steps.map(({ target }) => target),
    );
    const device = first.context();
    async function openTab() {
      const page = await device.newPage();
      page.on('pageerror', (error) => assert.fail(`${error.stack}`));
      await page.goto(`${url(1)}${room}`);
      return page;
    }
    const tabs = [first, await openTab()];
    /** @type {number[]} */
    const dead = [];
    /** @type {(Check & { kind: string, isDoomed: boolean })[]} */
    const checks = [];
    for (const proxy of proxies) proxy.loseEvery = 3;
    context.after(() => proxies.forEach((proxy) => (proxy.loseEvery = 0)));

    for (const { kind, text, target } of steps) {
      if (dead.length < 2 && random() < 0.5) {
        dead.push(pick([1, 2, 3].filter((id) => !dead.includes(id))));
        await order('kill', Number(dead.at(-1)));
      } else if (dead.length === 2 && random() < 0.4) await order('restart', Number(dead.shift()));

      const at = Math.floor(random() * tabs.length);
      const id = Number(ids.get(target));
      // Another device deletes the message while this one is offline.
      const isDoomed = ['reply', 'edit', 'react', 'pin'].includes(kind) && dead.length < 2 && random() < 0.5;
      await row(tabs[at], target).waitFor();
      if (isDoomed) cutPages();
      checks.push({ ...(await ACTIONS[kind](tabs[at], text, target, id)), kind, isDoomed });
      if (isDoomed) await asDevice(name, (client) => client.ok(`erase|${id}`));
      connectPages();

      const ending = pick(['reload', 'close', 'close all', 'none', 'none', 'none']);
      context.diagnostic(`tab ${at}: ${text}${isDoomed ? ', doomed' : ''}; dead: ${dead}; then: ${ending}`);
      if (ending === 'reload') await tabs[at].reload();
      const closed = { close: [at], 'close all': [0, 1] }[ending] ?? [];
      for (const index of closed) await tabs[index].close();
      for (const index of closed) tabs[index] = await openTab();
    }

    for (const id of dead) await order('restart', id);
    await drain(tabs[0]);
    const stored = await readRoom(name);
    for (const tab of tabs) {
      // The person is not in the room.
      await tab.locator('#activityentry').click();
      const lost = checks.filter((check) => check.count(stored) !== 1);
      await until(`${lost.map(({ text }) => text)} are shown as refused`, async () => (await refusals(tab).count()) === lost.length);
      for (const { text, count, kind, isDoomed } of lost) {
        assert.equal(count(stored), 0, `${text} has taken effect more than once, or wrongly`);
        // A tab that ends in the moment of sending may not have stored the bytes yet.
        assert.ok(isDoomed || kind === 'file', `${text} was refused without a reason`);
        await refusals(tab).filter({ hasText: text }).first().waitFor();
      }
      context.diagnostic(`refused: ${lost.map(({ text }) => text)}`);
    }
    const written = checks.filter((check) => ['message', 'reply'].includes(check.kind) && check.count(stored)).map(({ text }) => text);
    const texts = stored.history.map((one) => `${one.split('|').at(-1)}`);
    assert.deepEqual(
      texts.filter((text) => written.includes(text)),
      written,
      'the order of the chat',
    );
  });
}

test('what waits is shown after a reload, a caption joins the draft, and signing out deletes the files', async () => {
  const { page } = await prepare('bob', ['secret', 'runbook', 'typo', 'news']);
  await order('kill', 2);
  await order('kill', 3);
  await use(page, 'secret', 'Delete');
  await use(page, 'runbook', 'Pin');
  await use(page, 'news', '👀');
  await use(page, 'typo', 'Edit');
  await say(page, 'corrected');
  await sendFile(page, 'one.txt', 'first caption');
  await sendFile(page, 'two.txt', 'second caption');
  await until('the files are stored', () => page.evaluate(() => !window.onbeforeunload));
  await page.reload();
  for (const [text, label] of Object.entries({ secret: 'deleting…', runbook: 'pinning…', corrected: 'sending…', news: '👀 1' }))
    await row(page, text).getByText(label).waitFor();
  await page.getByText('6 actions are waiting').click();
  await page.getByRole('list', { name: 'Waiting actions' }).getByText('File two.txt').waitFor();
  assert.deepEqual(await faults(page), []);

  await box(page, 'Message').fill('a draft');
  await button(page.locator('#files li', { hasText: 'first caption' }), 'Cancel').click();
  assert.equal(await box(page, 'Message').inputValue(), 'a draft\nfirst caption');
  await order('restart', 2);
  await line(page, 'second caption').waitFor();
  await until('no file is stored', async () => !(await listDatabases(page)).length);

  cutPages();
  await sendFile(page, 'three.txt', 'third caption');
  await until('the file is stored', () => page.evaluate(() => !window.onbeforeunload));
  await page.locator('#me').click();
  await button(page, 'Sign out').click();
  await button(page.getByRole('dialog', { name: 'Sign out?' }), 'Sign out').click();
  await until('the file is deleted', async () => !(await listDatabases(page)).length);
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /caption/);
});

test('after a restore, an action that names a message is refused, and keeps its text', async () => {
  const { page, room } = await prepare('cyd', ['before the backup']);
  const backup = join(cluster.folder, 'backup');
  await cluster.awaitVoters();
  await cluster.run('backup', '-i', `${(await cluster.leader()).id}`, '--to', backup);
  const lastId = await asDevice('cyd', async (client) => {
    for (let at = 0; at < 15; at++) await client.send(room, `filler ${at}`);
    for (const text of ['secret', 'typo']) await client.send(room, text);
    return (await client.send(room, 'question')).id;
  });
  await line(page, 'question').waitFor();
  cutPages();
  await use(page, 'secret', 'Delete');
  await use(page, 'typo', 'Edit');
  await say(page, 'corrected');
  await say(page, 'plain');
  await use(page, 'question', 'Edit');
  await box(page, 'Message').fill('half an edit');

  await cluster.stop();
  for (const id of ['3', '2', '1']) await cluster.run('restore', '--from', backup, '-i', id, '--whole-cluster', '--ignore-newer', '--yes');
  await cluster.start(...cluster.replicas);
  /** @type {string[]} */
  const innocent = [];
  await asDevice('cyd', async (client) => {
    do innocent.push(`innocent ${innocent.length}`);
    while ((await client.send(room, `${innocent.at(-1)}`)).id < lastId);
  });
  connectPages();
  await refusals(page)
    .filter({ hasText: /Delete a message.*restored from a backup/ })
    .waitFor();
  await status(page, 'connected').waitFor();
  await drain(page);
  const texts = (await readRoom('cyd')).history.filter((one) => one.startsWith('past|')).map((one) => one.split('|').at(-1));
  assert.deepEqual(texts, ['before the backup', ...innocent, 'plain']);
  await line(page, `${innocent.at(-1)}`).waitFor();
  assert.deepEqual(
    [await line(page, 'secret').count(), await button(page, 'Try again').count(), await page.locator('#task').isVisible()],
    [0, 0, false],
  );
  assert.deepEqual(await faults(page), []);
  await button(refusals(page).filter({ hasText: 'corrected' }), 'Move to draft').click();
  assert.equal(await box(page, 'Message').inputValue(), 'half an edit\ncorrected');
});
