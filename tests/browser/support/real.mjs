// @ts-check
// A real browser and real replicas. A test file calls `startReplicas` before it declares its tests.

import assert from 'node:assert/strict';
import net from 'node:net';
import { after, afterEach, before } from 'node:test';

import { freePort } from '../../push/cluster.mjs';
import { chooseChat } from './chat-list.mjs';
import { startCluster } from './cluster.mjs';
import { launch } from './launch.mjs';
import { Proxy } from './proxy.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {import('playwright-core').Locator} Locator */
/** @typedef {import('playwright-core').BrowserContextOptions} Options */

/**
 * The ports for lines and for browsers, and the one under which pages know it.
 * @type {{ id: number, port: number, web: number, door: number }[]}
 */
export const replicas = [];
/** Every wait for something that must come: enough for a slow and busy machine. */
export const WITHIN = 60_000;
export const PASSWORD = 'correct horse';

/** @type {Awaited<ReturnType<typeof startCluster>>} */
let started;

/**
 * Starts three replicas with the default timeouts, each behind a proxy.
 * @param {object} [settings] are added to the config
 * @param {{ hosts?: string[], after_seconds?: number }} [push] overrides the section `push`
 * @param {string} [program] replaces the one under test
 */
export async function startReplicas(settings = {}, push = {}, program = undefined) {
  started = await startCluster(3, async (cluster) => {
    for (const { id, port, web } of cluster.replicas) replicas.push({ id, port, web, door: await freePort() });
    cluster.webUrlOf = ({ id }) => new URL(url(id)).origin;
    for (const replica of cluster.replicas) replica.program = program;
    cluster.isPatient = false;
    cluster.more = settings;
    Object.assign(cluster.push, push);
  });
  proxies.push(...replicas.map(({ door, web }) => new Proxy(door, web)));
  return started.cluster;
}

/** @typedef {'kill' | 'restart' | 'pause' | 'resume'} Order */
/** What undoes an order that was given. @type {Record<string, Order>} */
const undo = { kill: 'restart', pause: 'resume' };
/** @type {Map<number, Order>} */
const hurt = new Map();
/** @param {Order} what @param {number} id */
export async function order(what, id) {
  const { cluster } = started;
  const replica = cluster.replicas[id - 1];
  if (what === 'kill') await cluster.kill(replica);
  else if (what === 'restart') await cluster.start(replica);
  else assert.ok(replica.process?.kill(what === 'pause' ? 'SIGSTOP' : 'SIGCONT'), `replica ${id} does not run`);
  if (undo[what]) hurt.set(id, undo[what]);
  else hurt.delete(id);
}

export const url = (/** @type {number} */ id) => `http://127.0.0.1:${replicas[id - 1].door}/`;
/** @type {Proxy[]} */
export const proxies = [];
/** The hosts that were asked. @type {Set<string>} */
export const requests = new Set();
/** @type {import('playwright-core').Browser} */
export let browser;
let keys = 0;

before(async () => {
  browser = await launch();
});
afterEach(async () => {
  proxies.forEach((proxy) => (proxy.isCut = false));
  for (const [id, what] of hurt) await order(what, id);
  for (const context of browser.contexts()) await context.close();
});
after(async () => {
  await browser?.close();
  proxies.forEach((proxy) => proxy.close());
  await started?.end();
});

/** Looks again until something holds. @param {string} what @param {() => unknown} holds */
export async function until(what, holds) {
  const end = Date.now() + WITHIN;
  while (!(await holds())) {
    if (Date.now() > end) assert.fail(`not within ${WITHIN / 1000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** @param {number} id @param {Options} options */
export async function visit(id, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1100, height: 700 }, ...options });
  context.setDefaultTimeout(WITHIN);
  context.on('request', (request) => {
    // A picture that was fetched is shown from memory, which has no host.
    const { host } = new URL(request.url());
    if (host) requests.add(host);
  });
  const page = await context.newPage();
  page.on('pageerror', (error) => assert.fail(`${error.stack}`));
  await page.goto(url(id));
  return page;
}

/** @param {Page} page @param {string} name */
export const box = (page, name) => page.getByRole('textbox', { name });
/** @param {Page | Locator} page @param {string} name */
export const button = (page, name) => page.getByRole('button', { name, exact: true });
/** @param {Page} page @param {string} name */
export const chat = (page, name) => page.getByRole('navigation').getByRole('button', { name });
/** @param {Page} page @param {string} text */
export const line = (page, text) => page.getByRole('log').getByText(text, { exact: true });
/** @param {Page} page @param {string} text */
export const status = (page, text) => page.getByRole('status').getByText(text, { exact: true });

/** @param {Page} page @param {'Sign in' | 'Sign up'} how @param {string} name */
export async function sign(page, how, name) {
  await box(page, 'Name').fill(name);
  await box(page, 'Password').fill(PASSWORD);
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

/** @param {Page} page @param {string} text */
export async function say(page, text) {
  await box(page, 'Message').fill(text);
  await box(page, 'Message').press('Enter');
}

/** @param {number} id @param {string} name @param {string} [room] @param {Options} [options] */
export async function guest(id, name, room, options) {
  const page = await visit(id, options);
  await sign(page, 'Sign up', name);
  if (room) await open(page, room);
  return page;
}

/**
 * Sends lines without a page, and gives all that came once each has its answer. With keys, what is refused for now is repeated.
 * @param {number} id
 * @param {string[]} all
 */
export async function lines(id, ...all) {
  const keyed = all.flatMap((text) => {
    if (text.startsWith('create|')) return [text, text.replace('create', 'login')];
    return [text.startsWith('login|') ? text : `@${(keys += 1)}|${text}`];
  });
  /** @type {string[]} */
  let answers = [];
  await until(`${all} is served`, async () => {
    const socket = net.connect(replicas[id - 1].port, '127.0.0.1');
    socket.write(`${keyed.join('\n')}\nquit\n`);
    let text = '';
    for await (const bytes of socket) text += bytes;
    answers = text.split('\n');
    return !answers.some((answer) => /^(@\d+\|)?retry\|/.test(answer));
  });
  return answers;
}

/** The replica that a page is connected to. */
export const serving = () => proxies.findIndex((proxy) => proxy.isUsed) + 1;
