// @ts-check
// What a browser's stores, tabs and addresses keep after it has lost access, on real replicas (real.mjs). access-table.mjs has all ways of
// losing it, and this file one for each answer that a browser can get. tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { PASSWORD, box, button, line, open, proxies, replicas, sign, startReplicas, until, url, visit } from '../support/real.mjs';
import { readCopy } from '../support/stored-copy.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** `own` is a connection of the account that has logged in with the password. @typedef {{ name: string, room: string, own: Client }} Person */

const cluster = await startReplicas();
/** @type {Client[]} */
const clients = [];
after(() => clients.forEach((client) => client.close()));

/** @param {string} name */
async function createAccount(name) {
  const client = await Client.connect(replicas[0].port);
  clients.push(client);
  await client.ok(`create|${name}|${PASSWORD}`);
  return client;
}
const admin = await createAccount('root');
await cluster.run('account', 'admin', 'root');

/** The texts that the admin has written. Each is kept in another place. */
const ROOM_TEXTS = ['room-message', 'room-pin', 'room-incident'];
const ALL_TEXTS = [...ROOM_TEXTS, 'direct-message'];

/** @param {Person} person */
async function removeDevices({ own }) {
  for (const device of await own.lines('device')) if (device.startsWith('device|')) await own.ok(`device|remove|${device.split('|')[1]}`);
}

/** `says` is what the tab says, and `keeps` what the tab and the offline copy still have. @type {Record<string, { lose(person: Person): Promise<unknown>, says: RegExp, keeps: string[] }>} */
const WAYS = {
  'a new password': { lose: ({ own }) => own.ok('passwd|another one'), says: /You were signed out/, keeps: [] },
  'a suspension': { lose: ({ name }) => admin.ok(`admin|suspend|${name}`), says: /This account is suspended/, keeps: [] },
  'closing the account': { lose: ({ name }) => cluster.run('account', 'close', name), says: /signed out|No account has/, keeps: [] },
  'the removal from a private room': {
    lose: ({ name, room }) => admin.ok(`leave|${room}|${name}`),
    says: /connected/i,
    keeps: ['direct-message'],
  },
};

/** Returns all that an address has stored, apart from the files of the page. @param {Page} page */
const readStored = (page) =>
  page.evaluate(async () => {
    const found = [JSON.stringify([{ ...localStorage }, { ...sessionStorage }])];
    for (const name of await caches.keys()) {
      if (name.startsWith('plainsong ')) continue;
      for (const response of await (await caches.open(name)).matchAll()) found.push(await response.text());
    }
    const notifications = (await (await navigator.serviceWorker.getRegistration())?.getNotifications()) ?? [];
    return [...found, ...notifications.map(({ body }) => body)].join();
  });

/** Lists the texts that a page has, stored or in its document. @param {Page} page */
async function listTexts(page) {
  const all = (await readStored(page)) + (await readCopy(page)) + (await page.content());
  return ALL_TEXTS.filter((text) => all.includes(text));
}

/** @param {Page} page @param {string[]} texts */
async function awaitTexts(page, texts) {
  await until(`${page.url()} has only ${texts}`, async () => `${await listTexts(page)}` === `${texts}`).catch(async (error) =>
    assert.fail(`${error.message}, but ${await listTexts(page)}: ${await readStored(page)}`),
  );
}

let people = 0;

/** Creates an account with a direct chat and a private room. @returns {Promise<Person>} */
async function createPerson() {
  const [name, room] = [`dan${++people}`, `#private${people}`];
  const own = await createAccount(name);
  for (const request of [`join|${room}`, `set|${room}|access|closed`, `join|${room}|${name}`]) await admin.ok(request);
  await admin.ok(`pin|${(await admin.send(room, 'room-pin')).id}`);
  await admin.ok(`trigger|${room}|root||room-incident`);
  await admin.send(room, 'room-message');
  await admin.send(name, 'direct-message');
  return { name, room, own };
}

/** Signs in, and reads both chats. @param {Page} page @param {Person} person */
async function readChats(page, { name, room }) {
  await sign(page, 'Sign in', name);
  for (const [chat, text] of [
    ['root', 'direct-message'],
    [room, 'room-message'],
  ]) {
    await open(page, chat);
    await until(`${text} is stored`, async () => (await readCopy(page)).includes(text));
  }
  await page.waitForFunction((room) => localStorage[`plainsong.pins ${room}`] && localStorage['plainsong.oncall'], room);
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
  return page;
}

/** @param {Page} page @param {number} id */
async function openTab(page, id) {
  const tab = await page.context().newPage();
  await tab.goto(url(id));
  return tab;
}

const goOffline = () => proxies.forEach((proxy) => proxy.cut());
const goOnline = () => proxies.forEach((proxy) => (proxy.isCut = false));

for (const way of ['a new password', 'the removal from a private room']) {
  test(`after ${way}, an open tab deletes messages, pins, incidents and notifications`, async () => {
    const person = await createPerson();
    const page = await readChats(await visit(1, { permissions: ['notifications'] }), person);
    await page.evaluate(async (tag) => {
      await (await navigator.serviceWorker.ready).showNotification('root', { tag, body: 'room-message' });
    }, person.room);
    await WAYS[way].lose(person);
    await awaitTexts(page, WAYS[way].keeps);
  });
}

for (const [way, { lose, says, keeps }] of Object.entries(WAYS)) {
  test(`${way} is found out at the next start`, async () => {
    const person = await createPerson();
    const page = await readChats(await visit(1), person);
    await page.goto('about:blank');
    await lose(person);
    await page.goto(url(1));
    await page.getByText(says).first().waitFor({ state: 'attached' });
    await awaitTexts(page, keeps);
  });
}

test('a lost connection deletes nothing, and unsent text comes back only with a sign-in', async () => {
  const person = await createPerson();
  const page = await readChats(await visit(1), person);
  goOffline();
  await page.reload();
  await line(page, 'room-message').waitFor();
  assert.deepEqual(await listTexts(page), ALL_TEXTS);
  await box(page, 'Message').fill('unsent-message');
  await box(page, 'Message').press('Enter');
  await box(page, 'Message').fill('unsent-draft');
  await removeDevices(person);
  goOnline();
  await page.getByText('You were signed out').waitFor();
  await page.reload();
  await page.getByText('You were signed out').waitFor();
  assert.doesNotMatch(await page.content(), /unsent-|#private/);
  assert.doesNotMatch(await readStored(page), /ticket-/);
  await sign(page, 'Sign in', person.name);
  await page.locator('.line:not(.sending)').getByText('unsent-message').waitFor();
  assert.equal(await box(page, 'Message').inputValue(), 'unsent-draft');
});

test('a tab without a connection and another address follow, and all come back when the account is resumed', async () => {
  const person = await createPerson();
  const page = await readChats(await visit(1), person);
  await (await readChats(await openTab(page, 2), person)).close();
  const cutOff = await page.context().newPage();
  await cutOff.routeWebSocket(/lines/, (socket) => socket.close());
  await cutOff.goto(url(1));
  await line(cutOff, 'room-message').waitFor();

  await admin.ok(`admin|suspend|${person.name}`);
  await cutOff.getByText('This account is suspended').waitFor();
  await awaitTexts(cutOff, []);
  await cutOff.close();
  // A file of that address, which runs no script.
  const other = await page.context().newPage();
  await other.goto(`${url(2)}emoji.txt`);
  await awaitTexts(other, []);
  const later = await openTab(page, 1);
  await later.getByText('This account is suspended').waitFor();
  await button(later, 'Sign out').waitFor();

  await admin.ok(`admin|resume|${person.name}`);
  await line(page, 'room-message').waitFor();
  await box(later, 'Open').waitFor();
});

test('the login at another address stays if it is still valid, and a mistyped password deletes nothing', async () => {
  const person = await createPerson();
  const page = await visit(1);
  const form = await openTab(page, 1);
  await readChats(page, person);
  await box(form, 'Name').fill(person.name);
  await box(form, 'Password').fill('a slip');
  await button(form, 'Sign in').click();
  await form
    .locator('#why')
    .getByText(/password/)
    .waitFor();
  await form.close();

  const other = await readChats(await openTab(page, 2), person);
  await other.locator('#me').click();
  await button(other, 'Change password').click();
  await box(other, 'Old password').fill(PASSWORD);
  await box(other, 'New password').fill('another one');
  const sameAddress = await openTab(page, 2);
  await line(sameAddress, 'room-message').waitFor();
  const checked = page.waitForEvent('framedetached', (frame) => frame.url().startsWith(url(2)));
  await button(other, 'Change').click();
  await checked;
  await awaitTexts(page, []);
  await other.reload();
  await line(other, 'room-message').waitFor();
  await line(sameAddress, 'room-message').waitFor();
  assert.deepEqual(await listTexts(other), ALL_TEXTS);
});
