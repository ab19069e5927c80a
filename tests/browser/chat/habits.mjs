// @ts-check
// What people who come from another chat expect: private rooms, group chats, search, commands, links and dark mode.
// It runs in a real browser against the cluster in memory (stage.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Hand, seen, testBoth } from '../support/hands.mjs';
import { PASSWORD, box, button, fake, line, say, script, search, stop, until, visit } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

const desk = new Hand(false);
/** @param {Page} page @param {string} text */
const told = (page, text) => page.getByRole('alert').getByText(text).waitFor();
/** @param {Page} page @param {string} text */
async function enter(page, text) {
  await box(page, 'Message').fill(text);
  await box(page, 'Message').press('Enter');
}

testBoth('the New dialog says who can read a room, and a private one has a lock for all its members', async (hand) => {
  script('cyd')('join|#taken');
  const bob = await hand.guest('bob', []);
  const page = await hand.guest('ann', []);
  await hand.press(button(page, 'New room'));
  const dialog = page.getByRole('dialog');
  await dialog.getByText('The room is public').waitFor();
  for (const [name, reason] of [
    ['taken', 'already exists'],
    ['Ann’s', 'curly apostrophe'],
  ]) {
    await box(page, 'Room name').fill(name);
    await hand.press(button(page, 'Create'));
    await told(page, reason);
  }
  await box(page, 'Room name').fill('Pay rises');
  await dialog.getByRole('switch', { name: 'Private' }).check();
  await dialog.getByText('Only the people who are added').waitFor();
  await dialog.getByRole('option', { name: 'bob' }).click();
  await hand.press(button(page, 'Create'));
  await page.getByRole('log').getByText('This room is private').waitFor();
  assert.deepEqual(fake.rooms.get('#pay-rises'), { name: '#pay-rises', topic: '', members: ['ann', 'bob'], isClosed: true });
  await button(bob, 'private #pay-rises').waitFor();
  await hand.press(button(page, 'private #pay-rises').last());
  await hand.press(button(page, 'Make public'));
  await hand.press(button(page.getByRole('dialog', { name: 'Make #pay-rises public?' }), 'Make public'));
  await button(bob, '#pay-rises').waitFor();
});

test('a group chat of three takes one dialog, and the people of the server are listed', async () => {
  for (const name of ['bob', 'cyd', 'dan']) script(name);
  const page = await desk.guest('ann', []);
  await until('the others are online', async () => (await page.locator('#everyone').getByTitle('online').count()) === 3);
  await button(page, 'New message').click();
  await page.keyboard.type('bob cid');
  await button(page, 'Start chat').click();
  await told(page, 'No account is called');
  assert.equal(fake.rooms.size, 0);
  await box(page, 'People').fill('cy');
  await page.keyboard.press('Enter');
  await page.keyboard.press('Enter');
  await page.getByPlaceholder('Message #ann-bob-cyd').waitFor();
  assert.deepEqual(
    [...fake.rooms.values()].map(({ members, isClosed }) => [members, isClosed]),
    [[['ann', 'bob', 'cyd'], true]],
  );
  await button(page, 'New message').click();
  await page.getByRole('option', { name: 'dan' }).click();
  await button(page, 'Start chat').click();
  await page.getByPlaceholder('Message dan').waitFor();
  assert.equal(fake.rooms.size, 1);
});

testBoth('search results are paged in the main pane, and Back returns to them', async (hand) => {
  script('dev')('join|#ops', ...Array.from({ length: 70 }, (_, at) => `send|#ops|disk ${at}`));
  const page = await hand.guest('ann', ['#ops']);
  await hand.list(page);
  await search(page, 'from:@dev in:ops disk');
  const main = page.getByRole('main');
  await main.getByText('The newest 50 results').waitFor();
  await hand.press(button(main, 'Show more results'));
  await main.getByText(/^70 results/).waitFor();
  assert.ok(await button(main, 'Show more results').isHidden());
  const oldest = main.getByRole('button', { name: /disk 0$/ });
  await hand.press(oldest);
  await seen(line(page, 'disk 0'));
  await page.goBack();
  await oldest.waitFor();
  await hand.press(button(page, 'Close the search'));
  await (hand.isTouch ? box(page, 'Open') : page.getByPlaceholder('Message #ops')).waitFor();
});

test('/invite and /topic work in a room, and links in a topic and in Markdown show where they lead', async () => {
  script('bob');
  const page = await desk.guest('ann', ['#ops']);
  await enter(page, '/invite @Bob');
  await until('bob is a member', () => fake.rooms.get('#ops')?.members.includes('bob'));
  await enter(page, '/invite nobody');
  await told(page, 'No account is called');
  assert.equal(await box(page, 'Message').inputValue(), '/invite nobody', 'it can be corrected');
  await enter(page, '/topic see https://wiki.example/ops <b>');
  assert.equal(await page.locator('#topic').getByRole('link').getAttribute('href'), 'https://wiki.example/ops');
  assert.equal(await page.locator('#topic').innerText(), 'see https://wiki.example/ops <b>');
  await enter(page, `/topic [${'https://bank.example '.repeat(9)}](https://evil.example)`);
  await seen(page.locator('#topic .host'));
  assert.equal(fake.said.length, 0);
  await enter(page, '[https://bank.example](https://evil.example/login)');
  assert.equal(await page.getByRole('log').getByRole('link').getAttribute('href'), 'https://evil.example/login');
  await seen(page.locator('.host', { hasText: 'evil.example' }));
});

test('saving an emptied edit offers to delete the message', async () => {
  const page = await desk.guest('ann', ['#ops']);
  await say(page, 'a mistake');
  await box(page, 'Message').press('ArrowUp');
  await enter(page, '');
  await button(page, 'Cancel').click();
  assert.ok(await page.getByText('Editing: a mistake').isVisible());
  await enter(page, ' ');
  await button(page.getByRole('dialog'), 'Delete').click();
  await line(page, 'a mistake').waitFor({ state: 'detached' });
  assert.deepEqual([fake.said, await page.locator('#task').isVisible()], [[], false]);
});

test('Default for members shows what is set, whatever the owner has chosen for herself', async () => {
  script('ann')('join|#ops', 'set|#ops|notify|all', 'notify|#ops|nothing');
  const page = await desk.guest('ann', []);
  await button(page, 'Muted').click();
  await desk.open(page, '#ops');
  await button(page, '1 online').click();
  await until('it is shown', async () => (await page.getByLabel('Default for members').inputValue()) === 'all');
  assert.deepEqual(
    [await page.getByLabel('Notify me about').inputValue(), fake.accounts.get('ann')?.levels.get('#ops')],
    ['nothing', 'nothing'],
  );
});

test('a long text can be sent as a file, and stays in the field if the server takes none', async () => {
  const page = await desk.guest('ann', ['#ops']);
  const text = 'größe: the disk is full\n'.repeat(400);
  await box(page, 'Message').fill(text);
  await page.getByText('would be split into 2 messages').waitFor();
  await button(page, 'Send as a file').click();
  await told(page, 'Files cannot be sent here');
  assert.equal(await box(page, 'Message').inputValue(), text);
  fake.fileBytes = 1e6;
  await button(page, 'Send as a file').click();
  await page.getByRole('log').getByText('pasted text.txt').waitFor();
  assert.deepEqual([fake.said.map(({ file }) => `${file?.body}`), await box(page, 'Message').inputValue()], [[text], '']);
  assert.ok(await button(page, 'Send as a file').isHidden());
});

test('messages stand at the bottom with whole names, marked bots and mentions, and a copy has no buttons', async () => {
  const names = ['alexandra.konstantinopoulos.berlin', 'alexandra.konstantinopoulos.london', 'deploy-bot'];
  for (const name of names) script(name)('join|#ops', 'send|#ops|hi @ann, @deploy-bot, @nobody and `@ann`', 'send|ann|hi');
  const page = await desk.guest('ann', ['#ops']);
  await page.locator('.mention.self').nth(2).waitFor();
  const last = page.locator('.line').last();
  await until('both are highlighted', async () => (await last.locator('.mention').allInnerTexts()).join() === '@ann,@deploy-bot');
  assert.deepEqual(await page.locator('.line:has(.badge) .who').allInnerTexts(), ['deploy-bot']);
  const cut = await page
    .locator('.who, .name')
    .evaluateAll((all) => all.filter((name) => name.scrollWidth > name.clientWidth + 1).map((name) => name.textContent));
  assert.deepEqual(cut, []);
  const [row, field] = [await last.boundingBox(), await box(page, 'Message').boundingBox()];
  assert.ok(row && field && field.y - row.y - row.height < 30, JSON.stringify([row, field]));
  await last.hover();
  await button(page, 'Reply in thread').waitFor();
  // Engines differ in whether they copy text that cannot be selected, so the buttons and avatars have none.
  assert.equal((await page.locator('#tools, .line .avatar').allTextContents()).join(''), '');
  await box(page, 'Message').fill('ok  then');
  await box(page, 'Message').evaluate((/** @type {HTMLTextAreaElement} */ it) => it.setSelectionRange(3, 3));
  await button(page, 'Insert an emoji').click();
  await page.getByRole('option', { name: ':tada:' }).click();
  assert.equal(await box(page, 'Message').inputValue(), 'ok 🎉 then');
});

test('a banner shows a long outage, and the switch for dark mode outlasts a reload', async () => {
  const page = await desk.guest('ann', ['#ops']);
  const scheme = () => page.evaluate(() => getComputedStyle(document.documentElement).colorScheme);
  await page.getByRole('switch', { name: 'Dark mode' }).click();
  await until('it is dark', async () => (await scheme()) === 'dark');
  await page.reload();
  await page.getByRole('switch', { name: 'Dark mode', checked: true }).click();
  await until('it is light', async () => (await scheme()) === 'light');
  await page.emulateMedia({ colorScheme: 'dark' });
  await until('it follows the system again', async () => (await scheme()) === 'dark');
  stop();
  const banner = page.getByRole('status').getByText('You are offline');
  await seen(banner);
  fake.isDown = false;
  await banner.waitFor({ state: 'hidden' });
});

test('a name with a curly apostrophe is refused with that reason', async () => {
  const page = await visit(await desk.device());
  await box(page, 'Name').fill('o’brien');
  await box(page, 'Password').fill(PASSWORD);
  await button(page, 'Sign up').click();
  await told(page, 'curly apostrophe');
});
