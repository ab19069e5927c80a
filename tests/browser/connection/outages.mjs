// @ts-check
// What the web client sends and says while replicas are away or slow (stage.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Hand } from '../support/hands.mjs';
import { PASSWORD, device, doors, fake, flush, replicas, script, stop, until, uploads, visit } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

/** Sends a text, with a file if it has a name. @param {Page} page @param {string} text @param {string} [name] */
async function send(page, text, name) {
  if (name) await page.locator('#file').setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(name) });
  await page.locator('#message').fill(text);
  await page.locator('#message').press('Enter');
}

/** Waits until so many messages are stored, and returns their texts. @param {number} count */
async function stored(count) {
  await until(`${count} messages are stored`, () => fake.said.length >= count);
  return fake.said.map(({ text }) => text);
}

test('lines and files that are sent during a long outage arrive in their order', async () => {
  fake.fileBytes = 1000;
  const page = await new Hand(false).guest('ann', ['#ops']);
  await page.clock.install();
  stop();
  const long = 'word '.repeat(300).trim();
  await send(page, 'one');
  await send(page, '', 'two.txt');
  await send(page, 'three');
  await send(page, long, 'four.txt');
  await send(page, '', 'five.txt');
  await send(page, 'six');
  for (let minute = 0; minute < 3; minute++) await page.clock.fastForward(61_000);
  fake.isDown = false;
  assert.deepEqual(await stored(7), ['one', 'two.txt', 'three', 'four.txt', long, 'five.txt', 'six']);
});

test('a line stays after a file whose replica has died, and goes when that file is cancelled', async () => {
  fake.fileBytes = 1000;
  const page = await new Hand(false).guest('ann', ['#ops']);
  let tries = 0;
  uploads.moved = ({ socket }) => {
    if (tries++ === 0) stop();
    socket.destroy();
    throw new Error('dropped');
  };
  await send(page, '', 'one.txt');
  await until('the upload has failed', () => tries > 0);
  await send(page, 'two');
  fake.isDown = false;
  await until('it has been tried for some seconds', () => tries > 6);
  assert.deepEqual(fake.said, []);
  await page
    .locator('#files')
    .getByRole('button', { name: /Cancel|Remove/ })
    .click();
  assert.deepEqual(await stored(1), ['two']);
});

test('an address that has failed gets no WebSocket until it answers a plain request', async () => {
  fake.doors = doors.slice(0, 1);
  const page = await new Hand(false).guest('ann', ['#ops']);
  let sockets = 0;
  let probes = 0;
  page.on('websocket', () => sockets++);
  page.on('requestfailed', (request) => request.url().endsWith('/files') && probes++);
  replicas[0].isDead = true;
  stop();
  await until('it has asked three times', () => probes >= 3);
  assert.equal(sockets, 1);
  await send(page, 'back again');
  replicas[0].isDead = fake.isDown = false;
  assert.deepEqual(await stored(1), ['back again']);
});

test('the form says that no server answers only if none does', async () => {
  script('ann');
  const page = await visit(await device());
  await page.evaluate(() => {
    const why = /** @type {HTMLElement} */ (document.getElementById('why'));
    new MutationObserver(() => (why.dataset.said += why.textContent)).observe(why, { childList: true, characterData: true, subtree: true });
  });
  await page.locator('#name').fill('ann');
  for (let guess = 0; guess < 5; guess++) {
    await page.locator('#password').fill(`guess ${guess}`);
    await page.locator('#in').click();
    await page.locator('#why', { hasText: 'password' }).waitFor();
  }
  assert.doesNotMatch(`${await page.locator('#why').getAttribute('data-said')}`, /server/);
  stop();
  await page.locator('#password').fill(PASSWORD);
  await page.locator('#in').click();
  await page.locator('#why', { hasText: 'server' }).waitFor();
  fake.isDown = false;
  flush();
  await page.locator('#app').waitFor();
});

test('a browser that is too old is told which ones are supported', async () => {
  const context = await device();
  const current = await visit(context);
  await current.locator('#name').waitFor();
  assert.ok(await current.locator('#unsupported').isHidden());
  // Such a browser lacks newer functions, and may not run the main script at all.
  await context.route('**/main.js', (route) => route.abort());
  await context.addInitScript(() => Reflect.deleteProperty(AbortSignal, 'timeout'));
  await (await visit(context)).locator('#unsupported', { hasText: /Chrome.*Firefox.*Safari/ }).waitFor();
});
