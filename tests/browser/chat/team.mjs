// @ts-check
// The page as a team uses it, in a real browser (stage.mjs). Each test is named after what happened. tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { seen } from '../support/hands.mjs';
import { useAction } from '../support/menus.mjs';
import { PASSWORD, PHONE, box, button, device, fake, flush, line, open, replaceTab, say, script, search, sign, stop, until, visit } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */
/** @typedef {import('../support/stage.mjs').Context} Context */
/** @typedef {{ title?: string, body: string, renotify: boolean }} Note */
/** Where a test keeps the notifications of a page. @typedef {typeof window & { notes: Note[] }} Noted */

/** A page of its own in a room. @param {string} name @param {string} room @param {Context} [context] */
async function guest(name, room = '#ops', context = undefined) {
  const page = await visit(context ?? (await device()));
  await sign(page, 'Sign up', name);
  await open(page, room);
  return page;
}

/** An account without a page, which writes many lines at once. @param {string} name @param {string} room */
function writer(name, room) {
  const connection = Object.assign(fake.connect(), { socket: { send() {} } });
  for (const text of [`create|${name}|${PASSWORD}`, `join|${room}`]) connection.write(text);
  return (/** @type {string[]} */ texts) => {
    texts.forEach((text) => connection.write(`send|${room}|${text}`));
    flush();
  };
}

const isTooWide = (/** @type {Page} */ page) => page.evaluate(() => document.documentElement.scrollWidth > innerWidth);

const rows = (/** @type {Page} */ page) => page.locator('.line').count();

/** Notifications are counted, not shown. @param {Context} context */
const countNotes = (context) => context.addInitScript(() => {
  /** @type {Note[]} */
  const notes = [];
  const Notification = class {
    static permission = 'granted';
    /** @param {string} title @param {Note} options */
    constructor(title, options) {
      notes.push({ title, ...options });
      Object.assign(this, options);
    }
    close() {}
  };
  Object.assign(window, { notes, Notification });
});
const notes = (/** @type {Page} */ page) => page.evaluate(() => /** @type {Noted} */ (window).notes);

test('Enter that accepted a Japanese word in Safari sent it (the event is imitated)', async () => {
  const page = await guest('ann');
  await box(page, 'Message').fill('にほん');
  await page.evaluate(() => {
    const event = new KeyboardEvent('keydown', { key: 'Enter', keyCode: 229, bubbles: true, cancelable: true });
    /** @type {HTMLElement} */ (document.getElementById('message')).dispatchEvent(event);
  });
  assert.equal(await box(page, 'Message').inputValue(), 'にほん');
  await box(page, 'Message').press('Enter');
  await line(page, 'にほん').waitFor();
});

test('on a translated page, Delete was dead (the translation is imitated)', async () => {
  const page = await guest('ann');
  await say(page, 'a mistake');
  await page.evaluate(() => {
    const button = document.querySelector('#tools [name=menu]');
    const font = Object.assign(document.createElement('font'), { textContent: 'Mehr' });
    button?.replaceChildren(font);
  });
  await line(page, 'a mistake').hover({ position: { x: 2, y: 5 } });
  await page.getByText('Mehr').click();
  await button(page, 'Delete').click();
  await button(page.getByRole('dialog'), 'Delete').click();
  await line(page, 'a mistake').waitFor({ state: 'detached' });
});

test('a pasted picture disappeared without a word', async () => {
  const page = await guest('ann');
  await page.evaluate(() => {
    const data = new DataTransfer();
    data.items.add(new File(['x'], 'screen.png', { type: 'image/png' }));
    const event = new ClipboardEvent('paste', { clipboardData: data, bubbles: true });
    /** @type {HTMLElement} */ (document.getElementById('message')).dispatchEvent(event);
  });
  await page.getByRole('alert').getByText('Files cannot be sent here').waitFor();
});

test('after a login that failed, the password was gone', async () => {
  const page = await visit(await device());
  await box(page, 'Name').fill('ann');
  await box(page, 'Password').fill(PASSWORD);
  await button(page, 'Sign in').click();
  await page.getByText('No account has this name. Sign up creates it.').waitFor();
  await button(page, 'Sign up').click();
  await box(page, 'Open').waitFor();
});

test('a tab was closed, and a message that waited and half of another were lost', async () => {
  const context = await device();
  const page = await guest('ann', '#ops', context);
  stop();
  await say(page, 'this waits');
  await box(page, 'Message').fill('half a sen');
  const next = await replaceTab(page);
  fake.isDown = false;
  await next.goto(`${fake.doors[0]}/`);
  await open(next, '#ops');
  assert.equal(await box(next, 'Message').inputValue(), 'half a sen');
  await line(next, 'this waits').waitFor();
  await until('it is stored', () => fake.said.length === 1);
});

test('links in brackets, before Chinese punctuation and with braces broke', async () => {
  const page = await guest('ann');
  writer('bot', '#ops')(['[http://a.example/x] 见 http://a.example/页。然后 http://a.example/g?q=up{job="node"}==0']);
  await line(page, 'http://a.example/x').waitFor();
  const links = await page.getByRole('log').getByRole('link').allInnerTexts();
  assert.deepEqual(links, ['http://a.example/x', 'http://a.example/页', 'http://a.example/g?q=up{job="node"}==0']);
});

test('a wide table moved the page of a phone, and a copy had lost the marks', async () => {
  const page = await guest('ann', '#ops', await device({ viewport: { width: 360, height: 700 } }));
  const texts = [
    'This is what df says here:\nFilesystem  Size  Used  Available  Mounted on\n/dev/sda1   100G   94G         6G  /var/lib/plainsong\n\nIt is *full*.',
    '> is _it_ `full`?\n*yes*, see #ops\n```\na:\n  b\n```\n**bye**',
  ];
  writer('bot', '#ops')(texts.map((text) => text.replaceAll('\n', '\u2028')));
  await page.getByRole('log').getByText('bye', { exact: false }).waitFor();
  const copies = await page.locator('.line:not(.note) .text').evaluateAll((rows) => rows.map((row) => {
    getSelection()?.selectAllChildren(row);
    return `${getSelection()}`;
  }));
  assert.deepEqual(copies, texts);
  const scrolls = await page.evaluate(() => ['html', '#log', 'code.block'].map((name) => {
    const { scrollWidth = 0, clientWidth = 0 } = document.querySelector(name) ?? {};
    return scrollWidth > clientWidth;
  }));
  assert.deepEqual(scrolls, [false, false, true], 'only the table scrolls sideways');
});

test('a long text that was opened jumped to its end', async () => {
  const page = await guest('ann');
  const write = writer('bot', '#ops');
  write([Array.from({ length: 90 }, (_, at) => `row ${at}`).join('\u2028')]);
  await button(page, 'Show all 90 lines').click();
  write(['next']);
  await page.getByText('next', { exact: true }).waitFor();
  assert.ok(await button(page, '↓ Newest').isVisible());
});

test('a room in a text opens, and is joined only after a question', async () => {
  const page = await guest('ann');
  writer('bot', '#news');
  await say(page, 'see #ops or #news.');
  await page.getByRole('log').getByRole('link', { name: '#news' }).click();
  await page.getByRole('heading', { name: 'Join #news?' }).waitFor();
  assert.ok(!fake.rooms.get('#news')?.members.includes('ann'));
  await button(page, 'Join').click();
  await page.getByPlaceholder('Message #news').waitFor();
  await say(page, 'back to #ops');
  await page.getByRole('log').getByRole('link', { name: '#ops' }).click();
  await page.getByPlaceholder('Message #ops').waitFor();
});

test('on a phone, a tap on a notification did not open the chat (the tap is imitated)', async () => {
  const context = await device({ serviceWorkers: 'allow', permissions: ['notifications'] });
  const page = await guest('ann', '#ops', context);
  await open(page, '#quiet');
  const worker = context.serviceWorkers()[0] ?? (await context.waitForEvent('serviceworker'));
  await until('it serves the page', () => page.evaluate(async () => Boolean((await navigator.serviceWorker.ready).active)));
  await worker.evaluate(() => {
    const event = new Event('notificationclick');
    Object.assign(event, { notification: { close() {}, data: '#ops' }, waitUntil() {} });
    /** @type {typeof window & { clients: { claim: () => Promise<void> } }} */ (self).clients.claim().then(() => self.dispatchEvent(event));
  });
  await page.getByPlaceholder('Message #ops').waitFor();
});

test('going back to a busy room froze the page, and the first unread line was not found', async () => {
  const page = await guest('ann');
  const write = writer('bot', '#ops');
  write(['seen']);
  await line(page, 'seen').waitFor();
  await open(page, '#quiet');
  write(Array.from({ length: 3000 }, (_, at) => `line ${at}`));
  await page.getByRole('navigation').getByText('•').waitFor();
  await open(page, '#ops');
  await line(page, 'line 0').waitFor();
  assert.ok((await rows(page)) <= 160, `${await rows(page)} rows`);
  await until('it is in view', () => line(page, 'line 0').evaluate((row) => row.getBoundingClientRect().top > 0));
  await button(page, '↓ Newest').click();
  await until('the end is in view', () => line(page, 'line 2999').evaluate((row) => row.getBoundingClientRect().bottom < innerHeight));
  assert.ok((await rows(page)) <= 160, `${await rows(page)} rows`);
  await until('the room is read', async () => !(await page.getByRole('navigation').getByText('999+').count()));
});

test('the second message of a chat was silent, and what one tab showed was told by another', async () => {
  const context = await device();
  await countNotes(context);
  const page = await guest('ann', '#ops', context);
  const write = writer('bot', '#ops');
  await open(page, '#quiet');
  write(['one, @ann']);
  await until('the first is told', async () => (await notes(page)).length === 1);
  write(['two, @ann', 'three, @ann.k']);
  await until('both are told', async () => (await notes(page)).length === 2);
  assert.deepEqual((await notes(page)).map(({ body, renotify }) => [body, renotify]), [['one, @ann', true], ['two, @ann', true]]);
  const { socket } = /** @type {import('../support/stage.mjs').Connection} */ ([...fake.connections].find(({ me }) => me === 'ann'));
  const other = await visit(context);
  await open(other, '#ops');
  await line(other, 'two, @ann').waitFor();
  // A tab waits only a moment for the others. So the first one gets the message after it has heard from the second, however slow that is.
  await page.evaluate('self.tabs = new BroadcastChannel("plainsong"); tabs.onmessage = ({ data }) => (self.seenId = data); 0');
  const { send } = socket;
  /** @type {string[]} */
  const held = [];
  socket.send = (text) => void (/^(msg|event)\|/.test(text) ? held.push(text) : send(text));
  write(['four, @ann']);
  await until('the second tab has shown it', async () => (await page.evaluate('self.seenId')) === fake.said.at(-1)?.id);
  assert.deepEqual(await notes(other), []);
  await other.close();
  socket.send = send;
  held.filter((text) => !text.includes('|read|')).forEach((text) => send(text));
  write(['five, @ann']);
  await until('the next one is told', async () => (await notes(page)).length > 2);
  assert.deepEqual((await notes(page)).slice(2).map(({ body }) => body), ['five, @ann']);
});

test('a muted room hid a mention, and the phone did not know that it was muted', async () => {
  const context = await device();
  await countNotes(context);
  const page = await guest('ann', '#ops', context);
  await page.getByRole('main').getByRole('button', { name: '#ops' }).click();
  await page.getByLabel('Notify me about').selectOption('Nothing');
  await page.keyboard.press('Escape');
  const phone = await visit(await device(PHONE));
  await sign(phone, 'Sign in', 'ann');
  await open(page, '#quiet');
  writer('bob', '#ops')(['one', 'two, @all']);
  for (const one of [page, phone]) await one.getByRole('navigation').getByRole('button', { name: '#ops @ 1' }).waitFor();
  assert.match((await phone.getByRole('navigation').getByRole('button', { name: '#ops' }).getAttribute('class')) ?? '', /muted/);
  assert.deepEqual(await notes(page), []);
});

test('the name of an open muted room was invisible', async () => {
  const page = await guest('ann');
  await page.getByRole('main').getByRole('button', { name: '#ops' }).click();
  await page.getByLabel('Notify me about').selectOption('Nothing');
  await page.keyboard.press('Escape');
  const colours = await page.locator('#muted').getByRole('button', { name: '#ops' }).evaluate((row) => {
    const { color, backgroundColor } = getComputedStyle(row);
    const light = (/** @type {string} */ rgb) => {
      const [r, g, b] = (rgb.match(/\d+/g) ?? []).map((part) => ((Number(part) / 255 + 0.055) / 1.055) ** 2.4);
      return 0.2126 * r + 0.7152 * g + 0.0722 * b;
    };
    return [color, backgroundColor].map(light);
  });
  const [dark, bright] = colours.sort((a, b) => a - b);
  assert.ok((bright + 0.05) / (dark + 0.05) > 4.5, `${colours}`);
});

test('a call in the last of many rooms changed nothing in view, and most people were away', async () => {
  const page = await guest('ann');
  const phone = Object.assign(fake.connect(), { socket: { send() {} } });
  phone.write(`login|ann|${PASSWORD}`);
  for (let at = 0; at < 150; at++) phone.write(`join|#room${at}`);
  for (let at = 0; at < 50; at++) {
    Object.assign(fake.connect(), { socket: { send() {} } }).write(`create|person${at}|x`);
    phone.write(`send|person${at}|hi`);
  }
  flush();
  const names = () => page.locator('nav li .name').allTextContents();
  await until('all rooms are listed', async () => (await names()).length === 201);
  await until('all people are online', async () => (await page.getByRole('navigation').getByTitle('online').count()) === 50);
  const before = await names();
  writer('bot', '#room100')(['news']);
  await button(page, '↓ More unread').waitFor();
  assert.deepEqual(await names(), before, 'the list has not moved');
  writer('bob', '#room149')(['look, @ann']);
  await seen(button(page, '#room149 @ 1'));
  await button(page, '↓ More unread').click();
  for (const name of ['#room100 •', '#room149 @ 1']) await seen(button(page, name));
  // So many would leave no room for the other chats.
  for (let at = 0; at < 12; at++) writer(`caller${at}`, `#room${at}`)(['look, @ann']);
  await button(page, '↑ Unread for you').click();
  await seen(button(page, '#room149 @ 1'));
});

test('the unread line stood above what was read while it came', async () => {
  const page = await guest('ann');
  const write = writer('bot', '#ops');
  write(['seen']);
  await line(page, 'seen').waitFor();
  assert.equal(await page.getByRole('separator', { name: 'New' }).count(), 0);
  await page.evaluate(() => (document.hasFocus = () => false));
  write(['not seen', 'nor this']);
  await page.getByRole('separator', { name: 'New' }).waitFor();
  const texts = (await page.getByRole('log').innerText()).split('\n').map((text) => text.trim());
  assert.equal(texts.slice(texts.indexOf('New')).find((text) => text.endsWith('seen')), 'not seen');
  await page.evaluate(() => (document.hasFocus = () => true));
  await say(page, 'my answer');
  assert.equal(await page.getByRole('separator', { name: 'New' }).count(), 0);
});

test('a page that was open for a week showed two Mondays', async () => {
  const context = await device();
  const page = await context.newPage();
  const start = new Date(fake.time());
  await page.clock.install({ time: start });
  await visit(context).then((other) => other.close());
  await page.goto(fake.doors[0]);
  await sign(page, 'Sign up', 'ann');
  await open(page, '#ops');
  writer('bot', '#ops')(['on Monday']);
  const days = () => page.locator('.day').allInnerTexts();
  await until('the day is named', async () => (await days()).join() === 'Today');
  await page.clock.setSystemTime(new Date(start.getTime() + 7 * 86_400_000));
  writer('bob', '#ops')(['a week later']);
  await line(page, 'a week later').waitFor();
  const [day] = await days();
  assert.match(day, /\d{4}$/, 'a date, and no day of this week');
});

test('several people were added by one, and a room changed without a question', async () => {
  const page = await guest('ann');
  writer('bob', '#other');
  writer('carol', '#other');
  await page.getByRole('main').getByRole('button', { name: '#ops' }).click();
  await button(page, 'Add people').click();
  await page.keyboard.type('@bob, carol');
  await button(page, 'Add').click();
  await until('both are members', () => fake.rooms.get('#ops')?.members.join() === 'ann,bob,carol');
  // The owner read that only the owner may do that.
  fake.do_join = () => 'err|FORBIDDEN|it blocks you';
  await button(page, 'Add people').click();
  await page.keyboard.type('dan');
  await button(page, 'Add').click();
  await page.getByRole('alert').getByText('has left this room, or has blocked you').waitFor();
  await page.keyboard.press('Escape');
});

test('messages got reactions, replies and corrections, by keys alone', async () => {
  const page = await guest('ann');
  const bob = await guest('bob', 'ann');
  await open(page, 'bob');
  await say(bob, 'who has the key?');
  await line(page, 'who has the key?').waitFor();
  await box(page, 'Message').press('Shift+Tab');
  for (const key of [...Array(3).fill('ArrowLeft'), 'Enter']) await page.keyboard.press(key);
  await bob.getByTitle('ann', { exact: true }).getByText('✅ 1').click();
  const both = page.getByRole('log').getByRole('button', { name: '✅ 2' });
  await both.waitFor();
  assert.equal(await both.getAttribute('title'), 'ann, bob');
  for (const key of [...Array(3).fill('ArrowRight'), 'Enter']) await page.keyboard.press(key);
  await page.keyboard.type('I hav it');
  await page.keyboard.press('Enter');
  await bob.getByRole('button', { name: 'bob⁩: who has the key?' }).waitFor();
  await page.getByText('I hav it').waitFor();
  await until('it is sent', async () => (await page.getByText('sending').count()) === 0);
  await page.keyboard.press('ArrowUp');
  await page.keyboard.press('Escape');
  assert.equal(await box(page, 'Message').inputValue(), '');
  await page.keyboard.press('ArrowUp');
  assert.equal(await box(page, 'Message').inputValue(), 'I hav it');
  await page.keyboard.press('Control+a');
  await page.keyboard.type('I have it');
  await page.keyboard.press('Enter');
  await line(bob, 'I have it').waitFor();
  assert.equal(fake.said.length, 2);
});

test('nobody could point to a message', async () => {
  const page = await guest('ann');
  const write = writer('bob', '#ops');
  write(['look at this', ...Array.from({ length: 700 }, (_, at) => `line ${at}`)]);
  const { id } = fake.said[0];
  const address = `${page.url().split('#')[0]}#ops/${id}`;
  await say(page, `see ${address}`);
  await page.getByRole('log').getByRole('link', { name: address }).click();
  const isSeen = () => line(page, 'look at this').evaluate((row) => row.getBoundingClientRect().top > 0);
  await until('it is in view', async () => (await line(page, 'look at this').count()) > 0 && isSeen());
  assert.equal(page.url(), address);
  await button(page, '↓ Newest').click();
  await line(page, 'line 699').hover({ position: { x: 2, y: 5 } });
  await useAction(page, 'Copy link');
  await until('the address names it', () => page.url().endsWith(`#ops/${fake.said[700].id}`));
  // Another account opens it.
  const phone = await device(PHONE);
  const other = await phone.newPage();
  await other.goto(address);
  await sign(other, 'Sign up', 'carol');
  await other.getByRole('heading', { name: 'Join #ops?' }).waitFor();
  await button(other, 'Join').tap();
  await other.getByPlaceholder('Message #ops').waitFor();
  await until('it leads to the message', () => other.url() === address);
  await line(other, 'look at this').waitFor();
});

test('the first and the last unread line were lost on a phone, and by keys', async () => {
  const phone = await guest('ann', '#ops', await device(PHONE));
  writer('bob', '#ops')(['one', '_two_, **three**', '> four']);
  await line(phone, 'one').tap();
  await useAction(phone, 'Mark unread', (target) => target.tap());
  assert.ok(!(await isTooWide(phone)));
  await button(phone, 'Chats').tap();
  await phone.getByRole('navigation').getByRole('button', { name: '#ops •' }).tap();
  await phone.getByRole('separator', { name: 'New' }).waitFor();
  const marks = await phone.getByRole('log').locator('em, i, strong, b:not(.who), blockquote, .quoted').allInnerTexts();
  assert.deepEqual(marks.map((text) => text.trim()), ['_two_', '**three**', '> four']);
  const page = await guest('carol');
  writer('dave', '#ops')(['five']);
  await line(page, 'five').waitFor();
  await box(page, 'Message').press('Shift+Tab');
  for (const key of [...Array(2).fill('ArrowRight'), 'Enter']) await page.keyboard.press(key);
  await page.locator('dialog.menu [name=unread]').press('Enter');
  await open(page, '#other');
  await page.getByRole('navigation').getByRole('button', { name: '#ops •' }).waitFor();
});

test('a stranger wrote again and again, and only the terminal could stop it', async () => {
  const page = await guest('ann');
  const bob = Object.assign(fake.connect(), { socket: { send() {} } });
  for (const text of [`create|bob|${PASSWORD}`, 'send|ann|buy this']) bob.write(text);
  flush();
  await page.getByRole('navigation').getByRole('button', { name: 'bob 1' }).click();
  const title = page.getByRole('main').getByRole('button', { name: 'bob' });
  await title.click();
  await button(page, 'Block').click();
  await button(page.getByRole('dialog').last(), 'Block').click();
  await button(page, 'Unblock').waitFor();
  bob.queue.length = 0;
  bob.write('send|ann|and this');
  assert.match(bob.queue.join(), /FORBIDDEN/);
  await button(page, 'Unblock').click();
  await button(page, 'Block').waitFor();
  bob.write('send|ann|sorry');
  flush();
  await line(page, 'sorry').waitFor();
  fake.do_react = () => 'err|FORBIDDEN|bob blocks ann';
  await page.keyboard.press('Escape');
  await line(page, 'sorry').hover();
  await button(page, '👍').click();
  await page.getByRole('alert').getByText('You may not write here.').waitFor();
});

test('a long line made a phone too wide, and a filter hid who called', async () => {
  const phone = await guest('ann', '#ops', await device(PHONE));
  const write = writer('bob', '#ops');
  const long = `${'a long sentence about disks '.repeat(8)}\u2028and more`;
  write([long]);
  script('bob')(`send|ann|${long}`);
  await button(phone, 'Chats').tap();
  await open(phone, 'bob');
  await phone.getByRole('log').getByText('a long sentence').tap();
  await button(phone, 'Reply').tap();
  await phone.getByText('Reply to bob: a long').waitFor();
  assert.ok(!(await isTooWide(phone)));
  // An answer that is half written is one after a look at another chat.
  await box(phone, 'Message').fill('I look, @bo');
  await phone.getByRole('option', { name: '@bob' }).tap();
  await button(phone, 'Chats').tap();
  await open(phone, '#other');
  await button(phone, 'Chats').tap();
  await phone.getByRole('navigation').getByRole('button', { name: 'bob' }).tap();
  await phone.getByText('Reply to bob: a long').waitFor();
  await button(phone, 'Send').tap();
  await phone.getByRole('log').getByText('I look, @bob').waitFor();
  await until('it is a reply', () => fake.said.at(-1)?.original === fake.said[1].id);
  const page = await guest('carol', '#quiet');
  await open(page, '#ops');
  await open(page, '#quiet');
  await box(page, 'Open').fill('nobody');
  await page.getByRole('navigation').getByRole('button', { name: '#ops' }).waitFor({ state: 'detached' });
  write(['look, @carol']);
  await page.getByRole('navigation').getByRole('button', { name: '#ops @ 1' }).waitFor();
  await box(page, 'Open').press('Escape');
  assert.equal(await box(page, 'Open').inputValue(), '');
  // By keys alone to what is found.
  await page.keyboard.press('Control+k');
  await page.keyboard.type('sentence');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: /^bob in .#ops/ }).waitFor();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.getByPlaceholder('Message #ops').waitFor();
});

test('without a majority, a correction was lost by a reload, and a line that waited was sent twice', async () => {
  // With a second address, the page would leave after the first refusal, and no replica would get the line.
  fake.doors = fake.doors.slice(0, 1);
  const page = await guest('ann');
  await say(page, 'the firts');
  await until('it is sent', async () => (await page.getByText('sending').count()) === 0);
  fake.hasQuorum = false;
  await say(page, 'waits');
  await box(page, 'Message').press('ArrowUp');
  assert.equal(await box(page, 'Message').inputValue(), '', 'a replica may have it');
  await line(page, 'the firts').hover();
  await useAction(page, 'Edit');
  await box(page, 'Message').fill('the first');
  await box(page, 'Message').press('Enter');
  await say(page, 'waits behind it');
  await box(page, 'Message').press('ArrowUp');
  assert.equal(await box(page, 'Message').inputValue(), 'waits behind it');
  await say(page, 'waits, too');
  await page.reload();
  fake.hasQuorum = true;
  await until('all is there', () => fake.said.map(({ text }) => text).join() === 'the first,waits,waits, too');
  await line(page, 'the first').waitFor();
});

test('a reply led to its original, which was no more in the page', async () => {
  const page = await guest('ann');
  await say(page, 'the first');
  const bob = Object.assign(fake.connect(), { socket: { send() {} } });
  for (const text of [`create|bob|${PASSWORD}`, 'join|#ops']) bob.write(text);
  for (let at = 0; at < 1500; at++) bob.write(`send|#ops|line ${at}`);
  bob.write(`broadcast|${fake.said[0].id}|at last`);
  flush();
  await line(page, 'at last').waitFor();
  assert.equal(await line(page, 'the first').count(), 0);
  await page.getByRole('log').getByRole('button', { name: 'the first' }).click();
  await until('it is in view', () => line(page, 'the first').evaluate((row) => row.getBoundingClientRect().top > 0));
});

test('the buttons of a message were on a phone only where it was tapped', async () => {
  const page = await guest('ann', '#ops', await device(PHONE));
  writer('bob', '#ops')(['one', 'two']);
  await line(page, 'two').waitFor();
  assert.equal(await button(page, 'Reply in thread').count(), 0);
  await line(page, 'one').tap();
  await button(page, '👍').tap();
  await button(page, '👍 1 reaction: ann').waitFor();
  assert.equal(await button(page, 'Reply in thread').count(), 0);
  assert.ok(!(await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)));
});

test('a typing error made a room, and nobody found the others', async () => {
  writer('george', '#general')(['the disk of the mail server is full']);
  const page = await visit(await device());
  await sign(page, 'Sign up', 'ann');
  // All open rooms are there to be browsed.
  await button(page, '#general').waitFor();
  await box(page, 'Open').fill('#genral');
  await button(page, 'Create #genral').waitFor();
  // Without `#`, Enter only searches.
  await box(page, 'Open').fill('genral');
  await box(page, 'Open').press('Enter');
  await page.getByText(/^No results for “.genral.”$/).waitFor();
  assert.deepEqual([...fake.rooms.keys()], ['#general']);
  await page.keyboard.press('Control+k');
  await page.keyboard.type('geo');
  await button(page, 'george').waitFor();
  await page.keyboard.press('Control+a');
  await page.keyboard.type('gener');
  await button(page, '#general').waitFor();
  await page.keyboard.press('Enter');
  await page.getByPlaceholder('Message #general').waitFor();
  await box(page, 'Message').pressSequentially('look, @geo');
  await page.getByRole('option', { name: '@george' }).waitFor();
  await box(page, 'Message').press('Tab');
  assert.equal(await box(page, 'Message').inputValue(), 'look, @george ');
});

test('what was said a week ago was not found', async () => {
  const page = await guest('ann');
  writer('bob', '#ops')(['the disk is full', ...Array.from({ length: 700 }, (_, at) => `line ${at}`)]);
  await open(page, '#other');
  await box(page, 'Open').fill('disk');
  await button(page, 'Search messages for disk').click();
  await page.getByRole('button', { name: /^bob in .#ops.*the disk is full/ }).click();
  await page.getByPlaceholder('Message #ops').waitFor();
  await until('it is in view', async () => (await line(page, 'the disk is full').count()) > 0
    && line(page, 'the disk is full').evaluate((row) => row.getBoundingClientRect().top > 0));
  fake.do_find = () => 'err|BAD_REQUEST|too many results';
  await search(page, 'full');
  await page.getByText('The server could not run this search.').waitFor();
});

test('after a jump in a short chat, what came was in view and counted as unread', async () => {
  const page = await guest('ann');
  const write = writer('bob', '#ops');
  write(['the disk is full']);
  await say(page, 'on it');
  await page.goto(`${page.url()}/${fake.said[0].id}`);
  await line(page, 'on it').waitFor();
  assert.equal(await button(page, '↓ Newest').count(), 0);
  write(['thank you']);
  await line(page, 'thank you').waitFor();
  await until('it is read', () => fake.accounts.get('ann')?.read.get('#ops') === fake.said[2].id);
  assert.equal(await page.getByRole('separator', { name: 'New' }).count(), 0);
});

test('the long name of a room made the empty message field of a phone three lines high', async () => {
  const page = await guest('ann', '#the-platform-and-infrastructure-team', await device(PHONE));
  const height = () => box(page, 'Message').evaluate((field) => field.clientHeight);
  const long = await height();
  await page.goBack();
  await open(page, '#ops');
  assert.equal(long, await height());
});
