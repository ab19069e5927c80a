// @ts-check
// *Save for later*, the filter *Later*, `/remind`, and the chat with `@pager`. With PLAINSONG_SHOTS=FOLDER, it leaves screenshots there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { useAction } from '../support/menus.mjs';
import { PASSWORD, box, button, chat, line, open, say, sign, startReplicas, until, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

const cluster = await startReplicas();

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  const folder = process.env.PLAINSONG_SHOTS;
  if (folder) await page.screenshot({ path: `${folder}/later-${page.viewportSize()?.width}-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

/** @param {Page} page @param {string[]} texts */
async function expectSaved(page, ...texts) {
  const excerpts = page.locator('#saveditems .excerpt');
  await until(`${texts} are listed`, async () => `${await excerpts.allTextContents()}` === `${texts}`);
}

test('a saved message is listed on all devices until it is done or cannot be read, and @pager reminds of it', async (t) => {
  const [ann, bob] = [await Client.connect(cluster.replicas[0].port), await Client.connect(cluster.replicas[0].port)];
  t.after(() => [ann, bob].forEach((client) => client.close()));
  for (const request of [`create|bob|${PASSWORD}`, 'profile|name|Bob Marsh', 'join|#ops', 'join|#hiring']) await bob.ok(request);
  for (const request of [`create|ann|${PASSWORD}`, 'join|#ops', 'join|#hiring']) await ann.ok(request);
  const [keys, offer, typo] = [
    await bob.send('#ops', 'Please rotate the keys of the backup before Friday'),
    await bob.send('#hiring', 'The offer for Kim is ready'),
    await bob.send('ann', 'Wrong window'),
  ];
  for (const { id } of [offer, typo]) await ann.ok(`later|${id}`);
  const laptop = await visit(1, { viewport: { width: 1280, height: 800 } });
  const phone = await visit(2, { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true, colorScheme: 'dark' });
  for (const page of [laptop, phone]) await sign(page, 'Sign in', 'ann');
  await phone.locator('#activityentry').tap();
  await button(phone, 'Later').tap();
  await expectSaved(phone, 'Wrong window', 'The offer for Kim is ready');

  await open(laptop, '#ops');
  await line(laptop, 'Please rotate the keys of the backup before Friday').hover();
  await useAction(laptop, 'Save for later');
  await button(laptop, 'Next Monday').waitFor();
  await look(laptop, 'times');
  await button(laptop, 'In an hour').click();
  await laptop.locator('#log .savedmark', { hasText: 'Reminder' }).waitFor();
  await phone.locator('#saveditems .savedmark').waitFor();
  const due = Date.parse(`${(await ann.lines('later')).find((one) => one.startsWith(`later|${keys.id}|#ops|`))?.split('|')[3]}`);
  assert.ok(Math.abs(due - Date.now() - 3_600_000) < 300_000, 'the reminder is due in an hour');
  await look(laptop, 'saved');
  await look(phone, 'list');

  await bob.ok(`unsend|${typo.id}`);
  await bob.ok('leave|#hiring|ann');
  await bob.ok(`edit|${keys.id}|Please rotate the keys today`);
  await expectSaved(phone, 'Please rotate the keys today');
  await button(phone, 'Remind me…').tap();
  await button(phone, 'Other time…').tap();
  await phone.getByLabel('Date and time').fill('2001-01-01T09:00');
  await button(phone, 'Set reminder').tap();
  await phone.getByText('Choose a time in the future.').waitFor();
  await look(phone, 'time');
  await phone.getByLabel('Date and time').fill('2091-01-01T09:00');
  await button(phone, 'Set reminder').tap();
  await laptop.locator('#log .savedmark', { hasText: '1 January' }).waitFor();
  await button(phone, 'Done').tap();
  await laptop.locator('#log .savedmark').waitFor({ state: 'detached' });

  await say(laptop, '/remind 1s Call the bank');
  await expectSaved(phone, 'Call the bank');
  await chat(laptop, '@pager').click();
  await laptop.locator('#log .text', { hasText: 'Reminder:' }).waitFor();
  assert.equal(await box(laptop, 'Message').isVisible(), false);
  await until('the reminder is read', async () => (await ann.lines('chats')).some((one) => /^chat\|@pager\|(\d+)\|[^|]+\|\1\|0/.test(one)));
  await laptop.reload();
  await laptop.locator('#log .text', { hasText: 'Reminder:' }).waitFor();
  const quote = laptop.locator('#log .linked-text', { hasText: 'Call the bank' });
  await quote.waitFor();
  await look(laptop, 'pager');
  await quote.click();
  await laptop.getByPlaceholder('Message ann').waitFor();
});
