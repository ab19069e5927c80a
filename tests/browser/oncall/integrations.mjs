// @ts-check
// *Add an integration* in a real browser. Its recipes are run as it shows them, by sh, curl, nginx and Alertmanager, while the first host
// is down. With PLAINSONG_SHOTS=FOLDER, it also leaves screenshots there.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { freePort } from '../../push/cluster.mjs';
import { faults } from '../support/faults.mjs';
import { openIntegrations, submitIntegration } from '../support/integration-steps.mjs';
import {
  PASSWORD,
  WITHIN,
  button,
  guest,
  lines,
  open,
  order,
  replicas,
  sign,
  startReplicas,
  status,
  until,
  url,
  visit,
} from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

/** @type {Record<string, import('../support/real.mjs').Options>} */
const DEVICES = { desk: {}, phone: { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true, colorScheme: 'dark' } };

const { folder } = await startReplicas();
/** The replicas in the order in which recipes name them. */
const [first, , last] = replicas.toSorted((a, b) => a.door - b.door).map(({ id }) => id);
/** Without the user's proxy settings. */
const env = { PATH: `${folder}:${process.env.PATH}:/usr/sbin` };

/** @param {string} script */
const shell = (script) => promisify(execFile)('sh', ['-c', script], { env, timeout: WITHIN });
/** @param {string} address @param {object} body */
const post = (address, body) => fetch(address, { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(WITHIN) });

/** Runs a server until the test ends. @param {import('node:test').TestContext} t @param {string} command @param {string} readyUrl */
async function serve(t, command, readyUrl) {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command.split(' ')], { cwd: folder, env, stdio: 'ignore' });
  t.after(() => child.kill('SIGKILL') && once(child, 'close'));
  await until(`${command} is ready`, () => {
    assert.equal(child.exitCode, null, command);
    return fetch(readyUrl).then(
      ({ ok }) => ok,
      () => false,
    );
  });
}

/** Returns the texts of the open recipe by their labels. @param {Page} page @returns {Promise<Record<string, string>>} */
async function readRecipe(page) {
  await status(page, 'Waiting for the first request…').waitFor();
  return Object.fromEntries(
    await page.locator('.recipe pre').evaluateAll((texts) => texts.map((text) => [text.ariaLabel, text.textContent])),
  );
}

/** Opens the integrations of a new room, whose name a shell and a URL must both escape. @param {string} name */
async function startRoom(name) {
  const room = `#${name}'s-$ö%`;
  await lines(last, `create|${name}|${PASSWORD}`, `join|${room}`);
  const page = await visit(last);
  await sign(page, 'Sign in', name);
  await open(page, room);
  await openIntegrations(page);

  /** @param {string} kind @param {string} [purpose] */
  async function add(kind, purpose) {
    await submitIntegration(page, { kind, purpose, password: PASSWORD });
    const recipe = await readRecipe(page);
    await button(page, 'Done').click();
    return recipe;
  }
  /** @param {string} request @param {string} word */
  const rows = async (request, word) =>
    (await lines(last, `login|${name}|${PASSWORD}`, `${request}|${room}`)).map((line) => line.split('|')).filter(([it]) => it === word);
  const incidents = async () => (await rows('incidents', 'incident')).map((fields) => fields[5]);
  const sentBy = async (/** @type {string} */ sender) =>
    (await rows('history', 'past')).filter((fields) => fields[2] === sender).map((fields) => fields[5]);
  return { page, add, incidents, sentBy };
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  if (process.env.PLAINSONG_SHOTS)
    await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/integrations-${page.viewportSize()?.width}-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

for (const [device, options] of Object.entries(DEVICES)) {
  test(`${device}: the owner adds an integration, sees its first request, and revokes it`, async () => {
    const page = await guest(last, device, `#${device}`, options);
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await openIntegrations(page);
    await status(page, 'No program is connected yet.').waitFor();
    await submitIntegration(page, { kind: 'curl', name: device, password: 'wrong' });
    await page.getByText('Your password is wrong.').waitFor();
    await page.getByLabel('Your password').fill(PASSWORD);
    await button(page, 'Create key').click();
    await page.getByText('An account has this name').waitFor();
    await look(page, 'form');
    await button(page, 'Cancel').click();
    await submitIntegration(page, { kind: 'curl', password: PASSWORD });
    const recipe = await readRecipe(page);
    await button(page, 'Copy: Command').click();
    await status(page, 'Copied.').waitFor();
    await shell(await page.evaluate(() => navigator.clipboard.readText()));
    await status(page, 'The first request has arrived.').waitFor();
    await status(page, 'No recovery has arrived yet.').waitFor();
    await page.getByText(/^It was read as an alert: “.disk 3 is full.”$/).waitFor();
    await look(page, 'recipe');
    await button(page, 'Done').click();
    await page.getByText('Pages whoever is on call · used in the last hour').waitFor();
    await page.getByText('No recovery has arrived yet.').waitFor();
    await look(page, 'list');
    assert.ok(!(await page.evaluate(() => document.body.innerHTML + JSON.stringify([localStorage, sessionStorage]))).includes(recipe.Key));
    await page.getByRole('button', { name: /^Revoke key \d+ of script$/ }).click();
    await button(page, 'Revoke').click();
    await status(page, 'No program is connected yet.').waitFor();
    await assert.rejects(shell(recipe.Command), /401/);
  });
}

test('a member is not offered integrations', async () => {
  await lines(last, `create|owner|${PASSWORD}`, 'join|#shared');
  const page = await guest(last, 'member', '#shared');
  await page.locator('#title').click();
  await page.locator('#members li').nth(1).waitFor();
  assert.ok(await button(page, 'Manage integrations').isHidden());
});

/** Returns a sender's firing and recovered body. @param {string} sender */
const sample = (sender) =>
  readFileSync(new URL(`../../../crates/server/src/http/hooks/samples/${sender}.txt`, import.meta.url), 'utf8')
    .trim()
    .split('\n');

/** Posts a body to every URL of a recipe. @param {Record<string, string>} recipe @param {string} body @param {Record<string, string>} [headers] */
async function postToAll(recipe, body, headers) {
  const urls = Object.keys(recipe).filter((label) => /^URL( \d)?$/.test(label));
  assert.ok(urls.length);
  for (const label of urls)
    assert.equal((await fetch(recipe[label], { method: 'POST', body, headers, signal: AbortSignal.timeout(WITHIN) })).status, 200);
}

test('the recipe of a hosted monitor warns of its test button, and shows its first alert and its recovery', async () => {
  const { page, incidents } = await startRoom('cy');
  const [firing, recovered] = sample('google');
  await submitIntegration(page, { kind: 'Google Cloud Monitoring', password: PASSWORD });
  const recipe = await readRecipe(page);
  await page.getByText('“Test connection” button pages whoever is on call').waitFor();
  await postToAll(recipe, firing);
  await page.getByText(/^It was read as an alert: “.Disk space \(db-4711\).”$/).waitFor();
  await status(page, 'No recovery has arrived yet.').waitFor();
  await look(page, 'hook');
  await postToAll(recipe, recovered);
  await status(page, 'A recovery has arrived.').waitFor();
  assert.deepEqual(await incidents(), []);
  await button(page, 'Done').click();

  await submitIntegration(page, { kind: 'Azure Monitor', password: PASSWORD });
  await postToAll(await readRecipe(page), firing);
  await status(page, 'It could not be read, and has opened an incident that shows why.').waitFor();
});

test('the recipe of each hook opens an incident and resolves it', async () => {
  const { add, incidents, sentBy } = await startRoom('dee');
  /** @param {Record<string, string>} recipe @param {string[]} bodies */
  async function checkPair(recipe, [firing, recovered]) {
    await postToAll(recipe, firing);
    assert.match((await incidents()).join(), /^[^,]*(4711|disk 3)[^,]*$/, firing);
    await postToAll(recipe, recovered);
    assert.deepEqual(await incidents(), [], recovered);
  }
  for (const [kind, sender] of [
    ['Amazon CloudWatch', 'sns'],
    ['Azure Monitor', 'azure'],
    ['Sentry', 'sentry'],
    ['Pingdom', 'pingdom'],
    ['UptimeRobot', 'uptimerobot'],
  ]) {
    await checkPair(await add(kind), sample(sender));
  }
  await checkPair(await add('Slack-style webhook', 'Pages whoever is on call'), sample('slack'));

  /** Fills in a template as its program would. @param {string} template @param {string} variable @param {string[]} states */
  const fill = (template, variable, states) =>
    states.map((state) =>
      template
        .replace(variable, state)
        .replace('$NAME_JSON', '"4711"')
        .replace(/\$[A-Z_]+/g, '4711'),
    );
  const datadog = await add('Datadog');
  await checkPair(datadog, fill(datadog.Payload, '$ALERT_TRANSITION', ['Triggered', 'Recovered']));
  const healthchecks = await add('Healthchecks');
  await checkPair(healthchecks, fill(healthchecks.Body, '$STATUS', ['down', 'up']));
  const json = await add('JSON webhook');
  await checkPair(json, fill(json.Body, 'alerting', ['alerting', 'ok']));
  const [, address] = (await add('Gatus')).Configuration.match(/webhook-url: (\S+)/) ?? assert.fail('it has a URL');
  await checkPair({ URL: address }, sample('slack-gatus'));

  await postToAll(await add('GitHub, Gitea or Forgejo'), '{"repository":{"full_name":"a/b"}}', { 'x-github-event': 'ping' });
  assert.deepEqual(await sentBy('github'), ['a/b: the webhook is connected']);
  const zabbix = await add('Zabbix');
  assert.equal(
    (await post(zabbix.URL, { routing_key: zabbix.Token, event_action: 'trigger', payload: { summary: 'Problem' } })).status,
    202,
  );
  const apprise = fileURLToPath(new URL('../../../target/tmp/apprise', import.meta.url));
  await shell(`export PYTHONPATH='${apprise}' PATH='${apprise}/bin':"$PATH"; ${(await add('Apprise'))['Test command']}`);
  assert.deepEqual(
    (await incidents()).map((text) => text.split('\u2028')[0]),
    ['Problem', 'Backup failed'],
  );
});

test('the recipes for curl, cron, Alertmanager and Grafana name a dead host, and get past it', async (t) => {
  await order('kill', first);
  const { add, incidents, sentBy } = await startRoom('ann');
  const paging = await add('curl');
  assert.ok(paging.Command.startsWith(`for host in '${new URL(url(first)).origin}'`), paging.Command);
  await shell(paging.Command);
  assert.deepEqual(await incidents(), ['disk 3 is full']);
  await shell(paging['Resolve command']);
  await shell((await add('curl', 'Posts messages')).Command);
  assert.deepEqual(await sentBy('script-2'), ['disk 3 is full']);

  const cron = await add('Cron job');
  const [, job] = cron['Crontab line'].match(/^0 3 \* \* \* ([^%\n]+)$/) ?? assert.fail('cron would not pass this to the shell');
  await shell(cron['First report']);
  for (const [code, expected] of [
    [3, ['heartbeat cron-job failed: exit status 3']],
    [0, []],
  ]) {
    writeFileSync(join(folder, 'your-command'), `#!/bin/sh\nexit ${code}\n`, { mode: 0o755 });
    await shell(job);
    assert.deepEqual(await incidents(), expected);
  }

  const alertmanager = await add('Alertmanager');
  const address = `127.0.0.1:${await freePort()}`;
  writeFileSync(join(folder, 'alertmanager.yml'), alertmanager.Configuration);
  const flags = `--config.file=alertmanager.yml --storage.path=alertmanager --cluster.listen-address= --web.listen-address=${address}`;
  await serve(t, `prometheus-alertmanager ${flags}`, `http://${address}/-/ready`);
  await shell(alertmanager['Test command'].replace('127.0.0.1:9093', address));
  await until('the alert arrives', async () => (await incidents()).length);

  const grafana = await add('Grafana');
  const notification = { groupKey: 'g', alerts: [{ status: 'firing', labels: { alertname: 'HighCPU' } }] };
  for (const label of ['URL 2', 'URL 3']) assert.equal((await post(grafana[label], notification)).status, 200);
  assert.deepEqual(await incidents(), ['FIRING Test', 'FIRING HighCPU']);
  assert.match(await (await fetch((await add('Calendar')).URL)).text(), /^BEGIN:VCALENDAR/);
});

test('the recipes for Slack webhooks and Uptime Kuma deliver once through their proxy, past a host that hangs', async (t) => {
  const { add, incidents, sentBy } = await startRoom('bob');
  const slack = await add('Slack-style webhook');
  const kuma = await add('Uptime Kuma');
  assert.equal(await (await post(slack.URL, { text: 'direct' })).text(), 'ok');

  const address = `127.0.0.1:${await freePort()}`;
  const moved = (/** @type {string} */ text) => text.replace('127.0.0.1:8480', address);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path nginx;`).join(' ');
  writeFileSync(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${paths} ${moved(slack['Proxy configuration'])} }`,
  );
  await serve(t, 'nginx -e stderr -p ./ -c nginx.conf', `http://${address}/health`);
  await order('pause', first);
  const event = {
    routing_key: kuma['Integration Key'],
    event_action: 'trigger',
    dedup_key: 'Uptime Kuma/1',
    payload: { summary: 'shop is down' },
  };
  const responses = await Promise.all([post(moved(slack['Proxy URL']), { text: 'proxied' }), post(moved(kuma['Proxy URL']), event)]);
  assert.deepEqual(
    responses.map((response) => response.status),
    [200, 202],
  );
  await order('resume', first);
  await lines(first, `login|bob|${PASSWORD}`);
  assert.deepEqual([await sentBy('webhook'), await incidents()], [['direct', 'proxied'], ['shop is down']]);
});
