// @ts-check
// Every state of the page, at a desk and on a phone: axe-core finds nothing, and nothing is wider than the screen.
// tests/program/browser.rs runs it. With PLAINSONG_SHOTS=FOLDER, it also leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FULL_ONLY } from '../../tier/tier.mjs';
import { faults } from '../support/faults.mjs';
import { Hand } from '../support/hands.mjs';
import { PASSWORD, box, button, fake, flush, line, paint, replicas, script, search, stop, until, visit } from '../support/stage.mjs';

const TEAM = ['alice', 'bob', 'carol', 'dave', 'erin', 'frank', 'grace', 'heidi'];
const LONG = 'The log of db3 grew by 40 GB since midnight, because debug was still on after the release of Friday.';

/** Goes through all states. @param {Hand} hand @param {'light' | 'dark'} colorScheme */
async function tour(hand, colorScheme) {
  fake.fileBytes = 3e6;
  const page = await visit(await hand.device({ colorScheme }));
  /** @type {string[]} */
  const found = [];
  let count = 0;
  /** @param {string} state @param {import('../support/stage.mjs').Locator} sign what shows that it is reached */
  const look = async (state, sign) => {
    await sign.waitFor();
    const name = `${hand.isTouch ? 'phone' : 'desk'}-${colorScheme}-${10 + count++}-${state}`;
    if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/${name}.png` });
    found.push(...(await faults(page)).map((fault) => `${state}: ${fault}`));
  };
  const close = () => page.keyboard.press('Escape');

  await look('gate', box(page, 'Name'));
  await hand.press(button(page, 'Sign up'));
  await look('refused', page.getByText('Type your name first.'));
  await box(page, 'Name').fill('alice');
  await box(page, 'Password').fill(PASSWORD);
  await hand.press(button(page, 'Sign up'));
  await look('first', button(page, 'Join #general'));
  await hand.press(button(page, 'Join #general'));
  await look('empty', button(page, '1 online'));

  const [, , carol, dave, , , , heidi] = TEAM.map((name) => script(name));
  for (const name of TEAM.slice(1)) script(name)('join|#general');
  dave(
    'join|#lunch',
    'join|#board',
    'set|#board|access|closed',
    'join|#board|alice',
    'send|#board|agenda',
    'send|alice|have you got a minute?',
  );
  script('alice')('set|#general|topic|Runbooks: [wiki](https://wiki.example/ops)');
  script('grafana')('join|#general', 'send|#general|:rotating_light: db3: /var is full https://grafana.example/d/disks');
  const { id } = fake.said.at(-1) ?? assert.fail();
  carol(`react|${id}|👀`, `reply|${id}|that was me, @alice. ~~Today~~ *Now*:\u2028- turn debug off\u2028- rotate the log`);
  heidi(
    `reply|${id}|thank you`,
    `send|#general|${LONG}`,
    'send|#general|Filesystem  Size  Used  Available  Mounted on\u2028/dev/sda1   100G   94G         6G  /var/lib/plainsong',
  );
  await hand.press(button(page, '2 replies'));
  await look('thread', page.locator('#thread .line').first());
  await page.locator('#thread').getByText('thank you')[hand.isTouch ? 'tap' : 'hover']();
  await hand.press(button(page, 'Reply'));
  await look('reply', button(page, 'Cancel the reply'));
  await hand.press(button(page, 'Close the thread'));
  await page.locator('#thread').waitFor({ state: 'hidden' });
  await look('chat', button(page, '2 replies'));
  await line(page, LONG)[hand.isTouch ? 'tap' : 'hover']({ position: { x: 9, y: 9 } });
  await look('tools', button(page, 'Reply in thread'));
  await hand.press(button(page, 'Add a reaction'));
  await look('reactions', page.getByRole('listbox'));
  await close();
  await box(page, 'Message').fill('thanks, @a');
  await look('names', page.getByRole('listbox'));
  await box(page, 'Message').fill('thanks :sm');
  await look('emoji', page.getByRole('listbox'));
  await box(page, 'Message').fill(`${LONG}\n`.repeat(100));
  await look('long', button(page, 'Send as a file'));
  await box(page, 'Message').fill('/help');
  await hand.send(page);
  await look('help', page.getByRole('dialog'));
  await close();

  const photo = await paint(page, 2400, 1500, 'image/jpeg');
  fake.upload(
    '#general',
    new URLSearchParams({ file: 'rack.jpg' }),
    Buffer.concat([photo], 2_200_000),
    fake.accounts.get('bob') ?? assert.fail(),
  );
  flush();
  await page.locator('#file').setInputFiles([
    { name: 'disk.jpg', mimeType: 'image/jpeg', buffer: photo },
    { name: 'df.txt', mimeType: 'text/plain', buffer: photo.subarray(9) },
  ]);
  await look('files', page.getByText('Send the original').first());
  await hand.send(page);
  await page.getByRole('log').getByText('df.txt').waitFor();
  await look('pictures', page.locator('.picture img[src]'));
  await hand.press(button(page, 'disk.jpg'));
  await look('large', page.locator('dialog img[src]'));
  await close();
  await hand.use(page, 'df.txt', 'Delete');
  await look('erase', page.getByRole('dialog'));
  await close();
  await hand.press(page.getByRole('button', { name: /^\d online$/ }));
  await look('room', page.getByText('9 members'));
  await hand.press(button(page, 'Add people'));
  await look('add', button(page, 'Add'));
  await hand.press(button(page, 'Cancel'));
  await hand.press(button(page, 'Delete room'));
  await look('delete', button(page, 'Cancel'));
  await hand.press(button(page, 'Cancel'));
  await hand.press(button(page, 'Close'));

  await hand.list(page);
  await look('list', page.getByRole('img', { name: 'private' }));
  await hand.press(button(page, 'New room'));
  await page.keyboard.type('Book club');
  await look('create', page.getByRole('option', { name: 'heidi' }));
  await hand.press(button(page, 'Cancel'));
  await hand.press(button(page, 'New message'));
  await page.keyboard.type('bob carol e');
  await look('group', page.getByRole('option', { name: 'erin' }));
  await hand.press(button(page, 'Cancel'));
  await box(page, 'Open').fill('lun');
  await look('open', button(page, 'Create #lun'));
  await close();
  await search(page, 'debug');
  await look('hits', page.locator('mark').first());
  await search(page, 'holiday');
  await look('none', page.getByText('No results for'));
  await hand.press(button(page, 'Close the search'));
  await hand.press(button(page, 'alice').last());
  await look('account', button(page, 'Change password'));
  await close();
  await hand.open(page, 'dave');
  fake.do_send = () => 'err|FORBIDDEN|blocked';
  await box(page, 'Message').fill('yes');
  await hand.send(page);
  await box(page, 'Message').fill('/quit');
  await hand.send(page);
  await look('failed', button(page, 'Try again'));
  replicas.forEach((replica) => (replica.release = 'two'));
  stop();
  await look('offline', page.getByText('You are offline'));
  fake.isDown = false;
  await look('upgraded', button(page, 'Reload'));
  fake.hasQuorum = false;
  await hand.press(button(page, 'Try again'));
  await look('down', page.getByText('Too many servers are down.'));
  assert.deepEqual(found, []);
}

test('all states at a desk', () => tour(new Hand(false), 'light'));
test('all states on a phone in the dark', () => tour(new Hand(true), 'dark'));
test('all states at a desk in the dark', FULL_ONLY, () => tour(new Hand(false), 'dark'));
test('all states on a phone', FULL_ONLY, () => tour(new Hand(true), 'light'));

test('alice and heidi had one colour, buttons covered the end of a line, and hits did not mark the word', async () => {
  for (const name of TEAM) script(name)('join|#ops', `send|#ops|${name} says: ${LONG}`);
  const page = await new Hand(false).guest('ivan', ['#ops']);
  await until('all are there', async () => (await page.locator('.who').count()) === TEAM.length);
  const colours = await page
    .locator('.line .avatar')
    .evaluateAll((avatars) => avatars.map((avatar) => getComputedStyle(avatar).backgroundColor));
  assert.equal(new Set(colours).size, TEAM.length);
  for (const name of ['alice', 'heidi']) {
    const text = line(page, `${name} says: ${LONG}`);
    await text.hover({ position: { x: 2, y: 9 } });
    const [row, bar] = [await text.boundingBox(), await page.getByRole('toolbar').boundingBox()];
    assert.ok(row && bar && (bar.y + bar.height <= row.y || bar.y >= row.y + row.height), JSON.stringify([row, bar]));
  }
  await button(page, '👍').click();
  await button(page, '👍 1 reaction: ivan').waitFor();
  await search(page, 'from:heidi friday deb');
  await page.locator('#hits li').waitFor();
  assert.deepEqual(await page.locator('#hits mark').allTextContents(), ['deb', 'Friday']);
});

test('the text in the message field of a phone stood higher than Send', async () => {
  const page = await new Hand(true).guest('ann', ['#ops']);
  const text = await box(page, 'Message').evaluate((field) => {
    const { paddingTop, lineHeight } = getComputedStyle(field);
    return field.getBoundingClientRect().top + parseFloat(paddingTop) + parseFloat(lineHeight) / 2;
  });
  const { y, height } = (await button(page, 'Send').boundingBox()) ?? assert.fail();
  assert.ok(Math.abs(text - y - height / 2) <= 1, `${text} and ${y + height / 2}`);
});
