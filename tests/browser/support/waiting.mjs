// @ts-check
// Steps for the tests of actions that wait. They know a page only by its roles, labels and ids.

import { Client } from '../../push/client.mjs';
import { useAction } from './menus.mjs';
import { PASSWORD, button, guest, line, proxies, replicas, status, until, url } from './real.mjs';

/** @typedef {import('playwright-core').Page} Page */

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

export const cutPages = () => proxies.forEach((proxy) => proxy.cut());
export const connectPages = () => proxies.forEach((proxy) => (proxy.isCut = false));

/** Resolves when a replica's next answer with this text has been lost, and the pages are cut off. @param {string} text */
export function loseAnswer(text) {
  return new Promise((resolve) => {
    /** @param {Buffer | string} bytes */
    function isLost(bytes) {
      if (!bytes.includes(text)) return false;
      for (const proxy of proxies) proxy.isLost = undefined;
      cutPages();
      resolve(undefined);
      return true;
    }
    for (const proxy of proxies) proxy.isLost = isLost;
  });
}

/** Sends requests as another device of an account. Returns the lines before the last one's `ok`. @param {string} name @param {string[]} requests */
export async function elsewhere(name, ...requests) {
  const client = await Client.connect(replicas[0].port);
  try {
    await client.ok(`login|${name}|${PASSWORD}`);
    for (const request of requests.slice(0, -1)) await client.ok(request);
    return await client.lines(`${requests.at(-1)}`);
  } finally {
    client.close();
  }
}

/** The messages of people in the room that is named after an account. @param {string} name */
export async function readMessages(name) {
  const lines = (await elsewhere(name, `history|#${name}||200`)).map((one) => one.split('|'));
  const past = lines.filter(([word, , from]) => word === 'past' && from !== '@pager');
  return past.map(([, id, , , , ...text]) => ({ id: Number(id), text: text.join('|') }));
}

export const readTexts = async (/** @type {string} */ name) => (await readMessages(name)).map(({ text }) => text);

/**
 * Signs up, and writes these texts in a room that is named after the account. The page can then be loaded and read without a replica, and
 * `skip` can move its clock.
 * @param {string} name @param {string[]} texts @param {import('playwright-core').BrowserContextOptions} [options]
 */
export async function prepare(name, texts = ['hello'], options = {}) {
  const page = await guest(1, name, `#${name}`, options);
  await elsewhere(name, ...texts.map((text) => `send|#${name}|${text}`));
  if (options.serviceWorkers !== 'block') await page.evaluate(() => navigator.serviceWorker.ready);
  await page.context().clock.install();
  await page.reload();
  await status(page, 'connected').waitFor();
  await line(page, `${texts.at(-1)}`).waitFor();
  // The members are known then, and so is the owner.
  await page.locator('#here').waitFor();
  return page;
}

/** Moves the clock of a page's device, as if that had slept. @param {Page} page @param {number} time */
export async function skip(page, time) {
  await page.context().clock.setSystemTime((await page.evaluate(() => Date.now())) + time);
}

/** Opens another tab in the room of an account. @param {Page} page @param {string} name */
export async function openTab(page, name) {
  const tab = await page.context().newPage();
  await tab.goto(`${url(1)}#${name}`);
  await tab.locator('#message').waitFor();
  return tab;
}

/** Closes a tab, and opens the next one after this time. @param {Page} page @param {string} name @param {number} time */
export async function reopen(page, name, time) {
  const now = await page.evaluate(() => Date.now());
  await page.close();
  await page.context().clock.setSystemTime(now + time);
  return openTab(page, name);
}

/** The row of a refused or overdue action at the top of the page. @param {Page} page @param {string | RegExp} text */
export const held = (page, text) => page.getByRole('list', { name: 'Refused actions' }).getByRole('listitem').filter({ hasText: text });

/** Chooses *Edit* for the message that has this text. @param {Page} page @param {string} text */
export async function beginEdit(page, text) {
  const message = page.getByRole('log').getByText(text).first();
  // A banner that comes or goes moves the rows from under the pointer.
  await until('the message has the toolbar', async () => {
    await message.hover();
    await button(page, 'More actions').focus();
    return message.evaluate((element) => Boolean(element.closest('#log > *')?.matches(':focus-within')));
  });
  await page.mouse.move(0, 0);
  await useAction(page, 'Edit', (target) => target.press('Enter'));
}

/** Presses a button in the room's settings, and answers its question. @param {Page} page @param {string} label */
export async function changeRoom(page, label, answer = label) {
  if (!(await page.locator('#room').isVisible())) await page.locator('#title').click();
  await button(page.locator('#room'), label).click();
  await button(page.getByRole('dialog', { name: /\?$/ }), answer).click();
}
