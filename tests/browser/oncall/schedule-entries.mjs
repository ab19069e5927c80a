// A team changes its mind about a schedule: it edits the rotation after a swap, removes single entries, and covers for someone who is ill.

import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { closeDialog, openSettings } from '../support/menus.mjs';
import { PASSWORD, button, open, replicas, say, sign, startReplicas, until, visit } from '../support/real.mjs';

const cluster = await startReplicas();
const week = (count) => `${new Date(Date.now() + (7 * count - 3) * 86_400_000).toISOString().slice(0, 10)}T09:00`;
const shift = (count) => `${week(count)}:00Z|${week(count + 1)}:00Z`;

test('entries are named when they go out of date, and are removed alone', async (t) => {
  const clients = {};
  for (const name of ['anna', 'bob', 'carol', 'dave']) {
    clients[name] = await Client.connect(replicas[0].port);
    t.after(() => clients[name].close());
    for (const request of [`create|${name}|${PASSWORD}`, 'join|#ops']) await clients[name].ok(request);
  }
  const { anna, bob } = clients;
  const hears = (client, request, text) => until(text, async () => (await client.lines(request)).join().includes(text));
  const overrides = async () => (await anna.lines('oncall|#ops')).filter((line) => line.startsWith('override|')).length;
  await anna.ok(`set|#ops|rotation|anna,bob,carol|1w|${week(0)}[UTC]`);
  await hears(anna, 'history|#ops', 'anna is now on call');
  await anna.ok(`override|#ops|bob|${shift(6)}`);
  await anna.ok(`swap|#ops|bob|${shift(3)}|anna|${shift(4)}`);
  await hears(anna, 'history|#ops', 'swapped');
  const page = await visit(1);
  await sign(page, 'Sign in', 'anna');
  await open(page, '#ops');
  await say(page, '/oncall ');
  await page.getByRole('button', { name: 'Remove the override of bob' }).click();
  await until('only the swap is left', async () => (await overrides()) === 2);

  await openSettings(page);
  await button(page, 'Edit rotation').click();
  await page.getByLabel('Add a person').selectOption('dave');
  await page.getByText('Out of date with this rotation: the swap of bob and anna').waitFor();
  await button(page, 'Save').click();
  await page.locator('dialog.question').waitFor({ state: 'detached' });
  await closeDialog(page);
  await page.getByText('Out of date: the rotation has changed').waitFor();
  await hears(anna, 'history|#ops', 'the swap of bob and anna');
  if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/entries.png` });
  await page.getByRole('button', { name: 'Remove the swap of bob and anna' }).click();
  await until('both halves are gone', async () => (await overrides()) === 0);

  await open(page, '#ops');
  await say(page, '/absence bob 3d');
  await page.getByRole('dialog', { name: 'Add an override instead?' }).waitFor();
  await cluster.run('account', 'admin', 'anna');
  await page.reload();
  await page.locator('#adminrow:not([hidden])').waitFor({ state: 'attached' });
  await say(page, '/absence bob 3d');
  await hears(bob, 'activity', 'as entered by anna');
});
