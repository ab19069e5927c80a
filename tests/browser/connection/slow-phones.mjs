// @ts-check
// The page on slow lines (slow.mjs), after sleep, and with keyboards of all kinds (stage.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { IS_FULL } from '../../tier/tier.mjs';
import { Hand, seen, testBoth } from '../support/hands.mjs';
import { slowLine } from '../support/slow.mjs';
import { PASSWORD, box, button, device, doors, fake, flush, line, script, stop, until, uploads, visit } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

/** Bytes a second. */
const UPLINK = 32_000;
const DOWNLINK = 250_000;
/** Times are judged in the tier `full` alone. In the others, a smaller photo still takes longer than the page waits for a silent upload. */
const PHOTO = IS_FULL ? 2_000_000 : 1_150_000;

test('a photo did not get out of a slow phone, and the chat lost its connection again and again', async (context) => {
  Object.assign(fake, { fileBytes: PHOTO, doors: [] });
  /** @type {Set<unknown>} */
  const attempts = new Set();
  uploads.moved = (request) => attempts.add(request);
  // Each has a line of its own.
  const people = await Promise.all(
    [new Hand(true), new Hand(false)].map(async (hand, at) => {
      const { up, address } = await slowLine(context, doors[0]);
      const page = await hand.guest(`person${at}`, ['#ops'], address);
      await page.locator('#file').setInputFiles({ name: `photo${at}.raw`, mimeType: 'text/plain', buffer: Buffer.alloc(PHOTO) });
      await page.locator('#files li').waitFor();
      return { hand, up, page };
    }),
  );
  const [dials, begin] = [fake.dials, Date.now()];
  for (const { hand, up, page } of people) {
    up.rate = UPLINK;
    await hand.send(page);
  }
  await until('both are on their way', () => attempts.size >= 2);
  await box(people[0].page, 'Message').fill('meanwhile');
  await people[0].hand.send(people[0].page);
  await until('a line gets through', () => fake.said.length > 0);
  assert.equal(fake.said[0].text, 'meanwhile');
  for (const { page } of people) await page.locator('#files li').waitFor({ state: 'detached', timeout: (4000 * PHOTO) / UPLINK });
  const seconds = (Date.now() - begin) / 1000;
  context.diagnostic(`${PHOTO} bytes in ${seconds} s`);
  assert.deepEqual(
    fake.said.map(({ file }) => file?.body.length),
    [undefined, PHOTO, PHOTO],
  );
  assert.deepEqual({ attempts: attempts.size, reconnects: fake.dials - dials }, { attempts: 2, reconnects: 0 });
  if (IS_FULL) assert.ok(seconds < 70);
});

testBoth('pictures that were scrolled past blocked the one in view', async (hand, context) => {
  Object.assign(fake, { fileBytes: 1e6, doors: [] });
  const { down, address } = await slowLine(context, doors[0]);
  const page = await hand.guest('ann', ['#quiet', '#ops'], address);
  const png = await page.screenshot({ clip: { x: 0, y: 0, width: 32, height: 20 } });
  const account = fake.accounts.get('ann') ?? assert.fail('no account');
  // The first is wanted. The others would take a minute, and are just small enough to load without a click.
  for (let at = 0; at < 30; at++) {
    fake.upload('#ops', new URLSearchParams({ file: `${at}.png` }), Buffer.concat([png], at < 5 ? 100_000 : 500_000), account);
  }
  flush();
  down.rate = DOWNLINK;
  /** @type {Set<unknown>} */
  const open = new Set();
  page.on('request', (request) => open.add(request)).on('requestfailed', (request) => open.delete(request));
  await hand.open(page, '#ops');
  const log = page.getByRole('log');
  await log.getByRole('img', { name: '29.png' }).waitFor({ state: 'attached' });
  await until('the first picture is in view', async () => {
    await hand.scroll(page, -1);
    // A person looks at each for a moment, in which it is asked for.
    await page.waitForTimeout(150);
    return log.evaluate((it) => it.scrollTop === 0);
  });
  const begin = Date.now();
  await until('it is loaded', () =>
    log.getByRole('img', { name: '0.png', exact: true }).evaluate((it) => /** @type {HTMLImageElement} */ (it).naturalWidth),
  );
  context.diagnostic(`it is there after ${Date.now() - begin} ms`);
  assert.ok(open.size <= 8, `${open.size} requests were not given up`);
});

/** The first line under *New*. @param {Page} page */
const firstNew = (page) => page.locator('.new + .line .text').innerText();
const THIRTY = Array.from({ length: 30 }, (_, at) => `send|#ops|line ${at}`);

testBoth('after sleep, nobody knew where they had stopped', async (hand) => {
  const bob = script('bob');
  const page = await hand.guest('ann', ['#ops']);
  bob('join|#ops', 'send|#ops|seen');
  await line(page, 'seen').waitFor();
  await until('it is read', () => fake.accounts.get('ann')?.read.get('#ops') === fake.said[0].id);
  stop();
  bob(...THIRTY);
  fake.isDown = false;
  assert.equal(await firstNew(page), 'line 0');
  assert.ok(await page.evaluate(() => document.hasFocus()));
  await hand.press(button(page, '↑ First unread'));
  await seen(line(page, 'line 0'));
});

test('after a sleep that the connection has outlasted, what came is new (the clock is imitated)', async () => {
  const bob = script('bob');
  const page = await new Hand(true).guest('ann', ['#ops']);
  bob('join|#ops', 'send|#ops|seen');
  await until('it is read', () => fake.accounts.get('ann')?.read.get('#ops') === fake.said[0].id);
  // A sleeping page hears nothing, and its time is later when the next line comes.
  await page.evaluate(() => {
    const { now } = Date;
    const data = /** @type {() => string} */ (Object.getOwnPropertyDescriptor(MessageEvent.prototype, 'data')?.get);
    Object.defineProperty(MessageEvent.prototype, 'data', {
      get() {
        if (data.call(this).endsWith('|line 0')) Date.now = () => now() + 40_000;
        return data.call(this);
      },
    });
  });
  bob(...THIRTY);
  assert.equal(await firstNew(page), 'line 0');
});

test('on a tablet with a keyboard, no key sent (the keyboard on the screen is imitated)', async () => {
  script('ann')('join|#ops');
  const page = await visit(await device({ viewport: { width: 1180, height: 820 }, isMobile: true, hasTouch: true }));
  await box(page, 'Name').fill('ann');
  await box(page, 'Password').fill(PASSWORD);
  await page.keyboard.press('Enter');
  await new Hand(true).open(page, '#ops');
  await box(page, 'Message').tap();
  for (const key of ['a', 'Shift+Enter', 'b', 'Enter']) await page.keyboard.press(key);
  await until('it is sent', () => fake.said[0]?.text === 'a\u2028b');
  const screen = { screenWidth: 1180, screenHeight: 820, deviceScaleFactor: 1, mobile: true };
  await (await page.context().newCDPSession(page)).send('Emulation.setDeviceMetricsOverride', { width: 1180, height: 420, ...screen });
  await until('the keyboard covers half of it', () => page.evaluate(() => visualViewport?.height === 420));
  for (const key of ['c', 'Enter', 'd', 'Meta+Enter']) await page.keyboard.press(key);
  await until('it is sent', () => fake.said[1]?.text === 'c\u2028d');
});

test('on a phone with a keyboard, Ctrl+Enter sends', async () => {
  const page = await new Hand(true).guest('ann', ['#ops']);
  await box(page, 'Message').tap();
  for (const key of ['a', 'Enter', 'b', 'Control+Enter']) await page.keyboard.press(key);
  await until('it is sent', () => fake.said[0]?.text === 'a\u2028b');
});
