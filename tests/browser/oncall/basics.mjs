// @ts-check
// On-call in a real browser, against the cluster in memory (stage.mjs). tests/program/browser.rs runs it, and push.mjs tests the
// notifications. With PLAINSONG_SHOTS=FOLDER, it also leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { faults } from '../support/faults.mjs';
import { Hand, seen } from '../support/hands.mjs';
import { closeDialog, openSettings } from '../support/menus.mjs';
import { box, button, doors, fake, flush, script, until } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

const ALERT = 'db3: /var is 98% full <img src=x onerror=alert(1)> and grows by 2 GB an hour';

/** Opens an incident, and returns its id. @param {ReturnType<typeof script>} sender @param {string} text */
const trigger = (sender, text, room = '#ops') => (sender(`trigger|${room}|||${text}`), fake.id);
/** @param {number} id @param {string} name */
const pageAccount = (id, name) => (fake.oncall.page(id, name), flush());
/** @param {Page} page @param {number} id */
const card = (page, id) => page.locator('.incident').filter({ hasText: `Incident ${id} ` });
/** @param {Page} page */
const dialog = (page) => page.getByRole('dialog').last();

/** Signs in at an address. The page counts its sounds in `sounds`. @param {Hand} hand @param {string} name @param {string} address @param {'light' | 'dark'} colorScheme */
async function enter(hand, name, address, colorScheme = 'light') {
  const context = await hand.device({ colorScheme, timezoneId: 'Europe/Berlin' });
  await context.addInitScript(() => {
    const { start } = OscillatorNode.prototype;
    OscillatorNode.prototype.start = function () {
      Reflect.set(window, 'sounds', (Reflect.get(window, 'sounds') ?? 0) + 1);
      start.call(this);
    };
  });
  const page = await context.newPage();
  await page.goto(`${doors[0]}/${address}`);
  await hand.signIn(page, name);
  return page;
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  if (process.env.PLAINSONG_SHOTS)
    await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/oncall-${page.viewportSize()?.width}-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

/** @param {Page} page @param {string} text */
async function type(page, text) {
  await box(page, 'Message').fill(text);
  await box(page, 'Message').press('Control+Enter');
}

for (const [hand, colorScheme, where] of /** @type {const} */ ([
  [new Hand(false), 'light', 'at a desk'],
  [new Hand(true), 'dark', 'on a phone in the dark'],
])) {
  test(`${where}, a link leads through the login to its incident, and one press acknowledges it`, async () => {
    script('anna')('join|#ops', 'join|#db', 'set|#ops|rotation|anna');
    const alerts = script('alerts');
    alerts('join|#ops', 'join|#db');
    const other = trigger(alerts, 'replica lag is 40 s', '#db');
    const id = trigger(alerts, ALERT);
    for (const name of ['bob', 'carol', 'dave', 'bob', 'carol', 'anna']) pageAccount(id, name);
    for (let count = 0; count < 70; count++) alerts(`send|#ops|chatter ${count}`);
    const page = await enter(hand, 'anna', `#ops/${id}`, colorScheme);
    await page.getByRole('log').getByText('Triggered, paging you').waitFor();
    await seen(card(page, id).getByText(ALERT));
    await seen(button(card(page, id), 'Acknowledge'));
    await look(page, 'paged');
    await hand.press(button(card(page, id), 'Acknowledge'));
    await page.getByRole('log').getByText('Acknowledged by you').waitFor();
    assert.deepEqual(
      [id, other].map((one) => fake.oncall.incidents.get(one)?.state),
      ['acknowledged', 'triggered'],
    );
    const inRoom = page.locator('#log .incident-card');
    await hand.press(button(inRoom, 'More'));
    await hand.press(button(inRoom, '4 more steps'));
    await inRoom.getByText('paged dave').waitFor();
    await look(page, 'acknowledged');
    await card(page, id).waitFor({ state: 'detached' });

    assert.equal(await page.evaluate('window.sounds'), undefined);
    pageAccount(other, '@all');
    await until('it sounds', () => page.evaluate('window.sounds'));
    await hand.press(card(page, other).getByRole('button', { name: 'Acknowledge', disabled: false }));
    await page.locator('#incidents').waitFor({ state: 'hidden' });
    alerts(`resolve|${other}`);
    await hand.press(button(page, '1 incident'));
    const row = page.locator('.incident-row');
    await hand.press(row.getByRole('button', { name: ALERT }));
    await hand.press(button(row, 'Escalate'));
    await row.getByText('anna escalated').waitFor();
    await look(page, 'escalated');
    await hand.press(button(row, 'Resolve'));
    await page.getByText('There are no unresolved incidents.').waitFor();
  });

  test(`${where}, the owner sets up a rotation, an override and a test page`, async () => {
    for (const name of ['anna', 'bob', 'carol']) script(name)('join|#ops');
    script('bob')('heartbeat|#ops|backup|2h', 'heartbeat|#ops|certificates');
    const page = await enter(hand, 'anna', '#ops', colorScheme);
    const press = hand.press.bind(hand);
    await hand.press(page.locator('#here'));
    await button(page, 'Set up on-call').waitFor();
    await look(page, 'room');
    await hand.press(button(page, 'Set up on-call'));
    await button(page, 'Set up a rotation').waitFor();
    await look(page, 'empty');
    await hand.press(button(page, 'Set up a rotation'));
    for (const name of ['carol', 'bob']) await page.getByLabel('Add a person').selectOption(name);
    await hand.press(button(page, 'Move bob up'));
    await page.getByLabel('First shift starts').fill('2099-01-05T09:00');
    await look(page, 'form');
    await page.getByLabel('Page the next person after', { exact: true }).selectOption('Other…');
    await box(page, 'other duration').fill('5s');
    await hand.press(button(page, 'Save'));
    await dialog(page).getByText('between 60s and 366d').waitFor();
    await box(page, 'other duration').fill('90s');
    await hand.press(button(page, 'Save'));
    await page.locator('dialog.question').waitFor({ state: 'detached' });
    await openSettings(page, press);
    await page.getByText('90 seconds').waitFor();
    assert.deepEqual(fake.oncall.settings('#ops').rotation, ['anna,bob,carol', '1w', '2099-01-05T09:00[Europe/Berlin]']);
    await look(page, 'settings');
    await closeDialog(page, press);

    await hand.press(button(page, 'Add override'));
    await page.getByLabel('Who is on call').selectOption('carol');
    await page.getByLabel('Until').fill('2098-07-01T08:00');
    await look(page, 'override');
    await hand.press(button(page, 'Add'));
    const first = page.locator('.timeline-lane.on-duty li').first();
    await first.getByText('carol', { exact: true }).waitFor();
    await page.getByText('1 Jul 2098 08:00').first().waitFor();
    await look(page, 'panel');
    await hand.press(page.getByRole('button', { name: /^Remove the override of .?carol/ }));
    await first.getByText('anna', { exact: true }).waitFor();
    await hand.press(page.getByRole('tab', { name: 'Heartbeats' }));
    await look(page, 'heartbeats');
    await hand.press(button(page, 'Remove the heartbeat backup'));
    await hand.press(button(dialog(page), 'Remove'));
    await button(page, 'Remove the heartbeat backup').waitFor({ state: 'detached' });
    await page.goto(`${doors[0]}/#/oncall/schedule/ops`);
    await openSettings(page, press);
    await hand.press(button(page, 'Test page'));
    await seen(button(page.locator('.incident'), 'Acknowledge'));
    assert.ok([...(fake.accounts.get('anna')?.keys.values() ?? [])].some(({ line }) => line.startsWith('trigger|#ops|anna||Test page')));
  });
}

test('the commands are completed, do their work, and say why they cannot', async () => {
  script('anna')('join|#ops');
  script('bob')('join|#ops');
  script('eve');
  const page = await enter(new Hand(false), 'bob', '#ops');
  /** @param {string} command @param {string | RegExp} answer */
  const run = async (command, answer) => {
    await type(page, command);
    await page.getByRole('alert').getByText(answer).waitFor();
  };
  await box(page, 'Message').fill('/');
  await page.getByRole('option', { name: '/override' }).waitFor();
  await look(page, 'commands');
  await page.keyboard.type('pa');
  await page.keyboard.press('Tab');
  await page.keyboard.type('@Anna the site | is down');
  await page.keyboard.press('Enter');
  await page.getByRole('log').getByText('the site | is down').waitFor();
  const [id] = fake.oncall.incidents.keys();
  await run('/ack', 'You acknowledged 1 incident.');
  await run(`/escalate ${id}`, `You escalated incident ${id}.`);
  await run(`/ack ${id}`, `You acknowledged incident ${id}.`);
  await run(`/resolve ${id}`, `You resolved incident ${id}.`);
  await run(`/resolve ${id}`, 'already resolved');
  await run('/incidents', 'no unresolved incidents');
  await run('/resolve', 'Type the id');
  await run('/ack 7', 'No incident has this id.');
  await run('/page @eve help', /eve. is not in this room/);
  await run('/page @anna', 'Say what is wrong');
  await run('/override anna 8', 'Type a name and a duration');
  await run('/override anna 8h', 'is on call for 8 hours');
  await page.getByRole('button', { name: 'On call: anna, until' }).waitFor();
  fake.do_trigger = () => 'err|TOO_MANY|too many incidents';
  await run('/page help', 'too many incidents');
  assert.equal(await box(page, 'Message').inputValue(), '/page help');
  await type(page, '/oncall');
  await page.getByText('Only the owner of the room').waitFor();
  assert.equal(await button(page, 'Set up a rotation').count(), 0);
});

test('of 1,000 incidents few are drawn, the one that pages comes first, and all are acknowledged at once', async () => {
  script('anna')('join|#ops');
  const alerts = script('alerts');
  alerts('join|#ops');
  const ids = Array.from({ length: 1000 }, (_, count) => trigger(alerts, `host ${count} is down`));
  const page = await enter(new Hand(true), 'anna', '');
  await button(page, 'On call 1000').waitFor();
  assert.equal(await page.locator('.incident').count(), 0);
  pageAccount(ids[700], 'anna');
  await seen(card(page, ids[700]).getByText('host 700 is down'));
  await until('it sounds', () => page.evaluate('window.sounds'));
  await look(page, 'storm');
  await button(page, 'On call 1000').tap();
  const rows = page.locator('.incident-row');
  await seen(rows.first().getByText('host 700 is down'));
  assert.equal(await rows.count(), 100);
  await page.getByText('Show more incidents').tap();
  await page.getByText('Select all 1000').tap();
  await page.locator('.list-controls [name=acknowledge]').tap();
  await rows.last().getByText('Acknowledged by you').waitFor();
  assert.ok(fake.oncall.stored.every(({ state }) => state === 'acknowledged'));
});
