// @ts-check
// From an empty cluster to an acknowledgement on the lock screen, with a real browser, ntfy and Alertmanager.
// With PLAINSONG_SHOTS=FOLDER, it also leaves screenshots there.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { freePort } from '../../push/cluster.mjs';
import { NtfyPhone, runServer, startNtfy } from '../../push/ntfy.mjs';
import { Pushover, newKey } from '../../push/pushover.mjs';
import { faults } from '../support/faults.mjs';
import { addIntegration } from '../support/integration-steps.mjs';
import { closeDialog, openSettings } from '../support/menus.mjs';
import { PASSWORD, box, button, guest, lines, open, order, say, sign, startReplicas, until, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

/** @type {import('../support/real.mjs').Options} */
const PHONE = { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true, colorScheme: 'dark' };
const ACKNOWLEDGED_WITHIN = 15_000;
/** The backup's turn comes after this many seconds. */
const ESCALATE = 20;

const [ntfy, pushover] = await Promise.all([startNtfy(), new Pushover().listen()]);
const folder = mkdtempSync(join(tmpdir(), 'plainsong-token-'));
writeFileSync(join(folder, 'token'), pushover.token);
const services = { ntfy: { url: ntfy.url }, pushover: { url: pushover.url, token_file: join(folder, 'token') } };
const cluster = await startReplicas({ oncall: { rooms: ['#ops'], min_seconds: 1, ...services } });
after(() => Promise.all([ntfy.stop(), pushover.close(), rmSync(folder, { recursive: true })]));

/** @param {Page} page */
const dialog = (page) => page.locator('#oncallpane, dialog[open]').last();
/** @param {Page} page @param {string} name */
const press = (page, name) => button(dialog(page), name).click();
/** @param {Page} page @param {string} text */
const sees = (page, text) => dialog(page).getByText(text).first().waitFor();

/** @param {Page} page @param {string} name */
async function look(page, name) {
  if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: join(process.env.PLAINSONG_SHOTS, `${name}.png`) });
  assert.deepEqual(await faults(page), [], name);
}

/** @param {Page} page @param {string} password @param {string} action */
async function submit(page, password, action) {
  await dialog(page).getByLabel('Your password').fill(password);
  await press(page, action);
}

/** @param {Page} page */
async function openSchedule(page) {
  await box(page, 'Message').fill('/oncall ');
  await button(page, 'Send').click();
}

test('a phone and a monitor are connected in the browser, and one tap acknowledges after the leader has died', async (t) => {
  await cluster.run('account', 'create', 'ann', '--admin', '--generate', '--to', join(folder, 'password'));
  const password = readFileSync(join(folder, 'password'), 'utf8').trim();
  const ann = await visit(1);
  await box(ann, 'Name').fill('ann');
  await box(ann, 'Password').fill(password);
  await button(ann, 'Sign in').click();
  await open(ann, '#ops');
  const bob = await guest(2, 'bob', '#ops', PHONE);

  await openSchedule(ann);
  await press(ann, 'Set up a rotation');
  await ann.getByLabel('Add a person').selectOption('bob');
  await ann.getByLabel('Page the next person after', { exact: true }).selectOption('Other…');
  await box(ann, 'other duration').fill(`${ESCALATE}s`);
  await press(ann, 'Save');
  const untested = async () => `${await dialog(ann).locator('li:has-text("No phone") .name').allTextContents()}`;
  await openSettings(ann);
  await until('nobody is tested', async () => (await untested()) === 'ann,bob');
  await closeDialog(ann);
  await sees(ann, '#ops cannot page: no phone is set up for ann, bob.');
  await look(ann, 'cannot-page');
  await button(ann, 'On call').click();
  await ann.getByRole('status', { name: 'Faults of paging' }).getByText('#ops cannot page').waitFor();
  await look(ann, 'cannot-page-view');
  await open(ann, '#ops');
  await openSchedule(ann);

  await press(ann, 'Set up your phone');
  await press(ann, 'Set up ntfy');
  await submit(ann, 'a guess', 'Create my topic');
  await sees(ann, 'Your password is wrong.');
  await submit(ann, password, 'Create my topic');
  const shown = (/** @type {string} */ name) => dialog(ann).getByRole('group', { name }).innerText();
  const phone = new NtfyPhone(await shown('Server'), await shown('Topic'));
  await press(ann, 'Send a test page');
  await phone.tap(await phone.awaitNote('finish the test'));
  await sees(ann, 'This method is tested.');
  await look(ann, 'ntfy');
  await press(ann, 'Done');
  await sees(ann, 'Tested on');
  await look(ann, 'guide');
  await press(ann, 'Close');
  await openSettings(ann);
  await until('only the backup is untested', async () => (await untested()) === 'bob');
  await ann.getByText(/Tested: ntfy on \d+ \w+ \d{4}/).waitFor();
  await closeDialog(ann);
  await open(ann, '#ops');

  await openSchedule(bob);
  await sees(bob, '#ops: no phone is set up for bob.');
  await look(bob, 'schedule');
  await press(bob, 'Set up your phone');
  await press(bob, 'Set up Pushover');
  await box(bob, 'User key').fill(newKey());
  await look(bob, 'pushover');
  await submit(bob, PASSWORD, 'Save key');
  await sees(bob, 'Your key is saved.');
  await press(bob, 'Send a test page');
  await sees(bob, 'the Pushover user key is invalid');
  const key = pushover.addUser();
  await press(bob, 'Change key');
  await box(bob, 'User key').fill(` ${key} `);
  await submit(bob, PASSWORD, 'Save key');
  await sees(bob, 'Your key is saved.');
  await press(bob, 'Send a test page');
  const trial = await pushover.awaitMessage('finish the test');
  assert.ok(Number(trial.fields.expire) < Number(trial.fields.retry), 'a test does not repeat');
  trial.acknowledgedBy = key;
  await sees(bob, 'This method is tested.');
  await bob.context().close();

  const recipe = await addIntegration(ann, { kind: 'Alertmanager', password });
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ['--config.file=config.yml', '--storage.path=data', `--web.listen-address=${address}`, '--cluster.listen-address='];
  t.after((await runServer(['prometheus-alertmanager', ...flags], recipe, `http://${address}/-/ready`)).stop);
  // An alert that is older than `group_wait` is sent at once.
  const body = JSON.stringify([{ labels: { alertname: 'DiskFull' }, startsAt: new Date(Date.now() - 120_000) }]);
  assert.ok((await fetch(`http://${address}/api/v2/alerts`, { method: 'POST', headers: { 'content-type': 'application/json' }, body })).ok);
  const page = await phone.awaitNote('DiskFull');
  await order('kill', (await cluster.leader()).id);
  const tapped = Date.now();
  await phone.tap(page);
  await phone.awaitNote('You have acknowledged the incident.');
  t.diagnostic(`acknowledged and confirmed ${Date.now() - tapped} ms after the tap`);
  assert.ok(Date.now() - tapped < ACKNOWLEDGED_WITHIN);
  await press(ann, 'Done');
  await press(ann, 'Close');
  await press(ann, 'Close');
  await ann.getByRole('log').getByText('Acknowledged by you').waitFor();

  // A later incident that nobody acknowledges shows that the backup's turn for the first one has passed.
  await say(ann, '/page control');
  const control = await pushover.awaitMessage('control');
  assert.deepEqual(
    pushover.messages.filter(({ fields }) => fields.priority === '2'),
    [trial, control],
  );
  assert.deepEqual(pushover.faults, []);
});

test('a room outside oncall.rooms says so, and a phone is confirmed after a new password, and removed', async () => {
  const replies = await lines(1, 'create|cy|an old password', 'contact|ntfy', `passwd|${PASSWORD}`);
  const [topic] = replies.join().match(/plainsong-\w+/) ?? assert.fail(`${replies}`);
  const cy = await visit(1, PHONE);
  await sign(cy, 'Sign in', 'cy');
  await open(cy, '#lunch');
  await openSchedule(cy);
  await sees(cy, 'Ask the operator to add it to oncall.rooms.');
  await press(cy, 'Set up your phone');
  await sees(cy, 'cannot acknowledge');
  await look(cy, 'unconfirmed');
  await press(cy, 'Confirm ntfy');
  await submit(cy, PASSWORD, 'Confirm');
  await sees(cy, topic);
  await look(cy, 'confirm');
  await press(cy, 'It is mine');
  await press(cy, 'Test ntfy');
  await submit(cy, PASSWORD, 'Show my topic');
  await sees(cy, topic);
  await press(cy, 'Done');
  await press(cy, 'Remove ntfy');
  await submit(cy, PASSWORD, 'Remove');
  await button(cy, 'Set up ntfy').waitFor();
});
