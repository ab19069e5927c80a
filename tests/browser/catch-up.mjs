// @ts-check
// Three threads at once, and a return to 320 unread messages, with two devices, a closed tab and a killed leader. Also code and text files.
// With PLAINSONG_SHOTS=FOLDER, it leaves screenshots there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../push/client.mjs';
import { faults } from './faults.mjs';
import { PASSWORD, box, button, chat, open, order, sign, startReplicas, until, url, visit } from './real.mjs';

/** @typedef {import('./real.mjs').Page} Page */
/** @typedef {import('./real.mjs').Locator} Locator */

const DESKTOP = { viewport: { width: 1280, height: 800 } };
const PHONE = { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true };

const cluster = await startReplicas();

/** Creates members of a room, connected to a replica that does not lead. @param {import('node:test').TestContext} t @param {string} room @param {string[]} names */
async function createTeam(t, room, ...names) {
  const leader = await cluster.leader();
  const { port } = cluster.replicas.find((replica) => replica !== leader) ?? assert.fail();
  const clients = [];
  for (const name of names) {
    const client = await Client.connect(port);
    t.after(() => client.close());
    for (const request of [`create|${name}|${PASSWORD}`, `join|${room}`]) await client.ok(request);
    clients.push(client);
  }
  return { clients, leader: leader.id };
}

/** @param {string} name @param {import('./real.mjs').Options} options */
async function enter(name, options = DESKTOP, replica = 1) {
  const page = await visit(replica, options);
  await sign(page, 'Sign in', name);
  return page;
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  const folder = process.env.PLAINSONG_SHOTS;
  for (const colorScheme of /** @type {('dark' | 'light')[]} */ (folder ? ['dark', 'light'] : [])) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${folder}/catch-up-${page.viewportSize()?.width}-${state}-${colorScheme}.png` });
  }
  assert.deepEqual(await faults(page), [], state);
}

/** @param {Locator} elements @param {string[]} texts */
async function expectTexts(elements, ...texts) {
  await until('the texts', async () => `${await elements.allTextContents()}` === `${texts}`).catch(() => {});
  assert.deepEqual(await elements.allTextContents(), texts);
}

const row = (/** @type {Page} */ page, /** @type {string} */ text) =>
  page.locator('#log .line').filter({ has: page.locator('.text', { hasText: text }) });
const badge = (/** @type {Page} */ page, /** @type {string} */ room) => page.locator(`#rooms [value="${room}"] .count`);
const newItems = (/** @type {Page} */ page) => page.locator('#items .fresh .excerpt');

test('each answer and mention is found on either device, and a bystander is left alone', async (t) => {
  const {
    clients: [ann, bob, cyd, dan],
    leader,
  } = await createTeam(t, '#ops', 'ann', 'bob', 'cyd', 'dan');
  const [deploy, lunch, broker] = [
    await ann.send('#ops', 'Can we deploy 4.2 today?'),
    await bob.send('#ops', 'Lunch at noon?'),
    await bob.send('#ops', 'The broker is slow again'),
  ];
  const roots = ['Can we deploy 4.2 today?', 'Lunch at noon?', 'The broker is slow again'];
  await dan.ok(`read|#ops|${broker.id}`);
  let laptop = await enter('ann', DESKTOP, leader);
  const [phone, bystander] = [await enter('ann', PHONE, leader), await enter('dan')];
  await open(laptop, '#ops');

  await row(laptop, roots[2]).hover();
  assert.equal(await button(laptop.locator('#log'), 'Reply').count(), 0);
  await button(laptop, 'Thread').click();
  await box(laptop, 'Reply in thread').fill('I will have a look');
  await laptop.keyboard.press('Enter');
  await button(laptop, 'Unfollow').waitFor();
  await button(laptop, 'Close the thread').click();
  await cyd.post(`reply|${deploy.id}|Yes, after the migration`);
  await cyd.post(`reply|${lunch.id}|Ramen, please`);
  await cyd.post(`reply|${broker.id}|Do not restart the broker`);
  await expectTexts(laptop.locator('#log .replies .count'), '1 new', 'new', '1 new');
  await expectTexts(laptop.locator('#log .text'), ...roots);
  await expectTexts(badge(phone, '#ops'), '@ 2');
  await bob.send('dan', 'this arrives after the replies');
  await chat(bystander, 'bob').waitFor();
  for (const step of [() => {}, () => bystander.reload()]) {
    await step();
    await expectTexts(bystander.locator('#activityentry .count, #rooms .count, #people .count'), '', '', '1');
  }
  await bystander.context().close();

  await button(row(laptop, roots[0]), '1 reply').click();
  await expectTexts(badge(phone, '#ops'), '@ 1');
  await laptop.getByLabel('Also send to the room').check();
  await box(laptop, 'Reply in thread').fill('We deploy at 15:00');
  await laptop.keyboard.press('Enter');
  await button(row(laptop, roots[0]), '2 replies').waitFor();
  await expectTexts(laptop.locator('#log .text'), ...roots, 'We deploy at 15:00');
  await look(laptop, 'threads');

  const context = laptop.context();
  await laptop.close();
  for (let count = 1; count <= 320; count++) {
    await (count % 7 < 3 ? bob : cyd).send(
      '#ops',
      count % 80 || count === 320 ? `Step ${count} of the migration is done` : `@ann please check step ${count}`,
    );
    if (count === 100) await order('kill', leader);
  }
  await expectTexts(badge(phone, '#ops'), '@ 4');
  await order('restart', leader);
  laptop = await context.newPage();
  await laptop.goto(url(leader));
  await expectTexts(badge(laptop, '#ops'), '@ 4');
  const isInView = async (/** @type {string} */ text) => Math.abs(Number((await row(laptop, text).boundingBox())?.y) - 400) < 320;
  await until('the first unread message is in view', () => isInView('Step 1 of'));
  await look(laptop, 'first-unread');
  await laptop.locator('#activityentry').click();
  await laptop.keyboard.press('Alt+Shift+ArrowDown');
  await until('reading continues where it stopped', () => isInView('Step 25 of'));
  await button(laptop, '↓ Newest').click();
  await until('the room is read', async () => (await ann.lines('chats')).some((line) => /^chat\|#ops\|.*\|0\|$/.test(line)));

  const mentions = [240, 160, 80].map((step) => `@ann please check step ${step}`);
  for (const page of [laptop, phone]) {
    await button(page, 'Activity 4').click();
    await expectTexts(newItems(page), ...mentions, 'Do not restart the broker');
    await expectTexts(page.locator('#olditems .excerpt'), 'Yes, after the migration');
    await look(page, 'activity');
  }
  await newItems(phone).last().click();
  await expectTexts(phone.locator('#thread-log .text'), roots[2], 'I will have a look', 'Do not restart the broker');
  await look(phone, 'thread');
  await phone.goBack();
  await newItems(laptop).nth(1).click();
  await until('the mention is in view', () => isInView('check step 160'));
  await expectTexts(newItems(phone), mentions[0], mentions[2]);
  await button(phone, 'Mark as read').first().click();
  await expectTexts(badge(laptop, '#ops'), '@ 1');
  await laptop.keyboard.press('Shift+Escape');
  await button(laptop.getByRole('dialog'), 'Mark all as read').click();
  for (const page of [laptop, phone]) await expectTexts(badge(page, '#ops'), '');
  assert.deepEqual(await dan.ok('activity'), ['0', '', 'ready']);
});

test('a reply is reached by its link and after its root is erased, and Activity drops what may not be read', async (t) => {
  const {
    clients: [eve],
  } = await createTeam(t, '#db', 'eve', 'fay');
  const root = await eve.send('#db', '@fay the password is hunter2');
  const [first, second] = [await eve.post(`reply|${root.id}|first`), await eve.post(`reply|${root.id}|second`)];
  const page = await enter('fay');
  await page.goto(`${url(1)}#db/${second.id}`);
  await expectTexts(page.locator('#thread-log .text'), '@fay the password is hunter2', 'first', 'second');
  await button(page, 'Unfollow').click();
  await button(page, 'Follow').waitFor();
  await page.locator('#activityentry').click();
  await expectTexts(page.locator('#items .excerpt'), 'second', 'first', '@fay the password is hunter2');
  await eve.ok(`erase|${root.id}`);
  await expectTexts(page.locator('#items .subject'), 'a deleted message', 'a deleted message');
  await chat(page, '#db').click();
  await button(row(page, 'first'), '2 replies').click();
  await expectTexts(page.locator('#thread-log .text'), 'first', 'second');
  await eve.ok(`erase|${first.id}`);
  await expectTexts(page.locator('#log .text'), 'second');
  await page.locator('#activityentry').click();
  await expectTexts(page.locator('#items .excerpt'), 'second');
  await eve.ok('leave|#db|fay');
  await expectTexts(page.locator('#items li'));
});

test('code is typed and copied, a text file is read, and a room is completed', async (t) => {
  await createTeam(t, '#platform', 'gus');
  const page = await enter('gus', { ...DESKTOP, permissions: ['clipboard-read', 'clipboard-write'] });
  await open(page, '#platform');
  await box(page, 'Message').pressSequentially('~no~ see #pl');
  await page.keyboard.press('Tab');
  await box(page, 'Message').pressSequentially('\n```sh\ndf -h #pl\nls\n```\n');
  await button(page, 'Copy the code').click();
  await button(page, 'Copied').waitFor();
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), 'df -h #pl\nls');
  await expectTexts(page.locator('#log .text :is(s, a)'), '~no~', '#platform');

  await page
    .locator('#file')
    .setInputFiles({ name: 'build.log', mimeType: 'text/plain', buffer: Buffer.from('\ufeff<b>größe</b>\r\nok', 'utf16le') });
  await box(page, 'Message').press('Enter');
  await button(page, 'View').click();
  await expectTexts(page.locator('dialog code'), '<b>größe</b>\nok');
  await look(page, 'text-file');
  await page.keyboard.press('Escape');
  await button(page, 'Insert an emoji').click();
  const [picker, opener] = [await page.getByRole('dialog').boundingBox(), await page.locator('#emoji').boundingBox()];
  assert.ok(picker && opener && picker.height < 300 && Math.abs(picker.y + picker.height - opener.y) < 20);
  await look(page, 'code');
});
