// @ts-check
// Measures how soon Chromium shows an old message, and with how much traffic, on a link with a round trip of 160 ms and 2 Mbit/s:
//
//   PLAINSONG=target/release/plainsong PLAINSONG_BROWSER=/usr/bin/chromium node tests/browser/tools/history-time.mjs [SIZE…]
//
// For each size, by default 60,000 and 600,000, it imports a room in which every fifth message is a reply. It opens messages from the
// first to the last, each time in a new tab of a browser that is signed in. It fails if one takes longer than 1.5 s, or if the traffic
// differs by more than a tenth between the sizes. The times include the browser's work, so they need an idle machine.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

import { freePort } from '../../push/cluster.mjs';
import { until } from '../../push/wait.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';
import { findId, importHistory, tagOf } from '../support/long-history.mjs';
import { slowLine } from '../support/slow.mjs';

const ROUND_TRIP = 160;
const BYTES_PER_SECOND = 2_000_000 / 8;
const SIZES = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [60_000, 600_000];
/** Where in the room the opened messages are. */
const PLACES = [0, 0.25, 0.5, 0.75, 1];
const TIME_MAX = 1500;
/** Ids have more digits in a larger room. */
const TRAFFIC_RATIO_MAX = 1.1;
/** After so long without traffic, the client has fetched all that it wants. */
const QUIET = 3 * ROUND_TRIP;

/**
 * Runs in the page. Resolves with the time from a click, or else from the start of the visit, to the first frame that has a text in view.
 * @param {{ list: string, text: string, button?: Element | null }} goal @returns {Promise<number>}
 */
const timeUntilShown = ({ list, text, button }) =>
  new Promise((resolve, reject) => {
    const start = button ? performance.now() : 0;
    const look = () => {
      const row = [...document.querySelectorAll(`${list} .text`)].find((one) => one.textContent.includes(text));
      const { left = 0, top = 0 } = row?.getBoundingClientRect() ?? {};
      if (row?.contains(document.elementFromPoint(left + 4, top + 4))) setTimeout(() => resolve(performance.now() - start));
      else if (performance.now() - start > 60_000) reject(new Error(`${text} is not shown`));
      else requestAnimationFrame(look);
    };
    if (button instanceof HTMLElement) button.click();
    requestAnimationFrame(look);
  });

/** @type {{ size: number, way: string, time: number, bytes: number }[]} */
const results = [];

/** @param {import('playwright-core').BrowserContext} context @param {number} size @param {(() => unknown)[]} cleanups */
async function measureRoom(context, size, cleanups) {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const { cluster, addMember, end } = await startCluster(1, (cluster) => (cluster.webUrlOf = () => url));
  cleanups.push(end);
  await importHistory(cluster, 'archive', size, (number) => (number % 10 >= 8 ? number - (number % 10) : undefined));
  const ann = await addMember('ann');
  await ann.ok('join|#archive');
  // This is repeated until the search index has caught up.
  await ann.ok(`find|${tagOf(size - 1)}`);
  // A second handshake stands in for TLS 1.3.
  const shape = { port, delay: ROUND_TRIP / 2, setup: 2 * ROUND_TRIP };
  const { up, down, disconnect } = await slowLine(
    { after: (close) => cleanups.push(close) },
    `http://127.0.0.1:${cluster.replicas[0].web}`,
    shape,
  );
  up.rate = down.rate = BYTES_PER_SECOND;

  const settle = () =>
    until('the link is quiet', async () => {
      const before = up.bytes + down.bytes;
      await sleep(QUIET);
      return up.bytes + down.bytes === before && before;
    });

  /** @param {string} way @param {() => Promise<number>} open */
  async function measure(way, open) {
    const before = await settle();
    const time = await open();
    results.push({ size, way, time, bytes: (await settle()) - before });
  }

  let page = await context.newPage();
  await page.goto(`${url}/#ops`);
  await page.locator('#name').fill('ann');
  await page.locator('#password').fill(PASSWORD);
  await page.locator('#in').click();
  await until('the login is stored', () => page.evaluate(() => localStorage['plainsong.ticket']));
  await page.evaluate(() => navigator.serviceWorker.ready);

  async function replaceTab() {
    await page.close();
    disconnect();
    page = await context.newPage();
  }

  for (const place of PLACES) {
    const number = 10 * Math.floor((place * (size - 10)) / 10);
    const text = tagOf(number);
    await replaceTab();
    await page.goto(`${url}/#ops`);
    await page.locator('#log .top').waitFor();
    await page.locator('#query').fill(text);
    await page.keyboard.press('Enter');
    const hit = await page.locator('#hits button', { hasText: text }).elementHandle();
    await measure('a search result', () => page.evaluate(timeUntilShown, { list: '#log', text, button: hit }));
    const replies = await page.locator('#log .line', { hasText: text }).getByRole('button', { name: '2 replies' }).elementHandle();
    await measure('its thread', () => page.evaluate(timeUntilShown, { list: '#thread-log', text: tagOf(number + 9), button: replies }));
    await replaceTab();
    const id = await findId(ann, '#archive', number);
    await measure('a link, in a new tab', async () => {
      await page.goto(`${url}/#archive/${id}`, { waitUntil: 'commit' });
      return page.evaluate(timeUntilShown, { list: '#log', text });
    });
  }
}

for (const size of SIZES) {
  const browser = await launch();
  /** @type {(() => unknown)[]} */
  const cleanups = [() => browser.close()];
  try {
    await measureRoom(await browser.newContext(), size, cleanups);
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

const median = (/** @type {number[]} */ values) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
const misses = [];
for (const way of new Set(results.map((result) => result.way))) {
  console.log(way);
  const traffic = [];
  for (const size of SIZES) {
    const own = results.filter((result) => result.way === way && result.size === size);
    const times = own.map(({ time }) => Math.round(time));
    const bytes = median(own.map((result) => result.bytes));
    console.log(
      `  ${`${size}`.padStart(7)} messages: median ${median(times)} ms, slowest ${Math.max(...times)} ms, median traffic ${(bytes / 1000).toFixed(1)} KB`,
    );
    if (Math.max(...times) > TIME_MAX) misses.push(`${way} is too slow with ${size} messages`);
    traffic.push(bytes);
  }
  if (Math.max(...traffic) > TRAFFIC_RATIO_MAX * Math.min(...traffic)) misses.push(`the traffic of ${way} depends on the size`);
}
assert.deepEqual(misses, []);
