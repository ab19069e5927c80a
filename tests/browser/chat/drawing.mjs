// @ts-check
// How much work the web client does, by counts and not by time, against real replicas (real.mjs). tools/speed.mjs has the times.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { PASSWORD, chat, line, replicas, sign, startReplicas, until, url, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

/** The budget for what a first visit downloads, compressed. Every phone also parses the script at each start, so that has one of its own. */
const DOWNLOAD_KIB_MAX = 350;
const SCRIPT_KIB_MAX = 1150;

await startReplicas({ election_timeout_min_ms: 1500, election_timeout_max_ms: 4000, request_timeout_ms: 10_000 });

/** Returns a connection of a new account. @param {import('node:test').TestContext} context @param {string} name @param {string[]} rooms */
async function addMember(context, name, ...rooms) {
  const client = await Client.connect(replicas[0].port);
  context.after(() => client.close());
  await client.ok(`create|${name}|${PASSWORD}`);
  await Promise.all(rooms.map((room) => client.ok(`join|${room}`)));
  return client;
}

/** Signs in. `traffic` has the page's requests, and counts their final lines. @param {string} name */
async function enter(name) {
  const page = await visit(1);
  const traffic = { requests: /** @type {string[]} */ ([]), answers: 0 };
  page.on('websocket', (socket) => {
    socket.on('framesent', ({ payload }) => traffic.requests.push(`${payload}`));
    socket.on('framereceived', ({ payload }) => (traffic.answers += Number(/^(@[^|]*\|)?(ok|err|retry)\|/.test(`${payload}`))));
  });
  await page.clock.install({ time: new Date().setSeconds(0, 0) });
  await page.reload();
  await sign(page, 'Sign in', name);
  return { page, traffic };
}

/**
 * Watches an element. The result returns each batch of changes since: how many rows it has added, and what else it has touched.
 * @param {Page} page @param {string} selector
 */
async function watch(page, selector) {
  const batches = await page.locator(selector).evaluateHandle((root) => {
    /** @type {{ rows: number, touched: string[] }[]} */
    const all = [];
    const isTools = (/** @type {MutationRecord} */ { addedNodes, removedNodes }) =>
      [...addedNodes, ...removedNodes].some((node) => node === document.getElementById('tools'));
    new MutationObserver((records) => {
      const added = records.flatMap(({ addedNodes }) => [...addedNodes]);
      const others = records.filter((record) => record.target !== root && !isTools(record));
      all.push({
        rows: added.filter((node) => node instanceof Element && node.matches('.line')).length,
        touched: others.map(({ target }) => `${target.nodeName} ${target.textContent?.slice(0, 30)}`),
      });
    }).observe(root, { subtree: true, childList: true, attributes: true, characterData: true });
    return all;
  });
  return () => batches.jsonValue();
}

test('the web client is within its budget', async () => {
  const sizes = new Map();
  for (const name of ['index.html', 'style.css', 'check-browser.js', 'main.js', 'emoji.txt', 'worker.js']) {
    const answer = await fetch(url(1) + name, { headers: { 'accept-encoding': 'gzip' } });
    assert.equal(answer.status, 200);
    sizes.set(name, { sent: Number(answer.headers.get('content-length') ?? NaN), plain: (await answer.arrayBuffer()).byteLength });
  }
  const download = [...sizes.values()].reduce((sum, { sent }) => sum + sent, 0) / 1024;
  const script = sizes.get('main.js').plain / 1024;
  console.log(`the download has ${Math.ceil(download)} KiB, and the script ${Math.ceil(script)} KiB`);
  assert.ok(download <= DOWNLOAD_KIB_MAX && script <= SCRIPT_KIB_MAX);
});

test('opening a room builds a screenful of rows first, and a message builds only its own', async (context) => {
  const ann = await addMember(context, 'ann', '#long');
  const bob = await addMember(context, 'bob', '#long');
  await Promise.all(Array.from({ length: 100 }, (_, at) => bob.send('#long', `line ${at}`)));
  await ann.ok(`read|#long|${Number.MAX_SAFE_INTEGER}`);
  const { page, traffic } = await enter('ann');
  const whileOpening = await watch(page, '#log');
  await chat(page, '#long').click();
  await until('a page of rows is built', async () => (await page.locator('#log .line').count()) >= 60);
  const most = Math.max(...(await whileOpening()).map(({ rows }) => rows));
  assert.ok(most <= 25, `${most} rows were built at once`);

  await bob.send('#long', 'the first news');
  await line(page, 'the first news').waitFor();
  await until(
    'all is known',
    () => traffic.requests.some((request) => request.startsWith('skim|')) && traffic.answers === traffic.requests.length,
  );
  const [inLog, inSidebar] = [await watch(page, '#log'), await watch(page, '#rooms')];
  await bob.send('#long', 'more news');
  await line(page, 'more news').waitFor();
  assert.deepEqual(
    (await inLog()).filter(({ rows, touched }) => rows || touched.length),
    [{ rows: 1, touched: [] }],
  );
  assert.deepEqual(await inSidebar(), []);
});

test('an idle client draws nothing, although it goes on asking', async (context) => {
  const cyd = await addMember(context, 'cyd', '#calm');
  await cyd.send('#calm', 'hello');
  const { page, traffic } = await enter('cyd');
  await chat(page, '#calm').click();
  await line(page, 'hello').waitFor();
  // The chosen moment may have passed before the page hears of it.
  const pause = async () => page.clock.pauseAt(await page.evaluate(() => Date.now() + 300));
  await until('the clock is paused', async () => (await Promise.allSettled([pause()]))[0].status === 'fulfilled');
  // A new minute causes a draw.
  await page.clock.setSystemTime(await page.evaluate(() => new Date().setSeconds(60, 0)));
  /** Lets time pass in steps that no reply is late for. @param {number} seconds */
  async function pass(seconds) {
    for (let step = 0; step < 2.5 * seconds; step++) {
      await page.clock.runFor(400);
      await until('all is answered', () => traffic.answers === traffic.requests.length);
    }
  }
  await pass(12);
  const changes = await watch(page, 'html');
  const before = traffic.requests.length;
  await pass(32);
  const asked = new Set(traffic.requests.slice(before).map((request) => request.split('|')[0]));
  for (const op of ['ping', 'status', 'rooms', 'members']) assert.ok(asked.has(op), op);
  assert.deepEqual(await changes(), []);

  await page.clock.setSystemTime(await page.evaluate(() => Date.now() + 86_400_000));
  await pass(2);
  await page.locator('#log').getByText('Yesterday').waitFor();
});

test('On call and the look back ask only for the rooms that page', async (context) => {
  const quiet = Array.from({ length: 30 }, (_, at) => `#quiet${at}`);
  const dan = await addMember(context, 'dan', '#paged', '#scheduled', ...quiet);
  await dan.ok('set|#scheduled|rotation|dan');
  await dan.ok(`resolve|${(await dan.ok('trigger|#paged|||the disk is full'))[0]}`);
  const { page, traffic } = await enter('dan');
  await page.locator('#oncallentry').click();
  await page.locator('#oncallpane').getByText('#scheduled').first().waitFor();
  await page.getByRole('tab', { name: 'Look back' }).click();
  await page.locator('.past-list').getByText('the disk is full').waitFor();
  assert.deepEqual(
    traffic.requests.filter((request) => request.includes('#quiet') && !/^(pins|versions|toplevel)\|/.test(request)),
    [],
  );
});
