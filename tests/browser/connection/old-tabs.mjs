// @ts-check
// What tabs of the previous release have stored, and what they do beside a new tab. The real programs of that release serve them.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RELEASED } from '../../push/released.mjs';
import { box, button, line, say, startReplicas, status, until, url } from '../support/real.mjs';
import { readCopy } from '../support/stored-copy.mjs';
import { DAY, MINUTE, beginEdit, changeRoom, connectPages, cutPages, elsewhere, held } from '../support/waiting.mjs';
import { openTab, prepare, readMessages, readTexts, skip } from '../support/waiting.mjs';

const cluster = await startReplicas({}, {}, RELEASED);
/** The first replica serves the pages. The others keep the cluster at the previous release's format. */
const [first] = cluster.replicas;

const LONG = `A tpyo. ${'Then many more words. '.repeat(80)}The end.`;

/** @param {string | undefined} program */
async function serveWith(program) {
  if (first.program === program) return;
  await cluster.kill(first, 'SIGTERM');
  first.program = program;
  await cluster.start(first);
}

/** Returns a tab of the previous release. Those that are opened later are of this one. @param {string} name @param {string[]} [texts] */
async function prepareOld(name, texts) {
  await serveWith(RELEASED);
  const page = await prepare(name, texts, { serviceWorkers: 'block' });
  await serveWith(undefined);
  await status(page, 'connected').waitFor();
  return page;
}

/** Opens a tab that gets its files, but no connection until the result's `connect` is called. @param {import('playwright-core').Page} old @param {string} name */
async function openOffline(old, name) {
  const page = await old.context().newPage();
  let isCut = true;
  await page.routeWebSocket(/lines$/, (socket) => (isCut ? socket.close() : socket.connectToServer()));
  connectPages();
  await page.goto(`${url(1)}#${name}`);
  return { page, connect: () => (isCut = false) };
}

test('a message that the previous release has cut is marked, and is edited only when it is whole', async () => {
  const old = await prepareOld('ann', ['short', LONG]);
  await old.close();
  const { page, connect } = await openOffline(old, 'ann');
  const mark = page.getByRole('log').getByText('The rest of this message is not stored');
  await mark.waitFor();
  await beginEdit(page, 'A tpyo');
  await page.locator('#problem').getByText('Only the beginning').waitFor();
  await box(page, 'Message').press('ArrowUp');
  assert.equal(await box(page, 'Message').inputValue(), '');
  connect();
  await mark.waitFor({ state: 'detached' });
  await beginEdit(page, 'A tpyo');
  assert.equal(await box(page, 'Message').inputValue(), LONG);
});

test('of what the previous release has left waiting, only recent messages are sent without a question', async () => {
  const old = await prepareOld('bob', ['untouched', 'changed', LONG]);
  const [, changed] = await readMessages('bob');
  cutPages();
  await say(old, 'an old message');
  await skip(old, 2 * DAY);
  for (const [text, edited] of [
    ['untouched', 'a good edit'],
    ['changed', 'a late edit'],
    ['A tpyo', LONG.slice(0, 1000)],
  ]) {
    await beginEdit(old, text);
    await say(old, edited);
  }
  await say(old, '/page @bob a page');
  await say(old, 'a recent message');
  await changeRoom(old, 'Delete room');
  await old.close();
  await elsewhere('bob', `edit|${changed.id}|from the phone`);
  connectPages();
  const page = await openTab(old, 'bob');
  await until('the recent message has arrived', async () => (await readTexts('bob')).includes('a recent message'));
  await until('the others are held', async () => (await held(page, 'may have waited for a long time').count()) === 5);
  assert.match(await held(page, '').first().innerText(), /a page/);
  await page.getByRole('log').getByText('more than a day').waitFor();
  for (const text of ['a good edit', 'a late edit', 'A tpyo']) await button(held(page, text), 'Confirm').click();
  for (const text of ['a late edit', 'A tpyo']) await held(page, new RegExp(`Edit the message again.*${text}`)).waitFor();
  assert.deepEqual(await readTexts('bob'), ['a good edit', 'from the phone', LONG, 'a recent message']);
});

test('an old tab sends the messages of a closed new one, but not what needs a check', async () => {
  const old = await prepareOld('cyd', ['first']);
  const page = await openTab(old, 'cyd');
  await line(page, 'first').waitFor();
  cutPages();
  await changeRoom(page, 'Delete room');
  await page.keyboard.press('Escape');
  await say(page, '/page @cyd a page');
  await beginEdit(page, 'first');
  await say(page, 'an edit');
  await say(page, 'a message');
  await page.close();
  connectPages();
  await until('the message has arrived', async () => (await readTexts('cyd')).includes('a message'));
  assert.deepEqual(await readTexts('cyd'), ['first', 'a message']);
  const next = await openTab(old, 'cyd');
  await held(next, 'Delete the room').waitFor();
  await until('the rest has arrived', async () => `${await readTexts('cyd')}` === 'an edit,a message,a page');
});

test('a new tab lets the fresh page of an old one through, and stops a late one', async () => {
  const old = await prepareOld('dee');
  const page = await openTab(old, 'dee');
  await status(page, 'connected').waitFor();
  cutPages();
  await say(old, '/page @dee too late');
  await page.getByText('1 action is waiting').waitFor();
  await skip(page, 16 * MINUTE);
  await held(old, /more than 15 minutes.*too late/).waitFor();
  await say(old, '/page @dee in time');
  await page.getByText('1 action is waiting').waitFor();
  await old.close();
  connectPages();
  await until('the page has arrived', async () => (await readTexts('dee')).includes('in time'));
  assert.deepEqual(await readTexts('dee'), ['hello', 'in time']);
});

test('a draft, a waiting message and a waiting file survive the upgrade, and signing out in an old tab ends the stored copy', async () => {
  await serveWith(RELEASED);
  const page = await prepare('eve', ['hello'], { serviceWorkers: 'block' });
  const old = await openTab(page, 'eve');
  await status(old, 'connected').waitFor();
  cutPages();
  await say(page, 'a waiting message');
  await page.locator('#file').setInputFiles({ name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('notes') });
  await say(page, 'a waiting file');
  await until('the file is stored', () => page.evaluate(() => !window.onbeforeunload));
  await box(page, 'Message').fill('a draft');
  const address = page.url();
  await page.goto('about:blank');
  await serveWith(undefined);
  connectPages();
  await page.goto(address);
  await until('both have arrived', async () => (await readTexts('eve')).length >= 3);
  assert.equal(await box(page, 'Message').inputValue(), 'a draft');
  await say(old, 'from the old tab');
  await until('it is stored', async () => (await readCopy(page)).includes('from the old tab'));
  assert.deepEqual(await readTexts('eve'), ['hello', 'a waiting message', 'a waiting file', 'from the old tab']);

  await page.close();
  await old.locator('#me').click();
  await button(old, 'Sign out').click();
  await button(old, 'Sign in').waitFor();
  await old.reload();
  await until('the copy is deleted', async () => !(await readCopy(old)));
});
