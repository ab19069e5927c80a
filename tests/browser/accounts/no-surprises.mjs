// @ts-check
// What the dialogs say before and after a new password or a suspension, on real replicas (real.mjs). tests/program/browser.rs runs it.
// With PLAINSONG_SHOTS=FOLDER, it also leaves screenshots there.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { freePort } from '../../push/cluster.mjs';
import { Pushover, newKey } from '../../push/pushover.mjs';
import { faults } from '../support/faults.mjs';
import { closeDialog, openAdmin } from '../support/menus.mjs';
import { PASSWORD, box, button, lines, open, proxies, replicas, sign, startReplicas, url, visit } from '../support/real.mjs';

/** @typedef {import('playwright-core').Page} Page */

const PHONE = { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true };

const pushover = await new Pushover().listen();
const folder = mkdtempSync(join(tmpdir(), 'plainsong-token-'));
writeFileSync(join(folder, 'token'), pushover.token);
const services = {
  ntfy: { url: `http://127.0.0.1:${await freePort()}` },
  pushover: { url: pushover.url, token_file: join(folder, 'token') },
};
const cluster = await startReplicas({ oncall: { rooms: ['#ops'], ...services } });
/** @type {Client[]} */
const clients = [];
after(() => {
  clients.forEach((client) => client.close());
  rmSync(folder, { recursive: true });
  return pushover.close();
});

/** Sends requests on a new connection. @param {string[]} requests */
async function connect(...requests) {
  const client = await Client.connect(replicas[0].port);
  clients.push(client);
  for (const request of requests) await client.ok(request);
  return client;
}

/** @param {string} name @param {string[]} requests */
async function createAdmin(name, ...requests) {
  const client = await connect(`create|${name}|${PASSWORD}`);
  await cluster.run('account', 'admin', name);
  for (const request of requests) await client.ok(request);
  return client;
}

/** @param {Page} page */
const dialog = (page) => page.locator('dialog[open]').last();

/** @param {Page} page @param {string} state */
async function look(page, state) {
  if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: join(process.env.PLAINSONG_SHOTS, `${state}.png`) });
  assert.deepEqual(await faults(page), [], state);
}

/** @param {Page} page @param {string} old @param {string} fresh */
async function changePassword(page, old, fresh) {
  await page.locator('#me').click();
  await button(page, 'Change password').click();
  await box(page, 'Old password').fill(old);
  await box(page, 'New password').fill(fresh);
  await button(page, 'Change').click();
}

test('a new password names the links that it revokes, and a wrong old one can be corrected', async () => {
  await createAdmin('other', 'admin|invite|1d|1');
  await connect(`create|forgetful|${PASSWORD}`);
  await createAdmin('ada', 'admin|invite|1d|1', 'admin|invite|1d|5', 'admin|reset|forgetful');
  const page = await visit(1, PHONE);
  await sign(page, 'Sign in', 'ada');
  await changePassword(page, 'a slip', 'the second one');
  await dialog(page).getByRole('alert').getByText('The old password is wrong.').waitFor();
  await dialog(page).getByText('This also revokes 2 invitations and 1 reset link that you have created.').waitFor();
  await look(page, 'password');
  await box(page, 'Old password').fill(PASSWORD);
  await button(page, 'Change').click();
  await page.getByText('Your password was changed.').waitFor();
});

test('after a new password, the phones are confirmed, or a lost one is shut out first', async () => {
  const key = newKey();
  pushover.users.set(key, []);
  await connect(`create|bea|${PASSWORD}`, 'contact|ntfy', `contact|pushover|${key}`);
  /** Returns the state and the address of each phone. @param {string} password */
  async function listPhones(password) {
    const contacts = (await lines(1, `login|bea|${password}`, 'contact')).flatMap(
      (line) => line.match(/contact\|(ntfy|pushover)\|.*/)?.[0] ?? [],
    );
    return contacts.map((contact) => contact.split('|')).map(([, , state, , address]) => [state, address]);
  }
  const before = await listPhones(PASSWORD);
  const [[, topic]] = before;
  const page = await visit(1, PHONE);
  await sign(page, 'Sign in', 'bea');

  await changePassword(page, PASSWORD, 'the second one');
  await page.getByRole('dialog', { name: 'Was a device lost?' }).getByText(topic).waitFor();
  await look(page, 'question');
  await button(page, 'No, confirm my phones').click();
  await page.getByText('Your phones are confirmed.').waitFor();
  assert.deepEqual(await listPhones('the second one'), before);

  await changePassword(page, 'the second one', 'the third one');
  await button(page, 'Yes, a device was lost').click();
  await dialog(page).getByText('Remove the lost device at Pushover').waitFor();
  await look(page, 'lost');
  await button(page, 'Create a new topic').click();
  await page.getByRole('img', { name: 'QR code of your topic' }).waitFor();
  const [[state, newTopic], other] = await listPhones('the third one');
  assert.deepEqual([state, newTopic === topic, other], ['active', false, ['unconfirmed', key]]);
  await dialog(page).getByText(newTopic).waitFor();
  await look(page, 'topic');
  await closeDialog(page);

  const [ticket] = await (await connect('login|bea|the third one')).ok('ticket');
  await connect(`login|bea|${ticket}`, 'ticket|end');
  await page.locator('#me').click();
  await button(page, 'Show devices').click();
  await dialog(page).getByText('Still connected, without a stored sign-in').waitFor();
  await page.getByRole('listitem').filter({ hasText: 'Phone with Pushover' }).getByText('Unconfirmed').waitFor();
  await look(page, 'unconfirmed');
  await button(page, 'Confirm Phone with Pushover').click();
  await button(page, 'Confirm Pushover').click();
  await box(page, 'Your password').fill('the third one');
  await button(dialog(page), 'Confirm').click();
  await button(page, 'A device was lost').click();
  await button(page, 'I have removed it').click();
  await page.getByText('Pushover is confirmed.').waitFor();
  assert.deepEqual((await listPhones('the third one'))[1], ['active', key]);
});

test('a suspension says what is revoked and what still works, and the account is marked for a hand-over', async () => {
  const admin = await createAdmin('cy', 'join|#ops');
  const token = (await admin.ok('admin|invite|1d|10|#ops')).at(-1);
  await connect(
    `redeem|${token}|dan|${PASSWORD}`,
    'join|#web',
    'integration|#web|create|page|monitor',
    'integration|#web|create|calendar|shifts',
  );
  await connect(`create|eve|${PASSWORD}`, 'join|#ops');
  const [, id] = await admin.ok('admin|invite|1d|1');
  const page = await visit(1);
  // Only an account that an earlier release has created gets this line.
  await page.routeWebSocket(/lines/, (socket) =>
    socket.connectToServer().onMessage((line) => {
      if (line.includes('ok|admin|suspend|')) socket.send(`access|invite|${id}|unknown|cy|`);
      socket.send(line);
    }),
  );
  await page.reload();
  await sign(page, 'Sign in', 'cy');
  await openAdmin(page);
  await button(page, 'Suspend dan').click();
  await button(dialog(page), 'Suspend').click();
  const rows = (/** @type {string} */ name) => page.getByRole('list', { name }).getByRole('listitem');
  await rows('Revoked invitations').getByText('#ops').waitFor();
  await rows('Keys that keep working').getByText('monitor').waitFor();
  await rows('Stopped calendar keys').getByText('shifts').waitFor();
  await look(page, 'suspended');
  await button(rows('Invitations that still work'), 'Revoke').click();
  await rows('Invitations that still work').getByText('Revoked.').waitFor();
  assert.doesNotMatch(`${await admin.lines('admin|links')}`, new RegExp(`link\\|${id}\\|`));

  await page.getByRole('tab', { name: 'Rooms' }).click();
  await button(page, 'Hand over #ops').click();
  await page.getByLabel('New owner').waitFor();
  assert.deepEqual(await page.getByLabel('New owner').getByRole('option').allInnerTexts(), ['eve', 'dan · suspended']);
  await button(dialog(page), 'Cancel').click();
  await closeDialog(page);

  await admin.ok('trigger|#ops|cy||db1 is down');
  await open(page, '#ops');
  await page.locator('#log .card-fold').click();
  await page.getByRole('log').getByRole('button', { name: 'Hand over', disabled: false }).click();
  assert.equal(await page.getByLabel('Hand to').inputValue(), 'eve');
  assert.match(await page.getByLabel('Hand to').innerText(), /dan.? · suspended/);
});

test('while the replica in the address is down, new links lead to another one', async () => {
  await createAdmin('fay');
  await connect(`create|gil|${PASSWORD}`);
  const page = await visit(1);
  await sign(page, 'Sign in', 'fay');
  await page.waitForFunction(() => localStorage['plainsong.doors']);
  proxies[0].cut();
  await openAdmin(page);
  for (const action of ['Reset password of gil', 'Invite people']) {
    await button(page, action).click();
    await box(page, 'Your password').fill(PASSWORD);
    await button(page, 'Create link').click();
    assert.ok([url(2), url(3)].includes((await box(page, 'Link').inputValue()).split('#')[0]));
    await button(page, 'Done').click();
  }
});
