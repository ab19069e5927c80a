// @ts-check
// Pictures and files in a real browser (stage.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';

import { PHONE, box, button, device, fake, line, open, say, search, sign, stop, until, uploads, visit } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */
/** @typedef {{ name: string, mimeType: string, buffer: Buffer }} Given */

const MIB = 1024 * 1024;

beforeEach(() => {
  fake.fileBytes = 10 * MIB;
});

/** A page in a room. @param {string} name @param {import('playwright-core').BrowserContextOptions} [options] */
async function guest(name, options) {
  const page = await visit(await device(options));
  await sign(page, 'Sign up', name);
  await open(page, '#ops');
  return page;
}

/** @param {string} name @param {string | Buffer} bytes @returns {Given} */
const file = (name, bytes) => ({ name, mimeType: name.endsWith('.png') ? 'image/png' : 'text/plain', buffer: Buffer.from(bytes) });

/** A picture of the page. @param {Page} page */
const picture = async (page, name = 'graph.png') => file(name, await page.screenshot({ clip: { x: 0, y: 0, width: 320, height: 200 } }));

/** Pastes or drops files. @param {Page} page @param {'paste' | 'drop'} how @param {Given[]} files */
const bring = (page, how, ...files) =>
  page.evaluate(
    ([kind, all]) => {
      const data = new DataTransfer();
      for (const { name, mimeType, text } of all) {
        data.items.add(new File([Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0))], name, { type: mimeType }));
      }
      const more = { bubbles: true, cancelable: true };
      const event =
        kind === 'paste'
          ? new ClipboardEvent('paste', { clipboardData: data, ...more })
          : new DragEvent('drop', { dataTransfer: data, ...more });
      document.getElementById('message')?.dispatchEvent(event);
    },
    /** @type {const} */ ([how, files.map(({ buffer, ...rest }) => ({ ...rest, text: buffer.toString('base64') }))]),
  );

/** Chooses files by the button. @param {Page} page @param {Given[]} files */
async function attach(page, ...files) {
  const chooser = page.waitForEvent('filechooser');
  await button(page, 'Attach').click();
  await (await chooser).setFiles(files);
}

/** Files that wait, or are on their way. @param {Page} page */
const waiting = (page) => page.locator('#files li');
/** @param {Page} page @param {string} name */
const shown = (page, name) => page.getByRole('log').getByRole('img', { name, exact: true });
/** @param {Page} page @param {string} name */
const isLoaded = (page, name) =>
  until(`${name} is there`, () => shown(page, name).evaluate((image) => /** @type {HTMLImageElement} */ (image).naturalWidth > 0));
const isTooWide = (/** @type {Page} */ page) => page.evaluate(() => document.documentElement.scrollWidth > innerWidth);

/** What a click on *Save* saves. @param {Page} page @param {import('../support/stage.mjs').Locator} place */
async function saved(page, place) {
  const download = page.waitForEvent('download');
  await button(place, 'Save').click();
  const found = await download;
  return { name: found.suggestedFilename(), bytes: readFileSync(await found.path()) };
}

test('a pasted picture waits for its text, and everybody sees both', async () => {
  const [page, bob] = [await guest('ann'), await guest('bob')];
  const { buffer } = await picture(page);
  await bring(page, 'paste', file('image.png', buffer));
  await waiting(page)
    .getByText(/^picture \d{4}-\d\d-\d\d \d\d\.\d\d\.png$/)
    .waitFor();
  assert.equal(fake.said.length, 0);
  await page.keyboard.type('the disk fills');
  await page.keyboard.press('Enter');
  for (const one of [page, bob]) {
    await line(one, 'the disk fills').waitFor();
    await isLoaded(one, fake.said[0].file?.name ?? '');
  }
  assert.equal(await waiting(page).count(), 0);
  assert.deepEqual(fake.said[0].file?.body, buffer);
});

test('files that are dropped or chosen go one after the other, and are saved as they were', async () => {
  const page = await guest('ann');
  await bring(page, 'drop', file('a|b.txt', 'one'), file('<img src=x onerror=alert(1)>.txt', 'two'));
  await attach(page, file('../../c"d.html', '<script>alert(3)</script>'));
  await waiting(page).nth(2).waitFor();
  await button(page, 'Send').click();
  const rows = page.getByRole('log').locator('.file');
  await until('all are there', async () => (await rows.count()) === 3);
  const names = ['a|b.txt', '<img src=x onerror=alert(1)>.txt', '.._.._c"d.html'];
  assert.deepEqual(
    fake.said.map(({ text }) => text),
    names,
  );
  for (const name of names) assert.equal(await page.getByRole('log').getByText(name, { exact: true }).count(), 1, 'it is not shown twice');
  assert.equal(`${(await saved(page, rows.first())).bytes}`, 'one');
  assert.equal(`${(await saved(page, rows.last())).bytes}`, '<script>alert(3)</script>');
});

test('a file that cannot be sent is refused at once', async () => {
  const page = await guest('ann');
  const says = (/** @type {string} */ text) => page.getByRole('alert').getByText(text).waitFor();
  await attach(page, file('film.txt', Buffer.alloc(10 * MIB + 1)), file('good.txt', 'good'));
  await says('up to 10 MB');
  await attach(page, file('nothing.txt', ''));
  await says('nothing.txt⁩ is empty');
  assert.equal(await waiting(page).count(), 1);
  await button(page, 'Cancel').click();
  fake.fileBytes = 0;
  await attach(page, file('good.txt', 'good'));
  await says('Files cannot be sent here');
  assert.equal(await waiting(page).count(), 0);
  assert.equal(fake.said.length, 0);
});

test('a file that only its name makes a picture has no broken preview', async () => {
  const page = await guest('ann');
  await attach(page, file('notes.png', 'no picture'));
  await waiting(page).getByText('notes.png').waitFor();
  await until('the preview is gone', async () => (await waiting(page).locator('img').count()) === 0);
  await button(page, 'Send').click();
  await page.getByRole('log').getByText('notes.png').waitFor();
});

test('a folder is no file', async () => {
  const page = await guest('ann');
  const browser = await page.context().newCDPSession(page);
  const data = { items: [], files: [import.meta.dirname], dragOperationsMask: 1 };
  for (const type of /** @type {const} */ (['dragEnter', 'dragOver', 'drop']))
    await browser.send('Input.dispatchDragEvent', { type, x: 600, y: 300, data });
  await page.getByRole('alert').getByText('is a folder').waitFor();
  assert.equal(await waiting(page).count(), 0);
});

test('an upload says how far it is, stays in its chat, and can be cancelled', async () => {
  const page = await guest('ann');
  /** @type {() => void} */
  let go = () => {};
  const wait = new Promise((resolve) => (go = () => resolve(undefined)));
  uploads.moved = () => wait;
  await attach(page, file('large.txt', Buffer.alloc(10 * MIB)), file('next.txt', 'next'));
  await box(page, 'Message').fill('both logs');
  await button(page, 'Send').click();
  await waiting(page)
    .first()
    .getByText(/^[1-9]\d? %$/)
    .waitFor();
  await open(page, '#other');
  assert.equal(await waiting(page).count(), 0);
  await say(page, 'meanwhile');
  await page.getByRole('navigation').getByRole('button', { name: '#ops' }).click();
  await button(waiting(page).first(), 'Cancel').click();
  assert.equal(await box(page, 'Message').inputValue(), 'both logs');
  await open(page, '#other');
  go();
  await until('the next one is sent', () => fake.said.length === 2);
  assert.deepEqual(
    fake.said.map(({ to, text }) => `${to} ${text}`),
    ['#other meanwhile', '#ops next.txt'],
  );
});

test('a replica dies in the middle of an upload, which goes on at another one, and is stored once', async () => {
  const page = await guest('ann');
  /** @type {string[][]} */
  const tries = [];
  uploads.moved = ({ headers, socket }, bytes) => {
    if (bytes < MIB) return;
    if (!tries.length) {
      stop();
      fake.isDown = false;
    }
    const [host, key] = [`${headers.host}`, `${headers['idempotency-key']}`];
    if (tries.at(-1)?.[0] !== host) tries.push([host, key]);
    // It stays dead.
    if (tries.length === 1) socket.destroy();
  };
  await attach(page, file('core.txt', Buffer.alloc(3 * MIB, 'x')));
  await button(page, 'Send').click();
  await page.getByRole('log').getByText('core.txt').waitFor();
  await until('nothing waits', async () => (await waiting(page).count()) === 0);
  const [[host, key], [nextHost, nextKey]] = tries;
  assert.notEqual(host, nextHost);
  assert.match(key, /^[a-z\d]{1,64}$/);
  assert.equal(key, nextKey);
  assert.equal(fake.said.length, 1);
});

test('an upload that no replica takes says so, and is tried again under its key', async () => {
  const page = await guest('ann');
  /** @type {Set<unknown>} */
  const keys = new Set();
  // The chat works, but something on the way drops uploads.
  uploads.moved = ({ headers, socket }) => {
    keys.add(headers['idempotency-key']);
    socket.destroy();
    throw new Error('dropped');
  };
  await page.clock.install();
  await attach(page, file('disks.txt', '3 of 4'));
  await page.keyboard.press('Enter');
  await until('it was tried', async () => (await page.clock.runFor(1000), keys.size > 0));
  assert.equal(await button(page, 'Try again').count(), 0);
  await page.clock.runFor(70_000);
  await until(
    'it is given up',
    async () => (await page.clock.runFor(1000), await page.getByText('Not sent: No server answers.').isVisible()),
  );
  uploads.moved = ({ headers }) => keys.add(headers['idempotency-key']);
  await button(page, 'Try again').click();
  await until('it is sent', async () => (await page.clock.runFor(1000), fake.said.length === 1));
  assert.equal(keys.size, 1);
});

test('signing out ends an upload, after a question', async () => {
  const page = await guest('ann');
  /** @type {() => void} */
  let go = () => {};
  const wait = new Promise((resolve) => (go = () => resolve(undefined)));
  uploads.moved = () => wait;
  await attach(page, file('large.txt', Buffer.alloc(10 * MIB)));
  await page.keyboard.press('Enter');
  await waiting(page)
    .getByText(/^[1-9]\d? %$/)
    .waitFor();
  await page.getByRole('button', { name: 'ann' }).last().click();
  await button(page, 'Sign out').click();
  await page.getByText('Some messages were not sent yet. They will be lost.').waitFor();
  await button(page.getByRole('dialog'), 'Sign out').click();
  await box(page, 'Name').waitFor();
  await page.waitForTimeout(1500);
  go();
  await sign(page, 'Sign up', 'bob');
  await open(page, '#ops');
  await say(page, 'hello');
  assert.deepEqual(
    fake.said.map(({ text }) => text),
    ['hello'],
  );
  assert.equal(await waiting(page).count(), 0);
});

test('a picture does not move the chat, and is shown large by keys alone', async () => {
  const page = await guest('ann');
  /** @type {() => void} */
  let go = () => {};
  const wait = new Promise((resolve) => (go = () => resolve(undefined)));
  await page.route('**/files/*', async (route) => {
    await wait;
    await route.continue();
  });
  const given = await picture(page);
  await attach(page, given);
  await page.keyboard.press('Enter');
  await shown(page, 'graph.png').waitFor();
  await say(page, 'below');
  const place = async () => JSON.stringify([await page.locator('.picture').boundingBox(), await line(page, 'below').boundingBox()]);
  const before = await place();
  go();
  await isLoaded(page, 'graph.png');
  assert.equal(await place(), before);
  // Past the buttons of the newest message.
  await box(page, 'Message').press('Shift+Tab');
  for (let at = 0; at < 12 && !(await page.evaluate(() => document.activeElement?.closest('.picture'))); at++)
    await page.keyboard.press('Shift+Tab');
  await page.keyboard.press('Enter');
  const large = page.getByRole('dialog', { name: 'graph.png' });
  await large.getByRole('img', { name: 'graph.png' }).waitFor();
  assert.deepEqual((await saved(page, large)).bytes, given.buffer);
  await page.keyboard.press('Escape');
  await large.waitFor({ state: 'hidden' });
  assert.ok(await page.evaluate(() => document.activeElement?.closest('.picture')));
});

test('a picture that cannot be fetched says why, and comes at the next try', async () => {
  const page = await guest('ann');
  await page.route('**/files/*', (route) => route.fulfill({ status: 404 }), { times: 1 });
  await attach(page, await picture(page));
  await page.keyboard.press('Enter');
  await page.getByRole('log').getByText('This file does not exist any more.').waitFor();
  await button(page, 'Try again').click();
  await isLoaded(page, 'graph.png');
});

test('a message with a file is answered, corrected and found', async () => {
  const [page, bob] = [await guest('ann'), await guest('bob')];
  await open(page, 'bob');
  await open(bob, 'ann');
  await attach(page, file('disks.txt', '3 of 4'));
  await page.keyboard.press('Enter');
  await line(bob, 'disks.txt').hover();
  await button(bob, 'Reply').click();
  await attach(bob, file('more.txt', '4 of 4'));
  await say(bob, 'and this');
  await page.getByRole('button', { name: 'ann⁩: disks.txt' }).waitFor();
  await until('the text is the answer', () => fake.said.some(({ text, original, file: own }) => text === 'and this' && original && !own));
  await line(page, 'more.txt').waitFor();
  await box(page, 'Message').press('ArrowUp');
  await box(page, 'Message').fill('the disks of today');
  await page.keyboard.press('Enter');
  await line(bob, 'the disks of today').waitFor();
  await line(bob, 'disks.txt').waitFor();
  // A text that is too long for a file is a message behind it.
  const long = 'word '.repeat(300).trim();
  await attach(page, file('log.txt', 'x'));
  await say(page, long);
  assert.deepEqual(
    fake.said.slice(-2).map(({ text }) => text),
    ['log.txt', long],
  );
  await search(page, 'today');
  await page.getByRole('button', { name: /^ann .* the disks of today/ }).waitFor();
});

test('on a phone, a picture is sent by taps, and nothing is too wide', async () => {
  const phone = await guest('ann', PHONE);
  await attach(phone, await picture(phone, `${'a long name '.repeat(12)}.png`), file('b'.repeat(90), 'x'));
  await waiting(phone).nth(1).waitFor();
  assert.ok(!(await isTooWide(phone)));
  const small = await phone
    .locator('#say button:visible')
    .evaluateAll((all) => all.filter((one) => one.getBoundingClientRect().height < 44).map((one) => one.outerHTML));
  assert.deepEqual(small, []);
  await button(phone, 'Send').tap();
  const image = phone.getByRole('log').getByRole('img');
  await until('it is there', () => image.evaluate((it) => /** @type {HTMLImageElement} */ (it).naturalWidth > 0));
  assert.ok(!(await isTooWide(phone)));
  assert.ok(Buffer.byteLength(fake.said[0].file?.name ?? '') <= 128);
  await image.tap();
  await phone.getByRole('dialog').getByRole('img').waitFor();
  assert.ok(!(await isTooWide(phone)));
  await button(phone, 'Close').tap();
});
