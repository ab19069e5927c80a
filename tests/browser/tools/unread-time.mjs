// @ts-check
// Measures what many unread messages cost: `chats` with 50,000 of them in 50 rooms, a fifth of which are replies, and the page's CPU time
// for *Activity* with 1,000 new items.
//
//   PLAINSONG=target/release/plainsong PLAINSONG_BROWSER=/usr/bin/chromium node tests/browser/tools/unread-time.mjs

import assert from 'node:assert/strict';

import { PASSWORD, startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';

const ROUNDS = 21;
const median = (/** @type {number[]} */ times) => times.toSorted((a, b) => a - b)[Math.floor(times.length / 2)];

const { cluster, addMember, end } = await startCluster(1, (cluster) => (cluster.webUrlOf = ({ web }) => `http://127.0.0.1:${web}`));
const browser = await launch();
try {
  const [ann, bob] = [await addMember('ann'), await addMember('bob')];
  for (let number = 0; number < 50; number++) {
    const room = `#r${number}`;
    for (const member of [ann, bob]) await member.ok(`join|${room}`);
    const root = await bob.send(room, 'root');
    await Promise.all(
      Array.from({ length: 999 }, (_, at) => bob.ok(at >= 799 ? `reply|${root.id}|x` : `send|${room}|${at < 20 ? '@ann' : ''} x`)),
    );
    await bob.ok(`read|${room}|${Number.MAX_SAFE_INTEGER}`);
  }
  // This is repeated until the search index has caught up.
  await ann.ok('find|root');
  const ratios = [];
  for (const request of ['chats|1000', 'chats|1000|toplevel']) {
    /** @type {number[][]} */
    const times = [[], []];
    for (let round = 0; round < 2 * ROUNDS; round++) {
      const start = performance.now();
      await [ann, bob][round % 2].ok(request);
      times[round % 2].push(performance.now() - start);
    }
    const [many, none] = times.map(median);
    console.log(
      `${request}: ${many.toFixed(2)} ms, and ${none.toFixed(2)} ms with nothing unread; the first takes ${times[0][0].toFixed(1)} ms`,
    );
    ratios.push(many / none);
  }

  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${cluster.replicas[0].web}/`);
  await page.locator('#name').fill('ann');
  await page.locator('#password').fill(PASSWORD);
  await page.locator('#in').click();
  await page.locator('#activityentry').getByText('999+').waitFor();
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  const readCpu = async () =>
    Number((await session.send('Performance.getMetrics')).metrics.find(({ name }) => name === 'TaskDuration')?.value);
  const before = await readCpu();
  await page.locator('#activityentry').dispatchEvent('click');
  await page.waitForFunction(
    () => document.querySelector('#newitems li')?.clientHeight && document.querySelector('#olderitems:not([hidden])'),
  );
  await page.evaluate(() => new Promise((resolve) => requestIdleCallback(resolve)));
  console.log(`Activity: ${Math.round(1000 * ((await readCpu()) - before))} ms of the page's CPU`);
  assert.ok(Math.max(...ratios) <= 3, `the ratios are ${ratios}`);
} finally {
  await browser.close();
  await end();
}
