// @ts-check
// Pages in a real browser, behind the nginx of docs/PRODUCTION.md, while replicas of the release before are upgraded one by one.
// tests/program/browser.rs starts them, and upgrades one at the line `! upgrade 2`.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch } from './launch.mjs';

/** @typedef {import('playwright-core').Page} Page */

/** @type {{ id: number, web: number, door: number }[]} */
const replicas = JSON.parse(process.env.PLAINSONG_REPLICAS ?? '');
const ADDRESS = `http://127.0.0.1:${replicas[0].door}/`;
const WITHIN = 60_000;

/** Without a certificate, and at a port of its own. @param {import('node:test').TestContext} context */
async function startProxy(context) {
  const [, site] = readFileSync(new URL('../../docs/PRODUCTION.md', import.meta.url), 'utf8').match(/```nginx\n(.*?)```/s) ?? assert.fail('no config');
  const here = site.replace(/10\.0\.0\.(\d):8001/g, (_, id) => `127.0.0.1:${replicas[id - 1].web}`)
    .replace('443 ssl', new URL(ADDRESS).host).replace('$host', '$http_host').replace(/ssl_certificate.*/g, '');
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((of) => `${of}_temp_path ${of};`).join(' ');
  const folder = mkdtempSync(join(tmpdir(), 'plainsong-nginx-'));
  writeFileSync(join(folder, 'nginx.conf'), `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths}\n${here}}`);
  const nginx = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'errors'], { stdio: 'ignore' });
  context.after(() => (nginx.kill('SIGKILL'), rmSync(folder, { recursive: true })));
  for (const end = Date.now() + WITHIN; !(await fetch(ADDRESS, { method: 'HEAD' }).catch(() => null)); await sleep(50)) assert.ok(Date.now() < end, 'nginx is up');
}

test('an open page goes on, and one that is loaded is whole', async (context) => {
  const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
  await startProxy(context);
  const browser = await launch();
  context.after(() => (process.stdin.destroy(), browser.close()));

  /** @param {string} name */
  async function guest(name) {
    const page = await (await browser.newContext()).newPage();
    page.setDefaultTimeout(WITHIN);
    page.on('pageerror', (error) => assert.fail(`${error.stack}`));
    await page.goto(ADDRESS);
    await page.getByRole('textbox', { name: 'Name' }).fill(name);
    await page.getByRole('textbox', { name: 'Password' }).fill('correct horse');
    await page.getByRole('button', { name: 'Sign up' }).click();
    await page.getByRole('textbox', { name: 'Open' }).fill('#ops');
    await page.keyboard.press('Enter');
    if (name === 'ann') await page.getByRole('button', { name: 'Create', exact: true }).click();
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
      for (const reader of pages) await reader.getByRole('log').getByText(text, { exact: true }).waitFor();
    }
  }

  // Ann's page is never loaded again. Bob's is, with the worker of the release before.
  const [ann, bob] = [await guest('ann'), await guest('bob')];
  await bob.evaluate(() => navigator.serviceWorker.ready);
  for (const { id } of replicas) {
    process.stdout.write(`\n! upgrade ${id}\n`);
    assert.equal((await input.next()).value, 'ok');
    const visitor = await guest(`visitor${id}`);
    for (let round = 0; round < 2; round++) {
      await Promise.all([bob.reload(), visitor.reload()]);
      await talk(ann, bob, visitor);
    }
    await visitor.context().close();
  }
  const release = (await fetch(ADDRESS, { method: 'HEAD' })).headers.get('plainsong-release');
  assert.equal((await bob.reload())?.headers()['plainsong-release'], release ?? assert.fail('the upgrade was not done'));
  await talk(ann, bob);
  assert.equal(await ann.locator('.line:not(.note)').count(), said);
});
