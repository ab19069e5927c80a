// @ts-check
// Quotes, the sidebar with its stars, and the search of rooms that one has not joined, on real replicas.
// With PLAINSONG_SHOTS=FOLDER, it leaves screenshots there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { PASSWORD, button, line, open, proxies, say, sign, startReplicas, until, url, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */
/** @typedef {import('../support/real.mjs').Locator} Locator */

const DESKTOP = { viewport: { width: 1280, height: 800 } };
const PHONE = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };

const cluster = await startReplicas();

/** @param {import('node:test').TestContext} t @param {string} name @param {string[]} rooms */
async function createMember(t, name, ...rooms) {
  const client = await Client.connect(cluster.replicas[0].port);
  t.after(() => client.close());
  await client.ok(`create|${name}|${PASSWORD}`);
  await Promise.all(rooms.map((room) => client.ok(`join|${room}`)));
  return client;
}

/** @param {string} name @param {import('../support/real.mjs').Options} options */
async function enter(name, options = DESKTOP) {
  const page = await visit(1, options);
  await sign(page, 'Sign in', name);
  return page;
}

/** @param {Locator} elements @param {string[]} texts */
async function expectTexts(elements, ...texts) {
  await until('the texts', async () => `${await elements.allTextContents()}` === `${texts}`).catch(() => {});
  assert.deepEqual(await elements.allTextContents(), texts);
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  const folder = process.env.PLAINSONG_SHOTS;
  if (folder) await page.screenshot({ path: `${folder}/everyday-${page.viewportSize()?.width}-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

test('a link is a quote only for those who may read its message, and the list does not move', async (t) => {
  const bob = await createMember(t, 'bob', '#ops', '#db', '#board');
  await createMember(t, 'ann', '#ops', '#db');
  await createMember(t, 'cyd');
  await bob.ok('set|#board|access|closed');
  const [secret, whisper, direct] = [
    await bob.send('#board', 'secret plan'),
    await bob.send('cyd', 'secret word'),
    await bob.send('ann', 'for you'),
  ];
  const disk = await bob.send('#db', `the *disk* is full, see /#@ann/${direct.id}`);
  const links = [`#db/${disk.id}`, `#board/${secret.id}`, `#@cyd/${whisper.id}`];
  await bob.send(
    '#ops',
    links
      .slice(0, 2)
      .map((link) => url(2) + link)
      .join(' '),
  );
  await bob.send('#ops', `${url(1)}${links[2]} and /#@ann/${direct.id}`);
  await bob.send('#ops', 'the end');

  const page = await enter('ann');
  await open(page, '#ops');
  const quotes = page.locator('#log .linked-message:visible');
  const texts = quotes.locator('.linked-text');
  await expectTexts(texts, `the disk is full, see #@ann/${direct.id}`, 'for you');
  assert.equal(await quotes.count(), 2);
  assert.equal(await page.locator('#log .text a').count(), 4);
  assert.doesNotMatch(await page.content(), /secret/);
  await look(page, 'quotes');

  const measure = () => page.locator('#log .line').evaluateAll((rows) => rows.map((row) => row.getBoundingClientRect().top));
  const places = await measure();
  await bob.ok(`edit|${disk.id}|${'the disk was full. '.repeat(40)}`);
  await texts.getByText('the disk was full').waitFor();
  assert.deepEqual(await measure(), places);
  await bob.ok(`erase|${disk.id}`);
  await quotes.getByText('This message does not exist any more.').waitFor();
  assert.deepEqual(await measure(), places);

  await bob.ok('join|#board|ann');
  await expectTexts(texts, 'secret plan', 'for you');
  await bob.ok('leave|#board|ann');
  await expectTexts(texts, 'for you');
  assert.doesNotMatch(await page.content(), /secret/);

  // The link names ann, but for her it is the chat with bob.
  await page.getByRole('link', { name: `#@ann/${direct.id}` }).click();
  await page.getByPlaceholder('Message bob').waitFor();
});

test('stars reach all devices, sections fold, and a red count is in sight', async (t) => {
  const rooms = Array.from({ length: 30 }, (_, at) => `#room-${at + 10}`);
  const [dan, eve] = [await createMember(t, 'dan', ...rooms), await createMember(t, 'eve', '#room-12', '#room-38', '#room-39')];
  await dan.ok('notify|#room-39|nothing');
  const [laptop, phone] = [await enter('dan'), await enter('dan', PHONE)];
  const names = (/** @type {Page} */ page, /** @type {string} */ list) => page.locator(`${list} .name`);
  await button(laptop, 'Muted').waitFor();
  assert.equal(await button(laptop, '#room-39').count(), 0);

  await open(laptop, '#room-30');
  await button(laptop, 'Star').click();
  await expectTexts(names(phone, '#starred'), '#room-30');
  await open(laptop, 'eve');
  proxies.forEach((proxy) => proxy.cut());
  await say(laptop, '/star');
  await expectTexts(names(laptop, '#starred'), '#room-30', 'eve');
  proxies.forEach((proxy) => (proxy.isCut = false));
  await expectTexts(names(phone, '#starred'), '#room-30', 'eve');
  await dan.ok('star|#room-30|off');
  await expectTexts(names(laptop, '#starred'), 'eve');

  // A message changes only the row of its chat.
  await laptop.locator('#lists').evaluate((lists) => {
    const touched = new Set();
    Object.assign(window, { touched });
    const note = (/** @type {MutationRecord} */ { target }) =>
      touched.add(/** @type {Element} */ (target).closest('li button')?.getAttribute('value'));
    new MutationObserver((records) => records.forEach(note)).observe(/** @type {Element} */ (lists.querySelector('#rooms')), {
      subtree: true,
      childList: true,
      attributes: true,
    });
  });
  await eve.send('#room-12', 'news');
  await button(laptop, '#room-12 •').waitFor();
  assert.deepEqual(await laptop.evaluate('[...touched]'), ['#room-12']);

  await button(laptop, 'Rooms').click();
  await expectTexts(names(laptop, '#rooms'));
  assert.equal(await button(laptop, 'Rooms').getAttribute('title'), 'Has unread chats');
  await eve.send('#room-38', '@dan look');
  await eve.send('#room-39', '@dan look');
  await laptop.reload();
  await expectTexts(names(laptop, '#lists nav'), '#room-38', '#room-39', 'eve');
  await look(laptop, 'folded');

  await laptop.locator('#open').focus();
  for (const text of ['#room-38 @ 1', '#room-39 @ 1', 'eve', 'Rooms']) {
    await laptop.keyboard.press('ArrowDown');
    assert.equal((await laptop.locator(':focus').textContent())?.trim(), text);
  }
  await laptop.keyboard.press('Enter');
  await button(laptop, '#room-10').waitFor();
  for (const room of ['#room-12', '#room-38', '#room-39']) {
    await laptop.keyboard.press('Alt+Shift+ArrowDown');
    await laptop.getByPlaceholder(`Message ${room}`).waitFor();
  }
});

test('a hit in a room that one has not joined is shown among its neighbours, with a button to join', async (t) => {
  const fay = await createMember(t, 'fay', '#backend', '#hidden');
  await createMember(t, 'gus');
  await fay.ok('set|#hidden|access|closed');
  const hidden = await fay.send('#hidden', 'skip postgres in secret');
  const question = await fay.send('#backend', 'Why is the build slow?');
  await fay.send('#backend', 'Lunch is here');
  const answer = await fay.post(`reply|${question.id}|Try skipping the postgresql tests: https://wiki.example/tests`);

  const page = await enter('gus', PHONE);
  await page.locator('#open').fill('postgres skip has:link');
  await page.locator('#searchfor').tap();
  await page.getByText('1 result').waitFor();
  await page.locator('#hits button').tap();
  const shown = page.locator('#previewlog .text');
  await expectTexts(shown, 'Why is the build slow?', 'Try skipping the postgresql tests: https://wiki.example/tests', 'Lunch is here');
  assert.equal(await page.getByRole('textbox').count(), 0);
  await look(page, 'preview');
  await button(page, 'Back').tap();
  await page.getByText('1 result').waitFor();

  for (const address of [`hidden/${hidden.id}`, `nowhere/${hidden.id}`]) {
    await page.goto(`${url(1)}#/preview/${address}`);
    await page.getByText(new RegExp(`nothing that you can read in .#${address.split('/')[0]}`)).waitFor();
    assert.doesNotMatch(await page.content(), /in secret/);
  }

  await fay.send('gus', `see /#backend/${answer.id}`);
  await page.goto(`${url(1)}#@fay`);
  await page.locator('.linked-text').getByText('Try skipping').tap();
  await shown.first().waitFor();
  assert.deepEqual(await fay.ok('members|#backend'), ['#backend', '1', '1']);
  await button(page, 'Join room').tap();
  await page.locator('#thread-log').getByText('Try skipping').waitFor();
  await button(page, 'Close the thread').tap();
  await line(page, 'Lunch is here').waitFor();
});
