// @ts-check
// A company enters its schedules in the browser, at a desk and on a phone: a weekly rotation with a weekly lead and a manager, and a daily
// one on working days. Support pages it, nobody answers, and a real ntfy server has the pages in that order. With PLAINSONG_SHOTS=FOLDER,
// it also leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { NtfyPhone, startNtfy } from '../../push/ntfy.mjs';
import { faults } from '../support/faults.mjs';
import { closeDialog, openSettings } from '../support/menus.mjs';
import { PASSWORD, box, button, proxies, replicas, sign, startReplicas, until, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Locator} Locator */
/** @typedef {import('../support/real.mjs').Page} Page */

/** Each device has a company of its own, whose names end with its `suffix`. */
const DEVICES = [
  { device: 'desk', suffix: '', options: { viewport: { width: 1280, height: 800 } } },
  {
    device: 'phone',
    suffix: '2',
    options: { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true, colorScheme: /** @type {const} */ ('dark') },
  },
];
const ROOMS = ['#ops', '#leads', '#support'];
/** All rotations begin later, so their first person is on call on whichever day this runs. */
const START = '2055-01-04T09:00';

const ntfy = await startNtfy();
after(() => ntfy.stop());
const listed = DEVICES.flatMap(({ suffix }) => ROOMS.map((room) => room + suffix));
await startReplicas({ oncall: { rooms: listed, min_seconds: 1, ntfy: { url: ntfy.url } } });

for (const { device, suffix, options } of DEVICES) {
  test(`${device}: a page from support goes to the person on call, the lead, the manager, and the rest`, async (t) => {
    const [ops, leads, support] = ROOMS.map((room) => room + suffix);
    const names = ['max', 'anna', 'bob', 'lena', 'leo', 'sam'].map((name) => name + suffix);
    const [max, anna, bob, lena, leo, sam] = names;
    /** @type {Record<string, Client>} */
    const clients = {};
    const topics = await Promise.all(
      names.map(async (name) => {
        const client = (clients[name] = await Client.connect(replicas[0].port));
        t.after(() => client.close());
        await client.ok(`create|${name}|${PASSWORD}`);
        return (await client.ok('contact|ntfy'))[1];
      }),
    );
    // One subscription to all topics has the notifications in the order in which ntfy took them.
    const phones = new NtfyPhone(ntfy.url, topics.join());
    const listPaged = (/** @type {string} */ text) =>
      phones.pages.filter(({ message }) => message.includes(text)).map(({ topic }) => names[topics.indexOf(topic)]);
    const members = { [ops]: [anna, bob], [leads]: [lena, leo], [support]: [anna, bob, lena, leo] };
    for (const [room, people] of Object.entries(members)) {
      for (const request of [`join|${room}`, ...people.map((name) => `join|${room}|${name}`)]) await clients[max].ok(request);
    }
    await clients[max].ok(`set|${ops}|access|closed`);

    const page = await visit(1, { timezoneId: 'Europe/Berlin', ...options });
    await sign(page, 'Sign in', max);
    const press = (/** @type {Locator} */ target) => (device === 'phone' ? target.tap() : target.click());
    const dialog = (/** @type {string} */ name) => page.getByRole('dialog', { name });
    /** @param {string} state @param {Page} shown */
    async function look(state, shown = page) {
      if (process.env.PLAINSONG_SHOTS) await shown.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/escalation-${device}-${state}.png` });
      assert.deepEqual(await faults(shown), [], state);
    }
    /** @param {string} room @param {string[]} people */
    async function beginRotation(room, people) {
      await page.evaluate((hash) => (location.hash = hash), `#/oncall/schedule/${room.slice(1)}`);
      await press(button(page.getByRole('region', { name: `On call in ${room}` }), 'Set up a rotation'));
      await press(button(page, `Remove ${max}`));
      for (const name of people) await page.getByLabel('Add a person').selectOption(name);
      await page.getByLabel('First shift starts').fill(START);
    }
    async function save() {
      await press(button(page, 'Save'));
      await button(page, 'Save').waitFor({ state: 'detached' });
    }
    async function pageEverySecond() {
      await page.getByLabel('Page the next person after', { exact: true }).selectOption('Other…');
      await box(page, 'other duration').fill('1s');
    }

    await beginRotation(leads, [lena, leo]);
    await save();

    await beginRotation(support, [leo, bob, lena, anna, max]);
    await page.getByLabel('Shift length', { exact: true }).selectOption('1 day, on working days');
    const warning = page.getByText('With 5 people, the same person always gets the weekend.');
    await page
      .getByRole('group', { name: 'Preview' })
      .getByText(/^Fri 8 Jan 2055 09:00 – Mon 11 Jan 2055 09:00$/)
      .waitFor();
    await warning.scrollIntoViewIfNeeded();
    await look('working-days');
    await press(button(page, `Remove ${max}`));
    await warning.waitFor({ state: 'hidden' });
    await pageEverySecond();
    await save();
    const [rotation] = (await clients[max].lines(`oncall|${support}`)).filter((line) => line.startsWith('rotation|'));
    assert.equal(rotation, `rotation|${[leo, bob, lena, anna]}|1d mon-fri|${START}[Europe/Berlin]|1s|1h`);
    const [supportIncident] = await clients[max].ok(`trigger|${support}|||The queue is stuck`);

    await beginRotation(ops, [anna, bob]);
    await pageEverySecond();
    await save();
    await until('all of support is paged', () => listPaged('queue').length >= 4);
    assert.deepEqual(listPaged('queue').slice(0, 4), [leo, bob, lena, anna]);
    await clients[max].ok(`resolve|${supportIncident}`);

    await openSettings(page, press, ops);
    await press(button(page, 'Set escalation'));
    for (const target of [max, leads]) await page.getByLabel('Add a person or a room').selectOption(target);
    await press(button(page, `Move ${leads} up`));
    await look('form');
    await save();
    const result = dialog(`Paging order of ${ops}`);
    await result.getByText(`${lena} and ${leo} are not in ${ops}.`).waitFor();
    assert.deepEqual(await result.locator('.name').allTextContents(), [anna, max, bob]);
    await look('skipped');
    await press(button(result, 'Add to the room'));
    await result.getByText(lena, { exact: true }).waitFor();
    assert.deepEqual(await result.locator('.name').allTextContents(), [anna, lena, max, bob]);
    await closeDialog(page, press);

    await press(button(page, 'Allow pages from other teams'));
    await page.getByText('sees its name and who is on call now, even if the room is private').waitFor();
    await press(button(page, 'Allow'));
    await button(page, 'Turn off pages from other teams').waitFor();
    await look('settings');
    await closeDialog(page, press);

    await clients[max].ok(`set|${support}|hours|mon-fri 09:00-17:00[Europe/Berlin]`);
    await page.getByText('Pages are held, except Mon–Fri from 09:00 to 17:00').waitFor();
    assert.ok(await page.locator('.timeline-held i').count());
    await page.getByText(`Paging order: ${anna}, ${lena}, ${max}, ${bob}`).waitFor();
    await page.locator('.timeline-legend').scrollIntoViewIfNeeded();
    await look('timeline');
    await page.context().close();

    // Sam is in no room, and his page waits for the connection.
    const caller = await visit(1, options);
    await sign(caller, 'Sign in', sam);
    await press(button(caller, 'On call'));
    await caller.getByRole('listitem').filter({ hasText: ops }).getByText(anna, { exact: true }).waitFor();
    await look('teams', caller);
    await press(button(caller, `Page ${ops}`));
    await caller.getByText('@pager will tell you who has acknowledged it').waitFor();
    await box(caller, 'What is wrong?').fill('Nobody can pay');
    await look('page', caller);
    proxies.forEach((proxy) => proxy.cut());
    await press(button(caller, 'Page'));
    await caller.getByText('1 action is waiting').waitFor();
    proxies.forEach((proxy) => (proxy.isCut = false));
    await caller.getByText(/You triggered an incident in .*@pager will tell you/).waitFor();

    await until('all of the order is paged', () => listPaged('pay').length >= 4);
    assert.deepEqual(listPaged('pay').slice(0, 4), [anna, lena, max, bob]);
    const incidents = (await clients[bob].lines(`incidents|${ops}`)).filter((line) => line.startsWith('incident|'));
    assert.equal(incidents.length, 1);
    const [, id] = incidents[0].split('|');
    await clients[bob].ok(`acknowledge|${id}`);
    const isTold = async () => (await clients[sam].lines('history|@pager')).some((line) => line.includes(`${bob} has acknowledged it`));
    await until('the caller is told', isTold);
    await clients[bob].ok(`resolve|${id}`);
    await button(caller, `Page ${ops}`).waitFor();
    assert.equal(await caller.locator('#oncallentry .count').textContent(), '', 'a caller has no incident');
  });
}
