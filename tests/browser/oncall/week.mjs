// @ts-check
// A team's week on call, at a desk and on a phone, against real replicas (real.mjs). tests/program/browser.rs runs it. Every state is
// checked in light and in dark. With PLAINSONG_SHOTS=FOLDER, it also leaves their screenshots there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { closeDialog, openSettings } from '../support/menus.mjs';
import { PASSWORD, box, button, open, order, replicas, sign, startReplicas, until, visit } from '../support/real.mjs';
import { readCopy } from '../support/stored-copy.mjs';

/** @import { Texts } from '../../../crates/web/assets/connection/wire.js' */

/** @typedef {import('../support/real.mjs').Page} Page */
/** @typedef {import('../support/real.mjs').Locator} Locator */
/** @typedef {Awaited<ReturnType<typeof gather>>} Team */

const DAY = 86_400_000;
const TEAMS = [
  { device: 'desk', rooms: ['#ops', '#db'], names: ['anna', 'bob', 'carol', 'dave', 'grafana'], options: {} },
  {
    device: 'phone',
    rooms: ['#shop', '#mail'],
    names: ['zoe', 'yuri', 'xena', 'will', 'kuma'],
    options: { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true },
  },
];

const cluster = await startReplicas({ oncall: { command: '/bin/true', rooms: TEAMS.flatMap(({ rooms }) => rooms) } });

/** @param {Page} page */
const dialog = (page) => page.getByRole('dialog').last();
/** @param {Page} page @param {string} name */
const tab = (page, name) => page.getByRole('tab', { name });
/** @param {Page} page @param {string} text */
const row = (page, text) => page.locator('.incident-row').filter({ hasText: text });
/** @param {Page | Locator} within @param {string} name */
const shift = (within, name) => within.locator('.timeline-lane.on-duty').first().getByRole('button', { name }).first();
/** @param {Page} page @param {string} action */
const forSelected = (page, action) => page.locator(`.list-controls [name=${action}]`);

/** Creates the accounts and rooms, and signs in as `me`, who owns the rooms and is an admin. @param {(typeof TEAMS)[number]} team */
async function gather({ device, rooms: [room, other], names, options }) {
  const [me, second, third, newcomer, monitor] = names;
  /** @type {Texts} */
  const tickets = {};
  for (const name of names) {
    const client = await Client.connect(replicas[0].port);
    for (const request of [`create|${name}|${PASSWORD}`, `join|${room}`, `join|${other}`]) await client.ok(request);
    [tickets[name]] = await client.ok('ticket');
    client.close();
  }
  await cluster.run('account', 'admin', me);
  const page = await visit(1, { timezoneId: 'Europe/Berlin', ...options });
  await sign(page, 'Sign in', me);
  await open(page, room);
  let looks = 0;

  /** Sends a request as an account, and returns the fields of the reply's lines of one kind. @param {string} name @param {string} request */
  async function send(name, request, kind = '') {
    const client = await Client.connect(replicas[0].port);
    try {
      await client.ok(`login|${name}|${tickets[name]}`);
      return (await client.lines(request))
        .map((line) => line.split('|'))
        .filter(([word]) => word === kind)
        .map((fields) => fields.slice(1));
    } finally {
      client.close();
    }
  }

  /** @param {string} text */
  async function alert(text, severity = 'critical', to = room) {
    const url = `http://127.0.0.1:${replicas[0].web}/rooms/${to.slice(1)}/incidents?severity=${severity}&dedup=${encodeURIComponent(text)}`;
    const headers = { authorization: `Basic ${btoa(`${monitor}:${tickets[monitor]}`)}` };
    await until('the alert is taken', async () =>
      (await (await fetch(url, { method: 'POST', headers, body: text })).text()).startsWith('ok|'),
    );
  }

  /** Checks that the present state is accessible and fits its screen. @param {string} state */
  async function look(state) {
    looks++;
    for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
      await page.emulateMedia({ colorScheme });
      await page.locator(`html.${colorScheme}`).waitFor();
      const path = `${process.env.PLAINSONG_SHOTS}/week-${device}-${`${looks}`.padStart(2, '0')}-${state}-${colorScheme}.png`;
      if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path });
      assert.deepEqual(await faults(page), [], `${state}, ${colorScheme}`);
    }
  }

  /** @param {Locator} target */
  const press = (target) => (device === 'phone' ? target.tap() : target.click());
  const showSidebar = async () => device === 'phone' && press(button(page, 'Chats'));
  return {
    page,
    room,
    other,
    me,
    second,
    third,
    newcomer,
    monitor,
    send,
    alert,
    look,
    press,
    showSidebar,
    openRoom: () => showSidebar().then(() => open(page, room)),
    type: (/** @type {string} */ text) =>
      box(page, 'Message')
        .fill(text)
        .then(() => press(button(page, 'Send'))),
    shiftNames: async () => (await send(me, `shifts|${room}|4`, 'shift')).map(([name]) => name),
    unresolved: async () => (await send(me, 'incidents', 'incident')).map(([, , state, , text]) => `${text}: ${state}`),
  };
}

/** @param {Team} team */
async function addToRotation({ page, room, me, second, third, newcomer, send, look, press, shiftNames }) {
  // After seven handoffs, the second of three names is on call, but the last of four.
  const start = new Date(Date.now() - 51 * DAY).toISOString().slice(0, 10);
  await send(me, `set|${room}|rotation|${third},${me},${second}|1w|${start}T09:00[Europe/Berlin]`);
  await press(page.getByRole('button', { name: `On call: ${me}, until` }));
  await openSettings(page, press);
  await press(button(page, 'Edit rotation'));
  await page.getByLabel('Add a person').selectOption(newcomer);
  const preview = page.getByRole('group', { name: 'Preview' });
  await preview.getByText(newcomer).waitFor();
  assert.deepEqual(await page.locator('.order .name').allTextContents(), [me, second, third, newcomer]);
  assert.deepEqual(await preview.locator('.name').allTextContents(), [me, second, third, newcomer, me]);
  await look('rotation');

  await press(button(page, `Move ${second} up`));
  await preview.getByText(`${second} takes over from ${me} as soon as you save.`).waitFor();
  await button(page, 'Save and hand over').scrollIntoViewIfNeeded();
  await look('handover');
  await press(button(page, `Move ${me} up`));
  await preview.getByText(`${me} stays on call until`).waitFor();
  await press(button(page, 'Save'));
  await preview.waitFor({ state: 'detached' });
  await closeDialog(page, press);
  assert.deepEqual(await shiftNames(), [me, second, third, newcomer]);
}

/** @param {Team} team */
async function swapAndCover({ page, other, me, second, third, newcomer, send, look, press, type, shiftNames }) {
  await press(shift(page, newcomer));
  await page.getByLabel('Covered by').selectOption(second);
  await page.getByLabel(`In return, ${newcomer} takes`).selectOption({ index: 1 });
  await look('swap');
  await press(button(page, 'Swap shifts'));
  await page.getByRole('button', { name: `Remove the swap of ${second} and ${newcomer}` }).waitFor();
  assert.deepEqual(await shiftNames(), [me, newcomer, third, second]);
  await look('panel');
  await page.goBack();

  // The rotation has another time zone than the browser.
  const [start, from, until] = [-2, 5, 12].map((days) => new Date(Date.now() + days * DAY).toISOString().slice(0, 10));
  await send(me, `set|${other}|rotation|${me},${third}|1w|${start}T16:00[Asia/Tokyo]`);
  await type(`/shifts ${other}`);
  await press(shift(page.getByRole('region', { name: `On call in ${other}` }), third));
  await press(button(page, 'Cover shift'));
  await page.getByRole('button', { name: `Remove the override of ${me}` }).waitFor();
  assert.deepEqual(await send(me, `oncall|${other}`, 'override'), [[me, `${from}T07:00:00.000Z`, `${until}T07:00:00.000Z`]]);
  await page.goBack();
}

/** @param {Team} team */
async function answerPages({ page, other, alert, look, press, unresolved }) {
  const card = page.locator('.incident');
  await alert('db1: disk 3 is full');
  await card.getByText('disk 3 is full').waitFor();
  await alert('replica lag is 40 s', 'warning', other);
  await page.getByText('+1 more').waitFor();
  await card.getByRole('button', { name: 'Acknowledge', disabled: false }).waitFor();
  await look('paged');
  // A second tap lands on the next card at the moment when it appears.
  await page.locator('#incidentframe').evaluate((frame) => {
    new MutationObserver((_, observer) => {
      observer.disconnect();
      frame.querySelector('[name=acknowledge]')?.dispatchEvent(new MouseEvent('click'));
    }).observe(frame, { childList: true });
  });
  await press(button(card, 'Acknowledge'));
  await card.getByText('replica lag').waitFor();
  await press(button(card, 'Acknowledge'));
  await card.waitFor({ state: 'detached' });
  assert.deepEqual(await unresolved(), ['db1: disk 3 is full: acknowledged', 'replica lag is 40 s: acknowledged']);
}

/** @param {Team} team */
async function snoozeAndDiscuss({ page, me, send, look, press }) {
  await press(button(page, '2 incidents'));
  await page.getByLabel('Sort incidents').selectOption('By severity');
  assert.deepEqual(await page.locator('.incident-row .severity').allTextContents(), ['critical', 'warning']);
  await press(page.getByLabel('Select all'));
  await press(forSelected(page, 'snooze'));
  await page.getByLabel('Snooze for', { exact: true }).selectOption('Other…');
  await box(page, 'other duration').fill('2h30m');
  await look('snooze');
  await press(button(dialog(page), 'Snooze'));
  await page.getByText('Select all 2').waitFor();
  const ends = await send(me, 'incidents||details', 'incident_details');
  assert.deepEqual(
    ends.map(([, end]) => Math.round((Date.parse(end) - Date.now()) / 600_000) * 10),
    [150, 150],
  );

  await press(row(page, 'replica lag').locator('.row-head'));
  await row(page, 'replica lag').getByText(`page sent to ${me}`).waitFor();
  await look('details');
  await press(button(row(page, 'replica lag'), 'Resolve'));
  await row(page, 'replica lag').waitFor({ state: 'detached' });
  await press(row(page, 'disk 3').locator('.row-head'));
  await press(button(page, 'Reply in thread'));
  await page.locator('#thread').getByText('db1: disk 3 is full').waitFor();
  await press(page.locator('#thread-close'));
}

/** @param {Team} team */
async function handOver({ page, room, me, third, send, type, alert, unresolved }) {
  const [[, , end]] = await send(me, `shifts|${room}|1`, 'shift');
  await type(`/override ${third} shift`);
  await page.getByRole('log').getByText(`${third} is now on call`).waitFor();
  await page.getByRole('button', { name: `On call: ${third}` }).waitFor();
  assert.equal((await send(me, `oncall|${room}`, 'override')).find(([name]) => name === third)?.[2], end);

  // An incident that arrives while a command is being typed is left alone.
  await box(page, 'Message').fill('/resolve all');
  await alert('pod web-0 restarts', 'warning');
  await button(page, '2 incidents').waitFor();
  await box(page, 'Message').press('Control+Enter');
  await page.getByText('You resolved 1 incident. That leaves 1').waitFor();
  assert.deepEqual(await unresolved(), ['pod web-0 restarts: triggered']);
}

/** @param {Team} team */
async function clearStorm({ page, alert, look, press, unresolved }) {
  for (let pod = 1; pod < 50; pod++) await alert(`pod web-${pod} restarts`, pod % 20 ? 'warning' : 'error');
  await page.reload();
  await button(page, '50 incidents').waitFor();
  await page.locator('#log .storm').waitFor();
  const [header, log] = await Promise.all(
    ['#talk > header', '#log'].map(async (part) => (await page.locator(part).boundingBox()) ?? assert.fail(part)),
  );
  assert.ok(header.y < 50 && log.y - header.y - header.height < 50, 'the incidents of others take one line');
  await look('line');

  await page.evaluate('window.taps = 0; addEventListener("pointerdown", () => window.taps++)');
  await press(button(page, '50 incidents'));
  const place = await row(page, 'web-40 ').boundingBox();
  await alert('the database is down');
  await page.getByText('1 new').waitFor();
  assert.deepEqual(await row(page, 'web-40 ').boundingBox(), place);
  await press(page.getByLabel('Select all'));
  await look('storm');
  await press(forSelected(page, 'resolve'));
  await page.getByText('Resolve 50 incidents?').waitFor();
  await alert('the cache is down');
  await page.getByText('2 new').waitFor();
  await press(button(dialog(page), 'Resolve'));
  await row(page, 'web-40 ').waitFor({ state: 'detached' });
  assert.equal(await page.evaluate('window.taps'), 4);
  assert.deepEqual(await unresolved(), ['the database is down: triggered', 'the cache is down: triggered']);
  await look('cleared');

  await press(page.getByText('2 new'));
  await press(page.getByLabel('Select all'));
  await press(forSelected(page, 'resolve'));
  await press(button(dialog(page), 'Resolve'));
  await page.getByText('There are no unresolved incidents.').waitFor();
}

/** @param {Team} team */
async function holdPages({ page, room, other, me, newcomer, monitor, send, alert, look, press, type, openRoom }) {
  await send(monitor, `heartbeat|${room}|backup|25h`);
  await press(tab(page, 'Schedule'));
  await openSettings(page, press, other);
  await press(button(page, 'Set paging hours'));
  await press(page.getByLabel('Wed', { exact: true }));
  await look('hours');
  await press(button(page, 'Save'));
  await page.getByText('Mon–Tue, Thu–Fri from 09:00 to 17:00 (Europe/Berlin)', { exact: true }).waitFor();
  assert.equal((await send(me, `oncall|${other}`, 'hours'))[0][0], 'mon-tue,thu-fri 09:00-17:00[Europe/Berlin]');
  await closeDialog(page, press);

  await openSettings(page, press, room);
  await press(button(page, 'Start maintenance'));
  await press(button(dialog(page), 'Start'));
  await button(page, 'End maintenance').waitFor();
  await page.getByText('Add an integration').scrollIntoViewIfNeeded();
  await look('settings');
  await closeDialog(page, press);
  await page.locator('#oncallview').getByText('Maintenance: pages are held until').waitFor();
  await look('schedule');
  await press(tab(page, 'Heartbeats'));
  await button(page, 'Remove the heartbeat backup').waitFor();
  await look('heartbeats');

  // Somebody who has not been paged yet does not have to wait for the pause between two pages.
  await send(me, `override|${room}|${newcomer}||1d`);
  await openRoom();
  await alert('the shop is down');
  await press(button(page, 'Show them'));
  await page.locator('#log').getByText('Triggered, pages held').waitFor();
  await page.locator('#oncall').getByText('Pages held until').waitFor();
  await look('held');
  await type('/maintenance off');
  await page.locator('#log').getByText(`Triggered, paging ${newcomer}`).waitFor();
}

/** @param {Team} team */
async function loseMajority({ page, newcomer, look, press, type, unresolved }) {
  await order('kill', 3);
  await page.getByText('Replica 3 is down. If one more fails, the chat stops.').waitFor();
  await press(button(page, '1 incident'));
  await look('degraded');
  await order('kill', 2);
  await row(page, 'the shop is down').getByText('Triggered, no majority').waitFor();
  await press(page.getByLabel('Select all'));
  await press(forSelected(page, 'acknowledge'));
  await page.goBack();
  await type('/page two servers are down');
  await press(button(page, '1 incident'));

  await page.reload();
  await page
    .getByText('The cluster has no majority. Alerts still ring phones, and only a tap there answers them.', { exact: true })
    .waitFor();
  await page.getByText(/Incidents and schedules are as of .*\d\d:\d\d/).waitFor();
  await page.getByText(/waiting to be sent: .two servers are down/).waitFor();
  await row(page, 'the shop is down').getByText('Acknowledgement not sent yet').waitFor();
  await look('outage');
  await press(tab(page, 'Schedule'));
  await page.locator('#oncallview').getByText(`On call: ${newcomer}`).waitFor();

  await order('restart', 2);
  await order('restart', 3);
  await press(tab(page, 'Incidents'));
  await row(page, 'the shop is down').getByText('Acknowledged by you').waitFor();
  await row(page, 'two servers are down').waitFor();
  assert.deepEqual(await unresolved(), ['the shop is down: acknowledged', 'two servers are down: triggered']);
  await page.locator('#replicahealth').waitFor({ state: 'hidden' });
}

/** @param {Team} team */
async function lookBackAndLeave({ page, look, press, type, openRoom, showSidebar }) {
  const resolved = page.locator('.look-back dd').first();
  await press(tab(page, 'Look back'));
  assert.equal(await resolved.textContent(), '54');
  await look('review');
  await openRoom();
  await type('/review 2w');
  await resolved.getByText('53').waitFor();
  assert.equal(await page.getByLabel('Period').inputValue(), '14');

  const leftBehind = async () => `${await page.evaluate('JSON.stringify([localStorage, sessionStorage]) + document.body.textContent')}`;
  assert.match(await leftBehind(), /plainsong\.oncall/);
  await showSidebar();
  await look('sidebar');
  await press(page.locator('#me'));
  await press(button(page, 'Sign out'));
  await box(page, 'Password').waitFor();
  assert.doesNotMatch(await leftBehind(), /plainsong\.(oncall|incident)|shop is down|restarts/);
  await until('the copy is deleted', async () => !(await readCopy(page)));
}

for (const setup of TEAMS) {
  test(`${setup.device}: a week on call`, async () => {
    const team = await gather(setup);
    for (const day of [
      addToRotation,
      swapAndCover,
      answerPages,
      snoozeAndDiscuss,
      handOver,
      clearStorm,
      holdPages,
      loseMajority,
      lookBackAndLeave,
    ])
      await day(team);
  });
}
