// @ts-check
// Pages in a real browser, behind the nginx of docs/hosting/proxy.md, while replicas of the release before are upgraded one by one.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { Client } from '../../push/client.mjs';
import { freePort } from '../../push/cluster.mjs';
import { RELEASED } from '../../push/released.mjs';
import { until } from '../../push/wait.mjs';
import { startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';

/** @typedef {import('playwright-core').Page} Page */

const ADDRESS = `http://127.0.0.1:${await freePort()}/`;
const WITHIN = 60_000;

const { cluster, end } = await startCluster(3, (cluster) => {
  cluster.webUrlOf = () => new URL(ADDRESS).origin;
  // Visitors sign up through the proxy.
  cluster.more = { accounts: { signup: 'open' } };
  for (const replica of cluster.replicas) replica.program = RELEASED;
});
const { replicas } = cluster;
after(end);

/** Without a certificate, and at a port of its own. @param {import('node:test').TestContext} context */
async function startProxy(context) {
  const [, site] =
    readFileSync(new URL('../../../docs/hosting/proxy.md', import.meta.url), 'utf8').match(/```nginx\n(.*?)```/s) ??
    assert.fail('no config');
  const here = site
    .replace(/10\.0\.0\.(\d):8001/g, (_, id) => `127.0.0.1:${replicas[id - 1].web}`)
    .replace('443 ssl', new URL(ADDRESS).host)
    .replace('/var/log/nginx/', '')
    .replace('$host', '$http_host')
    .replace(/ssl_certificate.*/g, '');
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((of) => `${of}_temp_path ${of};`).join(' ');
  const folder = mkdtempSync(join(tmpdir(), 'plainsong-nginx-'));
  writeFileSync(join(folder, 'nginx.conf'), `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths}\n${here}}`);
  const nginx = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'errors'], { stdio: 'ignore' });
  context.after(() => (nginx.kill('SIGKILL'), rmSync(folder, { recursive: true })));
  for (const end = Date.now() + WITHIN; !(await fetch(ADDRESS, { method: 'HEAD' }).catch(() => null)); await sleep(50))
    assert.ok(Date.now() < end, 'nginx is up');
}

/**
 * Lets a new service worker take over before the page navigates. Under Playwright, Chromium can hang if both happen at once, even with
 * a trivial worker. One that is still waiting after ten seconds will not take over soon.
 * @param {Page} page
 */
function settleWorker(page) {
  return page.evaluate(async () => {
    const worker = await navigator.serviceWorker.ready;
    const end = Date.now() + 10_000;
    const isChanging = () => worker.installing || worker.active?.state !== 'activated' || (worker.waiting && Date.now() < end);
    for (let left = 1200; left > 0 && isChanging(); left--) await new Promise((resume) => setTimeout(resume, 50));
  });
}

const reload = (/** @type {Page} */ page) => settleWorker(page).then(() => page.reload());

test('an open page goes on, one that is loaded is whole, and drafts and unsent messages survive', async (context) => {
  await startProxy(context);
  const browser = await launch();
  context.after(() => browser.close());

  const founder = await Client.connect(replicas[0].port);
  await founder.ok('create|founder');
  await founder.ok('join|#ops');
  founder.close();

  /** The sockets of the pages that can be cut off, while they are not. @type {import('playwright-core').WebSocketRoute[]} */
  const sockets = [];
  let isCut = false;
  /** The ids that it uses are the same in both releases. @param {string} name */
  async function guest(name, canBeCut = false) {
    const device = await browser.newContext();
    device.setDefaultTimeout(WITHIN);
    device.on('weberror', (error) => assert.fail(`${error.error().stack}`));
    if (canBeCut)
      await device.routeWebSocket(/lines$/, (socket) => (isCut ? socket.close() : sockets.push(socket, socket.connectToServer())));
    const page = await device.newPage();
    await page.goto(ADDRESS);
    await page.locator('#name').fill(name);
    await page.locator('#password').fill('correct horse');
    await page.locator('#up').click();
    await page.locator('#open').fill('#ops');
    await page.locator('#lists button[value="#ops"]:not(#create):visible').click();
    await page.getByPlaceholder('Message #ops').waitFor();
    return page;
  }
  let said = 0;
  /** Each writes, and all read it. @param {Page[]} pages */
  async function talk(...pages) {
    for (const page of pages) {
      const text = `line ${(said += 1)}`;
      await page.getByPlaceholder('Message #ops').fill(text);
      await page.getByPlaceholder('Message #ops').press('Enter');
      for (const reader of pages) {
        const describeScreen = async () => `"${text}" is missing from this screen:\n${await reader.locator('body').innerText()}`;
        await reader
          .getByRole('log')
          .getByText(text, { exact: true })
          .waitFor()
          .catch(async () => assert.fail(await describeScreen()));
      }
    }
  }

  // Ann's page is loaded again only at the end. Bob's is after each step, with the worker of the release before.
  const [ann, bob] = [await guest('ann'), await guest('bob')];
  // Cyd and Dee lose their connection before the upgrade, and each has an unsent message and a draft.
  const writers = { cyd: await guest('cyd', true), dee: await guest('dee', true) };
  for (const page of [bob, writers.cyd, writers.dee]) await page.evaluate(() => navigator.serviceWorker.ready);
  isCut = true;
  await Promise.all(sockets.map((socket) => socket.close()));
  for (const [name, page] of Object.entries(writers)) {
    await page.locator('#message').fill(`unsent by ${name}`);
    await page.locator('#message').press('Enter');
    await page.locator('.sending', { hasText: `unsent by ${name}` }).waitFor();
    await page.locator('#message').fill(`draft of ${name}`);
  }
  const fetchWorker = async () => (await fetch(`${ADDRESS}worker.js`)).text();
  const oldWorker = await fetchWorker();
  let hasNewWorker = false;
  writers.cyd.context().on('serviceworker', () => (hasNewWorker = true));
  await ann.locator('#message').fill('draft of ann');
  for (const replica of replicas) {
    await cluster.kill(replica, 'SIGTERM');
    delete replica.program;
    await cluster.start(replica);
    await cluster.awaitVoters();
    assert.equal(await ann.locator('#message').inputValue(), 'draft of ann');
    const visitor = await guest(`visitor${replica.id}`);
    for (let round = 0; round < 2; round++) {
      await Promise.all([reload(bob), reload(visitor)]);
      await talk(ann, bob, visitor);
    }
    await visitor.context().close();
    await ann.locator('#message').fill('draft of ann');
  }
  const release = (await fetch(ADDRESS, { method: 'HEAD' })).headers.get('plainsong-release');
  assert.equal((await reload(bob))?.headers()['plainsong-release'], release ?? assert.fail('the upgrade was not done'));
  await talk(ann, bob);
  assert.equal(await ann.locator('.line:not(.note)').count(), said);

  // Their old workers fetch the new release: for Cyd at a reload, and for Dee, whose new tab starts from the stored copy, for a later visit.
  assert.equal((await reload(writers.cyd))?.headers()['plainsong-release'], release);
  await writers.dee.goto('about:blank');
  writers.dee = await writers.dee.context().newPage();
  await writers.dee.goto(ADDRESS);
  await until('the new release is stored', () =>
    writers.dee.evaluate((cacheName) => caches.match('/', { cacheName }).then(Boolean), `plainsong ${release}`),
  );
  await writers.dee.evaluate(async () => void (await (await navigator.serviceWorker.ready).update()));
  await settleWorker(writers.dee);
  await writers.dee.goto('about:blank');
  assert.equal((await writers.dee.goto(`${ADDRESS}#ops`))?.headers()['plainsong-release'], release);
  isCut = false;
  for (const [name, page] of Object.entries(writers)) {
    await page.locator('.line:not(.sending)', { hasText: `unsent by ${name}` }).waitFor();
    await ann.getByRole('log').getByText(`unsent by ${name}`).waitFor();
    assert.equal(await page.locator('#message').inputValue(), `draft of ${name}`);
  }
  assert.equal(await ann.locator('.line:not(.note)').count(), said + 2);
  await writers.cyd.evaluate(async () => void (await (await navigator.serviceWorker.ready).update()));
  if ((await fetchWorker()) !== oldWorker) await until('the new worker has started', () => hasNewWorker);
  await reload(writers.cyd);

  await ann.locator('#message').fill('draft of ann');
  assert.equal((await reload(ann))?.headers()['plainsong-release'], release);
  await ann.getByPlaceholder('Message #ops').waitFor();
  assert.equal(await ann.locator('#message').inputValue(), 'draft of ann');
  await talk(ann, bob, writers.cyd, writers.dee);
});
