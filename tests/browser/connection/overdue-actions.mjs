// @ts-check
// Actions that have waited too long, in a real browser with real replicas.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { faults } from '../support/faults.mjs';
import { PASSWORD, box, button, line, lines, order, say, startReplicas, status, until } from '../support/real.mjs';
import { DAY, HOUR, MINUTE, changeRoom, connectPages, cutPages, elsewhere, held, loseAnswer } from '../support/waiting.mjs';
import { openTab, prepare, readMessages, readTexts, reopen, skip } from '../support/waiting.mjs';

await startReplicas();

const awaitText = (/** @type {string} */ name, /** @type {string} */ text) =>
  until(`"${text}" has arrived`, async () => (await readTexts(name)).includes(text));
const listRooms = (/** @type {string} */ name) => elsewhere(name, `rooms|^#${name}$`);
const listIncidents = (/** @type {string} */ name) => elsewhere(name, `incidents|#${name}|details`);

/** Opens an incident from another device, and returns its id once the page shows it. @param {import('playwright-core').Page} page @param {string} name @param {string} text */
async function trigger(page, name, text) {
  await elsewhere(name, `trigger|#${name}|${name}||${text}`);
  await page.getByRole('log').getByText(text).first().waitFor();
  return (await readMessages(name)).find((message) => message.text === text)?.id;
}

/** Checks that the time in a line is this many minutes ahead. @param {string | undefined} found @param {number} minutes */
function assertEndsIn(found, minutes) {
  const end = Date.parse(`${found?.match(/\d{4}-\d\d-\d\dT[\d:.]+Z/)}`);
  assert.ok(Math.abs(end - Date.now() - minutes * MINUTE) < 3 * MINUTE, `${found} does not end in ${minutes} minutes`);
}

test('a Delete room from a closed tab spares a new room of that name until it is confirmed', async () => {
  let page = await prepare('ann');
  cutPages();
  await changeRoom(page, 'Delete room');
  await page.keyboard.press('Escape');
  await say(page, 'written afterwards');
  await elsewhere('ann', 'end|#ann', 'join|#ann', 'send|#ann|a new room');
  page = await reopen(page, 'ann', 0);
  connectPages();
  const row = held(page, /Delete the room.*tab was closed/);
  await row.waitFor();
  await awaitText('ann', 'written afterwards');
  assert.deepEqual(await readTexts('ann'), ['a new room', 'written afterwards']);
  assert.deepEqual(await faults(page), []);
  await button(row, 'Confirm').click();
  await until('the room is deleted', async () => !(await listRooms('ann')).length);
});

test('within a minute, its own tab deletes a room, also after a reload and beside another tab', async () => {
  const page = await prepare('bea');
  const other = await openTab(page, 'bea');
  cutPages();
  await changeRoom(page, 'Delete room');
  // This takes longer than a tab waits before it takes over.
  await other.getByText('1 action is waiting').waitFor();
  await other.close();
  await page.reload();
  connectPages();
  await until('the room is deleted', async () => !(await listRooms('bea')).length);
});

test('after a minute, a room is not opened, a member is not removed, and the room is not left', async () => {
  const page = await prepare('cyd');
  await lines(1, `create|cyril|${PASSWORD}`, 'join|#cyd');
  await elsewhere('cyd', 'set|#cyd|access|closed');
  await page.locator('#title').click();
  for (const label of ['Remove cyril', 'Make public']) await button(page, label).waitFor();
  cutPages();
  await changeRoom(page, 'Make public');
  await changeRoom(page, 'Remove cyril', 'Remove');
  await changeRoom(page, 'Leave room', 'Leave');
  await page.keyboard.press('Escape');
  await skip(page, MINUTE);
  await say(page, 'in time');
  connectPages();
  await awaitText('cyd', 'in time');
  assert.equal(await held(page, 'more than a minute').count(), 3);
  assert.match(`${await listRooms('cyd')}`, /\|2\|closed\|/);
  await button(held(page, 'Make the room public'), 'Discard').click();
  await button(held(page, 'Remove cyril'), 'Confirm').click();
  await until('the member is removed', async () => /\|1\|closed\|/.test(`${await listRooms('cyd')}`));
});

test('a page is not sent after 15 minutes, holds up no acknowledgement, and rings once when it is confirmed', async () => {
  const page = await prepare('dee');
  const id = await trigger(page, 'dee', 'disk full');
  cutPages();
  await say(page, '/page @dee too late');
  await skip(page, 6 * MINUTE);
  await say(page, '/page @dee in time');
  await say(page, `/ack ${id}`);
  await skip(page, 10 * MINUTE);
  const row = held(page, /more than 15 minutes.*too late/);
  await row.waitFor();
  assert.equal(await box(page, 'Message').inputValue(), '');
  connectPages();
  await awaitText('dee', 'in time');
  await until('it is acknowledged', async () => `${await listIncidents('dee')}`.includes(`${id}|#dee|acknowledged`));
  assert.deepEqual(await readTexts('dee'), ['hello', 'disk full', 'in time']);
  await button(row, 'Confirm').click();
  await row.waitFor({ state: 'detached' });
  await awaitText('dee', 'too late');
  assert.deepEqual(await readTexts('dee'), ['hello', 'disk full', 'in time', 'too late']);
});

test('a page counts from when it was typed, not from the question that follows it', async () => {
  const page = await prepare('dan');
  await say(page, '/page disk full');
  await button(page, 'Page everyone here').waitFor();
  await skip(page, 16 * MINUTE);
  await button(page, 'Page everyone here').click();
  await held(page, /more than 15 minutes.*disk full/).waitFor();
  assert.deepEqual(await readTexts('dan'), ['hello']);
});

test('without a majority for a day, messages and files wait for a confirmation, and keep their texts', async () => {
  let page = await prepare('eve');
  await order('kill', 2);
  await order('kill', 3);
  await page.getByText('Too many servers are down').first().waitFor();
  await say(page, 'to confirm');
  await say(page, 'to rework');
  await page.locator('#file').setInputFiles({ name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('notes') });
  await say(page, 'a caption');
  await until('the file is stored', () => page.evaluate(() => !window.onbeforeunload));
  await skip(page, 2 * HOUR);
  await say(page, 'in time');
  page = await reopen(page, 'eve', DAY - HOUR);
  await order('restart', 2);
  await awaitText('eve', 'in time');
  await until('none may have arrived', async () => !(await page.getByText('may have arrived').count()));
  assert.deepEqual(await readTexts('eve'), ['hello', 'in time']);
  assert.deepEqual(await faults(page), []);

  await button(page.getByRole('log'), 'Move to draft').last().click();
  assert.equal(await box(page, 'Message').inputValue(), 'to rework');
  await button(page.getByRole('log'), 'Confirm').click();
  await button(page.locator('#files'), 'Confirm').click();
  await awaitText('eve', 'a caption');
  assert.deepEqual(await readTexts('eve'), ['hello', 'in time', 'to confirm', 'a caption']);
});

test('what has arrived without an answer needs no confirmation, and takes effect once', async () => {
  let page = await prepare('fay');
  /** @param {string} answer @param {() => Promise<unknown>} act */
  async function loseAndReturn(answer, act) {
    await Promise.all([loseAnswer(answer), act()]);
    await until('all is stored', () => page.evaluate(() => !window.onbeforeunload));
    page = await reopen(page, 'fay', 2 * DAY);
    const doubt = page.getByText('It may have arrived already').first();
    await doubt.waitFor();
    connectPages();
    await doubt.waitFor({ state: 'detached' });
    await status(page, 'connected').waitFor();
    assert.equal(await button(page, 'Confirm').count(), 0);
  }
  await loseAndReturn('|ok|sent|', () => say(page, 'a message'));
  await loseAndReturn('|ok|trigger', () => say(page, '/page @fay a page'));
  await page.locator('#file').setInputFiles({ name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('notes') });
  await loseAndReturn('ok|sent|', () => say(page, 'a caption'));
  await say(page, 'the end');
  await awaitText('fay', 'the end');
  assert.deepEqual(await readTexts('fay'), ['hello', 'a message', 'a page', 'a caption', 'the end']);

  await loseAndReturn('|ok|end|', async () => {
    await changeRoom(page, 'Delete room');
    await until('the room is deleted', async () => !(await listRooms('fay')).length);
    await elsewhere('fay', 'join|#fay', 'send|#fay|a new room');
  });
  await page.getByRole('navigation').getByRole('button', { name: '#fay' }).click();
  await line(page, 'a new room').waitFor();
});

test('durations count from when they were typed', async () => {
  const page = await prepare('gus');
  const ids = [await trigger(page, 'gus', 'disk full'), await trigger(page, 'gus', 'fan broken')];
  cutPages();
  for (const command of ['/pause 3h', '/remind 4h later', '/remind 1h overdue', `/ack ${ids[0]} 5h`, `/ack ${ids[1]} 1h`])
    await say(page, command);
  await skip(page, 2 * HOUR - 10 * MINUTE);
  await say(page, '/maintenance 1h');
  await skip(page, 10 * MINUTE);
  connectPages();
  const ranOut = held(page, new RegExp(`incident ${ids[1]}.*ran out`));
  await ranOut.waitFor();
  assert.equal(await button(ranOut, 'Try again').count(), 0);

  /** @param {string} request @param {RegExp} pattern */
  async function find(request, pattern) {
    const read = async () => (await elsewhere('gus', request)).find((one) => pattern.test(one));
    await until(`${request} has ${pattern}`, read);
    return read();
  }
  assertEndsIn(await find('profile', /^profile\|pause\|\d/), 60);
  assertEndsIn(await find('incidents|#gus|details', new RegExp(`^incident_details\\|${ids[0]}\\|\\d`)), 180);
  assertEndsIn(await find('oncall|#gus', /^maintenance\|/), 50);
  await find('history|@pager', /Reminder/);
  assertEndsIn(await find('later', /\|\d{4}-/), 120);
  assert.match(`${await listIncidents('gus')}`, new RegExp(`${ids[1]}\\|#gus\\|triggered`));
});

test('a duration whose answer was lost is not refused when less of it is left', async () => {
  const page = await prepare('hal');
  for (const [answer, command, notice] of [
    ['|ok|profile', '/pause 3h', 'On-call pages still get through'],
    ['|ok|later', '/remind 3h later', 'You will be reminded'],
    ['|ok|maintenance', '/maintenance 3h', 'are held'],
  ]) {
    await Promise.all([loseAnswer(answer), say(page, command)]);
    await skip(page, 10 * MINUTE);
    connectPages();
    await page.locator('#problem').getByText(notice).waitFor();
  }
  assert.equal(await held(page, '').count(), 0);
});

test('a change that waits only in its tab is given up after 15 minutes, and its command comes back', async () => {
  const page = await prepare('ida');
  await lines(1, `create|ivo|${PASSWORD}`);
  for (const command of ['/invite ivo', '/maintenance 2h']) {
    cutPages();
    await say(page, command);
    await skip(page, 16 * MINUTE);
    connectPages();
    await until('the command is back', async () => (await box(page, 'Message').inputValue()) === command);
    await page.locator('#problem').getByText('waited too long').waitFor();
  }
  assert.match(`${await listRooms('ida')}`, /\|1\|open\|/);
  assert.doesNotMatch(`${await elsewhere('ida', 'oncall|#ida')}`, /maintenance\|/);
});
