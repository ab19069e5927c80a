// @ts-check
// Three threads at once, and a return to 320 unread messages, with two devices, a closed tab and a killed leader. Also code and text files.
// With PLAINSONG_SHOTS=FOLDER, it leaves screenshots there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { useAction } from '../support/menus.mjs';
import { PASSWORD, box, button, chat, open, order, sign, startReplicas, until, url, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */
/** @typedef {import('../support/real.mjs').Locator} Locator */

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

/** @param {string} name @param {import('../support/real.mjs').Options} options */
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
const badge = (/** @type {Page} */ page, /** @type {string} */ room) => page.locator(`#lists nav [value="${room}"] .count`);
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
  await button(laptop, 'Reply in thread').click();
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
    await expectTexts(bystander.locator('#activityentry .count, #lists nav .count'), '1', '1', '');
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
  await until('reading continues where it stopped', () => isInView('Step 1 of'));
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
  await expectTexts(page.locator('#items .excerpt'), 'second', '@fay the password is hunter2');
  await eve.ok(`erase|${root.id}`);
  await expectTexts(page.locator('#items .subject'), 'a deleted message');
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

test('after a day of traffic, what concerns the person is on the first screen', async (t) => {
  const rooms = ['#api', '#design', '#general', '#infra', '#random'];
  const {
    clients: [hal, ida, jon],
  } = await createTeam(t, rooms[0], 'hal', 'ida', 'jon');
  for (const room of rooms) for (const client of [hal, ida, jon]) await client.ok(`join|${room}`);
  await ida.ok('profile|name|Ida Berg');
  await ida.send('#design', '@hal please review the contract');
  await jon.send('#infra', '@hal can we restart db1?');
  await ida.send('hal', 'Lunch tomorrow?');
  for (let thread = 0; thread < 10; thread++) {
    const room = rooms[thread % rooms.length];
    const root = await (thread % 3 ? jon : hal).send(room, `What about proposal ${thread}?`);
    for (let count = 1; count <= (thread === 9 ? 40 : 3); count++)
      await (count % 2 ? ida : jon).post(`reply|${root.id}|Thought ${count} on proposal ${thread}`);
    for (let count = 0; count < 20; count++) await jon.send(room, `Note ${count}`);
  }
  const [phone, laptop] = [await enter('hal', PHONE), await enter('hal')];
  for (const page of [phone, laptop]) {
    await expectTexts(page.locator('#lists nav .count'), '1', '@ 3', '@ 4', '@ 4', '@ 40', '•');
    await page.locator(page === phone ? '#side' : '#activity').waitFor();
    assert.equal(await page.title(), '(52) Plainsong');
    await look(page, 'day');
    await page.goto(`${url(1)}#/activity`);
    await page.reload();
    await expectTexts(
      newItems(page),
      'Lunch tomorrow?',
      '@hal can we restart db1?',
      '@hal please review the contract',
      'Thought 40 on proposal 9',
      ...[6, 3, 0].map((thread) => `Thought 3 on proposal ${thread}`),
    );
    assert.ok(Number((await newItems(page).nth(3).boundingBox())?.y) < 700);
    await look(page, 'day-activity');
  }
  await button(phone, 'Mentions').click();
  await expectTexts(newItems(phone), '@hal can we restart db1?', '@hal please review the contract');
  await laptop.getByText('40 new replies').click();
  await until(
    'the first new reply is in view',
    async () => Number((await laptop.getByText('Thought 1 on proposal 9').boundingBox())?.y) > 0,
  );
  assert.equal(await laptop.locator('#thread-log .call').count(), 0);
});

test('in random visits on two devices, nothing becomes read that was not on a screen', async (t) => {
  const {
    clients: [kim, lee],
  } = await createTeam(t, '#one', 'kim', 'lee');
  for (const client of [kim, lee]) await client.ok('join|#two');
  const pages = [await enter('kim'), await enter('kim', PHONE, 2)];
  /** @type {Record<string, number[]>} */
  const sent = { '#one': [], '#two': [], lee: [] };
  const shown = new Set();
  let seed = 7;
  const draw = (/** @type {number} */ limit) => (seed = (seed * 48_271) % 2_147_483_647) % limit;
  for (let round = 0; round < 12; round++) {
    for (const [name, ids] of Object.entries(sent))
      for (let count = name === 'lee' ? 1 : [0, 2, 45][draw(3)]; count >= 0; count--)
        ids.push((await lee.send(name === 'lee' ? 'kim' : name, `line ${count}`)).id);
    const page = pages[draw(2)];
    for (let visit = 0; visit < 3; visit++) {
      const name = Object.keys(sent)[draw(3)];
      await page.goto(new URL(`${name === 'lee' ? '#@lee' : name}${draw(3) ? '' : `/${sent[name].at(-1)}`}`, page.url()).href);
      await page.locator(`#log[aria-label="${name}"][aria-busy=false] .line`).first().waitFor();
      const inView = await page.locator('#log').evaluate(async (log) => {
        await new Promise((resolve) => setTimeout(() => requestAnimationFrame(resolve)));
        const rows = /** @type {any[]} */ ([...log.querySelectorAll('.line')]);
        return rows
          .filter((one) => one.offsetTop + one.offsetHeight > log.scrollTop && one.offsetTop < log.scrollTop + log.clientHeight)
          .map((one) => one.item?.id);
      });
      for (const id of inView) shown.add(id);
    }
    await page.goto(new URL('#/activity', page.url()).href);
    await page.locator('#activity').waitFor();
    for (const [, name, , , read] of (await kim.lines('chats')).map((line) => line.split('|')).filter(([word]) => word === 'chat')) {
      assert.deepEqual(
        sent[name].filter((id) => id <= Number(read) && !shown.has(id)),
        [],
        `${name} in round ${round}`,
      );
      assert.ok(round < 11 || Number(read) >= sent[name][0], `nothing of ${name} is read`);
    }
  }
});

test('typing, an unread mark and an archived room reach the other replicas', async (t) => {
  const {
    clients: [, ned],
  } = await createTeam(t, '#old', 'max', 'ned');
  await ned.ok('profile|name|Ned Ek');
  await ned.send('#old', 'Please review the contract');
  const [laptop, phone, other] = [await enter('max'), await enter('max', PHONE, 2), await enter('ned', DESKTOP, 3)];
  for (const page of [laptop, other]) await open(page, '#old');
  await expectTexts(badge(phone, '#old'), '');
  await until('ned is typing', async () => {
    await box(other, 'Message').press('a');
    return /^Ned Ek @ned is typing/.test(await laptop.locator('#typing').innerText());
  });
  await look(laptop, 'typing');
  await box(other, 'Message').clear();
  await expectTexts(laptop.locator('#typing'), '');

  await box(laptop, 'Message').press('Shift+Tab');
  assert.equal(await laptop.locator(':focus').getAttribute('aria-label'), 'Reply in thread');
  await useAction(laptop, 'Mark unread');
  await expectTexts(badge(phone, '#old'), '•');
  await phone.reload();
  await expectTexts(badge(phone, '#old'), '•');
  await chat(phone, '#old').click();
  await phone.getByRole('separator', { name: 'New' }).waitFor();
  await expectTexts(badge(laptop, '#old'), '');

  await laptop.locator('#title').click();
  await button(laptop, 'Archive room').click();
  await button(laptop, 'Archive').click();
  await other.getByText('This room is archived.').waitFor();
  await expectTexts(other.locator('#rooms li'));
  await ned.refused('FORBIDDEN', 'send|#old|anyone?');
  await look(laptop, 'archived');
  await open(laptop, 'ned');
  assert.ok(Number((await box(laptop, 'Message').boundingBox())?.height) > 25, 'the next chat has a whole field');
  await laptop.goBack();
  await button(laptop, 'Reopen room').click();
  await chat(other, '#old').waitFor();
  await ned.send('#old', 'Back again');
});
