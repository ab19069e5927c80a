// @ts-check
// What a team does on its first day, by keys and by touch (hands.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Hand, seen, testBoth, testEach } from '../support/hands.mjs';
import { PASSWORD, box, button, fake, line, paint, replicas, script, search, stop, until, visit } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

/** @param {Page} page @param {string} name */
const option = (page, name) => page.getByRole('listbox').getByRole('option', { name, exact: true });
/** Waits until this row is marked, also for a screen reader. @param {Page} page @param {string} text */
const marked = (page, text) =>
  until(`${text} is marked`, () =>
    page.evaluate((wanted) => {
      const row = document.getElementById(`${document.activeElement?.getAttribute('aria-activedescendant')}`);
      return row?.matches('.marked') && row.textContent.trim() === wanted;
    }, text),
  );
/** @param {Page} page @param {string[]} keys */
async function press(page, ...keys) {
  for (const key of keys) await page.keyboard.press(key);
}
/** @param {string[]} texts */
const stored = (...texts) => until(`${texts} is stored`, () => fake.said.map(({ text }) => text).join() === texts.join());

test('@ca and Enter sent "@ca", which carol did not hear of', async () => {
  for (const name of ['carol', 'caroline', 'anna']) script(name)('join|#ops');
  const hand = new Hand(false);
  const page = await hand.guest('ann', ['#ops']);
  const field = box(page, 'Message');
  await field.fill('@ca');
  await option(page, '@caroline').waitFor();
  await marked(page, '@carol');
  await press(page, 'Enter');
  await page.keyboard.type('@ca');
  await option(page, '@caroline').waitFor();
  await press(page, 'ArrowDown');
  await marked(page, '@caroline');
  await press(page, 'ArrowUp', 'ArrowUp', 'Tab');
  assert.equal(await field.inputValue(), '@carol @caroline ');
  // A whole name, one's own, an address of mail, and a list that was closed.
  for (const [text, ...keys] of [['@Carol'], ['@ann'], ['root@ca'], ['@ca', 'Escape']]) {
    await field.fill(text);
    if (text.startsWith('@')) await page.getByRole('listbox').waitFor();
    await press(page, ...keys, 'Enter');
  }
  await stored('@Carol', '@ann', 'root@ca', '@ca');
  script('carol')('send|ann|hello');
  await hand.open(page, 'carol');
  await hand.use(page, 'hello', 'Reply');
  await page.keyboard.type('@ca');
  await marked(page, '@carol');
  await press(page, 'Escape');
  assert.ok(await button(page, 'Cancel the reply').isVisible(), 'Esc closes only the list');
});

test('a name that is typed while the connection is lost is suggested when it is back', async () => {
  script('carol');
  const page = await new Hand(false).guest('ann', ['#ops']);
  stop();
  await box(page, 'Message').fill('@ca');
  fake.isDown = false;
  await marked(page, '@carol');
});

test('mentions are suggested and highlighted in text without spaces, and not in code', async () => {
  const bob = script('bob');
  bob('join|#ops');
  const page = await new Hand(false).guest('田中', ['#ops']);
  await box(page, 'Message').fill('请＠ｂ');
  await marked(page, '@bob');
  await press(page, 'Enter');
  assert.equal(await box(page, 'Message').inputValue(), '请@bob ');
  script('田中太郎');
  bob('send|#ops|@田中さん', 'send|#ops|@田中太郎さん', 'send|#ops|`@田中`', 'send|#ops|the end');
  await line(page, 'the end').waitFor();
  assert.deepEqual(await page.locator('.call .text').allInnerTexts(), ['@田中さん']);
});

test('a notice is shown, quoted and found without its command', async () => {
  const bot = script('bot');
  bot('join|#ops', 'send|#ops|/notice backup failed');
  bot(`broadcast|${fake.said[0].id}|again`);
  const page = await new Hand(false).guest('ann', ['#ops']);
  await page.locator('.notice').getByText('backup failed', { exact: true }).waitFor();
  assert.equal(await page.locator('.quote').innerText(), '\u2068bot\u2069: backup failed');
  await search(page, 'backup');
  assert.equal(await page.locator('.excerpt').innerText(), 'backup failed');
});

test('Enter takes a name for Add people, and Esc leaves the question open', async () => {
  script('carol');
  const hand = new Hand(false);
  const page = await hand.guest('ann', ['#ops']);
  await hand.press(button(page, '1 online'));
  await hand.press(button(page, 'Add people'));
  await page.keyboard.type('c');
  await marked(page, 'carol');
  await press(page, 'Escape', 'c', 'a');
  await marked(page, 'carol');
  await press(page, 'Enter', 'Enter');
  await until('she is added', () => fake.rooms.get('#ops')?.members.join() === 'ann,carol');
});

testEach('lun and Enter asked whether to create #lun, next to #lunch', async (hand) => {
  script('bob')('join|#lunch', 'join|#news', 'send|#news|hello');
  const page = await hand.guest('ann', ['#news-of-today']);
  const type = async (/** @type {string} */ text) => {
    await hand.list(page);
    await box(page, 'Open').fill(text);
  };
  const isOpen = (/** @type {string} */ name) => page.getByPlaceholder(`Message ${name}`, { exact: true }).waitFor();
  await type('lun');
  await marked(page, '#lunch');
  assert.equal(await page.locator('#lists button:visible').last().innerText(), 'Create #lun');
  await press(page, 'Enter');
  await isOpen('#lunch');
  await type('lun');
  if (hand.isTouch) await button(page, 'Create #lun').tap();
  else await press(page, 'ArrowUp', 'Enter');
  await hand.press(button(page, 'Create'));
  await isOpen('#lun');
  await type('lunc');
  await press(page, 'Tab');
  await isOpen('#lunch');
  // The list has not heard of this room, and its whole name counts all the same.
  script('bob')('join|#news-of');
  await type('news-of');
  await press(page, 'Enter');
  await isOpen('#news-of');
  await type('#typo');
  await press(page, 'Tab');
  await type('from:bob');
  await press(page, 'Escape');
  assert.equal(await box(page, 'Open').inputValue(), '');
  assert.deepEqual([...fake.rooms.keys()], ['#lunch', '#news', '#news-of-today', '#lun', '#news-of']);
});

testBoth('an owner lets all messages alert, also for a member that joins later', async (hand) => {
  const owner = await hand.guest('ann', ['#ops']);
  await hand.press(button(owner, '1 online'));
  await owner.getByLabel('Default for members').selectOption('All messages');
  await until('the owner is alerted', async () => (await owner.getByLabel('Notify me about').inputValue()) === 'all');
  const page = await hand.guest('bob', []);
  await hand.press(button(page, '#ops'));
  await hand.press(button(page, '2 online'));
  await until('the member is alerted', async () => (await page.getByLabel('Notify me about').inputValue()) === 'all');
  assert.ok(await page.getByLabel('Default for members').isHidden());
});

testBoth('a password that was erased in a direct chat was still read by the other one', async (hand) => {
  const [page, bob] = [await hand.guest('ann', []), await hand.guest('bob', [])];
  script('ann')('send|bob|hunter1', 'send|bob|hunter2');
  await hand.open(page, 'bob');
  await hand.open(bob, 'ann');
  await line(bob, 'hunter2').waitFor();
  const erase = async (/** @type {string} */ text) => {
    await hand.use(page, text, 'Delete');
    const dialog = page.getByRole('dialog', { name: 'Delete this message for both of you?' });
    await dialog.getByText('The text stays in the log of the server').waitFor();
    await hand.press(button(dialog, 'Delete'));
  };
  await erase('hunter2');
  for (const one of [page, bob]) await line(one, 'hunter2').waitFor({ state: 'detached' });
  fake.do_unsend = () => 'err|FORBIDDEN|refused';
  await erase('hunter1');
  await page.getByRole('alert').getByText('Not deleted').waitFor();
  assert.ok(await line(page, 'hunter1').isVisible());
});

testEach('emoji are shown, suggested and chosen as reactions', async (hand) => {
  const page = await hand.guest('ann', ['#ops']);
  await box(page, 'Message').fill('done :ta');
  await marked(page, '🎉 :tada:');
  await (hand.isTouch ? option(page, '🎉 :tada:').tap() : press(page, 'Enter'));
  await hand.send(page);
  await line(page, 'done 🎉').waitFor();
  script('alerts')('join|#ops', 'send|#ops|:warning: db1');
  await hand.use(page, '⚠️ db1', 'Add a reaction');
  if (hand.isTouch) await option(page, '🚀 :rocket:').tap();
  else {
    await press(page, 'ArrowDown', 'ArrowRight');
    await marked(page, '🔥 :fire:');
    await page.keyboard.type('rock');
    await press(page, 'Enter');
  }
  await button(page, '🚀 1 reaction: ann').waitFor();
  await stored('done 🎉', ':warning: db1');
});

testEach('the answers to an alert were not found after 50 lines', async (hand) => {
  const bob = script('bob');
  bob('join|#ops', 'send|#ops|db1 is down');
  const { id } = fake.said[0];
  bob(...Array.from({ length: 50 }, (_, at) => `send|#ops|line ${at}`), `reply|${id}|on it`);
  const page = await hand.guest('ann', ['#ops']);
  await button(page, '1 reply').waitFor();
  bob(`reply|${id}|it is up again`);
  await button(page, '2 replies').scrollIntoViewIfNeeded();
  await hand.press(button(page, '2 replies'));
  const listed = page.locator('#thread .text');
  await seen(listed.last());
  assert.deepEqual(await listed.allInnerTexts(), ['db1 is down', 'on it', 'it is up again']);
  await (hand.isTouch ? button(page, 'Close the thread').tap() : press(page, 'Escape'));
  await seen(button(page, '2 replies'));
  bob(`erase|${fake.said.at(-1)?.id}`);
  await button(page, '1 reply').waitFor();
});

/** A JPEG with a note of its camera: the place, and that it was held upright. @param {Buffer} jpeg */
function withExif(jpeg) {
  const note = Buffer.concat([
    Buffer.from('Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0', 'latin1'),
    Buffer.from('GPS 48.1 11.5'),
  ]);
  return Buffer.concat([jpeg.subarray(0, 2), Buffer.from([0xff, 0xe1, 0, note.length + 2]), note, jpeg.subarray(2)]);
}
/** Waits for a picture, and gives its size. @param {import('../support/stage.mjs').Locator} image */
const sides = (image) =>
  image.evaluate(async (/** @type {HTMLImageElement} */ it) => {
    if (!it.naturalWidth) await new Promise((loaded) => it.addEventListener('load', loaded));
    return [it.naturalWidth, it.naturalHeight];
  });

testEach('a photo was large, and told where it was taken', async (hand) => {
  fake.fileBytes = 3e6;
  const page = await hand.guest('ann', ['#ops']);
  const photo = withExif(await paint(page, 3000, 1500, 'image/jpeg'));
  const image = (/** @type {string} */ name) => page.getByRole('log').getByRole('img', { name });
  const attach = (/** @type {string} */ name, /** @type {number} */ bytes) =>
    page.locator('#file').setInputFiles({ name, mimeType: 'image/jpeg', buffer: Buffer.concat([photo], bytes) });
  // Only the original is too large for the server.
  await attach('small.jpg', 4e6);
  await hand.send(page);
  assert.deepEqual(await sides(image('small.jpg')), [1024, 2048]);
  assert.ok(!fake.said[0].file?.body.includes('GPS'));

  /** @type {string[]} */
  const asked = [];
  page.on('request', (request) => asked.push(request.url()));
  await attach('original.jpg', 2_200_000);
  const choice = page.getByRole('checkbox', { name: 'Send the original' });
  await (hand.isTouch ? choice.tap() : choice.press('Space'));
  await hand.send(page);
  const load = page.getByRole('button', { name: 'Load the picture' });
  await seen(load);
  assert.deepEqual(fake.said[1].file?.body, Buffer.concat([photo], 2_200_000));
  assert.ok(!asked.some((url) => url.endsWith(`/files/${fake.said[1].id}`)));
  await hand.press(load);
  assert.deepEqual(await sides(image('original.jpg')), [1500, 3000]);

  await hand.press(button(page, 'original.jpg'));
  for (const [key, name, file, width] of [
    ['ArrowLeft', 'Previous', 'small.jpg', 1024],
    ['ArrowRight', 'Next', 'original.jpg', 1500],
  ]) {
    await (hand.isTouch ? button(page, `${name} picture`).tap() : press(page, `${key}`, `${key}`));
    assert.equal((await sides(page.getByRole('dialog', { name: `${file}` }).getByRole('img')))[0], width);
  }
});

testEach('help opens by /help, by ? and by its button', async (hand) => {
  const page = await hand.guest('ann', ['#ops']);
  const help = page.getByRole('dialog', { name: 'Help' });
  const read = async () => {
    await help.getByText('from:me').waitFor();
    assert.equal(await help.getByRole('table', { name: 'Keys' }).getByRole('row').count(), 10);
    await hand.press(button(help, 'Close'));
    await help.waitFor({ state: 'detached' });
  };
  for (const text of ['/help', '?']) {
    await box(page, 'Message').fill(text);
    await hand.send(page);
    await read();
  }
  await box(page, 'Message').pressSequentially('why?');
  await hand.send(page);
  await stored('why?');
  await hand.list(page);
  await (hand.isTouch ? button(page, 'Help (?)').tap() : press(page, 'Control+k', '?'));
  await read();
});

testBoth('two strangers talk on an empty server, by its buttons alone', async (hand) => {
  const pages = [];
  for (const name of ['ann', 'bob']) {
    const page = await visit(await hand.device());
    await box(page, 'Name').fill(name);
    await box(page, 'Password').fill(PASSWORD);
    await hand.press(button(page, 'Sign up'));
    await hand.press(button(page, 'Join #general'));
    await page.getByPlaceholder('Message #general').fill(`I am ${name}`);
    await hand.send(page);
    pages.push(page);
  }
  const [ann, bob] = pages;
  await line(bob, 'I am ann').waitFor();
  await line(ann, 'I am bob').waitFor();
  for (const [name, note] of [
    ['cyd', 'cyd'],
    ['dan', 'cyd and dan'],
    ['eve', 'cyd, dan and eve'],
    ['fay', 'cyd, dan and 2 others'],
  ]) {
    script(name)('join|#general');
    await line(ann, `${note} joined`).waitFor();
  }
  assert.deepEqual(await ann.locator('.note .text').allInnerTexts(), ['bob joined', 'cyd, dan and 2 others joined']);
  await bob.goBack();
  await hand.press(button(bob, hand.isTouch ? 'New room' : 'Create a room'));
  await bob.keyboard.type('Book club');
  await hand.press(button(bob, 'Create'));
  await bob.getByPlaceholder('Message #book-club').waitFor();
});

testBoth('after an upgrade, an open page offers to reload, and keeps what was typed', async (hand) => {
  const page = await hand.guest('ann', ['#ops']);
  await box(page, 'Message').fill('half a sen');
  assert.ok(await button(page, 'Reload').isHidden());
  // The replica that has served the page is back later than the chat.
  replicas[0] = { release: 'two', status: 502 };
  await page.clock.install();
  const asked = page.waitForResponse((response) => response.status() === 502);
  stop();
  fake.isDown = false;
  await asked;
  delete replicas[0].status;
  await until('it is offered', async () => (await page.clock.runFor(900), button(page, 'Reload').isVisible()));
  await Promise.all([page.waitForEvent('load'), hand.press(button(page, 'Reload'))]);
  await until('the text is there', async () => (await box(page, 'Message').inputValue()) === 'half a sen');
  assert.ok(await button(page, 'Reload').isHidden());
});
