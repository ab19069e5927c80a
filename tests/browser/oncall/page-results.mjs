// @ts-check
// The results of pages and the notices of `@pager`, in a real browser against real replicas (real.mjs). tests/program/browser.rs runs it,
// with a paging command that goes by the first letter of an account: it fails for `a`, has no contact for `b`, and reaches the others.
// With PLAINSONG_SHOTS=FOLDER, it also leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { faults } from '../support/faults.mjs';
import { openSettings } from '../support/menus.mjs';
import { PASSWORD, box, button, lines, open, sign, startReplicas, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

/** @type {Record<string, import('../support/real.mjs').Options>} */
const DEVICES = { desk: {}, phone: { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true, colorScheme: 'dark' } };

const command = fileURLToPath(new URL('page-by-initial.sh', import.meta.url));
await startReplicas({ oncall: { command, rooms: ['#desk', '#desk-test', '#phone', '#phone-test'] } });

/** Sends requests as an account. None may be refused. @param {string} name @param {string[]} requests */
async function send(name, ...requests) {
  const answers = await lines(1, `login|${name}|${PASSWORD}`, ...requests);
  assert.deepEqual(
    answers.filter((answer) => /^(@\d+\|)?err\|/.test(answer)),
    [],
  );
}

/** The banner has only a title, so the card in the room shows the rest. */
const CARD = '#log .incident-card';

/** @param {Page} page @param {string | RegExp} text */
const expectOnCard = (page, text, selector = '*') => page.locator(`${CARD} ${selector}`).filter({ hasText: text }).first().waitFor();

/** Waits until the result of a page is on the screen, and checks that it is there only once. @param {Page} page @param {string | RegExp} text @param {string} selector */
async function expectOnce(page, text, selector) {
  await page.locator(`${CARD} ${selector}`).filter({ hasText: text }).waitFor();
  assert.equal(await page.getByText(text).count(), 1);
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  if (process.env.PLAINSONG_SHOTS)
    await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/results-${page.viewportSize()?.width}-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

for (const [device, options] of Object.entries(DEVICES)) {
  test(`${device}: results of pages, the end of an acknowledgement and notices are shown, also after a reload`, async () => {
    const room = `#${device}`;
    const [anna, bob, carol] = ['anna', 'bob', 'carol'].map((name) => `${name}.${device[0]}`);
    for (const name of [carol, anna, bob]) await lines(1, `create|${name}|${PASSWORD}`, `join|${room}`);
    await send(carol, `set|${room}|rotation|${anna},${bob},${carol}`);
    const page = await visit(2, { timezoneId: 'UTC', ...options });
    /** @type {string[]} */
    const refusals = [];
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => `${payload}`.startsWith('err|') && refusals.push(`${payload}`)),
    );
    await sign(page, 'Sign in', anna);
    await open(page, room);
    /** @param {() => Promise<unknown>} check */
    async function checkAcrossReload(check) {
      await check();
      await page.reload();
      await check();
    }

    await send(carol, `trigger|${room}|||disk 3 is full`);
    // The incident ends up paging somebody else, so only a link to it shows its card.
    const label = await page.locator('#log .card-facts').getByText('Incident ').textContent();
    await page.evaluate((hash) => (location.hash = hash), `${room}/${label?.match(/\d+/)}`);
    await checkAcrossReload(async () => {
      await expectOnce(page, new RegExp(`page to ${anna} failed: .*status 1`), '.failure');
      await expectOnce(page, `no way to reach ${bob}: `, '.failure');
      await expectOnce(page, `page sent to ${carol}`, 'ol > li:not(.failure)');
      await expectOnCard(page, `Triggered, paging ${carol}`);
    });
    await look(page, 'rotation');

    await button(page.locator('.incident'), 'Acknowledge').click();
    await expectOnCard(page, 'Acknowledged by you until');
    const details = await lines(1, `login|${carol}|${PASSWORD}`, `incidents|${room}|details`);
    const [, id, clock] = details.join('\n').match(/incident_details\|(\d+)\|[\d-]+T(\d\d:\d\d)/) ?? assert.fail(`${details}`);
    await checkAcrossReload(() => expectOnCard(page, new RegExp(`Acknowledged by you until (\\w+ )?${clock}$`), '.incident-state'));
    await look(page, 'acknowledged');
    await send(carol, `set|${room}|ack_timeout|0`, `acknowledge|${id}`);
    await expectOnCard(page, `Acknowledged by ${carol} until resolved`);
    await button(page.locator(CARD), 'Resolve').click();

    // In a room of its own, the test page does not have to wait for the pause after the last page.
    await send(anna, `join|${room}-test`, `set|${room}-test|rotation|${anna}`);
    await page.evaluate((hash) => (location.hash = hash), `${room}-test`);
    await page.getByPlaceholder(`Message ${room}-test`).waitFor();
    await page.locator('#oncall').click();
    await openSettings(page);
    await button(page, 'Test page').click();
    await checkAcrossReload(async () => {
      await expectOnce(page, `page to ${anna} failed`, '.failure');
      await page.locator('#incidents').waitFor();
    });
    const notice = page.locator('#log .system').first();
    await notice.getByText('SYSTEM', { exact: true }).waitFor();
    await notice.locator('.who').click();
    await look(page, 'test');
    assert.equal(await box(page, 'Message').getAttribute('placeholder'), `Message ${room}-test`);
    assert.equal(await page.locator('#problem').textContent(), '');

    await page.locator('#here').click();
    await button(page, 'Leave room').click();
    await page.getByText('its incidents no longer page you').waitFor();
    await look(page, 'leave');
    assert.deepEqual(refusals, []);
  });
}
