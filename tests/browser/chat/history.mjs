// @ts-check
// Old messages and threads of an imported room, in a real browser against real replicas (real.mjs). tests/program/browser.rs runs it.
// With PLAINSONG_SHOTS=FOLDER, it also leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { KEPT } from '../../../crates/web/assets/store/log.js';
import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { findId, importHistory, tagOf, textOf } from '../support/long-history.mjs';
import { useAction } from '../support/menus.mjs';
import { PASSWORD, button, proxies, replicas, sign, startReplicas, until, url, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */
/** @typedef {import('../support/real.mjs').Locator} Locator */
/** @typedef {import('node:test').TestContext} Context */

const SIZE = 3000;
const ROWS_MAX = 300;
/** @type {import('../support/real.mjs').Options} */
const PHONE = { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true, colorScheme: 'dark' };

// The connections of these tests do not move to another replica when theirs is slow.
const cluster = await startReplicas({ election_timeout_min_ms: 1500, election_timeout_max_ms: 4000, request_timeout_ms: 10_000 });
// Message 100 has three replies that are far apart, and message 300 has 150.
/** @param {number} number */
function rootOf(number) {
  if ([101, 1501, 2901].includes(number)) return 100;
  return number >= 2000 && number < 2150 ? 300 : undefined;
}
await importHistory(cluster, 'archive', SIZE, rootOf);

/** Returns a connection of a new account that is in a room. @param {Context} context @param {string} name */
async function addMember(context, name, room = '#archive') {
  const client = await Client.connect(replicas[0].port);
  context.after(() => client.close());
  await client.ok(`create|${name}|${PASSWORD}`);
  await client.ok(`join|${room}`);
  return client;
}

/**
 * Signs in at an address. `fetched` collects the old messages that the page gets, but for the stored copy of `#archive`.
 * @param {string} name @param {string} address @param {import('../support/real.mjs').Options} [options]
 */
async function enter(name, address, options) {
  const page = await visit(1, options);
  const fetched = new Set();
  page.on('websocket', (socket) =>
    socket.on('framereceived', ({ payload }) => {
      for (const [line, id] of `${payload}`.matchAll(/^past\|(\d+).*/gm))
        if (!(Number(line.match(/ n(\d{7})/)?.[1]) >= SIZE - KEPT)) fetched.add(id);
    }),
  );
  await page.reload();
  await sign(page, 'Sign in', name);
  if (address) await page.goto(url(1) + address);
  return { page, fetched, log: page.locator('#log'), thread: page.locator('#thread-log') };
}

/** @param {Locator} list @param {string} text */
const row = (list, text) => list.locator('.line').filter({ has: list.page().locator('.text, .card-title', { hasText: text }) });

/** Waits until a message is in view. @param {Locator} list @param {string} text */
const see = (list, text) =>
  until(`${text} is in view`, () =>
    row(list, text).evaluateAll(([one]) => {
      const { left = 0, top = 0, height = 0 } = one?.getBoundingClientRect() ?? {};
      return one?.contains(document.elementFromPoint(left + 4, top + height / 2));
    }),
  );

/** @param {Locator} list @param {string} text */
const topOf = async (list, text) => Number((await row(list, text).boundingBox())?.y);

/** @param {Locator} list @param {string} text @param {number} top */
async function assertStays(list, text, top) {
  const now = await topOf(list, text);
  assert.ok(Math.abs(now - top) <= 3, `${text} has moved from ${top} to ${now}`);
}

/** The numbers of the imported messages in a list. @param {Locator} list */
const numbers = async (list) =>
  (await list.locator('.text').allTextContents()).flatMap((text) => text.match(/(?<= n)\d{7}/g) ?? []).map(Number);

/** Scrolls to the first or last row until a message is there. No row may jump or be missing. @param {Locator} list @param {0 | -1} edge @param {number} goal */
async function scrollTo(list, edge, goal) {
  for (let step = 0; !(await numbers(list)).includes(goal); step++) {
    assert.ok(step < 100, `message ${goal} is not reached`);
    const { text, top } = await list.evaluate((box, edge) => {
      box.scrollTop = edge ? box.scrollHeight : 0;
      const outermost = [...box.querySelectorAll('.line:not(.note)')].at(edge);
      return { text: `${outermost?.querySelector('.text')?.textContent}`, top: Number(outermost?.getBoundingClientRect().top) };
    }, edge);
    await until('more rows are there', async () => textOf(Number((await numbers(list)).at(edge))) !== text);
    await assertStays(list, text, top);
    const shown = await numbers(list);
    assert.ok(shown.length <= ROWS_MAX, `${shown.length} rows`);
    // The first one may be the root of a thread.
    const range = Array.from({ length: Number(shown.at(-1)) - shown[1] + 1 }, (_, at) => shown[1] + at);
    assert.deepEqual(
      shown.slice(1),
      range.filter((number) => rootOf(number) === rootOf(shown[1])),
    );
  }
}

/** @param {Locator} field @param {string} text */
async function write(field, text) {
  await field.fill(text);
  await field.press('Control+Enter');
}

/** @param {Locator} list @param {string} text @param {string} action */
async function use(list, text, action) {
  await row(list, text)
    .and(list.locator(':not(.sending)'))
    .hover({ position: { x: 5, y: 15 } });
  await useAction(list.page(), action);
}

/** @param {Client} member */
const countUnread = async (member, room = '#archive') =>
  Number((await member.lines('chats')).find((line) => line.startsWith(`chat|${room}|`))?.split('|')[5]);

/** Does something while the pages have no network. @param {() => Promise<unknown>} act */
async function whileCut(act) {
  for (const proxy of proxies) proxy.cut();
  await act();
  for (const proxy of proxies) proxy.isCut = false;
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/thread-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

test('a search result, a pinned reply and a link each fetch only the messages around their goal', async (context) => {
  const ann = await addMember(context, 'ann');
  await ann.ok(`pin|${await findId(ann, '#archive', 1501)}`);
  const { id } = await ann.send('#archive', 'soon gone');
  await ann.ok(`erase|${id}`);
  const { page, log, thread, fetched } = await enter('ann', '');
  /** @param {number} number */
  async function expectJump(number) {
    await see(log, tagOf(number));
    assert.ok(fetched.size > 0 && fetched.size < 300, `${fetched.size} messages were fetched for ${number}`);
    fetched.clear();
  }
  await page.locator('#query').fill(tagOf(700));
  await page.keyboard.press('Enter');
  await page.locator('#hits button', { hasText: tagOf(700) }).click();
  await expectJump(700);
  await page.locator('#pins').click();
  await page.locator('.pins .buttons button').first().click();
  await see(thread, tagOf(1501));
  await expectJump(100);
  await page.reload();
  await expectJump(100);
  await page.goto(`${url(1)}#archive/${id}`);
  await page.getByText('This message does not exist any more.').waitFor();
  await see(log, tagOf(SIZE - 1));
});

test('scrolling loads both directions without a jump, and finds the live end again', async (context) => {
  const bea = await addMember(context, 'bea');
  const { log } = await enter('bea', '#archive');
  await see(log, tagOf(SIZE - 1));
  // This is more than a log holds.
  await scrollTo(log, 0, SIZE - 1350);
  await bea.send('#archive', 'said meanwhile');
  await scrollTo(log, -1, SIZE - 1);
  await bea.send('#archive', 'said afterwards');
  await until('the end is reached', async () => {
    await log.evaluate((box) => box.scrollTo(0, box.scrollHeight));
    return row(log, 'said afterwards').count();
  });
  await see(log, 'said meanwhile');
});

test('a message that is drawn between a scroll and its event leaves the reader where they are', async (context) => {
  const eli = await addMember(context, 'eli');
  const { page, log } = await enter('eli', '#archive');
  await eli.send('#archive', 'the last one');
  await see(log, 'the last one');
  await page.evaluate(() => addEventListener('scroll', (event) => event.stopPropagation(), { capture: true }));
  await log.evaluate((box) => box.scrollBy(0, -200));
  await eli.send('#archive', 'one more');
  await row(log, 'one more').waitFor();
  assert.ok((await log.evaluate((box) => box.scrollHeight - box.scrollTop - box.clientHeight)) > 200);
});

test('far back, changes arrive, new messages stay unread, and a lost connection moves nothing', async (context) => {
  const [cyd, dan] = [await addMember(context, 'cyd', '#busy'), await addMember(context, 'dan', '#busy')];
  // A request that has to be repeated loses its place, so the order of these messages is not known.
  const flood = (/** @type {string} */ word, /** @type {number} */ count) =>
    Promise.all(Array.from({ length: count }, (_, at) => dan.send('#busy', `${word} ${at}.`)));
  await dan.send('#busy', 'line 0.');
  await flood('earlier', 146);
  /** @type {Record<number, { id: number }>} */
  const sent = {};
  for (const number of [147, 148, 149, 150]) sent[number] = await dan.send('#busy', `line ${number}.`);
  await flood('later', 249);
  const { page, log, fetched } = await enter('cyd', `#busy/${sent[150].id}`);
  await see(log, 'line 150.');
  const top = await topOf(log, 'line 150.');
  await dan.ok(`edit|${sent[149].id}|corrected\u2028in two lines`);
  await dan.ok(`react|${sent[148].id}|👀`);
  const reply = await dan.post(`reply|${sent[147].id}|a late answer`);
  await button(log, '1 reply').waitFor();
  const nested = await dan.post(`reply|${reply.id}|and another`);
  await button(log, '2 replies').waitFor();
  await button(log, '👀 1 reaction: dan').waitFor();
  await see(log, 'corrected');
  assert.equal(await row(log, 'a late answer').count(), 0);
  assert.match(await page.title(), /^•/);
  assert.equal(await countUnread(cyd, '#busy'), 402);

  fetched.clear();
  await whileCut(async () => {
    await dan.ok(`erase|${sent[148].id},${nested.id}`);
    await flood('missed', 2000);
    await dan.send('#busy', 'missed last');
  });
  await row(log, 'line 148.').waitFor({ state: 'detached' });
  await button(log, '1 reply').waitFor();
  await assertStays(log, 'line 150.', top);
  await button(page, '↑ First unread').click();
  await see(log, 'line 0.');
  assert.equal(await log.locator('.new + .line .text').innerText(), 'line 0.');

  await write(page.locator('#message'), 'back again');
  await see(log, 'back again');
  await see(log, 'missed last');
  await until('the room is read', async () => (await countUnread(cyd, '#busy')) === 0);
  assert.ok(fetched.size < 1600, `${fetched.size} messages were fetched`);
});

test('an imported thread has whole messages, their actions, files and a field of its own', async (context) => {
  const [, fay] = [await addMember(context, 'eve'), await addMember(context, 'fay')];
  const root = await findId(fay, '#archive', 100);
  const { page, log, thread } = await enter('eve', `#archive/${root}`);
  const field = page.getByRole('textbox', { name: 'Reply in thread' });
  await page.locator('#message').fill('for the room');
  await button(log, '3 replies').waitFor();
  const top = await topOf(log, tagOf(100));
  await button(log, '3 replies').click();
  await see(thread, tagOf(100));
  assert.deepEqual(await numbers(thread), [100, 101, 1501, 2901]);

  await fay.send('#archive', 'not in the thread');
  await fay.post(`reply|${await findId(fay, '#archive', 1501)}|${'So it goes on. '.repeat(20)}*The end*`);
  await thread.locator('strong', { hasText: 'The end' }).waitFor();
  assert.equal(await row(thread, 'not in the thread').count(), 0);
  await write(field, 'my anser');
  await use(thread, 'my anser', 'Edit');
  await write(field, 'my answer');
  await use(thread, 'my answer', '✅');
  await button(thread, '✅ 1 reaction: eve').waitFor();
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), button(page.locator('#thread'), 'Attach').click()]);
  await chooser.setFiles(fileURLToPath(new URL('../support/wide-photo.jpg', import.meta.url)));
  await page.locator('#thread-files li').waitFor();
  await field.press('Enter');
  await thread.locator('img[src^=blob]').waitFor();
  await button(log, '6 replies').waitFor();
  await assertStays(log, tagOf(100), top);
  assert.ok(
    (await fay.lines('history|#archive')).some((line) => /^past\|.*\|my answer$/.test(line)),
    'a reply is a message of the room',
  );

  await whileCut(async () => {
    await write(field, 'written offline');
    await thread.locator('.sending').waitFor();
    await fay.post(`reply|${root}|missed reply`);
  });
  await button(log, '8 replies').waitFor();
  await see(thread, 'missed reply');
  assert.equal(await row(thread, 'written offline').count(), 1);
  await look(page, 'imported');
  await field.fill('a draft');
  await page.reload();
  await see(thread, tagOf(100));
  assert.deepEqual([await field.inputValue(), await page.locator('#message').inputValue()], ['a draft', 'for the room']);
  await field.press('Escape');
  await thread.waitFor({ state: 'hidden' });
  await see(log, tagOf(100));
});

test('a long thread is paged, and opens at any of its replies', async (context) => {
  const gus = await addMember(context, 'gus');
  const { page, log, thread } = await enter('gus', `#archive/${await findId(gus, '#archive', 300)}`);
  await button(log, '150 replies').click();
  await see(thread, tagOf(300));
  await until('the first page is shown', async () => (await numbers(thread)).length > 1);
  assert.equal((await numbers(thread)).length, 61);
  await scrollTo(thread, -1, 2100);
  await write(page.locator('#thread-message'), 'the last word');
  await see(thread, 'the last word');
  await see(thread, tagOf(2149));
  await page.goto(`${url(1)}#archive/${await findId(gus, '#archive', 2080)}`);
  await see(thread, tagOf(2080));
  await scrollTo(thread, 0, 300);
});

test('a direct thread goes on after its first message is deleted, and leaves with the login', async (context) => {
  const [, ida] = [await addMember(context, 'hal'), await addMember(context, 'ida')];
  const { id } = await ida.send('hal', 'a question');
  await ida.post(`reply|${id}|a secret detail`);
  const { page, log, thread } = await enter('hal', '#@ida');
  await button(log, '1 reply').click();
  await see(thread, 'a secret detail');
  await ida.ok(`unsend|${id}`);
  await page.getByText('The first message of this thread was deleted.').waitFor();
  await write(page.locator('#thread-message'), 'still here');
  await until('it is in the thread', async () => (await ida.lines(`threads|${id}`)).includes(`thread|${id}|2`));
  await page.locator('#me').click();
  await page.locator('#out').click();
  await page.locator('#password').waitFor();
  assert.doesNotMatch(await page.content(), /a secret detail/);
});

test('a file replies only to a message of its own chat', async (context) => {
  const jon = await addMember(context, 'jon');
  const { id } = await jon.send('jon', 'a note');
  for (const [reply, code] of [
    [id, 'NO_SUCH_ROOM'],
    [id + 1000, 'NO_SUCH_MESSAGE'],
    ['x', 'BAD_REQUEST'],
  ]) {
    const headers = { authorization: `Basic ${btoa(`jon:${PASSWORD}`)}` };
    const answer = await fetch(`${url(1)}rooms/archive?file=a.txt&reply=${reply}`, { method: 'POST', headers, body: 'a' });
    assert.equal((await answer.text()).split('|')[1], code);
  }
});

for (const [device, options] of Object.entries({ desk: {}, phone: PHONE })) {
  test(`${device}: an incident is discussed in its thread, and a covered room stays unread`, async (context) => {
    const room = `#${device}`;
    const [kim, lee] = [await addMember(context, `kim-${device}`, room), await addMember(context, `lee-${device}`, room)];
    await kim.ok(`set|${room}|rotation|lee-${device}`);
    const [id] = await lee.ok(`trigger|${room}|||db3: /var is full`);
    await lee.ok(`acknowledge|${id}`);
    const { page, log, thread } = await enter(`kim-${device}`, room, options);
    await button(log.locator('.replies'), 'Reply in thread').waitFor();
    await until('the room is read', async () => (await countUnread(kim, room)) === 0);
    await button(log.locator('.replies'), 'Reply in thread').click();
    await page
      .locator('#thread')
      .getByRole('heading', { name: `Incident ${id}` })
      .waitFor();
    await thread.locator('.incident-state[data-state=acknowledged]').waitFor();
    await lee.send(room, 'something else');
    await lee.post(`reply|${id}|It is the *debug* log:\u2028- turn it off\u2028- run \`logrotate\``);
    await see(thread, 'logrotate');
    await write(page.locator('#thread-message'), 'Thank you');
    await thread.locator('.mine:not(.sending)').click();
    await look(page, device);
    if (options === PHONE) {
      assert.equal((await thread.boundingBox())?.width, PHONE.viewport?.width);
      assert.match(await page.title(), /^•/);
    }
    await page.goBack();
    await thread.waitFor({ state: 'hidden' });
    await button(log, '2 replies').waitFor();
    await until('the room is read again', async () => (await countUnread(kim, room)) === 0);
    await log.getByText('something else').click();
    await look(page, `${device}-closed`);
    await write(page.locator('#message'), '/incidents');
    await page.getByRole('button', { name: 'db3: /var is full', expanded: false }).click();
    await button(page, 'Reply in thread').click();
    await see(thread, 'db3: /var is full');
  });
}
