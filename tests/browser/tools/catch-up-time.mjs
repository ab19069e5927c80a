// @ts-check
// Measures how soon Chromium shows *Activity*, and a room whose last 10,000 messages are replies, on loopback:
//
//   PLAINSONG=target/release/plainsong PLAINSONG_BROWSER=/usr/bin/chromium node tests/browser/tools/catch-up-time.mjs [SIZE…]
//
// Each size, by default 60,000 and 600,000 messages, has a replica of its own, and they take turns. The reader follows one of the room's
// 20 last threads. It fails if a median for the last size is more than 1.5 times that for the first.

import assert from 'node:assert/strict';

import { PASSWORD, startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';
import { importHistory, tagOf } from '../support/long-history.mjs';

const SIZES = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [60_000, 600_000];
const THREADS = 20;
const REPLIES = 10_000;
const ROUNDS = 11;
const RATIO_MAX = 1.5;

/** Runs in the page. Resolves with the time from a click until an element exists. @param {string[]} selectors @returns {Promise<number>} */
const timeClick = ([button, goal]) =>
  new Promise((resolve, reject) => {
    const start = performance.now();
    setTimeout(() => reject(new Error(`${goal} is not shown`)), 60_000);
    new MutationObserver(() => document.querySelector(goal) && resolve(performance.now() - start)).observe(document.body, {
      childList: true,
      subtree: true,
    });
    /** @type {HTMLElement} */ (document.querySelector(button)).click();
  });

const browser = await launch();
/** @type {(() => unknown)[]} */
const cleanups = [() => browser.close()];

/** Fills a replica, and returns the function that measures one round. @param {number} size */
async function prepare(size) {
  console.log(`storing ${size} messages`);
  const { cluster, addMember, end } = await startCluster(1, (cluster) => (cluster.webUrlOf = ({ web }) => `http://127.0.0.1:${web}`));
  cleanups.push(end);
  await importHistory(cluster, 'archive', size - REPLIES, (number) => (number % 10 >= 8 ? number - (number % 10) : undefined));
  const [ann, bob] = [await addMember('ann'), await addMember('bob')];
  for (const member of [ann, bob]) await member.ok('join|#archive');
  const roots = [];
  for (let count = 0; count < THREADS; count++) roots.push((await (count ? bob : ann).send('#archive', `thread ${count}`)).id);
  for (let count = 0; count < REPLIES; count++) await bob.post(`reply|${roots[count % THREADS]}|reply ${count}`);
  await ann.ok(`read|#archive|${Number.MAX_SAFE_INTEGER}`);
  // This is repeated until the search index has caught up.
  await ann.ok(`find|${tagOf(0)}`);

  const url = `http://127.0.0.1:${cluster.replicas[0].web}/`;
  const page = await (await browser.newContext()).newPage();
  await page.goto(url);
  await page.locator('#name').fill('ann');
  await page.locator('#password').fill(PASSWORD);
  await page.locator('#in').click();
  await page.waitForFunction(() => localStorage['plainsong.ticket']);
  /** @param {string} request */
  async function timeRequest(request) {
    const start = performance.now();
    await ann.ok(request);
    return performance.now() - start;
  }
  return async () => {
    await page.goto(url);
    await page.locator('#rooms [value="#archive"]').waitFor();
    return {
      Activity: await page.evaluate(timeClick, ['#activityentry', '#olditems li']),
      'the room': await page.evaluate(timeClick, ['#rooms [value="#archive"]', '#log .replies .avatar']),
      'the request activity': await timeRequest('activity||50'),
      'the request toplevel': await timeRequest('toplevel|#archive||60'),
    };
  };
}

/** The rounds of each size. @type {Record<string, number>[][]} */
const results = SIZES.map(() => []);
try {
  const measures = [];
  for (const size of SIZES) measures.push(await prepare(size));
  for (let round = 0; round < ROUNDS; round++) for (const [at, measure] of measures.entries()) results[at].push(await measure());
} finally {
  for (const cleanup of cleanups) await cleanup();
}

const misses = [];
for (const way of Object.keys(results[0][0])) {
  const medians = results.map((rounds) => rounds.map((round) => round[way]).sort((a, b) => a - b)[Math.floor(ROUNDS / 2)]);
  const ratio = medians[medians.length - 1] / medians[0];
  console.log(`${way}: ${medians.map((time, at) => `${time.toFixed(1)} ms among ${SIZES[at]}`).join(', ')}; ratio ${ratio.toFixed(2)}`);
  if (ratio > RATIO_MAX) misses.push(way);
}
assert.deepEqual(misses, []);
