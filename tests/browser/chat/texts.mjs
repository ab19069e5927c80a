// @ts-check
// Texts as they are pasted, typed and shown, and the ways back from a search result and from a picture.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { PASSWORD, box, button, line, sign, startReplicas, until, url, visit } from '../support/real.mjs';

const cluster = await startReplicas();
const PHONE = { viewport: { width: 375, height: 700 }, hasTouch: true, isMobile: true };

/**
 * Creates an account and a room of that name, and opens the room.
 * @param {import('node:test').TestContext} t @param {string} name @param {import('../support/real.mjs').Options} [options]
 */
async function enter(t, name, options) {
  const client = await Client.connect((await cluster.leader()).port);
  t.after(() => client.close());
  for (const request of [`create|${name}|${PASSWORD}`, `join|#${name}`]) await client.ok(request);
  const page = await visit(1, options);
  await sign(page, 'Sign in', name);
  await page.goto(`${url(1)}#${name}`);
  await page.locator('#message').waitFor();
  return { client, page, post: (/** @type {string} */ text) => client.send(`#${name}`, text.replaceAll('\n', '\u2028')) };
}

/** @param {import('../support/real.mjs').Page} page @param {string} name of a file among the tests' support @param {string} mimeType */
async function sendFile(page, name, mimeType) {
  await page.locator('#file').setInputFiles({ name, mimeType, buffer: readFileSync(new URL(`../support/${name}`, import.meta.url)) });
  await page.locator('#files').getByText(name).waitFor();
  await box(page, 'Message').press('Enter');
}

test('on a phone, lists wrap, the columns of a table line up, and a diff has colours in both themes', async (t) => {
  const { page, post } = await enter(t, 'ann', PHONE);
  await post('1.\tDrain the first host, and wait until *all* of its connections have ended\n    a. look\n•\tTell the team\n    ◦ by mail');
  await post('| Host | Used |\n|---|---|\n| db1 | 91% |\n| web-frontend-2 | 7% |');
  await post('```diff\n@@ -1 +1 @@\n same\n-old\n+new\n```');
  await page.locator('.diff-added').waitFor();
  const [first, , third, fourth] = await page
    .locator('#log li')
    .evaluateAll((items) => items.map((one) => one.getBoundingClientRect().toJSON()));
  assert.ok(first.height > 1.5 * third.height && first.right <= 375 && fourth.left > third.left);
  const lefts = await page
    .locator('#log :is(th, td):nth-child(2)')
    .evaluateAll((cells) => cells.map((one) => one.getBoundingClientRect().left));
  assert.deepEqual(lefts, [lefts[0], lefts[0], lefts[0]]);
  const colours = new Set();
  for (const colorScheme of /** @type {const} */ (['light', 'dark'])) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html.${colorScheme}`).waitFor();
    for (const look of ['.diff-added', '.diff-removed', '.diff-head', 'code.block'])
      colours.add(await page.locator(look).evaluate((element) => getComputedStyle(element).color));
  }
  assert.equal(colours.size, 8);
});

test('the field keeps the address of a pasted link, and takes a number after a colon for no emoji', async (t) => {
  const { page } = await enter(t, 'bob');
  const field = page.locator('#message');
  await field.focus();
  await field.evaluate((element) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData('text/plain', 'Follow the runbook first');
    clipboardData.setData('text/html', '<p>Follow <a href="https://wiki.example/runbook">the runbook</a> first</p>');
    element.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
  });
  assert.equal(await field.inputValue(), 'Follow [the runbook](https://wiki.example/runbook) first');
  await field.fill(':tad');
  await page.getByRole('option', { name: ':tada:' }).waitFor();
  await field.fill('1 :10');
  await field.press('Enter');
  await line(page, '1 :10').waitFor();
});

test('a text that looks like a login is sent only after a question, each time', async (t) => {
  const { page } = await enter(t, 'eve');
  const field = page.locator('#message');
  const answer = async (/** @type {string} */ text, /** @type {string} */ label) => {
    await field.fill(text);
    await field.press('Enter');
    await button(page.getByRole('dialog'), label).click();
  };
  for (const text of ['/login is broken', '2|3 replicas up']) {
    await answer(text, 'Send anyway');
    await page.locator('#log .line:not(.sending)').getByText(text).waitFor();
  }
  await answer('2|3 replicas up', 'Cancel');
  assert.equal(await field.inputValue(), '2|3 replicas up');
  await field.fill('');
  await field.press('ArrowUp');
  await answer('1|3 replicas up', 'Save anyway');
  await page.locator('#log .edited').waitFor();
  assert.deepEqual(await page.locator('#log .line .text').allTextContents(), ['/login is broken', '1|3 replicas up']);
});

test('search results survive a reload, the back arrow of a phone, and a second search', async (t) => {
  const { page, post } = await enter(t, 'cyd', PHONE);
  await post('not logged in: timeout');
  await post('the disk is 100% full & slow');
  const hit = (/** @type {string} */ name) => page.locator('#hits').getByRole('button', { name });
  await page.locator('#back').click();
  await box(page, 'Open').fill('not logged in: timeout');
  await page.locator('#searchfor').click();
  await hit('timeout').waitFor();
  await page.locator('#query').fill('100% full & slow');
  await page.locator('#query').press('Enter');
  await hit('disk').waitFor();
  await page.reload();
  await hit('disk').click();
  await line(page, 'the disk is 100% full & slow').waitFor();
  await page.locator('#back').click();
  await hit('disk').waitFor();
  assert.equal(await page.locator('#query').inputValue(), '100% full & slow');
  for (let step = 0; step < 3; step++) await page.goBack();
  await hit('timeout').waitFor();
  assert.equal(await page.locator('#query').inputValue(), 'not logged in: timeout');
  await button(page, 'Close the search').click();
  await box(page, 'Open').waitFor();
});

test('the pins show their files, and Back closes a picture or a video and stays in the room', async (t) => {
  const { client, page } = await enter(t, 'dan');
  await sendFile(page, 'tall-screenshot.png', 'image/png');
  await page.locator('#log .picture img[src]').waitFor();
  await sendFile(page, 'hevc-with-sound.mov', 'video/quicktime');
  await button(page.locator('#log'), 'Play').click();
  // Some browsers can decode this picture.
  const hasPicture = () => page.evaluate(() => Boolean(document.querySelector('video')?.videoWidth));
  const advice = page.getByRole('dialog').getByText(/cannot be shown.*Save/);
  await until('the picture is shown, or the advice', async () => (await hasPicture()) || advice.isVisible());
  await page.goBack();
  await page.getByRole('dialog').waitFor({ state: 'detached' });

  for (const past of await client.lines('history|#dan')) if (past.startsWith('past|')) await client.ok(`pin|${past.split('|')[1]}`);
  await button(page, 'Pinned messages: 2').click();
  const pins = page.getByRole('dialog', { name: 'Pinned in #dan' });
  await button(pins, 'Play').waitFor();
  await pins.locator('.picture img[src]').click();
  await page.locator('#picture img[src]').waitFor();
  await page.goBack();
  await page.locator('#picture').waitFor({ state: 'hidden' });
  assert.ok(await pins.isVisible());

  // A picture that is closed in another way leaves no entry behind.
  await pins.locator('.picture img[src]').click();
  await button(page.locator('#picture'), 'Close').click();
  await page.waitForFunction(() => !history.state.dialog);
  assert.match(page.url(), /#dan$/);
  await page.goBack();
  assert.doesNotMatch(page.url(), /#dan$/);
});
