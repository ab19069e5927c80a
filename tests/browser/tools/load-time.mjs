// @ts-check
// Measures how soon the web client is usable in Chromium on a link with a round trip of 160 ms and 2 Mbit/s:
//
//   PLAINSONG=target/release/plainsong PLAINSONG_BROWSER=/usr/bin/chromium node tests/browser/tools/load-time.mjs [ROUNDS]
//
// Each visit is made in a new tab, while no connection is open and no service worker runs. The link is a proxy: it charges round trips
// for opening a connection, but does not imitate TCP's slow start. The times include the browser's work, so they need an idle machine.

import { setTimeout as sleep } from 'node:timers/promises';

import { freePort } from '../../push/cluster.mjs';
import { until } from '../../push/wait.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';
import { slowLine } from '../support/slow.mjs';

const ROUND_TRIP = 160;
const BYTES_PER_SECOND = 2_000_000 / 8;
const ROUNDS = Number(process.argv[2] ?? 5);
/** The time that a browser gets to finish opening a tab. */
const TAB_START = 1000;
const LAST_MESSAGE = 'the last message';
/** A browser runs a service worker only for HTTPS and for loopback. So loopback with a second handshake stands in for TLS 1.3. */
const SETUPS = [
  { name: 'as with HTTPS: service worker, 2 handshakes', host: '127.0.0.1', handshakes: 2, hasWorker: true },
  { name: 'plain HTTP: no service worker, 1 handshake', host: 'chat.test', handshakes: 1, hasWorker: false },
];

/** Runs in the page. Notes the time of the first frame that shows the form or the message. @param {string} text */
function watchFrames(text) {
  const look = () => {
    const log = document.getElementById('log');
    const isUsable = document.getElementById('password')?.checkVisibility() || (log?.checkVisibility() && log.textContent.includes(text));
    if (isUsable) setTimeout(() => Object.assign(window, { usableAt: performance.now() }));
    else requestAnimationFrame(look);
  };
  requestAnimationFrame(look);
}

/** Times one visit in a new tab. @param {import('playwright-core').BrowserContext} context @param {string} url */
async function visit(context, url) {
  const page = await context.newPage();
  await page.addInitScript(watchFrames, LAST_MESSAGE);
  const tools = await context.newCDPSession(page);
  await tools.send('ServiceWorker.enable');
  await tools.send('ServiceWorker.stopAllWorkers');
  await sleep(TAB_START);
  await page.goto(url, { waitUntil: 'commit' });
  const time = await until('the page is usable', () => page.evaluate(() => Number(Reflect.get(window, 'usableAt'))));
  return { page, time };
}

/** Returns the median and the range, in milliseconds. @param {number[]} times */
function summarise(times) {
  const sorted = times.map(Math.round).sort((a, b) => a - b);
  return `${sorted[Math.floor(sorted.length / 2)]} ms (${sorted[0]} to ${sorted.at(-1)})`;
}

const browser = await launch();
for (const { name, host, handshakes, hasWorker } of SETUPS) {
  const port = await freePort();
  const url = `http://${host}:${port}`;
  const { cluster, addMember, end } = await startCluster(1, (cluster) => (cluster.webUrlOf = () => url));
  const cleanups = [end];
  const shape = { port, delay: ROUND_TRIP / 2, setup: handshakes * ROUND_TRIP };
  const { up, down, disconnect } = await slowLine(
    { after: (close) => cleanups.push(async () => close()) },
    `http://127.0.0.1:${cluster.replicas[0].web}`,
    shape,
  );
  up.rate = down.rate = BYTES_PER_SECOND;
  const ann = await addMember('ann');
  for (let number = 1; number < 30; number++) await ann.send('#ops', `This is message ${number} of an ordinary day.`);
  await ann.send('#ops', LAST_MESSAGE);

  const firstVisits = [];
  const laterVisits = [];
  let bytes = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const context = await browser.newContext();
    const bytesBefore = down.bytes;
    const { page, time } = await visit(context, `${url}/#ops`);
    firstVisits.push(time);
    await page.locator('#name').fill('ann');
    await page.locator('#password').fill(PASSWORD);
    await page.locator('#in').click();
    await until('the chat is stored', () =>
      page.evaluate((text) => localStorage['plainsong.ticket'] && localStorage['plainsong.last']?.includes(text), LAST_MESSAGE),
    );
    if (hasWorker) await page.evaluate(() => navigator.serviceWorker.ready);
    bytes = down.bytes - bytesBefore;
    await page.close();
    disconnect();

    laterVisits.push((await visit(context, `${url}/#ops`)).time);
    await context.close();
  }
  console.log(name);
  console.log(`  first visit, until the sign-in form is usable: ${summarise(firstVisits)}`);
  console.log(`  later visit, until the chat is on screen:      ${summarise(laterVisits)}`);
  console.log(`  received in the first visit, with sign-in:     ${Math.round(bytes / 1000)} KB`);
  for (const cleanup of cleanups) await cleanup();
}
await browser.close();
