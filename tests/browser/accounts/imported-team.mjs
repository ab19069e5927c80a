// @ts-check
// A team that has just imported its Slack history into a cluster whose sign-up is closed, in a real browser against real replicas
// (real.mjs). tests/program/browser.rs runs it. With PLAINSONG_SHOTS=FOLDER, it also leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';

import { faults } from '../support/faults.mjs';
import { openAdmin } from '../support/menus.mjs';
import { PASSWORD, box, button, line, lines, open, order, proxies, say, sign, startReplicas, until, url, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */
/** @typedef {import('../support/real.mjs').Options} Options */

/** @type {Options} */
const PHONE = { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true, colorScheme: 'dark' };
const GROUP = '#group-anna-bob-lw';
const PEOPLE = { anna: 'Anna Berg', bob: 'Robert Weiß', lw: 'Łukasz Wałęsa', sk: 'Søren Kierkegaard', tin: 'Đặng Işık', zed: 'Zed Young' };

const folder = mkdtempSync(join(tmpdir(), 'plainsong-imported-'));
after(() => rmSync(folder, { recursive: true, force: true }));

/** @param {string} name @param {string} text */
function write(name, text) {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o700 });
  return path;
}

const post = (/** @type {string} */ user, /** @type {string} */ text, second = 0) => ({
  type: 'message',
  user,
  text,
  ts: `${1_600_000_000 + second}.000100`,
});
const EXPORT = {
  'users.json': [
    ...Object.entries(PEOPLE).map(([name, real_name]) => ({ id: name, name, real_name, profile: { real_name } })),
    { id: 'gone', name: 'gone', deleted: true },
    { id: 'jira', name: 'jira', is_bot: true },
  ],
  'channels.json': [
    { id: 'C1', name: 'general', members: [...Object.keys(PEOPLE), 'gone'] },
    { id: 'C2', name: 'lunch', members: ['zed'] },
  ],
  'mpims.json': [{ id: 'G1', name: 'mpdm-anna--bob--lw-1', members: ['anna', 'bob', 'lw'] }],
  'general/2020-09-13.json': [...Object.keys(PEOPLE), 'gone', 'jira'].map((name, at) => post(name, `hello from ${name}`, at)),
  'lunch/2020-09-13.json': [post('zed', 'pizza')],
  'mpdm-anna--bob--lw-1/2020-09-13.json': [post('lw', 'just the three of us')],
};
for (const [name, content] of Object.entries(EXPORT)) write(`export/${name}`, JSON.stringify(content));
const awayLog = write('away.log', '');
const command = write('away.sh', `#!/bin/sh\necho "$@" >> '${awayLog}'\n`);

const cluster = await startReplicas({ accounts: { signup: 'closed' }, away: { command, after_minutes: 0 } });
await cluster.run('import', join(folder, 'export'));
await cluster.run('account', 'create', 'root', '--admin', '--generate', '--to', join(folder, 'password'));
await lines(1, `login|root|${readFileSync(join(folder, 'password'), 'utf8').trim()}`, `passwd|${PASSWORD}`);
for (const name of ['anna', 'bob']) await lines(1, `redeem|${await createToken(`welcome|${name}`)}|${name}|${PASSWORD}`);

/** Sends requests as an account, and returns the lines that came. None may be refused. @param {string} name @param {string[]} requests */
async function send(name, ...requests) {
  const answers = await lines(1, `login|${name}|${PASSWORD}`, ...requests);
  assert.deepEqual(
    answers.filter((answer) => /^(@\d+\|)?err\|/.test(answer)),
    [],
  );
  return answers;
}

/** @param {string} request */
async function createToken(request) {
  return `${await send('root', `admin|${request}`)}`.match(/link-[\da-f]{32}/)?.[0];
}

/** @param {string} name @param {Options} [options] */
async function signIn(name, options) {
  const page = await visit(1, options);
  await sign(page, 'Sign in', name);
  return page;
}

/** Opens a link in a new browser that has not yet been asked for notifications. @param {string} link @param {Options} [options] */
async function follow(link, options) {
  const page = await visit(1, options);
  // A headless browser has nobody to ask.
  await page.addInitScript(() => {
    Object.defineProperty(Notification, 'permission', { get: () => sessionStorage.permission ?? 'default' });
    Notification.requestPermission = async () => (sessionStorage.permission = 'denied');
  });
  await page.goto('about:blank');
  await page.goto(link);
  return page;
}

/** Waits for a text, without the characters that isolate names. @param {Page} page @param {string} text */
const shows = (page, text) =>
  until(`the page says: ${text}`, async () => (await page.locator('body').innerText()).replace(/[\u2068\u2069]/g, '').includes(text));
/** @param {Page} page @param {string} list @param {string} name */
const row = (page, list, name) => page.locator(`#${list} button[value="${name}"]`);

/** Waits for a notification. @param {Page} page @param {string} text */
const notified = (page, text) =>
  until(`a notification says: ${text}`, async () => {
    // It takes the client's lock, because Chromium forgets a notification that is listed while it is being shown.
    const bodies = await page.evaluate(() =>
      navigator.locks.request('plainsong-rung', async () => {
        const worker = await navigator.serviceWorker.ready;
        return (await worker.getNotifications()).map(({ body }) => body);
      }),
    );
    return bodies.includes(text);
  });

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/imported-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

test('an imported group chat is listed with the direct messages, and notifies like them', async () => {
  const bob = await signIn('bob', { permissions: ['notifications'] });
  await row(bob, 'people', GROUP).getByText('Anna Berg @anna, Łukasz Wałęsa @lw').waitFor();
  assert.equal(await row(bob, 'rooms', GROUP).count(), 0);
  await send('anna', 'send|#general|nothing urgent', `send|${GROUP}|lunch?`);
  await notified(bob, 'lunch?');
  await row(bob, 'foryou', GROUP).and(bob.locator('.urgent')).waitFor();
  await until('the away command runs for the absent member', () => readFileSync(awayLog, 'utf8').includes('lw 1 anna\n'));
  assert.doesNotMatch(readFileSync(awayLog, 'utf8'), /^(sk|anna) /m);

  await button(bob, 'New message').click();
  await box(bob, 'People').fill('lw anna');
  await button(bob, 'Start chat').click();
  await line(bob, 'just the three of us').waitFor();
  await shows(bob, 'This is the beginning of your chat with anna, lw.');
  await look(bob, 'group');
  await send('bob', `notify|${GROUP}|mentioned`);
  await bob.reload();
  // The members are fetched after the levels.
  await bob.locator('#here').waitFor();
  await bob.locator('#title').click();
  assert.equal(await bob.getByLabel('Notify me about').inputValue(), 'mentioned');
});

test('a new group chat notifies from its first message, and follows its members', async () => {
  const bob = await signIn('bob', { permissions: ['notifications'] });
  await row(bob, 'people', GROUP).waitFor();
  const anna = await signIn('anna', PHONE);
  await button(anna, 'New message').click();
  await box(anna, 'People').fill('bob root');
  await button(anna, 'Start chat').click();
  await anna.getByPlaceholder('Message bob, root').fill('first words');
  await button(anna, 'Send').click();
  await notified(bob, 'first words');
  await look(anna, 'group-phone');
  await send('root', 'join|#anna-bob-root|zed', 'leave|#anna-bob-root');
  await row(bob, 'foryou', '#anna-bob-root').getByText('Anna Berg @anna, Zed Young @zed').waitFor();
  await send('anna', 'set|#anna-bob-root|access|open');
  await row(bob, 'rooms', '#anna-bob-root').waitFor();

  // This page hears of the group only together with its message.
  const room = '#anna-bob-tin';
  await send('anna', `join|${room}`, `set|${room}|access|closed`, `join|${room}|tin`, `join|${room}|bob`, `send|${room}|at once`);
  await notified(bob, 'at once');
});

test('an admin sees who has never signed in, and a welcome link leads a person to their history', async () => {
  const admin = await signIn('root', PHONE);
  await openAdmin(admin);
  await shows(admin, 'bot · suspended');
  await admin.getByRole('tab', { name: 'Newcomers' }).click();
  await shows(admin, '4 people have never signed in.');
  await look(admin, 'newcomers');
  await button(admin, 'Welcome link for lw').click();
  await box(admin, 'Your password').fill(PASSWORD);
  await button(admin, 'Create link').click();
  const link = await box(admin, 'Link').inputValue();
  await button(admin, 'Done').click();
  await button(admin, 'Create 3 welcome links').click();
  await box(admin, 'Your password').fill(PASSWORD);
  await button(admin, 'Create links').click();
  assert.deepEqual((await box(admin, 'List').inputValue()).match(/^\w+(?=\thttp.*#link=link-\w{32}$)/gm), ['sk', 'tin', 'zed']);
  await look(admin, 'welcome-links');
  await button(admin, 'Done').click();

  const page = await follow(`${url(1)}#link=${await createToken('invite|1d|1|#general')}`);
  await box(page, 'Account name').fill('lw');
  await box(page, 'Password').fill(PASSWORD);
  await button(page, 'Create account').click();
  await shows(page, 'ask root for a welcome link');
  await page.goto(link);
  await box(page, 'New password').fill(PASSWORD);
  await look(page, 'welcome');
  await button(page, 'Set password').click();
  await row(page, 'foryou', GROUP).click();
  await line(page, 'just the three of us').waitFor();
  assert.equal(await page.locator('#resetnotice').isVisible(), false);
  await admin.getByRole('tab', { name: 'Newcomers' }).click();
  await shows(admin, '3 people have never signed in.');
  const answers = await lines(1, `login|bob|${PASSWORD}`, 'admin|newcomers', 'admin|welcome|sk', 'traits|sk|jira');
  assert.deepEqual(`${answers}`.match(/err\|\w+|traits\|[a-z]+\|\w+/g), ['err|FORBIDDEN', 'err|FORBIDDEN', 'traits|jira|bot']);
});

test('suspended accounts and programs are not offered, bots are marked, and avatars differ', async () => {
  const key = `${await send('anna', 'integration|#general|create|post|deploys')}`.match(/ok\|integration\|\d+\|(\w+)/)?.[1];
  assert.ok((await fetch(`${url(1)}rooms/general?key=${key}`, { method: 'POST', body: 'version 7 is live' })).ok);
  const page = await signIn('anna');
  await open(page, '#general');
  await row(page, 'everyone', 'zed').waitFor();
  for (const name of ['gone', 'jira', 'deploys']) await row(page, 'everyone', name).waitFor({ state: 'detached' });
  const message = (/** @type {string} */ text) => page.locator('#log .line').filter({ hasText: text });
  for (const text of ['hello from jira', 'version 7 is live']) await message(text).getByText('BOT').waitFor();
  assert.equal(await message('hello from gone').getByText('BOT').count(), 0);
  await message('hello from bob').locator('.avatar[data-initials=RW]').waitFor();
  const colours = await message('hello from')
    .locator('.avatar')
    .evaluateAll((all) => all.map((one) => getComputedStyle(one).backgroundColor));
  assert.equal(new Set(colours).size, 8);
  await look(page, 'room');
  await button(page, 'New message').click();
  await page.getByRole('option', { name: '@zed' }).waitFor();
  assert.equal(await page.getByRole('option', { name: /gone|jira|deploys/ }).count(), 0);
});

test('an invitation outlasts a reload, asks for eight characters, and offers notifications', async () => {
  const page = await follow(`${url(1)}#link=${await createToken('invite|1d|1|#general')}`, PHONE);
  await box(page, 'Account name').waitFor();
  await page.reload();
  await box(page, 'Account name').fill('nina');
  await box(page, 'Password').fill('1234567');
  await button(page, 'Create account').click();
  await shows(page, 'Choose a password of at least 8 characters.');
  await box(page, 'Password').fill('12345678');
  await button(page, 'Create account').click();
  await line(page, 'hello from zed').waitFor();
  await look(page, 'offer');
  await button(page, 'Turn on notifications').click();
  await page.locator('#notifyoffer').waitFor({ state: 'detached' });
  assert.equal(await page.evaluate(() => sessionStorage.permission), 'denied', 'the browser was asked');
  await page.reload();
  await button(page, 'Chats').click();
  await page.locator('#me').click();
  await button(page, 'Change password').click();
  await box(page, 'New password').fill('1');
  await button(page, 'Change').click();
  await shows(page, 'Choose a password of at least 8 characters.');
  assert.match(`${await lines(1, 'login|nina|12345678', 'passwd|1')}`, /ok\|passwd/);
});

test('existing accounts join the rooms of an invitation, and a closed cluster offers no sign-up', async () => {
  await send('root', 'join|#secret', 'set|#secret|access|closed', 'send|#secret|the plan');
  const token = await createToken('invite|1d|2|#secret');
  assert.match(`${await lines(1, `link|${token}|accept`)}`, /err\|NOT_LOGGED_IN/);
  const bob = await follow(`${url(1)}#link=${token}`);
  await button(bob, 'Sign in with an existing account').click();
  await shows(bob, 'New here? Ask an admin of your team for a link.');
  assert.equal(await button(bob, 'Sign up').count(), 0);
  await sign(bob, 'Sign in', 'bob');
  await line(bob, 'the plan').waitFor();

  const anna = await signIn('anna');
  await anna.goto(`${url(1)}#link=${token}`);
  await button(anna, 'Join as anna').waitFor();
  await look(anna, 'join');
  for (const proxy of proxies) proxy.isCut = true;
  await button(anna, 'Join as anna').click();
  for (const proxy of proxies) proxy.isCut = false;
  await line(anna, 'the plan').waitFor();
  await say(anna, 'I am in');
  await line(bob, 'I am in').waitFor();
  assert.match(`${await send('anna', `link|${token}|accept`, `link|${token}`)}`, /ok\|link\|accept\|0.*ok\|link\|invite\|used/);
});

test('people are found without their special letters, and @here is offered beside a member of that name', async () => {
  const page = await signIn('anna');
  await button(page, 'New message').click();
  for (const [typed, name] of Object.entries({ lukasz: 'lw', soren: 'sk', dang: 'tin', isik: 'tin', weiss: 'bob' })) {
    assert.deepEqual(`${await send('anna', `people|${typed}`)}`.match(/(?<=person\|)\w+/g), [name]);
    await box(page, 'People').fill(typed);
    await page.getByRole('option', { name: `@${name}`, selected: true }).waitFor();
  }
  await button(page, 'Cancel').click();
  await cluster.run('account', 'create', 'here', '--generate', '--to', join(folder, 'here'));
  await send('anna', 'join|#tea', 'join|#tea|here');
  await open(page, '#tea');
  await page.locator('#here').waitFor();
  await until('@here is offered', async () => {
    await box(page, 'Message').fill('@he');
    return page.getByRole('option', { name: '@here Notifies all members' }).count();
  });
});

test('on a phone, a notice stays below the header that an incident has pushed down', async () => {
  await send('root', 'join|#ops', 'trigger|#ops|||disk full');
  const page = await signIn('root', PHONE);
  await open(page, '#ops');
  await page.locator('#incidents').waitFor();
  await box(page, 'Message').fill('hello @nobody-of-this-name');
  await button(page, 'Send').click();
  await shows(page, 'matches no one');
  const [notice, back] = await Promise.all(['#problem', '#back'].map((id) => page.locator(id).boundingBox()));
  assert.ok(notice && back && back.y > 30 && notice.y >= back.y + back.height, JSON.stringify({ notice, back }));
  await look(page, 'notice');
});

test('search says what it covers, what it does not know, and when it has only this device', async () => {
  const page = await signIn('anna');
  /** @param {string} typed @param {string} expected */
  async function search(typed, expected) {
    await page.getByRole('searchbox').fill(typed);
    await page.keyboard.press('Enter');
    await shows(page, expected);
  }
  await search('sushi', 'No results for “sushi”');
  await shows(page, 'all public rooms');
  await search('pizza in:lunch', '1 result for “pizza in:lunch”');
  await search('pizza in:diner', 'There is no room called #diner.');
  await search('hello with:nobody', 'No account is called nobody.');
  await search('hello from:gone', '1 result');
  await search('is:saved from:lukasz', 'No account is called lukasz. Did you mean lw (Łukasz Wałęsa)?');
  await shows(page, '“is:” is not a filter');
  await look(page, 'search');
  for (const id of [2, 3]) await order('kill', id);
  await search('hello from:zed', '1 result for “hello from:zed” on this device');
  await order('restart', 2);
  await page.locator('#found', { hasText: 'on this device' }).waitFor({ state: 'hidden' });
  await shows(page, '1 result');
});
