// @ts-check
// Checks each cell of the table "Losing access" in docs/reference/security.md, with real replicas, a browser, ntfy and a push service.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { authority } from '../../push/certificates.mjs';
import { Client } from '../../push/client.mjs';
import { NtfyPhone, startNtfy } from '../../push/ntfy.mjs';
import { Service } from '../../push/service.mjs';
import { until } from '../../push/wait.mjs';
import { PASSWORD, box, button, line, open, proxies, replicas, sign, startReplicas, visit } from '../support/real.mjs';
import { readCopy } from '../support/stored-copy.mjs';

const manual = readFileSync(new URL('../../../docs/reference/security.md', import.meta.url), 'utf8');
const [[, ...ways], , ...rows] = /** @type {RegExpMatchArray} */ (manual.match(/### Losing access\n[^|]*((?:\|.*\n)+)/))[1]
  .trim()
  .split('\n')
  .map((row) => row.split(/ *\| */).slice(1, -1));

const folder = mkdtempSync(join(tmpdir(), 'plainsong-access-'));
const [ntfy, trusted] = await Promise.all([startNtfy(), authority(folder, 'trusted')]);
const service = new Service(await trusted.issue('IP:127.0.0.1'), '127.0.0.1');
await service.listen();
const oncall = { rooms: ways.map((_, index) => `#private${index}`), min_seconds: 1, ntfy: { url: ntfy.url } };
const cluster = await startReplicas({ oncall }, { hosts: [service.host] });
cluster.env = { SSL_CERT_FILE: trusted.file };
await cluster.restart();

/** @type {Client[]} */
const clients = [];
after(async () => {
  for (const one of [...clients, service]) one.close();
  await ntfy.stop();
  rmSync(folder, { recursive: true });
});

async function connect() {
  clients.push(await Client.connect(replicas[0].port));
  return clients[clients.length - 1];
}

/** @param {Client} client @param {string} request */
const lastField = async (client, request) => (await client.ok(request)).at(-1) ?? '';

const admin = await connect();
await admin.ok(`create|root|${PASSWORD}`);
await cluster.run('account', 'admin', 'root');

/** Creates a person who is on call in a private room, and holds everything that the table lists. @param {number} index */
async function createPerson(index) {
  const [name, room] = [`dan${index}`, `#private${index}`];
  for (const request of [`join|${room}`, `set|${room}|access|closed`]) await admin.ok(request);
  const invitation = await lastField(admin, `admin|invite|1d|10|${room}`);
  const own = await connect();
  await own.ok(`redeem|${invitation}|${name}|${PASSWORD}`);
  for (const setting of ['escalate|10s', `rotation|${name},root`, `owner|${name}`]) await admin.ok(`set|${room}|${setting}`);
  const createKey = (/** @type {string} */ purpose) => lastField(own, `integration|${room}|create|${purpose}|${purpose}-bot`);
  const keys = { page: await createKey('page'), post: await createKey('post'), calendar: await createKey('calendar') };
  await own.ok(`set|${room}|owner|root`);
  const ticket = await lastField(own, 'ticket');
  const browser = await service.device().subscribe(own);
  const phone = new NtfyPhone(ntfy.url, await lastField(own, 'contact|ntfy'));
  const page = await visit(1);
  await sign(page, 'Sign in', name);
  await open(page, room);
  return { name, room, own, invitation, keys, ticket, browser, phone, page, feed: await lastField(own, 'schedule|key') };
}

/** @typedef {Awaited<ReturnType<typeof createPerson>>} Person */

/** @type {Record<string, (person: Person) => Promise<unknown>>} */
const WAYS = {
  'new password': ({ own }) => own.ok('passwd|another one'),
  reset: async ({ name, own }) => own.ok(`redeem|${await lastField(admin, `admin|reset|${name}`)}|${name}|another one`),
  async 'device removed'({ own }) {
    for (const [, id] of (await own.lines('device')).join('\n').matchAll(/^device\|(\d+)/gm)) await own.ok(`device|remove|${id}`);
  },
  suspension: ({ name }) => admin.ok(`admin|suspend|${name}`),
  closing: ({ name }) => cluster.run('account', 'close', name),
  'removal from the room': ({ name, room }) => admin.ok(`leave|${room}|${name}`),
};

/** Returns the body of a successful request. @param {string} path @param {string} key @param {string} [body] */
async function request(path, key, body) {
  const options = { method: body ? 'POST' : 'GET', headers: { authorization: `Bearer ${key}` }, body };
  const response = await fetch(`http://127.0.0.1:${replicas[0].web}/${path}`, options);
  assert.ok(response.status < 500, `${path} gets ${response.status}`);
  return response.ok ? response.text() : '';
}

/** @param {string} login is a request that logs in @param {string} room */
async function readsHistory(login, room) {
  const client = await connect();
  await client.ask(login);
  return (await client.ask(`history|${room}`)).startsWith('ok|');
}

/** Pages the room, and waits until the result is logged. @param {Person} person @param {string} text */
async function pageRoom({ room, phone, browser }, text) {
  const [rung, pushed] = [phone.pages.length, browser.pushes.length];
  const [id] = await admin.ok(`trigger|${room}|||${text}`);
  const findResult = async () => (await admin.lines(`incidents|${id}|timeline`)).find((event) => /\|(page_result|paged)\|/.test(event));
  await until('the page has ended', findResult);
  await admin.ok(`resolve|${id}`);
  // ntfy delivers in order.
  await fetch(`${ntfy.url}/${phone.topic}`, { method: 'POST', body: `after ${id}` });
  await phone.awaitNote(`after ${id}`);
  return { notes: phone.pages.slice(rung), pushes: browser.pushes.slice(pushed) };
}

/** Finds out what each thing does now. @param {Person} person @param {string} round @returns {Promise<Record<string, string>>} */
async function probe(person, round) {
  const { name, room, page, keys } = person;
  const text = `secret-${round}`;
  const path = `rooms/${room.slice(1)}`;
  const { notes, pushes } = await pageRoom(person, 'disk is full');
  await admin.send(room, text);
  const isShutOut = async () => !(await page.getByPlaceholder(`Message ${room}`).first().isVisible());
  const stores = async (/** @type {string} */ text) =>
    `${await page.evaluate(() => JSON.stringify({ ...localStorage }))}${await readCopy(page)}`.includes(text);
  await until('the tab has the message, or has lost the room', async () => (await stores(text)) || isShutOut());
  const hasTab = await line(page, text).isVisible();
  proxies.forEach((proxy) => proxy.cut());
  await page.reload();
  await box(page, 'Open').or(button(page, 'Sign in')).first().waitFor();
  const hasCopy = (await stores('secret-')) || (await page.content()).includes('secret-');
  proxies.forEach((proxy) => (proxy.isCut = false));
  const cell = (/** @type {unknown} */ works) => (works ? 'works' : 'nothing');
  const showsPage = /disk is full|private/.test(JSON.stringify(notes));
  return {
    'an open tab': cell(hasTab),
    'its offline copy': cell(hasCopy),
    'its ticket': cell(await readsHistory(`login|${name}|${person.ticket}`, room)),
    'its Web Push': cell(round === 'before' ? await until('a push', () => person.browser.pushes.length) : pushes.length),
    'a phone for pages': notes.length && !showsPage ? 'rings without text' : cell(notes.length),
    'their own calendar link': cell((await request(`users/${name}/oncall.ics`, person.feed)).includes(room)),
    'the invitation that they used': cell(await readsHistory(`redeem|${person.invitation}|${name}-${round}|${PASSWORD}`, room)),
    'a calendar key that they created': cell(await request(`${path}/oncall.ics`, keys.calendar)),
    'a page or post key that they created': cell(
      (await request(path, keys.post, 'deployed')) && (await request(`${path}/incidents`, keys.page, `alert ${round}`)),
    ),
  };
}

for (const [index, way] of ways.entries()) {
  test(`${way}: everything works before, and afterwards what the manual says`, async () => {
    const person = await createPerson(index);
    await person.page.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
    assert.deepEqual(await probe(person, 'before'), Object.fromEntries(rows.map(([thing]) => [thing, 'works'])));
    for (const [, id] of (await admin.lines(`incidents|${person.room}`)).join('\n').matchAll(/^incident\|(\d+)/gm))
      await admin.ok(`resolve|${id}`);
    await admin.send(person.room, 'back online');
    await line(person.page, 'back online').waitFor();
    await WAYS[way](person);
    assert.deepEqual(await probe(person, 'after'), Object.fromEntries(rows.map(([thing, ...cells]) => [thing, cells[index]])));
  });
}
