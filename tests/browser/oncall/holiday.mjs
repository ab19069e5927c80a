// @ts-check
// A person books a holiday and swaps a shift, at a desk and on a phone, against real replicas (real.mjs). tests/program/browser.rs runs
// it. With PLAINSONG_SHOTS=FOLDER, it also leaves a screenshot of each state there, in light and in dark.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { closeDialog, openSettings } from '../support/menus.mjs';
import { PASSWORD, box, button, open, replicas, sign, startReplicas, until, visit } from '../support/real.mjs';

const DAY = 86_400_000;
const TEAMS = [
  { device: 'desk', room: '#ops', names: ['anna', 'bob', 'carol'], options: {} },
  {
    device: 'phone',
    room: '#shop',
    names: ['zoe', 'yuri', 'xena'],
    options: { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true },
  },
];
/** The reader is nine hours ahead of UTC, which is the zone of the rotation, all year round. */
const ZONE = 'Asia/Tokyo';

await startReplicas({ oncall: { command: '/bin/true', rooms: TEAMS.map(({ room }) => room) } });

/** @param {number} days */
const dayFromNow = (days) => new Date(Date.now() + days * DAY).toISOString().slice(0, 10);

for (const { device, room, names, options } of TEAMS) {
  test(`${device}: a holiday and a swap`, async () => {
    const [me, second, third] = names;
    const clients = await Promise.all(names.map(() => Client.connect(replicas[0].port)));
    for (const [at, client] of clients.entries()) {
      for (const request of [`create|${names[at]}|${PASSWORD}`, `join|${room}`]) await client.ok(request);
    }
    const [owner] = clients;
    /** @param {Client} client @param {string} request @param {string} kind */
    const fieldsOf = async (client, request, kind) =>
      (await client.lines(request))
        .map((line) => line.split('|'))
        .filter(([word]) => word === kind)
        .map((fields) => fields.slice(1));
    const shiftNames = async () => (await fieldsOf(owner, `shifts|${room}|5`, 'shift')).map(([name]) => name);
    /** Waits until a notice with this text is among a person's mentions. @param {Client} client @param {string} text */
    const isTold = (client, text) =>
      until(`the notice "${text}"`, async () =>
        (await fieldsOf(client, 'activity', 'activity_message')).some((fields) => fields.join().includes(text)),
      );
    // The shifts begin three days ago, in four days, in eleven, and so on. The second one is mine.
    await owner.ok(`set|${room}|rotation|${third},${me},${second}|1w|${dayFromNow(-3)}T03:00[UTC]`);
    await owner.ok(`trigger|${room}|||Disk *3* is full`);

    const page = await visit(1, { timezoneId: ZONE, ...options });
    await sign(page, 'Sign in', me);
    await open(page, room);
    /** @param {import('../support/real.mjs').Locator} target */
    const press = (target) => (device === 'phone' ? target.tap() : target.click());
    const type = (/** @type {string} */ text) =>
      box(page, 'Message')
        .fill(text)
        .then(() => press(button(page, 'Send')));
    const dialog = () => page.getByRole('dialog').last();
    const lane = (/** @type {string} */ name) => page.locator('#oncallview').getByRole('list', { name, exact: true });
    let looks = 0;
    /** @param {string} state */
    async function look(state) {
      looks++;
      for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
        await page.emulateMedia({ colorScheme });
        await page.locator(`html.${colorScheme}`).waitFor();
        if (process.env.PLAINSONG_SHOTS)
          await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/holiday-${device}-${looks}-${state}-${colorScheme}.png` });
        assert.deepEqual(await faults(page), [], `${state}, ${colorScheme}`);
      }
    }

    await page.getByRole('button', { name: new RegExp(`On call: ${third}, until .* 12:00 · Backup: ${me}`) }).waitFor();
    await page
      .locator('#log')
      .getByText(new RegExp(`${third} is now on call until \\w+ \\d+ \\w+( \\d+)? 12:00`))
      .waitFor();
    await type('/schedule');
    await lane('Backup').getByText(me).first().waitFor();

    await press(button(page, 'Add absence'));
    await page.getByLabel('First day').fill(dayFromNow(3));
    await page.getByLabel('Last day').fill(dayFromNow(12));
    await page.getByRole('group', { name: 'Who covers' }).getByText(second, { exact: true }).waitFor();
    await look('absence');
    await press(button(dialog(), 'Add'));
    await lane('Absent').getByText(me).waitFor();
    assert.deepEqual(await shiftNames(), [third, second, second, third, me]);
    await isTold(clients[1], `${me} is absent from`);

    await press(lane('On call').getByRole('button', { name: second }).last());
    await page.getByLabel('Covered by').selectOption(third);
    await page.getByLabel(`In return, ${second} takes`).selectOption({ index: 2 });
    await press(button(page, 'Swap shifts'));
    for (const client of clients.slice(1)) await isTold(client, `${me} swapped shifts of ${third} and ${second}`);
    assert.deepEqual(await shiftNames(), [third, second, third, second, me]);
    await until(
      'the timeline shows the swap',
      async () => `${(await lane('On call').getByRole('button').allTextContents()).slice(0, 4)}` === `${[third, second, third, second]}`,
    );
    await page.locator('.timeline').scrollIntoViewIfNeeded();
    await look('timeline');

    await press(button(page, 'Add to my calendar'));
    await press(button(dialog(), 'Create a link'));
    const link = `${await dialog().getByText('?key=').textContent()}`;
    const summaries = [...(await (await fetch(link)).text()).matchAll(/^SUMMARY:(.*)\r$/gm)].map(([, summary]) => summary);
    assert.deepEqual([summaries[0], summaries.includes(`On call in ${room}`)], [`Backup in ${room}`, true]);
    for (const other of [`users/${second}`, `rooms/${room.slice(1)}`])
      assert.equal((await fetch(link.replace(`users/${me}`, other))).status, 401);
    await look('calendar');
    await press(button(dialog(), 'Remove my link'));
    await page.getByText('Your link does not work any more.').waitFor();
    assert.equal((await fetch(link)).status, 401);
    await press(button(page, 'Close'));

    await openSettings(page, press);
    await press(button(page, 'Plan maintenance'));
    await press(button(dialog(), 'Plan'));
    await page.locator('.timeline-lane.maintenance').waitFor();
    await look('panel');
    await press(button(page, 'Set paging hours'));
    await press(button(page, 'Add a period'));
    await look('hours');
    await press(button(page, 'Save'));
    await page.getByText(`Mon–Fri from 09:00 to 17:00, and Sat–Sun from 00:00 to 24:00 (${ZONE})`, { exact: true }).waitFor();
    await closeDialog(page, press);

    // The past stays as it was, although the new rotation says that somebody else has been on call.
    await owner.ok(`set|${room}|rotation|${second},${me}|1w|${dayFromNow(-3)}T03:00[UTC]`);
    await isTold(clients[1], 'set the rotation');
    await press(page.getByRole('tab', { name: 'Look back' }));
    await page.getByRole('table', { name: 'Time on call' }).waitFor();
    await look('look-back');
    const [download] = await Promise.all([page.waitForEvent('download'), press(button(page, 'Download CSV'))]);
    assert.match(await readFile(await download.path(), 'utf8'), new RegExp(`^"${third}","${room}",.*,1,"Asia/Tokyo"\r$`, 'm'));

    await page.evaluate((hash) => (location.hash = hash), room);
    await page.locator('#log .named-incident').getByText('Disk 3 is full').last().waitFor();
    await page.locator('#log').getByRole('link', { name: 'See the incidents' }).last().waitFor();
    await look('notices');
    await type('/hours mon-fri 9-5');
    await page.getByText('Do you mean 9-17?').waitFor();
    for (const client of clients) client.close();
  });
}
