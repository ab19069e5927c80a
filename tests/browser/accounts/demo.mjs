// @ts-check
// `plainsong demo` as a newcomer uses it: the link in a browser, and the keys in the terminal.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch } from '../support/launch.mjs';
import { RunningDemo, WITHIN } from '../support/running-demo.mjs';

/** @typedef {import('playwright-core').Page} Page */

const demo = new RunningDemo();
/** @type {import('playwright-core').Browser} */
let browser;
let link = '';
let password = '';

before(async () => {
  browser = await launch();
  [, link, password] = await demo.expect(/(http:\S+)\n[^]*carol, is (\w+)\n/);
});
after(async () => {
  await browser?.close();
  await demo.stop();
});

async function newPage() {
  const page = await browser.newPage({ viewport: { width: 1100, height: 700 } });
  page.setDefaultTimeout(WITHIN);
  page.on('pageerror', (error) => assert.fail(`${error.stack}`));
  return page;
}

/** @param {Page} page @param {string} text */
const message = (page, text) => page.getByRole('log').getByText(text);
/** @param {Page} page @param {string} name */
const button = (page, name) => page.getByRole('button', { name, exact: true });
/** @param {Page} page */
const storedName = (page) => page.evaluate(() => JSON.parse(localStorage.getItem('plainsong.name') ?? 'null'));

test('the link signs in without typing, and a page arrives after the leader is killed', async () => {
  const page = await newPage();
  await page.goto(link);
  await message(page, 'Release 4.2 is live.').waitFor();
  assert.equal(new URL(page.url()).hash, '#ops');
  await page.locator('#adminrow:not([hidden])').waitFor({ state: 'attached' });
  await page.getByRole('button', { name: /3 replies/ }).click();
  await page.getByText('It took 40 seconds on staging').waitFor();

  demo.press('k');
  await demo.expect(/Killed replica \d[^]*leads now/);
  await page.reload();
  await page.getByPlaceholder('Message #ops', { exact: true }).fill('still here');
  await page.getByPlaceholder('Message #ops', { exact: true }).press('Enter');
  await page.locator('.line:not(.sending, .failed)').getByText('still here').waitFor();

  demo.press('a');
  await demo.expect(/PAGE for you, from replica \d: .*db1 does not answer/);
  await page.waitForFunction(() => document.title.startsWith('🚨'));
  await page.getByText('page sent to anna').filter({ visible: true }).first().waitFor();
  await button(page, 'Acknowledge').first().click();
  await page.waitForFunction(() => !document.title.startsWith('🚨'));
});

test('the link does not replace a login', async () => {
  const page = await newPage();
  await page.goto(new URL(link).origin);
  await page.getByRole('textbox', { name: 'Name' }).fill('bob');
  await page.getByRole('textbox', { name: 'Password' }).fill(password);
  await button(page, 'Sign in').click();
  await page.waitForFunction(() => localStorage.getItem('plainsong.ticket'));
  // The first visit only changes the address of the open page, and the second loads it.
  for (const before of [page.url(), 'about:blank']) {
    await page.goto(before);
    await page.goto(link);
    await message(page, 'Release 4.2 is live.').waitFor();
    assert.equal(await storedName(page), 'bob');
    assert.doesNotMatch(page.url(), /ticket/);
  }
});

test('the link does nothing at an address that is not of this machine', async () => {
  const page = await newPage();
  const { origin } = new URL(link);
  await page.route('http://chat.test/**', async (route) =>
    route.fulfill({ response: await route.fetch({ url: route.request().url().replace('http://chat.test', origin) }) }),
  );
  await page.goto(link.replace(origin, 'http://chat.test'));
  await page.waitForURL('http://chat.test/#ops');
  // The form is disabled while a login is on its way.
  await button(page, 'Sign in').click();
  await page.getByText('Type your name first.').waitFor();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});
