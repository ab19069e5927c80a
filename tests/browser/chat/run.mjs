// @ts-check
// The page in a real browser, against real replicas (real.mjs). tests/program/browser.rs runs it.
// Holds: `plainsong client` and the web client send each message once and show it once when their replica dies.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { sentence } from '../../../crates/web/assets/connection/wire.js';
import { IS_FULL } from '../../tier/tier.mjs';
import { useAction } from '../support/menus.mjs';
import {
  PASSWORD, box, browser, button, chat, guest, line, lines, open, order, proxies, replicas, requests, say, serving, sign, startReplicas, status, until,
  url, visit,
} from '../support/real.mjs';

/** A page leaves a replica that hangs within this. Times are judged in the tier `full` alone, as in tests/e2e. */
const RIGHT_WITHIN = IS_FULL ? 5_000 : Infinity;

await startReplicas();

/** @param {string[]} texts */
const said = (texts) => texts.filter((text) => text.startsWith('past|')).map((text) => text.split('|').slice(5).join('|'));

/** `plainsong client` in a terminal. @param {string} account */
function terminal(account) {
  const client = `stty cols 200 rows 50; exec "$PLAINSONG" client --login ${account}`;
  const servers = replicas.map(({ port }) => `127.0.0.1:${port}`).join();
  const env = { ...process.env, TERM: 'xterm', NO_COLOR: '1', PLAINSONG_SERVERS: servers, PLAINSONG_PASSWORD: PASSWORD };
  const child = spawn('script', ['-qfc', client, '/dev/null'], { env });
  let shown = '';
  child.stdout.setEncoding('utf8').on('data', (text) => (shown += text));
  return {
    shown: () => shown,
    /** @param {string} typed */
    type: (typed) => child.stdin.write(`${typed}\r`),
    /** @param {string} text */
    sees: (text) => until(`${account} sees ${text}`, () => shown.includes(text)),
    end: () => new Promise((resolve) => child.on('close', resolve).stdin.end('\x04')),
  };
}

test('two people at two replicas make accounts and talk in a room', async () => {
  const alice = await guest(1, 'alice', '#ops');
  const bob = await guest(2, 'bob', '#ops');
  await say(alice, 'disk 3 is full');
  await line(bob, 'disk 3 is full').waitFor();
  await say(bob, 'on it');
  await line(alice, 'on it').waitFor();
  await until('both are counted', async () => /2 online/.test(await alice.getByRole('main').innerText()));
  await say(alice, 'run `df -h`, @bob');
  await bob.getByRole('code').getByText('df -h', { exact: true }).waitFor();
  // The name of a person leads to a chat with them.
  await bob.getByRole('log').getByText('alice', { exact: true }).first().click();
  await bob.getByPlaceholder('Message alice').waitFor();
  await until('she is online', async () => (await chat(bob, 'alice').getAttribute('title')) === 'online');
  await box(bob, 'Open').fill('op');
  await chat(bob, 'alice').waitFor({ state: 'detached' });
  await chat(bob, '#ops').waitFor();
});

test('signing up needs a password of eight characters, and a shorter one still signs in', async () => {
  const page = await visit(1);
  await box(page, 'Name').fill('terse');
  await box(page, 'Password').fill('1');
  await button(page, 'Sign up').click();
  await page.getByRole('alert').getByText('Choose a password of at least 8 characters.').waitFor();
  await lines(1, 'create|terse|1');
  await button(page, 'Sign in').click();
  await box(page, 'Open').waitFor();
});

test('a wrong password is told in a sentence', async () => {
  const page = await visit(1);
  await box(page, 'Name').fill('alice');
  await box(page, 'Password').fill('a guess');
  await button(page, 'Sign in').click();
  await page.getByRole('alert').getByText(sentence('WRONG_PASSWORD')).waitFor();
  assert.doesNotMatch(await page.getByRole('alert').innerText(), /[A-Z]{3}|_/);
  await sign(page, 'Sign in', 'alice');
  await chat(page, '#ops').waitFor();
});

test('a replica that is killed while a line is typed costs nothing', async () => {
  const carol = await guest(1, 'carol', '#kill');
  await box(carol, 'Message').fill('it was the');
  await until('the worker has its copy', () => carol.evaluate(async () => (await navigator.serviceWorker.ready).active?.state === 'activated'));
  await order('kill', 1);
  await box(carol, 'Message').press('End');
  await carol.keyboard.type(' log again');
  await carol.keyboard.press('Enter');
  await line(carol, 'it was the log again').waitFor();
  await carol.getByText('sending').waitFor({ state: 'detached' });
  await status(carol, 'connected').waitFor({ state: 'attached' });
  // The page came from the replica that is dead now.
  await carol.reload();
  await line(carol, 'it was the log again').waitFor();
  assert.equal(await line(carol, 'it was the log again').count(), 1);
});

test('unread lines are counted, and begin under a line of their own', async () => {
  const dave = await guest(1, 'dave', '#news');
  await open(dave, '#other');
  const erin = await guest(2, 'erin', '#news');
  await say(erin, 'first');
  await say(erin, 'second');
  await chat(dave, '#news •').waitFor();
  await until('the title counts', async () => (await dave.title()).startsWith('•'));
  await chat(dave, '#news').click();
  await dave.getByRole('separator', { name: 'New' }).waitFor();
  const texts = (await dave.getByRole('log').innerText()).split('\n').map((text) => text.trim());
  assert.ok(texts.indexOf('New') < texts.indexOf('first'), texts.join());
  await until('they are read', async () => !(await dave.title()).startsWith('•'));
  await until('other devices learn it', async () => {
    const answer = await lines(3, `login|dave|${PASSWORD}`, 'chats');
    return answer.some((text) => /^chat\|#news\|.*\|0\|$/.test(text));
  });

  // Erased, and sent, while the page was away.
  await order('pause', serving());
  const from = Date.now();
  const paused = serving();
  const other = (paused % replicas.length) + 1;
  const history = await lines(other, `login|erin|${PASSWORD}`, 'history|#news');
  const first = history.find((text) => text.endsWith('|first'))?.split('|')[1];
  await lines(other, `login|erin|${PASSWORD}`, `erase|${first}`, 'send|dave|are you there?');
  await line(dave, 'first').waitFor({ state: 'detached' });
  await chat(dave, 'erin 1').waitFor();
  assert.ok(Date.now() - from < RIGHT_WITHIN, 'right within 5 s of a replica that hangs');
  await line(dave, 'second').waitFor();
});

test('two hundred lines are there once and in order, though replicas die, answers are lost and the page is reloaded', async () => {
  const frank = await guest(1, 'frank', '#many');
  // No line may be shown twice, not for a moment.
  await frank.addInitScript(() => {
    const look = () => {
      const texts = [...document.querySelectorAll('[role=log] .text')].map((text) => text.textContent);
      const twice = texts.filter((text, at) => texts.indexOf(text) !== at);
      if (twice.length) sessionStorage.twice = `${sessionStorage.twice ?? ''}${twice} `;
    };
    addEventListener('DOMContentLoaded', () => {
      new MutationObserver(look).observe(/** @type {Element} */ (document.querySelector('[role=log]')), { childList: true, subtree: true });
    });
  });
  await frank.reload();
  const typed = Array.from({ length: 200 }, (_, at) => `line ${at + 1}`);
  proxies.forEach((proxy) => (proxy.loseEvery = 13));
  let dead = 0;
  for (const [at, text] of typed.entries()) {
    await say(frank, text);
    if (at % 40 === 20) {
      if (dead) await order('restart', dead);
      await until('the page is connected', () => serving() > 0);
      dead = serving();
      await order('kill', dead);
    }
    if (at === 70 || at === 150) await frank.reload();
  }
  await order('restart', dead);
  await until('all have their answer', async () => (await frank.getByText('sending').count()) === 0);
  assert.ok(proxies.some((proxy) => proxy.lost > 0), 'no answer was lost');
  proxies.forEach((proxy) => (proxy.loseEvery = 0));
  const history = await lines(1, `login|frank|${PASSWORD}`, 'history|#many||1000');
  assert.deepEqual(said(history), typed);
  assert.equal(await frank.evaluate(() => sessionStorage.twice), undefined);

  // The newest are there, the others come when they are scrolled to.
  await frank.reload();
  await line(frank, 'line 200').waitFor();
  assert.equal(await line(frank, 'line 1').count(), 0);
  await frank.getByRole('log').hover();
  await until('the first line is there', async () => {
    await frank.mouse.wheel(0, -3000);
    return (await line(frank, 'line 1').count()) === 1;
  });
  const shown = await frank.locator('[role=log] .text').allTextContents();
  assert.deepEqual(shown, typed);
});

test('page, terminal and nc end with the same texts, reactions and order, though leaders die', async () => {
  const quinn = await guest(1, 'quinn', '#same');
  const asSam = [`create|sam|${PASSWORD}`, 'join|#same'];
  // The first request of this kind needs all replicas.
  await lines(2, `create|rosa|${PASSWORD}`, 'find|x');
  const rosa = terminal('rosa');
  rosa.type('/join #same');
  await rosa.sees('now chatting in #same');
  /** @param {string} text */
  const rowOf = (text) => quinn.locator('.line:not(.note)', { has: quinn.getByText(text, { exact: true }) });
  /** @param {string} text @param {string} name */
  const press = async (text, name) => {
    await rowOf(text).hover({ position: { x: 2, y: 5 } });
    await button(rowOf(text), name).click();
  };
  const isSent = () => until('all is sent', async () => (await quinn.getByText('sending').count()) === 0);
  for (let round = 0; round < 4; round++) {
    await say(quinn, `from the page ${round}`);
    await rosa.sees(`quinn: from the page ${round}`);
    rosa.type(`from the terminl ${round}`);
    await line(quinn, `from the terminl ${round}`).waitFor();
    const leader = Number((await lines(2, 'status')).join().match(/ok\|status\|\d+\|(\d+)/)?.[1]);
    await order('kill', leader);
    // While the others choose a leader.
    for (const [typed, told] of [
      ['/react 👀', `reacting with 👀 to quinn: from the page ${round}`],
      [`/edit from the terminal ${round}`, `editing rosa: from the terminl ${round}`],
      [`/reply yes ${round}`, `replying to quinn: from the page ${round}`],
    ]) {
      // Lines that come together are a paste.
      rosa.type(typed);
      await rosa.sees(told);
    }
    await press(`from the page ${round}`, '👍');
    const other = (leader % replicas.length) + 1;
    const found = await lines(other, ...asSam, `find|"page ${round}"`);
    const id = found.find((text) => text.startsWith('past|'))?.split('|')[1];
    await lines(other, ...asSam, `react|${id}|👀`, `reply|${id}|no ${round}`);
    await isSent();
    await box(quinn, 'Message').press('ArrowUp');
    await until('it is to be corrected', async () => (await box(quinn, 'Message').inputValue()) === `from the page ${round}`);
    await say(quinn, `from the page ${round}, corrected`);
    await line(quinn, `from the terminal ${round}`).waitFor();
    await press(`from the terminal ${round}`, '✅');
    await order('restart', leader);
  }
  await isSent();
    await button(rowOf('from the page 3, corrected'), '2 replies').waitFor();

  /** @typedef {{ from: string, text: string, kinds: string[], names: string[] }} Said */
  /** @param {number} id @param {string} account */
  const read = async (id, account) => {
    const answer = await lines(id, `login|${account}|${PASSWORD}`, 'history|#same||100');
    /** @type {Map<string, Said>} */
    const all = new Map();
    for (const [what, number, from, , , ...text] of answer.map((one) => one.split('|'))) {
      if (what === 'past') all.set(number, { from, text: text.join('|'), kinds: [], names: [] });
    }
    for (const [, , , what, by, number, kind, count] of answer.map((one) => one.split('|'))) {
      if (what !== 'reacted') continue;
      all.get(number)?.kinds.push(`${kind} ${count}`);
      all.get(number)?.names.push(`${kind} ${by.replaceAll(',', ', ')}`);
    }
    return [...all.values()];
  };
  const all = await read(1, 'quinn');
  assert.equal(all.length, 16);
  for (const id of [2, 3]) assert.deepEqual(await read(id, 'quinn'), all);
    const isReply = (/** @type {Said} */ { text }) => /^(yes|no) /.test(text);
  const wanted = JSON.stringify(all.filter((said) => !isReply(said)).map(({ text, kinds }) => [text, kinds]));
  const shown = async () => JSON.stringify(await quinn.locator('.line:not(.note)').evaluateAll((rows) => rows.map((row) =>
    [row.querySelector('.text')?.textContent, [...row.querySelectorAll('.kinds button')].map((kind) => kind.textContent)])));
  await until('the page shows what the replicas have', async () => (await shown()) === wanted);
  await quinn.reload();
  await until('it does when it is opened again', async () => (await shown()) === wanted);  for (let round = 0; round < 4; round++) {
    const root = `from the page ${round}, corrected`;
    const thread = [root, ...all.filter(isReply).map(({ text }) => text).filter((text) => text.endsWith(` ${round}`))];
    await button(rowOf(root), '2 replies').click();
    await until('the thread has its replies', async () => `${await quinn.locator('#thread-log .text').allTextContents()}` === `${thread}`);
  }

  const before = rosa.shown().length;
  rosa.type('/to #same');
  const last = (await read(1, 'rosa')).slice(-8);
  await until('the terminal shows them', () => rosa.shown().slice(before).includes(`${last.at(-1)?.from}: ${last.at(-1)?.text}`));
  let rest = rosa.shown().slice(before);
  for (const { from, text, names } of last) {
    for (const part of [`${from}: ${text}`, ...names.toSorted()]) {
      assert.ok(rest.includes(part), `${part} is not in ${rest}`);
      rest = rest.slice(rest.indexOf(part));
    }
  }
  await rosa.end();
});

test('files that are sent while replicas die are there once, and whole', async () => {
  const [ann, bob] = [await visit(1), await visit(2)];
  await sign(ann, 'Sign up', 'fay');
  await open(ann, '#files');
  await sign(bob, 'Sign up', 'fred');
  await open(bob, '#files');
  const picture = await ann.screenshot({ clip: { x: 0, y: 0, width: 320, height: 200 } });
  const log = Buffer.alloc(3_000_000, 'the disk is full\n');
  const chooser = ann.waitForEvent('filechooser');
  await button(ann, 'Attach').click();
  await (await chooser).setFiles([
    { name: 'graph.png', mimeType: 'image/png', buffer: picture },
    { name: 'disk.log', mimeType: 'text/plain', buffer: log },
  ]);
  await box(ann, 'Message').fill('what happened');
  await button(ann, 'Send').click();
  await order('kill', 1);
  const shown = bob.getByRole('log').getByRole('img', { name: 'graph.png' });
  await until('the picture is loaded', async () => (await shown.count()) === 1 && shown.evaluate((image) => /** @type {HTMLImageElement} */ (image).naturalWidth === 320));
  const row = bob.getByRole('log').locator('.file', { hasText: 'disk.log' });
  await row.waitFor();
  const download = bob.waitForEvent('download');
  await button(row, 'Save').click();
  assert.deepEqual(readFileSync(await (await download).path()), log);
  for (const page of [ann, bob]) {
    await line(page, 'what happened').waitFor();
    assert.deepEqual([await page.getByRole('log').getByRole('img').count(), await row.count()], [1, 1]);
  }
});

test('a room is run from its title, and signing out leaves nothing', async () => {
  const kim = await guest(1, 'kim', '#club');
  await lines(2, `create|lena|${PASSWORD}`);
  const title = kim.getByRole('main').getByRole('button', { name: '#club' });
  await title.click();
  await button(kim, 'Add people').click();
  await kim.keyboard.type('lena');
  await button(kim, 'Add').click();
  await kim.getByRole('dialog').getByText('2 members').waitFor();
  await button(kim, 'Edit topic').click();
  await kim.keyboard.type('members | only');
  await kim.keyboard.press('Enter');
  await button(kim, 'Make private').click();
  await button(kim.getByRole('dialog').last(), 'Make private').click();
  await kim.getByRole('dialog').getByText('This room is private').waitFor();
  await kim.keyboard.press('Escape');
  await kim.getByRole('main').getByText('members | only', { exact: true }).waitFor();
  const mike = await guest(3, 'mike');
  await box(mike, 'Open').fill('#club');
  await box(mike, 'Open').press('Enter');
  await mike.getByRole('alert').getByText('This room is private').waitFor();
  await title.click();
  await button(kim, 'Delete room').click();
  await button(kim.getByRole('dialog').last(), 'Delete room').click();
  await chat(kim, '#club').waitFor({ state: 'detached' });

  assert.doesNotMatch(await kim.evaluate(() => JSON.stringify({ ...localStorage, ...sessionStorage })), new RegExp(PASSWORD));
  // The same browser has a login at the address of another replica.
  const other = await kim.context().newPage();
  await other.goto(url(2));
  await sign(other, 'Sign in', 'kim');
  await kim.getByRole('button', { name: 'kim' }).click();
  await button(kim, 'Sign out').click();
  await box(kim, 'Name').waitFor();
  await until('all is gone', () => kim.evaluate(async () => {
    const workers = await navigator.serviceWorker.getRegistrations();
    return localStorage.length + sessionStorage.length + workers.length + (await caches.keys()).length === 0;
  }));
  await box(other, 'Name').waitFor();
  await until('all is gone there', () => other.evaluate(() => localStorage.length + sessionStorage.length === 0));
});

test('an owner lets all messages of a room alert, and a direct message is taken back for both', async () => {
  const [tom, una] = [await guest(1, 'tom', '#pager'), await guest(2, 'una', '#pager')];
  await button(tom.getByRole('main'), '#pager').click();
  await tom.getByLabel('Default for members').selectOption('All messages');
  await button(una.getByRole('main'), '#pager').click();
  for (const page of [tom, una]) {
    await until('it is the level', async () => (await page.getByLabel('Notify me about').inputValue()) === 'all');
    await page.keyboard.press('Escape');
  }
  await open(tom, 'una');
  await say(tom, ':key: hunter2');
  await chat(una, 'tom').click();
  await line(una, '🔑 hunter2').waitFor();
  await tom.getByText('sending').waitFor({ state: 'detached' });
  await useAction(tom, 'Delete', (target) => target.press('Enter'));
  await button(tom.getByRole('dialog'), 'Delete').click();
  for (const page of [tom, una]) await line(page, '🔑 hunter2').waitFor({ state: 'detached' });
  assert.deepEqual(said(await lines(3, `login|una|${PASSWORD}`, 'history|tom')), []);
});

test('a direct message and a call by name notify, other lines and muted chats do not', async () => {
  const nina = await visit(1);
  await nina.addInitScript(() => {
    /** @type {string[]} */
    const shown = [];
    const Notification = class {
      static permission = 'granted';
      /** @param {string} title @param {{ body: string, tag: string }} options */
      constructor(title, { body, tag }) {
        this.tag = tag;
        shown.push(`${title}: ${body}`);
      }
      close() {}
    };
    Object.assign(window, { shown, Notification });
  });
  await nina.reload();
  await sign(nina, 'Sign up', 'nina');
  await open(nina, '#quiet');
  await open(nina, '#calls');
  await open(nina, '#away');
  await nina.getByRole('main').getByRole('button', { name: '#away' }).waitFor();
  await chat(nina, '#quiet').click();
  await nina.getByRole('main').getByRole('button', { name: '#quiet' }).click();
  await nina.getByLabel('Notify me about').selectOption('Nothing');
  await nina.keyboard.press('Escape');
  await chat(nina, '#away').click();
  const all = ['join|#quiet', 'join|#calls', 'send|#quiet|@nina psst', 'send|#calls|hello', 'send|#calls|@nina, look', 'send|nina|hi'];
  await lines(2, `create|olaf|${PASSWORD}`, ...all);
  const shown = () => nina.evaluate(() => /** @type {typeof window & { shown: string[] }} */ (window).shown);
  await until('both came', async () => (await shown()).length > 1);
  assert.deepEqual((await shown()).sort(), ['olaf in #calls: @nina, look', 'olaf: hi']);
});

test('on a phone the chats come first, and nothing is wider than it', async () => {
  const phone = { viewport: { width: 360, height: 640 }, isMobile: true, hasTouch: true };
  const gina = await guest(1, 'gina', '', phone);
  const isWide = () => gina.evaluate(() => document.documentElement.scrollWidth > innerWidth);
  assert.ok(!(await isWide()));
  await open(gina, '#phone');
  assert.ok(!(await box(gina, 'Open').isVisible()));
  await box(gina, 'Message').fill('a'.repeat(300));
  await gina.keyboard.press('Enter');
  assert.equal(await box(gina, 'Message').inputValue(), `${'a'.repeat(300)}\n`);
  await button(gina, 'Send').tap();
  await line(gina, 'a'.repeat(300)).waitFor();
  assert.ok(!(await isWide()));
  await lines(2, `create|henry|${PASSWORD}`, 'send|gina|hello');
  await until('*Chats* counts', async () => /1/.test(await button(gina, 'Chats').innerText()));
  await button(gina, 'Chats').tap();
  await chat(gina, 'henry 1').waitFor();
  const small = await gina.locator('button:visible, input:visible').evaluateAll((all) =>
    all.filter((one) => one.getBoundingClientRect().height < 44).map((one) => one.outerHTML));
  assert.deepEqual(small, []);
});

test('everything works by keyboard alone', async () => {
  const page = await visit(1);
  await page.keyboard.type('ida');
  await page.keyboard.press('Tab');
  await page.keyboard.type(PASSWORD);
  await page.keyboard.press('Tab');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await box(page, 'Open').waitFor();
  await page.keyboard.type('#keys');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog', { name: 'New room' }).waitFor();
  await page.keyboard.press('Enter');
  await box(page, 'Message').waitFor();
  await until('the message has the focus', () => box(page, 'Message').evaluate((it) => it === document.activeElement));
  await page.keyboard.type('one');
  await page.keyboard.press('Shift+Enter');
  await page.keyboard.type('two');
  await page.keyboard.press('Enter');
  await line(page, 'one two').waitFor();
  await until('it is sent', async () => (await page.getByText('sending').count()) === 0);
  await page.keyboard.press('ArrowUp');
  assert.equal(await box(page, 'Message').inputValue(), 'one\ntwo', 'to correct it');
  await page.keyboard.press('Control+a');
  await page.keyboard.press('Delete');
  for (const key of ['Shift+Tab', ...Array(2).fill('ArrowRight'), 'Enter', 'ArrowUp', 'Enter']) await page.keyboard.press(key);
  await page.getByText('Delete this message for everyone?').waitFor();
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await line(page, 'one two').waitFor({ state: 'detached' });
  await page.keyboard.press('Control+k');
  await page.keyboard.type('#keys2');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog', { name: 'New room' }).waitFor();
  await page.keyboard.press('Enter');
  await chat(page, '#keys2').waitFor();
});

test('a hostile text is text, and a hostile page is refused', async () => {
  const page = await guest(1, 'jack', '#hostile');
  const hostile = '<img src=x onerror="document.title=1"><script>alert(1)</script> javascript:alert(1) \u202eabc';
  await say(page, hostile);
  await line(page, hostile).waitFor();
  assert.equal(await page.locator('[role=log] img, [role=log] script, [role=log] a').count(), 0);
  const long = Array.from({ length: 30 }, (_, at) => `row ${at}`);
  await box(page, 'Message').fill(long.join('\n'));
  await page.keyboard.press('Enter');
  await page.getByText('row 29').waitFor();
  assert.equal(await page.getByText('row 12').count(), 0);
  await button(page, 'Show all 30 lines').click();
  await page.getByText('row 12').waitFor();

  const stranger = await browser.newPage();
  await stranger.route('http://evil.example/', (route) => route.fulfill({ contentType: 'text/html', body: '<p>evil' }));
  await stranger.goto('http://evil.example/');
  const opened = await stranger.evaluate((address) => new Promise((resolve) => {
    const socket = new WebSocket(address);
    socket.onopen = () => resolve(true);
    socket.onerror = () => resolve(false);
  }), `${url(1).replace('http', 'ws')}lines`);
  assert.equal(opened, false);
});

test('the page asks no other host, and loads in a few requests', async () => {
  const context = await browser.newContext({ serviceWorkers: 'block' });
  const page = await context.newPage();
  /** @type {import('playwright-core').Response[]} */
  const responses = [];
  page.on('response', (response) => responses.push(response));
  await page.goto(url(1), { waitUntil: 'networkidle' });
  const encodings = new Map(responses.map((response) => [new URL(response.url()).pathname, response.headers()['content-encoding']]));
  assert.ok(responses.length < 10, [...encodings.keys()].join());
  for (const path of ['/', '/main.js', '/style.css']) assert.equal(encodings.get(path), 'gzip', path);
  const known = replicas.map(({ door }) => `127.0.0.1:${door}`);
  assert.deepEqual([...requests].filter((host) => !known.includes(host)), []);
});
