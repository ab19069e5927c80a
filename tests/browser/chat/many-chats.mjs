// @ts-check
// Hundreds of chats, thousands of lines, and what must outlast a reload, by keys and by touch (hands.mjs).
// tests/program/browser.rs runs it.

import assert from 'node:assert/strict';

import { seen, testBoth } from '../support/hands.mjs';
import { box, button, fake, line, replaceTab, script, search, until } from '../support/stage.mjs';
import { readCopy } from '../support/stored-copy.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

/** @param {number} count @param {(at: number) => string} make */
const many = (count, make) => Array.from({ length: count }, (_, at) => make(at));
const stored = async (/** @type {Page} */ page) =>
  (await page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }]))) + (await readCopy(page));

testBoth('an erased password came back without a majority, and stayed', async (hand) => {
  const bob = script('bob');
  const page = await hand.guest('ann', ['#ops', '#other']);
  bob('join|#ops', 'send|#ops|hello', 'send|#ops|hunter2');
  await line(page, 'hunter2').waitFor();
  await until('it is stored', async () => (await stored(page)).includes('hunter2'));
  await hand.open(page, '#other');
  await page.reload();
  await page
    .getByRole('log')
    .getByText(/^This is the beginning of .#other/)
    .waitFor();
  bob(`erase|${fake.said[1].id}`);
  await until('it is stored no more', async () => !(await stored(page)).includes('hunter2'));
  fake.hasQuorum = false;
  await page.reload();
  await box(page, 'Message').waitFor();
  await hand.open(page, '#ops');
  await line(page, 'hello').waitFor();
  assert.doesNotMatch(await page.content(), /hunter2/);
  // No event can tell this page of the next one. It goes when the majority is back.
  fake.said.length = 0;
  fake.hasQuorum = true;
  await line(page, 'hello').waitFor({ state: 'detached' });
  await until('it is stored no more', async () => !(await stored(page)).includes('hello'));
});

testBoth('with 210 unread chats, nobody saw what a search had found, nor people', async (hand) => {
  const rooms = many(210, (at) => `#team-${at}`);
  script('teresa');
  const bob = script('bob');
  bob(...many(40, (at) => `join|#tea-${at}`));
  script('ann')(...rooms.map((room) => `join|${room}`));
  bob(...rooms.flatMap((room) => [`join|${room}`, `send|${room}|news`]), 'send|#team-7|the team has a disk');
  const page = await hand.guest('ann', []);
  await button(page, '#team-0 •').scrollIntoViewIfNeeded();
  // No chat matches, or all do.
  for (const typed of ['teres', 'te']) {
    await box(page, 'Open').fill(typed);
    await seen(button(page, 'teresa'));
  }
  await box(page, 'Open').fill('team-20');
  await seen(button(page, '#team-20 •'));
  const hit = page.getByRole('button', { name: 'the team has a disk' });
  for (const typed of ['disk', 'team']) {
    await search(page, typed);
    await seen(hit);
  }
  assert.equal(await page.locator('nav li').count(), 210, 'all unread chats are still there');
  await hand.press(hit);
  await seen(line(page, 'the team has a disk'));
  bob(`erase|${fake.said.at(-1)?.id}`);
  await until('an erased line is no hit', async () => !(await page.locator('#hits li').count()));
});

testBoth('First unread put 6,000 lines into the page', async (hand) => {
  const bob = script('bob');
  script('ann')('join|#ops');
  bob('join|#ops', ...many(6000, (at) => `send|#ops|line ${at}`));
  const page = await hand.guest('ann', ['#ops']);
  const log = page.getByRole('log');
  await seen(line(page, 'line 0'));
  /** The number of the first line in view. No line in the page is missing. */
  const place = async () => {
    const rows = await log.evaluate((it) =>
      [...it.querySelectorAll('.text')].map((text) => [
        Number.parseInt(text.textContent.slice(5), 10),
        text.getBoundingClientRect().bottom - it.getBoundingClientRect().top,
      ]),
    );
    assert.ok(rows.length <= 300, `${rows.length} rows`);
    assert.ok(rows.every(([number], at) => number === rows[0][0] + at));
    return rows.find(([, bottom]) => bottom > 0)?.[0] ?? NaN;
  };
  /** Goes on by a screen at a time, without a jump. @param {1 | -1} way @param {number} goal */
  const scroll = (way, goal) =>
    until(`line ${goal} is passed`, async () => {
      const before = await place();
      await hand.scroll(page, way);
      const after = await place();
      assert.ok((after - before) * way >= 0 && (after - before) * way < 60, `from ${before} to ${after}`);
      return (after - goal) * way > 0;
    });
  await scroll(1, 330);
  const before = await place();
  const title = await page.title();
  bob('send|#ops|line 6000, @ann');
  await until('it is counted', async () => (await page.title()) !== title);
  assert.equal(await place(), before);
  await scroll(-1, 60);
  await hand.press(button(page, '↓ Newest'));
  await seen(line(page, 'line 6000, @ann'));
  await place();
});

testBoth('a half-written correction was lost in another room, by a reload, and with its tab', async (hand) => {
  const page = await hand.guest('ann', ['#ops', '#other']);
  script('ann')('send|#ops|the firts');
  await box(page, 'Message').fill('a draft');
  await hand.use(page, 'the firts', 'Edit');
  await box(page, 'Message').fill('the fir');
  const isThere = async (one = page) => {
    await one.getByText('Editing: the firts').waitFor();
    assert.equal(await box(one, 'Message').inputValue(), 'the fir');
  };
  await hand.open(page, '#other');
  assert.deepEqual([await box(page, 'Message').inputValue(), await page.locator('#task').isVisible()], ['', false]);
  await hand.open(page, '#ops');
  await isThere();
  await page.reload();
  await isThere();
  const next = await replaceTab(page);
  await next.goto(`${fake.doors[0]}/#ops`);
  await isThere(next);
  await box(next, 'Message').fill('the first');
  await hand.send(next);
  await until('it is corrected', () => fake.said.map(({ text }) => text).join() === 'the first');
  assert.equal(await box(next, 'Message').inputValue(), 'a draft');
  assert.doesNotMatch(await stored(next), /plainsong\.edit/);
});

testBoth('a thumb with and without U+FE0F were two reactions', async (hand) => {
  const [bob, cyd] = [script('bob'), script('cyd')];
  const page = await hand.guest('ann', ['#ops']);
  bob('join|#ops', 'send|#ops|lunch?');
  const { id } = fake.said[0];
  const counts = (/** @type {string} */ wanted) =>
    until(wanted, async () => (await page.locator('.kinds button').allInnerTexts()).join() === wanted);
  bob(`react|${id}|👍\ufe0f`);
  await counts('👍\ufe0f 1');
  await hand.use(page, 'lunch?', '👍');
  await until('other clients see one, too', () => fake.said[0].reactions?.get('👍\ufe0f')?.length === 2);
  cyd('join|#ops', `react|${id}|👍`);
  script('ann')(`react|${id}|👍`);
  await counts('👍\ufe0f 3');
  await hand.press(page.locator('.kinds button'));
  await counts('👍\ufe0f 2');
  await until('both are taken back', () => [...(fake.said[0].reactions?.values() ?? [])].join() === 'bob,cyd');
});

testBoth('cells from Excel did not line up', async (hand) => {
  const page = await hand.guest('ann', ['#ops']);
  const table =
    'Server\tState\tSince\nweb-frontend-production-01\tok\tMonday\ndb1\tfailed\tTuesday\nthe old mail server of Tokyo 東京\t\tFriday';
  await box(page, 'Message').fill(`${table}\n`);
  await hand.send(page);
  const code = page.locator('code.block');
  const lefts = await code.evaluate((it) => {
    const texts = document.createTreeWalker(it, NodeFilter.SHOW_TEXT);
    /** @type {Record<string, number>} */
    const found = {};
    while (texts.nextNode()) {
      for (const { 0: word, index } of `${texts.currentNode.textContent}`.matchAll(/\S+/g)) {
        const range = document.createRange();
        range.setStart(texts.currentNode, index);
        range.setEnd(texts.currentNode, index + 1);
        found[word] = Math.round(range.getBoundingClientRect().left);
      }
    }
    return found;
  });
  assert.deepEqual(
    [lefts.ok, lefts.failed, lefts.Monday, lefts.Tuesday, lefts.Friday],
    [lefts.State, lefts.State, lefts.Since, lefts.Since, lefts.Since],
  );
  assert.ok(lefts['東京'] < lefts.State && lefts.State < lefts.Since);
  assert.equal(await code.evaluate((it) => (getSelection()?.selectAllChildren(it), `${getSelection()}`)), table);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
});

testBoth('a new room appeared only after a reload, and a closed one was offered', async (hand) => {
  const bob = script('bob');
  const page = await hand.guest('ann', ['#ops']);
  await page.clock.install();
  bob('join|#ops', 'join|#release', 'send|#ops|see #release and #nowhere');
  Object.assign(fake.rooms.get('#release') ?? {}, { isClosed: true });
  for (const [room, sentence] of [
    ['#release', 'This room is private'],
    ['#nowhere', 'There is no'],
  ]) {
    await hand.press(page.getByRole('link', { name: room }));
    await page.getByRole('alert').getByText(sentence).waitFor();
  }
  await page.goto(`${fake.doors[0]}/#release`);
  await page.getByRole('alert').getByText('This room is private').waitFor();
  assert.equal(await page.getByRole('dialog').count(), 0);
  bob('join|#lunch');
  await until('the room is listed', async () => (await page.clock.runFor(900), button(page, '#lunch').isVisible()));
  await hand.press(button(page, '#lunch'));
  await page.getByPlaceholder('Message #lunch').waitFor();
});

testBoth('a reload forgot a click on a link to a message', async (hand) => {
  const bob = script('bob');
  const page = await hand.guest('ann', ['#ops']);
  bob('send|ann|look at this');
  await hand.open(page, 'bob');
  // A chat that is still opening would stay at its first unread message, and not follow the new ones.
  await page.locator('#log[aria-busy=false]').waitFor();
  bob(...many(100, (at) => `send|ann|line ${at}`));
  const { id } = fake.said[0];
  const address = `${fake.doors[0]}/#@bob/${id}`;
  bob(`reply|${id}|see ${address}`);
  const original = line(page, 'look at this').and(page.locator('.text'));
  const press = async (/** @type {import('playwright-core').Locator} */ target) => {
    // The link's quote moves what is above it when its text arrives.
    await page.locator('.linked-text').waitFor();
    await hand.press(target);
  };
  const isKept = async () => {
    await seen(original);
    await page.reload();
    await seen(original);
    assert.equal(page.url(), address);
    await hand.press(button(page, '↓ Newest'));
  };
  await press(page.getByRole('link', { name: address }));
  await isKept();
  await press(page.getByRole('button', { name: 'look at this' }));
  await isKept();
  // From a mail.
  await page.goto('about:blank');
  await page.goto(address);
  await isKept();
  await page.reload();
  await seen(line(page, 'line 99'));
});
