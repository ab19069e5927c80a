// @ts-check
// Ordinary slips that must neither silence an outage nor wake the wrong person, in a real browser against real replicas.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { faults } from '../support/faults.mjs';
import { closeDialog, openSettings } from '../support/menus.mjs';
import { PASSWORD, box, button, open, proxies, replicas, sign, startReplicas, until, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

await startReplicas();

/** Creates a room with its owner, who is on call and has it open, and a colleague. @param {import('node:test').TestContext} t @param {string} name */
async function team(t, name) {
  const room = `#${name}`;
  const [owner, colleague] = [await Client.connect(replicas[0].port), await Client.connect(replicas[0].port)];
  t.after(() => [owner, colleague].forEach((client) => client.close()));
  for (const request of [`create|${name}|${PASSWORD}`, `join|${room}`, `set|${room}|rotation|${name}`]) await owner.ok(request);
  for (const request of [`create|${name}2|${PASSWORD}`, `join|${room}`]) await colleague.ok(request);
  const key = (await owner.ok(`integration|${room}|create|page|${name}-monitor`)).at(-1);
  const page = await visit(1, { timezoneId: 'UTC' });
  await sign(page, 'Sign in', name);
  await open(page, room);
  return {
    page,
    owner,
    colleague,
    /** Returns the id of the incident. @param {string} body @param {string} severity */
    async alert(body, severity) {
      const url = `http://127.0.0.1:${replicas[0].web}/rooms/${name}/incidents?dedup=${body}&severity=${severity}`;
      const answer = await (await fetch(url, { method: 'POST', body, headers: { authorization: `Bearer ${key}` } })).text();
      return answer.match(/^ok\|trigger\|(\d+)/)?.[1] ?? assert.fail(answer);
    },
    /** Returns the fields of the lines of a reply that begin with a word. @param {string} request @param {string} word */
    read: async (request, word) =>
      (await owner.lines(request)).map((/** @type {string} */ line) => line.split('|')).filter(([first]) => first === word),
  };
}

/** @param {Page} page @param {string} command @param {string | RegExp} [answer] */
async function type(page, command, answer) {
  await box(page, 'Message').fill(command);
  await box(page, 'Message').press('Control+Enter');
  if (answer) await page.getByRole('alert').getByText(answer).waitFor();
}

test('an alert that turns critical is left out of the answer to its storm, also after an outage', async (t) => {
  const { page, colleague, alert, read } = await team(t, 'storm');
  /** @type {string[]} */
  const ids = [];
  for (let disk = 0; disk < 6; disk++) ids.push(await alert(`disk${disk}`, 'warning'));
  const triggered = async () =>
    (await read('incidents|#storm', 'incident')).filter((fields) => fields[3] === 'triggered').map(([, id]) => id);
  const forSelected = (/** @type {string} */ name) => page.locator(`.list-controls [name=${name}]`);
  await button(page, 'On call 6').click();
  await page.getByText('Select all 6').click();
  await forSelected('snooze').click();
  await alert('disk3', 'critical');
  await page.getByText('1 new').waitFor();
  await button(page.getByRole('dialog'), 'Snooze').click();
  await page.getByText(`Incident ${ids[3]} has got worse`).waitFor();
  assert.deepEqual(await triggered(), [ids[3]]);

  await page.goBack();
  await page.locator('#log .storm').getByText('[critical] disk3').waitFor();
  assert.match(await page.locator('#log .storm .card-description').innerText(), /^\W*\[critical\] disk3.*\[warning\]/);

  await colleague.ok(`acknowledge|${ids[0]}|1d`);
  const endOfSnooze = async () => (await read(`incidents|${ids[0]}|details`, 'incident_details'))[0][2];
  const end = await endOfSnooze();
  await button(page, 'On call 6').click();
  await page.getByText('Select all 6').click();
  await forSelected('acknowledge').click();
  await page.getByText('5 incidents already had an answer').waitFor();
  await until('the critical one is acknowledged', async () => !(await triggered()).length);
  assert.equal(await endOfSnooze(), end);

  await page.getByText('Select all 6').click();
  await forSelected('resolve').click();
  proxies.forEach((proxy) => proxy.cut());
  await button(page.getByRole('dialog'), 'Resolve').click();
  await alert('disk4', 'critical');
  proxies.forEach((proxy) => (proxy.isCut = false));
  await page.getByText(`Incident ${ids[4]} has got worse`).waitFor();
  assert.deepEqual(
    (await read('incidents|#storm', 'incident')).map(([, id, , state]) => [id, state]),
    [[ids[4], 'triggered']],
  );
});

test('a page goes to the room that it names, or to nobody', async (t) => {
  const { page, colleague, read } = await team(t, 'paging');
  for (const request of ['join|#support', 'join|#support|paging', 'set|#support|rotation|paging2', 'join|#sales'])
    await colleague.ok(request);
  await page.getByRole('navigation').getByText('support').waitFor();
  await type(page, '/page #Support: the queue is stuck', /You triggered an incident in .#support/);
  await type(page, '/page #sales help', /You are not in .#sales.\. Nobody was paged/);
  await type(page, '/page #4711 is down');
  await button(page.getByRole('dialog'), 'Cancel').click();
  await page.getByRole('alert').getByText('Nobody was paged.', { exact: true }).waitFor();
  await type(page, '/page #4712 is down');
  await page.getByRole('button', { name: /^Page .#paging/ }).click();
  await page.getByRole('log').getByText('#4712 is down').waitFor();
  assert.deepEqual(
    (await read('incidents', 'incident')).map(([, , room, , , text]) => `${room}: ${text}`),
    ['#support: the queue is stuck', '#paging: #4712 is down'],
  );

  await type(page, '/oncall ');
  await openSettings(page);
  await button(page, 'Test page').dblclick();
  await page.getByRole('log').getByText('Test page for paging').first().waitFor();
  assert.equal((await read('incidents', 'incident')).length, 3);
});

test('a date means that whole day, and a cover warns of an absence', async (t) => {
  const { page, owner, colleague, read } = await team(t, 'dates');
  const day = (/** @type {number} */ later) => new Date(Date.now() + later * 86_400_000).toISOString().slice(0, 10);
  const period = (/** @type {number[]} */ ...days) => days.map((later) => `${day(later)}T00:00:00.000Z`);
  await type(page, `/absence ${day(100)}`, /on-call order for all of \w+ \d+ \w+ \d{4}\./);
  assert.deepEqual((await read('absence', 'absence'))[0].slice(3), period(100, 101));
  await type(page, `/override dates2 ${day(10)} ${day(12)}`, /is on call from .* to the end of/);
  assert.deepEqual((await read('oncall|#dates', 'override'))[0].slice(2), period(10, 13));
  await type(page, `/maintenance ${day(5)}`, /are held for all of/);
  assert.deepEqual((await read('schedule|#dates', 'planned'))[0].slice(2), period(5, 6));
  await type(page, `/absence ${day(400).slice(0, 4)}-02-31`, 'a day that exists');

  await owner.ok(`set|#dates|rotation|dates|1w|${day(-1)}T09:00[UTC]`);
  await colleague.ok('absence||3d');
  await type(page, '/oncall ');
  await page.locator('.timeline-lane.on-duty li button').first().click();
  await page
    .getByRole('dialog')
    .getByText(/dates2.? is absent: Now/)
    .waitFor();
});

test('the owner who lets warnings wait sees which alerts those were', async (t) => {
  const { page, owner, alert } = await team(t, 'hours');
  await owner.ok(`resolve|${await alert('site-down', 'warning')},${await alert('fire', 'critical')}`);
  await alert('slow', 'info');
  const listed = page.getByRole('list', { name: 'Alerts that would have waited' }).getByRole('listitem');
  async function check() {
    await listed.first().waitFor();
    assert.deepEqual(await listed.allInnerTexts(), ['1 × site-down', '1 × slow']);
    assert.deepEqual(await faults(page), []);
  }
  await page.getByRole('log').getByText('slow').waitFor();
  await type(page, '/hours warnings');
  await check();
  await closeDialog(page);
  await type(page, '/hours ');
  await button(page, 'Set paging hours').click();
  await check();
});

test('the timeline tells a snooze and a hand-over from other answers', async (t) => {
  const { page, owner, alert } = await team(t, 'steps');
  const id = await alert('disk', 'warning');
  for (const request of [`acknowledge|${id}|4h`, `escalate|${id}|steps2`]) await owner.ok(request);
  await type(page, `/timeline ${id}`);
  const timeline = page.getByRole('list', { name: 'Timeline' });
  for (const text of ['snoozed it for 4 h', /handed it to .?steps2/]) await timeline.getByText(text).waitFor();
});
