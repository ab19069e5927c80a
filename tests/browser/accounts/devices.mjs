// @ts-check
// A person signs a lost laptop out from their phone, against real replicas (real.mjs). tests/program/browser.rs runs it. With
// PLAINSONG_SHOTS=FOLDER, it also leaves screenshots there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { freePort } from '../../push/cluster.mjs';
import { faults } from '../support/faults.mjs';
import { PASSWORD, box, button, guest, line, lines, replicas, sign, startReplicas, until, visit } from '../support/real.mjs';
import { readCopy } from '../support/stored-copy.mjs';

const LAPTOP = 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0';
const PHONE = 'Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Mobile Safari/537.36';

await startReplicas({ oncall: { ntfy: { url: `http://127.0.0.1:${await freePort()}` }, rooms: ['#ops'] } });

test('a lost laptop is signed out, and the last phone goes only after a warning', async () => {
  const laptop = await guest(1, 'anna', '#ops', { userAgent: LAPTOP });
  await lines(3, 'create|bob', 'join|#ops', 'send|#ops|before');
  await line(laptop, 'before').waitFor();
  const terminal = await Client.connect(replicas[2].port);
  for (const request of [`login|anna|${PASSWORD}`, 'contact|ntfy']) await terminal.ok(request);
  await terminal.refused('FORBIDDEN', 'device|remove|ntfy');

  const page = await visit(2, { userAgent: PHONE, viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true });
  await sign(page, 'Sign in', 'anna');
  /** @param {string} state */
  async function look(state) {
    if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/devices-${state}.png` });
    assert.deepEqual(await faults(page), [], state);
  }
  const rows = page.getByRole('list', { name: 'Devices' }).getByRole('listitem');
  const dialog = () => page.getByRole('dialog').last();
  /** @param {string} password @param {string} action */
  const confirm = (password, action) =>
    box(page, 'Your password')
      .fill(password)
      .then(() => button(dialog(), action).tap());

  await page.locator('#me').tap();
  await look('settings');
  await button(page, 'Show devices').tap();
  await rows.getByText('Chrome on Android').waitFor();
  assert.deepEqual(
    (await rows.allInnerTexts()).map((text) => text.split(/\n+/)),
    [
      ['Chrome on Android', 'This device', 'Rename'],
      ['Firefox on Linux', 'Used in about the last hour', 'Sign out'],
      ['Phone with ntfy', 'Not tested yet · gets pages', 'Remove'],
    ],
  );
  await look('list');

  await button(page, 'Rename Chrome on Android').tap();
  await dialog().getByRole('textbox').fill('Pixel <b>|');
  await button(dialog(), 'Save').tap();
  await rows.getByText('Pixel <b>|').waitFor();

  await button(page, 'Sign out Firefox on Linux').tap();
  await confirm('a guess', 'Sign out');
  await dialog().getByText('Your password is wrong.').waitFor();
  await confirm(PASSWORD, 'Sign out');
  await laptop.getByText('This device was signed out. Sign in again.').waitFor();
  const findTopic = async () => (await terminal.lines('contact')).join().match(/contact.ntfy.*/)?.[0];
  const topic = await findTopic();
  await page.getByRole('dialog', { name: 'Was a device lost?' }).getByText('still gets the texts of your pages').waitFor();
  await look('question');
  await button(page, 'Yes, a device was lost').tap();
  await button(page, 'Create a new topic').tap();
  await page.getByRole('img', { name: 'QR code of your topic' }).waitFor();
  assert.notEqual(await findTopic(), topic);
  await button(dialog(), 'Close').tap();
  await until('the laptop is no longer listed', async () => (await rows.count()) === 2);
  assert.doesNotMatch(await laptop.evaluate(() => JSON.stringify(localStorage)), /ticket-|before/);
  await until('the copy is deleted', async () => !(await readCopy(laptop)));
  await laptop.reload();
  await button(laptop, 'Sign in').waitFor();

  await button(page, 'Remove Phone with ntfy').tap();
  await dialog().getByText('None of your other devices gets pages.').waitFor();
  await look('last');
  await confirm(PASSWORD, 'Remove anyway');
  await until('the phone is no longer listed', async () => (await rows.count()) === 1);
  terminal.close();
});
