// @ts-check
// How long the page takes where it was slow, beside the page of another commit: `node tests/browser/tools/figures.mjs v0.2.0`.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROUNDS = 3;
const [, , commit, folder] = process.argv;

/** Runs this file for one page, in a process of its own. @param {string} page @returns {Record<string, number>} */
const measure = (page) => JSON.parse(execFileSync(process.execPath, [fileURLToPath(import.meta.url), '', page], {
  env: { ...process.env, PLAINSONG_PAGE: `file://${page}/`, NODE_TEST_CONTEXT: undefined },
  encoding: 'utf8',
}).split('\n').findLast((line) => line.startsWith('{')) ?? '');

const median = (/** @type {number[]} */ all) => all.toSorted((a, b) => a - b)[Math.floor(all.length / 2)];

function compare() {
  const root = fileURLToPath(new URL('../../..', import.meta.url));
  const old = mkdtempSync(join(tmpdir(), 'plainsong-page-'));
  execFileSync('sh', ['-c', 'git archive "$1" crates/web/assets | tar -x -C "$2"', 'sh', commit, old], { cwd: root });
  const rounds = Array.from({ length: ROUNDS }, () => [join(old, 'crates/web/assets'), join(root, 'crates/web/assets')].map(measure));
  rmSync(old, { recursive: true });
  for (const name of Object.keys(rounds[0][0])) {
    const [before, now] = [0, 1].map((at) => median(rounds.map((round) => round[at][name])));
    console.log(`${name}: ${before} ms at ${commit}, ${now} ms here`);
  }
}

async function figures() {
  const { test } = await import('node:test');
  const stage = await import('../support/stage.mjs');
  const { PASSWORD, box, device, flush, line, open, sign, visit } = stage;
  test('figures', async () => {
    const page = await visit(await device());
    await sign(page, 'Sign up', 'ann');
    await open(page, '#ops');
    const connection = Object.assign(stage.fake.connect(), { socket: { send() {} } });
    for (const text of [`create|bot|${PASSWORD}`, 'join|#ops']) connection.write(text);
    const write = async (/** @type {number} */ from, /** @type {number} */ count) => {
      for (let at = 0; at < count; at++) connection.write(`send|#ops|line ${from + at}`);
      flush();
      await page.evaluate(() => new Promise((resolve) => setTimeout(resolve)));
    };
    const clock = async (/** @type {() => Promise<void>} */ act) => {
      const begin = performance.now();
      await act();
      return Math.round(performance.now() - begin);
    };
    await write(0, 100);
    await line(page, 'line 99').waitFor();
    await open(page, '#quiet');
    await write(100, 3000);
    /** @type {Record<string, number>} */
    const found = {};
    found['back to a room with 3,000 new lines'] = await clock(async () => {
      await open(page, '#ops');
      await line(page, 'line 3099').waitFor();
    });
    await page.evaluate(() => (document.hasFocus = () => false));
    for (let at = 0; at < 5000; at += 500) await write(3100 + at, 500);
    await line(page, 'line 8099').waitFor();
    found['a key, after 5,000 lines without the focus'] = await clock(() => box(page, 'Message').press('x'));
    await page.evaluate(() => (document.hasFocus = () => true));
    await open(page, '#quiet');
    await write(8100, 6000);
    await open(page, '#ops');
    
    await page.locator('.new').waitFor();
    const keys = 'the disk is full'.repeat(3);
    found['a key, after First unread over 6,000 lines'] = Math.round((await clock(() => box(page, 'Message').pressSequentially(keys))) / keys.length);
    console.log(`\n${JSON.stringify(found)}`);
  });
}

if (folder) await figures();
else compare();
