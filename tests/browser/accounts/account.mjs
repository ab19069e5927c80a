// @ts-check
// What the page shows and keeps of an account, in a real browser with several tabs and addresses (stage.mjs).
// tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PASSWORD, box, button, device, doors, fake, flush, line, open, say, sign, signOut, stop, until, visit } from '../support/stage.mjs';
import { readCopy } from '../support/stored-copy.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */
/** @typedef {Awaited<ReturnType<typeof all>>} All */
/** Where a test keeps the notifications of a page. @typedef {typeof window & { notes: { isClosed: boolean }[] }} Noted */

/** All that a page shows or could show, and all that the browser stores for it. @param {Page} page */
const all = (page) => page.evaluate(async () => ({
  html: document.documentElement.outerHTML,
  typed: [.../** @type {NodeListOf<HTMLInputElement>} */ (document.querySelectorAll('input, textarea'))].map((one) => one.value).join(''),
  address: location.href.replace(location.origin, ''),
  state: history.state,
  stored: { ...localStorage, ...sessionStorage },
  databases: await indexedDB.databases(),
  notes: (/** @type {Partial<Noted>} */ (window).notes ?? []).filter((note) => !note.isClosed).length,
}));

/** @param {Page} page @param {All} blank */
async function isBlank(page, blank) {
  try {
    assert.deepEqual(await all(page), blank);
    return true;
  } catch (error) {
    isBlank.why = /** @type {Error} */ (error).message;
    return false;
  }
}
isBlank.why = '';

/** @param {Page[]} pages @param {All} blank */
async function areBlank(pages, blank) {
  for (const [at, page] of pages.entries()) {
    await until(`page ${at} is as new`, () => isBlank(page, blank)).catch((error) => assert.fail(`${error.message}\n${isBlank.why}`));
  }
}

test('after signing out nothing is left of the account, in no tab and at no address of a replica', async () => {
  const blank = await all(await visit(await device()));
  const context = await device();
  await context.addInitScript(() => {
    /** @type {Noted['notes']} */
    const notes = [];
    const Notification = class {
      static permission = 'granted';
      isClosed = false;
      /** @param {string} _title @param {{ tag: string }} options */
      constructor(_title, { tag }) {
        this.tag = tag;
        notes.push(this);
      }
      close() {
        this.isClosed = true;
      }
    };
    Object.assign(window, { notes, Notification });
  });
  const first = await visit(context);
  // All rooms are closed: open ones are listed for everybody.
  fake.do_rooms = () => 'ok|rooms|0|0';
  await sign(first, 'Sign up', 'alice');
  assert.equal(await first.locator('#password').inputValue(), '', 'no password stays in a hidden field');
  await open(first, '#secret');
  await say(first, 'the code is 1234');
  const second = await context.newPage();
  // It begins at the list of chats, so that its history has an entry to go back to.
  await second.goto(`${doors[0]}/#`);
  await open(second, '#secret');
  await line(second, 'the code is 1234').waitFor();
  await box(second, 'Message').fill('a draft');
  await second.getByRole('main').getByRole('button', { name: '#secret' }).click();
  const other = await visit(context, doors[1]);
  await sign(other, 'Sign in', 'alice');
  await open(other, '#secret');
  await line(other, 'the code is 1234').waitFor();
  const bob = await visit(await device());
  await sign(bob, 'Sign up', 'bob');
  await open(bob, 'alice');
  await say(bob, 'hello alice');
  const count = (/** @type {Page} */ page) => page.evaluate(() => /** @type {Noted} */ (window).notes.length);
  const notes = async () => (await Promise.all([first, second].map(count))).join('');
  await until('one of the tabs tells it', async () => (await notes()).includes('1'));
  assert.equal(fake.accounts.get('alice')?.tickets.size, 2);

  await signOut(first, 'alice');
  await areBlank([first, second, other], blank);
  assert.equal(fake.accounts.get('alice')?.tickets.size, 0);

  // The next person finds nothing by going back, or in what the browser could undo.
  await first.goBack();
  await until('the address names no chat', async () => (await all(first)).address === '/');
  await sign(second, 'Sign up', 'carol');
  await open(second, '#carols');
  await box(second, 'Message').press('Control+z');
  assert.equal(await box(second, 'Message').inputValue(), '');
  await second.goBack();
  await second.goBack();
  // The list of people names every account. So does the dialog for a new room, which is removed only a frame after it has closed.
  await second.locator('dialog.question').waitFor({ state: 'detached' });
  const { html, ...rest } = await all(second);
  const kept = JSON.stringify([html.replace(/<ul id="everyone">.*?<\/ul>/s, ''), rest]);
  assert.deepEqual(kept.match(/.{0,80}(secret|alice|draft).{0,40}/g), null);
});

test('a login that no replica could end is stored as a hash, and ended at the next contact', async () => {
  const context = await device();
  const page = await visit(context);
  await sign(page, 'Sign up', 'alice');
  const { tickets } = fake.accounts.get('alice') ?? assert.fail('no account');
  await until('it has a ticket', () => tickets.size === 1);
  stop();
  await signOut(page, 'alice');
  await box(page, 'Name').waitFor();
  const { stored } = await all(page);
  assert.deepEqual(Object.keys(stored), ['plainsong.ending']);
  assert.match(stored['plainsong.ending'], /^\[\["alice","[\da-f]{64}"\]\]$/);
  await page.reload();
  assert.equal(tickets.size, 1);
  fake.isDown = false;
  await until('it is ended', () => tickets.size === 0);
  await until('nothing is stored', async () => Object.keys((await all(page)).stored).length === 0);
});

test('a page that was left shows nothing to the person who goes back after another tab has signed out', async () => {
  const context = await device();
  const page = await visit(context);
  await sign(page, 'Sign up', 'alice');
  await open(page, '#secret');
  await say(page, 'the code is 1234');
  await page.goto('about:blank');
  const other = await visit(context);
  await box(other, 'Open').waitFor();
  await signOut(other, 'alice');
  await box(other, 'Name').waitFor();
  await page.goBack();
  await box(page, 'Name').waitFor();
  assert.doesNotMatch(JSON.stringify(await all(page)), /secret|alice|1234/);
});

test('the stored chat is shown before a replica has answered, and no longer once it has refused the login', async () => {
  const context = await device();
  const page = await visit(context);
  await sign(page, 'Sign up', 'alice');
  await open(page, '#secret');
  await say(page, 'one');
  await box(page, 'Message').fill('a draft');
  await until('it is stored', async () => /"one"/.test(await readCopy(page)));
  stop();
  // The address names no chat.
  await page.goto(`${doors[0]}/`);
  await line(page, 'one').waitFor();
  assert.equal(await box(page, 'Message').inputValue(), 'a draft');
  fake.isDown = false;
  await until('it is logged in', () => [...fake.connections].some(({ me }) => me));
  // Its ticket has ended meanwhile.
  stop();
  fake.accounts.get('alice')?.tickets.clear();
  await page.reload();
  fake.isDown = false;
  await page.getByText('You were signed out').waitFor();
  assert.doesNotMatch(await page.evaluate(() => document.body.outerHTML), /secret|draft/);
  stop();
  await page.reload();
  await box(page, 'Name').waitFor();
  assert.doesNotMatch(await page.evaluate(() => document.body.outerHTML), /secret|draft/);
});

test('a new password leaves the tabs of this browser signed in, and signs out other devices', async () => {
  const context = await device();
  const page = await visit(context);
  await sign(page, 'Sign up', 'alice');
  await open(page, '#plans');
  await say(page, 'the first plan');
  const tab = await visit(context);
  await open(tab, '#plans');
  await box(tab, 'Message').fill('a draft');
  const phone = await visit(await device());
  await sign(phone, 'Sign in', 'alice');
  await open(phone, '#plans');
  await line(phone, 'the first plan').waitFor();
  await box(phone, 'Message').fill('not sent');

  await page.getByRole('button', { name: 'alice' }).last().click();
  await button(page, 'Change password').click();
  await box(page, 'Old password').fill(PASSWORD);
  await box(page, 'New password').fill('a new one');
  await button(page, 'Change').click();
  // The cluster in memory lists no phones, which adds the advice.
  await page.getByText('Other devices have to sign in again. If you have a phone').waitFor();
  await say(page, 'another plan');
  await line(tab, 'another plan').waitFor();
  assert.equal(await box(tab, 'Message').inputValue(), 'a draft');
  await Promise.all([page.reload(), tab.reload()]);
  await Promise.all([line(page, 'another plan').waitFor(), line(tab, 'another plan').waitFor()]);

  await phone.getByText('You were signed out: the account has a new password, or was deleted.').waitFor();
  assert.doesNotMatch(await phone.evaluate(() => document.documentElement.outerHTML), /plan|not sent/);
  await sign(phone, 'Sign in', 'alice', 'a new one');
  await line(phone, 'another plan').waitFor();
  assert.equal(await box(phone, 'Message').inputValue(), 'not sent');
});

test('a text that begins like a command with a password stays in the box, and is stored nowhere', async () => {
  const page = await visit(await device());
  await sign(page, 'Sign up', 'alice');
  await open(page, '#ops');
  await box(page, 'Message').pressSequentially('//login alice hunter2');
  await box(page, 'Message').press('Enter');
  await page.getByRole('dialog').getByText('This looks like a command with a password').waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
  assert.equal(await box(page, 'Message').inputValue(), '//login alice hunter2');
  assert.doesNotMatch(JSON.stringify((await all(page)).stored), /hunter2/);
  assert.deepEqual(fake.said, []);
  await page.reload();
  await box(page, 'Message').waitFor();
  assert.doesNotMatch(await box(page, 'Message').inputValue(), /hunter2/);
});

test('who has removed whom is seen also if a name is written from right to left', async () => {
  const page = await visit(await device());
  await sign(page, 'Sign up', 'alice');
  await open(page, '#ops');
  fake.push(['alice'], `event|#ops|${fake.time()}|removed|שרה|bob`);
  flush();
  const note = page.getByRole('log').getByText('removed');
  const places = await note.evaluate((it) => ['שרה', 'removed', 'bob'].map((word) => {
    const range = document.createRange();
    const text = /** @type {Node} */ (it.firstChild);
    const at = it.textContent.indexOf(word);
    range.setStart(text, at);
    range.setEnd(text, at + word.length);
    return range.getBoundingClientRect().left;
  }));
  assert.deepEqual(places, [...places].sort((a, b) => a - b));
  // An account can be named `you`: one's own lines have another name.
  await say(page, 'hello');
  await page.getByRole('log').getByText('alice', { exact: true }).waitFor();
});

test('a new account with an old name is seen before somebody writes to it', async () => {
  const page = await visit(await device());
  await sign(page, 'Sign up', 'alice');
  const fred = await visit(await device());
  await sign(fred, 'Sign up', 'fred');
  await open(fred, 'alice');
  await say(fred, 'hello');
  for (let at = 0; at < 30; at++) fake.said.push({ ...fake.said[0], id: (fake.id += 1), text: `old ${at}` });
  fake.accounts.delete('fred');
  const next = await visit(await device());
  await sign(next, 'Sign up', 'fred');
  await open(page, 'fred');
  const separator = page.getByRole('separator', { name: /fred.* is a new account/ });
  await separator.waitFor();
  assert.ok(await separator.evaluate((it) => {
    const log = /** @type {HTMLElement} */ (document.getElementById('log'));
    return it.getBoundingClientRect().bottom <= log.getBoundingClientRect().bottom;
  }));
  await page.getByText('new account, online', { exact: true }).waitFor();
  await say(page, 'who are you?');
  await page.getByText('online', { exact: true }).waitFor();
  const shown = (await page.getByRole('log').innerText()).split('\n').map((text) => text.trim());
  const at = shown.findIndex((text) => text.includes('is a new account'));
  assert.ok(shown.indexOf('old 29') < at && at < shown.indexOf('who are you?'), shown.join());
});

test('without a majority, the last lines can be read after a reload, until one signs out', async () => {
  const page = await visit(await device());
  await sign(page, 'Sign up', 'alice');
  await open(page, '#ops');
  await say(page, 'the disk is full');
  await until('it is stored', async () => /disk/.test(await readCopy(page)));
  fake.hasQuorum = false;
  await page.reload();
  await line(page, 'the disk is full').waitFor();
  await page.getByRole('status').getByText('Too many servers are down. You can read; what you write is sent when they are back.').waitFor();
  await say(page, 'I look at it');
  fake.hasQuorum = true;
  await until('it is sent', () => fake.said.length === 2);
  fake.hasQuorum = false;
  await signOut(page, 'alice');
  await box(page, 'Name').waitFor();
  assert.doesNotMatch(JSON.stringify((await all(page)).stored), /disk|look/);
  await until('the copy is deleted', async () => !(await readCopy(page)));
});
