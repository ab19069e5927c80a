// @ts-check
// The page in a real browser with several tabs and addresses. The cluster is the one in memory (fake.mjs): so the test decides when a
// replica answers.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, afterEach, before, beforeEach } from 'node:test';

import { chooseChat } from './chat-list.mjs';
import { Fake } from './fake.mjs';
import { fetchJoinedScripts } from './joined-scripts.mjs';
import { launch } from './launch.mjs';
import { accept } from './socket.mjs';

/** @typedef {import('playwright-core').BrowserContext} Context */
/** @typedef {import('playwright-core').Page} Page */
/** @typedef {import('playwright-core').Locator} Locator */
/** One of a page. @typedef {import('./fake.mjs').Connection & { socket: ReturnType<typeof accept> }} Connection */

const FOLDER = new URL('../../../crates/web/assets/', import.meta.url);
const SOURCES = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((file) => file.includes('.'));
const TOP_FILES = SOURCES.filter((file) => !file.includes('/'));
/** The scripts of the program, if there is one. They are what users get, and load much faster than its many modules. */
const JOINED = process.env.PLAINSONG ? await fetchJoinedScripts(TOP_FILES.filter((file) => file.endsWith('.js'))) : undefined;
/** @type {Record<string, string>} */
const TYPES = { html: 'text/html', js: 'text/javascript', css: 'text/css', png: 'image/png', txt: 'text/plain', webmanifest: 'application/manifest+json' };
/** What the page may load and ask, as the server says it. */
const [POLICY] = readFileSync(new URL('../../../crates/web/src/lib.rs', import.meta.url), 'utf8').match(/(?<=")default-src [^"]+/) ?? [''];
/** Every wait for something that must come: enough for a slow and busy machine. */
const WITHIN = 60_000;
export const PASSWORD = 'correct horse';
/** As wide as a phone, with a touch screen. */
export const PHONE = { viewport: { width: 360, height: 640 }, isMobile: true, hasTouch: true };

/** @type {import('playwright-core').Browser} */
let browser;
/** `origins` is `web.origins`. `dials` counts the connections of pages. @type {Fake & { isDown: boolean, origins: string[], dials: number }} */
export let fake;
/** The addresses of two replicas, which serve the page. @type {string[]} */
export let doors;
/** The address of a proxy, which gives each request to the next of them. @type {string} */
export let front;
/**
 * The release of each replica, and the status that it answers in place of the page. One that `isDead` closes each connection, and one
 * that `hangs` does not answer a request for the page. One that `servesModules` does not join its scripts.
 * @type {{ release: string, status?: number, isDead?: boolean, hangs?: boolean, servesModules?: boolean }[]}
 */
export let replicas;
/** What a test does to a request when some of its bytes are there: it can wait, or end the connection. */
/** @type {{ moved?: (request: import('node:http').IncomingMessage, bytes: number) => unknown }} */
export const uploads = {};

/** Answers as the web port of a replica does, also to a page that another one has served. @type {import('node:http').RequestListener} */
async function answer(request, response) {
  const { method = '', url = '', headers } = request;
  response.setHeader('Access-Control-Allow-Origin', headers.origin ?? '*');
  if (method === 'OPTIONS') {
    response.writeHead(204, { 'Access-Control-Allow-Headers': 'authorization, idempotency-key' }).end();
    return;
  }
  const chunks = [];
  let bytes = 0;
  try {
    for await (const chunk of request) {
      chunks.push(chunk);
      await uploads.moved?.(request, (bytes += chunk.length));
    }
  } catch {
    return;
  }
  const asked = { method, url, login: headers.authorization ?? '', key: `${headers['idempotency-key']}`, body: Buffer.concat(chunks) };
  const { status, body, type = 'text/plain' } = fake.answer({ ...asked, door: `http://${headers.host}` });
  response.writeHead(status, { 'Content-Type': type, 'Cache-Control': 'no-store' }).end(body);
  flush();
}

/**
 * Serves the page. Releases differ in the name of one file, and each script notes its release in `releases` of the page.
 * @param {import('node:http').IncomingMessage} request @param {import('node:http').ServerResponse} response @param {(typeof replicas)[0]} replica
 */
function serve(request, response, { release, status, isDead, hangs, servesModules }) {
  if (isDead) return request.socket.destroy();
  if (/^\/(files|rooms|users)\b(?!\.)/.test(`${request.url}`)) return answer(request, response);
  if (hangs) return undefined;
  if (status) return response.writeHead(status).end('not now');
  const renamed = (/** @type {string} */ text) => text.replace('order.js', `order-${release}.js`);
  const joined = servesModules ? undefined : JOINED;
  const files = joined ? TOP_FILES : SOURCES;
  const name = files.find((file) => renamed(file) === (request.url?.split('?')[0].slice(1) || 'index.html'));
  if (!name) return response.writeHead(404).end();
  const others = fake.origins.map((origin) => ` ${origin}`).join('');
  /** @type {Record<string, string>} */
  const parts = { pages: ` ${fake.doors.join(' ')}`, sockets: ' ws:', others, askers: name === 'out.html' ? others : '' };
  response.writeHead(200, {
    'Content-Type': `${TYPES[name.split('.').at(-1) ?? '']}; charset=utf-8`,
    'Cache-Control': 'no-cache',
    'Content-Security-Policy': POLICY.replace(/\\\s+/g, '').replace(/\{(\w+)\}/g, (_, part) => parts[part]),
    'Plainsong-Release': release,
    'Plainsong-Files': renamed(files.filter((file) => !['index.html', 'worker.js'].includes(file)).join(' ')),
  });
  if (name.endsWith('.png')) return response.end(readFileSync(new URL(name, FOLDER)));
  if (name === 'style.css') {
    const sheets = [name, ...SOURCES.filter((file) => /\/.*\.css$/.test(file)).sort()];
    return response.end(Buffer.concat(sheets.map((file) => readFileSync(new URL(file, FOLDER)))));
  }
  const note = name.endsWith('.js') && name !== 'worker.js' ? `(self.releases ??= new Set()).add('${release}');` : '';
  response.end((joined?.get(name) ?? renamed(readFileSync(new URL(name, FOLDER), 'utf8'))) + note);
}

/** @param {import('node:http').IncomingMessage} request @param {import('node:stream').Duplex} stream */
function upgrade(request, stream) {
  if (fake.isDown) return stream.destroy();
  fake.dials += 1;
  const connection = fake.connect(`http://${request.headers.host}`);
  const socket = accept(request, stream, (line) => {
    connection.write(line);
    flush();
  });
  Object.assign(connection, { socket });
  stream.on('close', connection.close);
  flush();
}

let turn = 0;
const servers = [() => 0, () => 1, () => (turn += 1) % 2].map((pick) =>
  createServer((request, response) => serve(request, response, replicas[pick()])).on('upgrade', upgrade));

before(async () => {
  await Promise.all(servers.map((server) => new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve(server)))));
  const addresses = servers.map((server) => {
    const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
    return `http://127.0.0.1:${port}`;
  });
  [doors, front] = [addresses.slice(0, 2), addresses[2]];
  browser = await launch();
});
beforeEach(() => {
  delete uploads.moved;
  replicas = [{ release: 'one' }, { release: 'one' }];
  fake = Object.assign(new Fake(), { doors, isDown: false, origins: [], dials: 0 });
});
afterEach(async () => {
  for (const context of browser.contexts()) await context.close();
});
after(async () => {
  await browser?.close();
  servers.forEach((server) => {
    server.closeAllConnections();
    server.close();
  });
});

/** Looks again until something holds. @param {string} what @param {() => unknown} holds */
export async function until(what, holds) {
  const end = Date.now() + WITHIN;
  while (!(await holds())) {
    if (Date.now() > end) assert.fail(`not within ${WITHIN / 1000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** Gives to each page what its replica has written. */
export function flush() {
  for (const { socket, queue } of /** @type {Set<Connection>} */ (fake.connections)) queue.splice(0).forEach((line) => socket.send(line));
}

/**
 * A browser of its own, whose pages speak to the cluster in memory.
 * @param {import('playwright-core').BrowserContextOptions} options
 */
export async function device(options = {}) {
  const context = await browser.newContext({ viewport: { width: 1000, height: 600 }, serviceWorkers: 'block', ...options });
  context.setDefaultTimeout(WITHIN);
  context.on('weberror', (error) => assert.fail(`${error.error().stack}`));
  return context;
}

/** An account without a page. Gives what sends its requests. @param {string} name */
export function script(name) {
  const connection = Object.assign(fake.connect(), { socket: { send() {}, close() {} } });
  const ask = (/** @type {string[]} */ ...lines) => {
    // It outlasts `stop`.
    fake.connections.add(Object.assign(connection, { isOpen: true }));
    lines.forEach(connection.write);
    flush();
  };
  ask(`${fake.accounts.has(name) ? 'login' : 'create'}|${name}|${PASSWORD}`);
  return ask;
}

/** All replicas stop, and later answer again. */
export function stop() {
  fake.isDown = true;
  for (const connection of /** @type {Connection[]} */ ([...fake.connections])) {
    connection.socket.close();
    connection.close();
  }
}

/** @param {Context} context */
export async function visit(context, address = doors[0]) {
  const page = await context.newPage();
  await page.goto(`${address}/`);
  return page;
}

/**
 * Closes a tab that has unsent texts, and returns a new one in which the web client is not loaded yet.
 *
 * Closing a tab through the debugging protocol can end its process before `pagehide` has run. So the tab first goes to another document
 * of its origin, and stays open until the new tab sees what it has stored.
 * @param {Page} page
 */
export async function replaceTab(page) {
  const next = await page.context().newPage();
  await next.goto(`${doors[0]}/style.css`);
  await page.goto(`${doors[0]}/style.css`);
  await until('the unsent texts are stored', () => next.evaluate(() => 'plainsong.left' in localStorage));
  await page.close();
  return next;
}

/** @param {Page} page @param {string} name */
export const box = (page, name) => page.getByRole('textbox', { name });
/** @param {Page | Locator} page @param {string} name */
export const button = (page, name) => page.getByRole('button', { name, exact: true });
/** @param {Page} page @param {string} text */
export const line = (page, text) => page.getByRole('log').getByText(text, { exact: true });

/** @param {Page} page @param {'Sign in' | 'Sign up'} how @param {string} name */
export async function sign(page, how, name, password = PASSWORD) {
  await box(page, 'Name').fill(name);
  await box(page, 'Password').fill(password);
  await button(page, how).click();
  await box(page, 'Open').waitFor();
}

/** Opens a chat. A room that does not exist is created as a public one. @param {Page} page @param {string} name */
export async function open(page, name) {
  await box(page, 'Open').fill(name);
  await chooseChat(page, name);
  const field = page.getByPlaceholder(`Message ${name}`, { exact: true }).filter({ visible: true });
  const create = button(page.getByRole('dialog'), 'Create');
  await field.or(create).waitFor();
  if (await create.isVisible()) await create.click();
  await field.waitFor();
}

/** Searches the messages. @param {Page} page @param {string} words */
export async function search(page, words) {
  // A phone has one field for chats and messages.
  if (!(await page.getByRole('searchbox').isVisible())) {
    await box(page, 'Open').fill(words);
    return page.locator('#searchfor').click();
  }
  await page.getByRole('searchbox').fill(words);
  await page.getByRole('searchbox').press('Enter');
}

/** Sends a message, and waits until it is shown. If the cluster serves, also until it is stored. @param {Page} page @param {string} text */
export async function say(page, text) {
  await box(page, 'Message').fill(text);
  await box(page, 'Message').press('Enter');
  await line(page, text).waitFor();
  const serves = fake.hasQuorum && !fake.isDown && !fake.cutOff.size;
  if (serves) await page.locator('.sending').getByText(text, { exact: true }).waitFor({ state: 'detached' });
}

/** @param {Page} page @param {string} name */
export async function signOut(page, name) {
  await page.getByRole('button', { name }).last().click();
  await page.getByRole('button', { name: /^Sign out/ }).click();
}

/** The bytes of a picture. @param {Page} page @param {number} width @param {number} height */
export const paint = async (page, width, height, type = 'image/png') => Buffer.from(await page.evaluate(([size, kind]) => {
  const canvas = Object.assign(document.createElement('canvas'), size);
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  for (const [at, fillStyle] of ['#1d6470', '#e8b04a'].entries()) Object.assign(pen, { fillStyle }).fillRect(0, (at * size.height) / 2, size.width, size.height);
  return canvas.toDataURL(kind).split(',')[1];
}, /** @type {const} */ ([{ width, height }, type])), 'base64');
