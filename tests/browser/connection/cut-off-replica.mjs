// @ts-check
// A real browser leaves a replica that cannot reach the leader (stage.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { box, device, doors, fake, flush, line, open, script, sign, until, uploads, visit } from '../support/stage.mjs';

/** A page in a room, which is connected to the first replica and knows the second. */
async function guest() {
  fake.fileBytes = 1 << 20;
  const page = await visit(await device());
  await sign(page, 'Sign up', 'ann');
  await open(page, '#ops');
  return page;
}

/** @param {import('../support/stage.mjs').Page} page */
async function upload(page) {
  await page.locator('#file').setInputFiles({ name: 'log.txt', mimeType: 'text/plain', buffer: Buffer.from('the disk is full') });
  await box(page, 'Message').press('Enter');
}

const hasMoved = () => [...fake.connections].some(({ me, door }) => me === 'ann' && door === doors[1]);

test('a tab that only listens moves on, and keeps its draft', async (context) => {
  const page = await guest();
  await box(page, 'Message').fill('half a sen');
  const start = Date.now();
  fake.cut(doors[0], 'NO_LEADER');
  flush();
  await until('the page has moved', hasMoved);
  context.diagnostic(`moved after ${Date.now() - start} ms`);
  script('bob')('join|#ops', 'send|#ops|hello');
  await line(page, 'hello').waitFor();
  assert.equal(await box(page, 'Message').inputValue(), 'half a sen');
});

test('an upload that the replica holds follows the chat to the next one', async (context) => {
  const page = await guest();
  let start = 0;
  uploads.moved = ({ headers }) => {
    if (`http://${headers.host}` !== doors[0]) return undefined;
    start = Date.now();
    fake.cut(doors[0], 'NO_LEADER');
    flush();
    return new Promise(() => {});
  };
  await upload(page);
  await until('the file is stored', () => fake.said.length);
  context.diagnostic(`stored after ${Date.now() - start} ms`);
  await page.locator('#files li').waitFor({ state: 'detached' });
  assert.deepEqual([fake.said.length, hasMoved()], [1, true]);
});

test('an upload that is refused for lack of a leader moves the page without a note', async () => {
  const page = await guest();
  uploads.moved = () => fake.cutOff.set(doors[0], 'NO_LEADER');
  await upload(page);
  await page.getByRole('log').getByRole('button', { name: 'Save' }).waitFor();
  assert.deepEqual([fake.said.length, hasMoved()], [1, true]);
});
