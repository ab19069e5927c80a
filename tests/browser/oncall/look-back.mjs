// @ts-check
// The look back, in a real browser against real replicas. With PLAINSONG_SHOTS=FOLDER, it leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { PASSWORD, button, proxies, replicas, sign, startReplicas, until, visit } from '../support/real.mjs';

/** @type {Record<string, import('../support/real.mjs').Options>} */
const DEVICES = { desk: {}, phone: { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true } };

await startReplicas();

/** Checks that the present state is accessible in both themes. @param {import('../support/real.mjs').Page} page @param {string} state */
async function look(page, state) {
  for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html.${colorScheme}`).waitFor();
    const folder = process.env.PLAINSONG_SHOTS;
    if (folder) await page.screenshot({ path: `${folder}/look-back-${page.viewportSize()?.width}-${state}-${colorScheme}.png` });
    assert.deepEqual(await faults(page), [], state);
  }
}

/** Gives a room 53 resolved incidents, and an open one. Returns the id of the oldest. @param {Client} client @param {string} name */
async function playWeek(client, name) {
  await client.ok(`create|${name}|${PASSWORD}`);
  await client.ok(`join|#${name}`);
  await client.ok(`set|#${name}|rotation|${name}`);
  const post = {
    method: 'POST',
    headers: { authorization: `Basic ${btoa(`${name}:${PASSWORD}`)}` },
    body: 'the site is <b>down</b> | eu1',
  };
  const response = await fetch(`http://127.0.0.1:${replicas[0].web}/rooms/${name}/incidents?severity=critical`, post);
  const [, , id] = (await response.text()).split('|');
  await until('it has paged', async () => (await client.ok(`incidents|${id}|timeline`))[1] === '2');
  await client.ok(`acknowledge|${id}`);
  await client.ok(`reply|${id}|restarting the *proxy*`);
  const storm = [];
  for (let n = 0; n < 53; n++)
    storm.push((await client.ok(`trigger|#${name}|||${n < 40 ? `disk ${n} is full` : `FIRING HighLoad: load is ${n}`}`))[0]);
  await client.ok(`acknowledge|${storm.pop()}`);
  await client.ok(`resolve|${id},${storm}`);
  return id;
}

for (const [name, options] of Object.entries(DEVICES)) {
  test(`${name}: the week has its figures, its incidents, and timelines that can be copied`, async (context) => {
    const client = await Client.connect(replicas[0].port);
    context.after(() => client.close());
    const id = await playWeek(client, name);
    const page = await visit(2, { permissions: ['clipboard-read', 'clipboard-write'], ...options });
    await sign(page, 'Sign in', name);
    await page.locator('#oncallentry').click();
    await page.getByRole('tab', { name: 'Look back' }).click();

    const rows = page.getByRole('list', { name: 'Resolved incidents' }).getByRole('button');
    await rows.first().waitFor();
    const [count, acknowledged, median] = await page.locator('.look-back dd').allTextContents();
    assert.deepEqual([count, acknowledged, await rows.count()], ['53', '1', 50]);
    const alerts = await page.getByRole('list', { name: 'Most frequent alerts' }).getByRole('listitem').allTextContents();
    assert.deepEqual(alerts, ['disk … is full 40', 'HighLoad 12', 'the site is <b>down</b> eu1 1']);
    const days = (await page.locator('.past-bars > *').allTextContents()).map(Number);
    assert.deepEqual([days.length, days[5] + days[6]], [7, 53]);
    await button(page, 'Show more').click();
    assert.equal(await rows.count(), 53);
    await page.getByLabel('Order of resolved incidents').selectOption('By severity');
    await button(page, 'Earlier').scrollIntoViewIfNeeded();
    await look(page, 'week');

    await rows.first().click();
    const dialog = page.getByRole('dialog', { name: `Incident ${id}` });
    await dialog.getByText(`Acknowledged by ${name} after ${median}`).waitFor();
    await button(dialog, 'Copy as Markdown').click();
    await dialog.getByText('Copied.').waitFor();
    await look(page, 'timeline');
    const markdown = await page.evaluate(() => navigator.clipboard.readText());
    assert.ok(markdown.includes('```text\nthe site is <b>down</b> | eu1\n```\n\n- Severity: critical\n'), markdown);
    assert.deepEqual(markdown.match(/(?<=^- [\d-]+ [\d:]+ ).*/gm), [
      `${name} triggered`,
      `no way to reach ${name}: no device has notifications turned on`,
      `${name} acknowledged`,
      `${name} replied: restarting the \\*proxy\\*`,
      `${name} resolved`,
    ]);
    await button(dialog, 'Close').click();

    await button(page, 'Earlier').click();
    await page.getByText('No resolved incidents in this period.').waitFor();
    proxies.forEach((proxy) => proxy.cut());
    await page.getByLabel('Period', { exact: true }).selectOption('90 days');
    await page.getByText('The servers cannot answer right now.').waitFor();
    proxies.forEach((proxy) => (proxy.isCut = false));
    const retry = button(page.locator('.look-back'), 'Try again');
    await until('the list is back', async () => ((await retry.isVisible()) ? retry.click() : rows.count()));
    assert.equal(await page.locator('.past-bars > *').count(), 90);

    await page.getByLabel('Order of resolved incidents').selectOption('By severity');
    await rows.first().click();
    await button(dialog, 'Reply in thread').click();
    await page.locator('#thread').getByText('restarting the').waitFor();
  });
}
