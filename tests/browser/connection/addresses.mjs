// @ts-check
// The page at several addresses, and behind a proxy with two releases (stage.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Hand, testBoth } from '../support/hands.mjs';
import { box, button, device, doors, fake, front, line, replicas, script, until, visit } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

const WITH_WINDOW = 'Sign out (opens a window for the other addresses)';

/** The addresses of these hosts, at the two replicas in turn. @param {string[]} hosts */
const at = (...hosts) => hosts.map((host, place) => doors[place % 2].replace('127.0.0.1', host));
const tickets = () => fake.accounts.get('alice')?.tickets.size;
const stored = (/** @type {Page} */ page) =>
  page.evaluate(async () => [...Object.keys(localStorage), ...(await indexedDB.databases()).map(({ name }) => name)]);

/** One browser, signed in at each address. Only the first tab stays open. @param {Hand} hand @param {string[]} addresses */
async function signedIn(hand, addresses) {
  script('alice');
  const context = await hand.device();
  const pages = [];
  for (const address of addresses) {
    const page = await visit(context, address);
    await hand.signIn(page, 'alice');
    await until('it knows the addresses', async () => (await stored(page)).includes('plainsong.sites'));
    pages.push(page);
  }
  await until('all have a ticket', () => tickets() === addresses.length);
  for (const page of pages.slice(1)) await page.close();
  return pages[0];
}

/** @param {Hand} hand @param {Page} page @param {string} label */
async function signOut(hand, page, label) {
  await hand.press(page.getByRole('button', { name: 'alice' }));
  await hand.press(button(page, label));
  await box(page, 'Name').waitFor();
}

/** @param {Page} page @param {string[]} addresses */
async function areSignedOut(page, addresses) {
  // The page keeps the hash of a ticket until it has heard that the ticket is revoked.
  await until('the page has stored nothing', async () => !(await stored(page)).length);
  for (const address of addresses) {
    await page.goto(`${address}/style.css`);
    await until(`nothing is stored for ${address}`, async () => !(await stored(page)).length);
  }
}

test('in the browser of these tests, a frame of another site has a storage of its own', async () => {
  fake.doors = at('one.test', 'two.test');
  const page = await (await device()).newPage();
  await page.goto(`${fake.doors[1]}/style.css`);
  await page.evaluate(() => (localStorage.some = 'thing'));
  await page.goto(`${fake.doors[0]}/style.css`);
  const attached = page.waitForEvent('framenavigated');
  await page.evaluate(
    (src) => document.body.append(Object.assign(document.createElement('iframe'), { src })),
    `${fake.doors[1]}/style.css`,
  );
  assert.equal(await (await attached).evaluate(() => localStorage.length), 0);
});

testBoth('Sign out left the logins at other sites and at web.origins', async (hand) => {
  const all = at('one.test', 'two.test', 'three.test', 'chat.test');
  [fake.doors, fake.origins] = [all.slice(0, 3), all.slice(3)];
  // From an address of a replica, and from one that only `web.origins` has.
  if (hand.isTouch) all.reverse();
  const page = await signedIn(hand, all);
  const elsewhere = await visit(await hand.device(), all[1]);
  await hand.signIn(elsewhere, 'alice');
  await until('the other device has a ticket', () => tickets() === 5);
  await signOut(hand, page, WITH_WINDOW);
  await until('only the other device has a ticket', () => tickets() === 1);
  await until('the window is closed', () => page.context().pages().length === 1);
  assert.equal(await page.getByText('You may still be signed in').count(), 0);
  await areSignedOut(page, all);
  await elsewhere.reload();
  await box(elsewhere, 'Open').waitFor();
});

test('hosts of one site are signed out without a window', async () => {
  const hand = new Hand(false);
  const all = at('chat.test', 'one.chat.test', 'two.chat.test');
  [fake.origins, fake.doors] = [all.slice(0, 1), all.slice(1)];
  const page = await signedIn(hand, all);
  await signOut(hand, page, 'Sign out');
  await until('all tickets are revoked', () => tickets() === 0);
  assert.deepEqual([page.context().pages().length, await page.context().cookies()], [1, []]);
  await areSignedOut(page, all);
});

for (const [hosts, label] of /** @type {const} */ ([
  [['one.test', 'two.test'], WITH_WINDOW],
  [['chat.test', 'two.chat.test'], 'Sign out'],
])) {
  test(`${hosts[1]} does not answer at Sign out: a button names it, and signs out there later`, async () => {
    const hand = new Hand(true);
    fake.doors = at(...hosts);
    const page = await signedIn(hand, fake.doors);
    await page.clock.install();
    replicas[1].status = 502;
    await signOut(hand, page, label);
    const warning = page.getByRole('button', { name: `You may still be signed in at ${hosts[1]}` });
    await until('the page warns', async () => (await page.clock.runFor(2000), warning.isVisible()));
    await until('the own ticket is revoked', () => tickets() === 1);
    delete replicas[1].status;
    await hand.press(warning);
    await until('the other ticket is revoked', () => tickets() === 0);
    await warning.waitFor({ state: 'detached' });
  });
}

test('the window of Sign out does not visit a replica that is down', async () => {
  const hand = new Hand(false);
  fake.doors = at('one.test', 'two.test');
  const page = await signedIn(hand, fake.doors.slice(0, 1));
  replicas[1].isDead = true;
  /** @type {string[]} */
  const asked = [];
  page.context().on('request', (request) => asked.push(request.url()));
  await signOut(hand, page, WITH_WINDOW);
  await page.locator('#away', { hasText: 'two.test' }).waitFor();
  await until('the window is closed', () => page.context().pages().length === 1);
  assert.deepEqual(
    asked.filter((url) => url.includes('out.html')),
    [],
  );
});

test('a site that is not of the cluster signs nobody out', async () => {
  const [own, stranger] = at('one.test', 'stranger.test');
  fake.doors = [own];
  const page = await signedIn(new Hand(false), [own]);
  const other = await visit(page.context(), stranger);
  const opened = other.waitForEvent('popup');
  await other.evaluate((address) => {
    addEventListener('message', ({ source }) => /** @type {Window} */ (source).postMessage('out', '*'));
    open(`${address}/out.html`);
  }, own);
  // It asks its replica whether the stranger is a new address. Its next request is answered after that one.
  const popup = await opened;
  await until('it has asked', () => popup.evaluate((address) => performance.getEntriesByName(`${address}/`).length, own));
  await popup.evaluate(() => fetch('out.html'));
  assert.ok((await stored(page)).includes('plainsong.ticket'));
});

/** Loads the page again, and gives the releases of its scripts once it shows the chat. @param {Page} page */
async function reloaded(page) {
  await page.reload();
  await line(page, 'hello').waitFor();
  return page.evaluate(() => [.../** @type {typeof window & { releases: Set<string> }} */ (window).releases].join());
}

/** A page behind the proxy, with its worker. @param {Hand} hand */
async function behindProxy(hand) {
  fake.doors = [front];
  // With many files, a page that mixes two releases shows it.
  replicas.forEach((replica) => (replica.servesModules = true));
  script('alice')('join|#ops', 'send|#ops|hello');
  const page = await visit(await hand.device({ serviceWorkers: 'allow' }), front);
  await hand.signIn(page, 'alice');
  await hand.open(page, '#ops');
  await until('the worker has its copy', () =>
    page.evaluate(async () => (await navigator.serviceWorker.ready).active?.state === 'activated'),
  );
  return page;
}

testBoth('behind a proxy, the page was blank while replicas ran two releases', async (hand) => {
  const page = await behindProxy(hand);
  replicas[1].release = 'two';
  for (let round = 0; round < 2; round++) assert.match(await reloaded(page), /^(one|two)$/);
  for (const release of ['two', 'three']) {
    replicas.forEach((replica) => (replica.release = release));
    await until(`it comes to release ${release}`, async () => (await reloaded(page)) === release);
  }
  assert.deepEqual(await page.evaluate(() => caches.keys()), ['plainsong two', 'plainsong three']);
  await box(page, 'Message').fill('still here');
  await hand.send(page);
  await until('it is sent', () => fake.said.at(-1)?.text === 'still here');
});

test('a later visit does not wait for the network, and fetches a new release for the next one', async () => {
  const page = await behindProxy(new Hand(false));
  const visitAgain = async () => {
    await page.goto('about:blank');
    return (await page.goto(`${front}/`))?.headers()['plainsong-release'];
  };
  replicas.forEach((replica) => (replica.release = 'two'));
  assert.equal(await visitAgain(), 'one');
  await until('the new release is stored', () =>
    page.evaluate(async () => Boolean(await caches.match('/', { cacheName: 'plainsong two' }))),
  );
  replicas.forEach((replica) => (replica.hangs = true));
  assert.equal(await visitAgain(), 'two');
  await line(page, 'hello').waitFor();
});

test('the stored page replaces 502, 503 and 504, and no refusal', async () => {
  const page = await behindProxy(new Hand(true));
  for (const status of [502, 503, 504]) {
    replicas.forEach((replica) => (replica.status = status));
    assert.equal(await reloaded(page), 'one');
  }
  replicas.forEach((replica) => (replica.status = 403));
  await page.reload();
  await page.getByText('not now').waitFor();
});

test('a release of which a file is missing is not stored, and the stored page knows new replicas', async () => {
  const page = await behindProxy(new Hand(false));
  fake.doors = [front, doors[1]];
  const policy = (await page.reload())?.headers()['content-security-policy'];
  assert.ok(policy?.includes(doors[1]), policy);
  // Its only replica stops right after the first answer.
  let answers = 0;
  replicas.forEach((replica) => Object.defineProperty(replica, 'release', { get: () => (answers++ ? 'one' : 'two') }));
  assert.equal(await reloaded(page), 'one');
  assert.deepEqual(await page.evaluate(() => caches.keys()), ['plainsong one']);
});
