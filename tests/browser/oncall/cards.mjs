// @ts-check
// A storm from a real Prometheus and Alertmanager, as ntfy and a real browser show it, and the cards of other senders.
// With PLAINSONG_SHOTS=FOLDER, it also leaves screenshots there.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { freePort } from '../../push/cluster.mjs';
import { NtfyPhone, runServer, startNtfy } from '../../push/ntfy.mjs';
import { faults } from '../support/faults.mjs';
import { openSettings } from '../support/menus.mjs';
import { PASSWORD, box, button, open, replicas, sign, startReplicas, until, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */
/** @typedef {import('node:test').TestContext} TestContext */

const PHONE = { viewport: { width: 360, height: 740 }, isMobile: true, hasTouch: true };

const ntfy = await startNtfy();
const cluster = await startReplicas({ oncall: { rooms: ['#ops', '#pauses'], min_seconds: 1, ntfy: { url: ntfy.url } } });
after(() => ntfy.stop());

/** @param {TestContext} t @param {string} name @param {string[]} requests */
async function createAccount(t, name, ...requests) {
  const client = await Client.connect(cluster.replicas[0].port);
  t.after(() => client.close());
  for (const request of [`create|${name}|${PASSWORD}`, ...requests]) await client.ok(request);
  return client;
}

/** @param {string} name @param {string} room @param {import('../support/real.mjs').Options} [options] */
async function enter(name, room, options = { viewport: { width: 1280, height: 800 } }) {
  const page = await visit(1, options);
  await sign(page, 'Sign in', name);
  await open(page, room);
  return page;
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  const folder = process.env.PLAINSONG_SHOTS;
  for (const colorScheme of /** @type {('dark' | 'light')[]} */ (folder ? ['dark', 'light'] : [])) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${folder}/cards-${page.viewportSize()?.width}-${state}-${colorScheme}.png` });
  }
  assert.deepEqual(await faults(page), [], state);
}

/** Runs Prometheus and Alertmanager on the series in `metrics`. Returns the address of the runbooks. @param {TestContext} t @param {string} key @param {Set<string>} metrics */
async function startMonitoring(t, key, metrics) {
  const [site, manager, prometheus] = [await freePort(), await freePort(), await freePort()];
  const server = createServer(({ url }, response) =>
    response.setHeader('content-type', 'text/plain').end(url === '/metrics' ? [...metrics, ''].join('\n') : `Steps for ${url}`),
  );
  await once(server.listen(site, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const runbooks = `http://127.0.0.1:${site}/runbooks`;
  const rules = [
    [
      'DiskFilling',
      'disk_used_percent{mountpoint=~"/|/var"} > 85',
      'warning',
      'Disk of {{ $labels.instance }} is filling up',
      '{{ $labels.mountpoint }} is {{ $value }} % full, and will run out of space within 24 hours.',
    ],
    [
      'DatabaseDown',
      'pg_up{cluster="orders"} == 0',
      'critical',
      'PostgreSQL does not answer',
      'The exporter cannot connect to the primary of the orders cluster. Checkout fails for all customers.',
    ],
    ['HostDown', 'host_up == 0', 'error', 'No answer to pings', 'The host has been unreachable from all probes.'],
  ].map(([alert, expr, severity, summary, description]) => ({
    alert,
    expr,
    labels: { severity },
    annotations: { summary, description, runbook_url: `${runbooks}/${alert}` },
  }));
  const ruleFile = join(cluster.folder, 'rules.yml');
  writeFileSync(ruleFile, JSON.stringify({ groups: [{ name: 'all', rules }] }));
  const hooks = replicas.map(({ web }) => ({
    url: `http://127.0.0.1:${web}/rooms/ops/incidents?alertmanager`,
    http_config: { authorization: { credentials: key } },
  }));
  const routes = [{ matchers: ['alertname = DiskFilling'], group_by: ['...'] }];
  /** @param {string[]} command @param {number} port @param {object} config */
  async function run(command, port, config) {
    const { stop } = await runServer(
      [...command, '--config.file=config.yml', `--web.listen-address=127.0.0.1:${port}`, `--web.external-url=http://127.0.0.1:${port}`],
      JSON.stringify(config),
      `http://127.0.0.1:${port}/-/ready`,
    );
    t.after(stop);
  }
  await run(['prometheus-alertmanager', '--storage.path=data', '--cluster.listen-address='], manager, {
    route: { receiver: 'oncall', group_by: ['alertname'], group_wait: '1s', group_interval: '1s', routes },
    receivers: [{ name: 'oncall', webhook_configs: hooks }],
  });
  await run(['prometheus', '--storage.tsdb.path=data', '--rules.alert.resend-delay=10s'], prometheus, {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: [ruleFile],
    alerting: { alertmanagers: [{ static_configs: [{ targets: [`127.0.0.1:${manager}`] }] }] },
    scrape_configs: [{ job_name: 'node', honor_labels: true, static_configs: [{ targets: [`127.0.0.1:${site}`] }] }],
  });
  return runbooks;
}

test('one critical alert among 40 warnings leads the page and the banner, and a new host ends a snooze', async (t) => {
  const ann = await createAccount(t, 'ann', 'join|#ops', 'set|#ops|rotation|ann', 'maintenance|#ops|1h');
  const phone = new NtfyPhone(ntfy.url, (await ann.ok('contact|ntfy'))[1]);
  const key = `${(await ann.ok('integration|#ops|create|page|prometheus')).at(-1)}`;
  const count = async (state = '') =>
    (await ann.lines('incidents')).filter((line) => line.startsWith('incident|') && line.includes(`|#ops|${state}`)).length;
  // With its own timestamp, a sample outlasts a scrape that times out on a busy machine.
  const sample = (/** @type {string} */ series) => `${series} ${Date.now()}`;
  const metrics = new Set(Array.from({ length: 40 }, (_, n) => sample(`disk_used_percent{instance="web${n + 1}",mountpoint="/var"} 91`)));
  const runbooks = await startMonitoring(t, key, metrics);
  const [desk, small] = [await enter('ann', '#ops'), await enter('ann', '#ops', PHONE)];
  await until('the warnings have arrived', async () => (await count()) === 40);
  metrics.add(sample('pg_up{instance="db1",cluster="orders"} 0'));
  await until('the critical alert has arrived', async () => (await count()) === 41);
  await ann.ok('maintenance|#ops|0');

  const title = 'DatabaseDown: PostgreSQL does not answer (db1)';
  const note = await phone.awaitNote('DatabaseDown');
  assert.equal(note.title, `${title} (+40 more)`);
  assert.equal(note.message, `[critical] ${title}\n[warning] 40 × DiskFilling\n41 incidents in #ops\nRunbook: ${runbooks}/DatabaseDown`);
  assert.equal(note.actions?.at(-1)?.url, `${runbooks}/DatabaseDown`);
  for (const page of [desk, small]) {
    await page.locator('.incident').getByText(title).waitFor();
    await page.locator('#incidents').getByText('+40 more').waitFor();
    await page.locator('#log').getByText('41 triggered incidents').waitFor();
    assert.equal(await page.locator('#log .incident-card:visible').count(), 1);
    await page.locator('.incident [name=acknowledge]:not([aria-disabled])').waitFor();
    await look(page, 'storm');
    const top = (await page.locator('#log').boundingBox())?.y ?? NaN;
    assert.ok(top <= Number(page.viewportSize()?.height) / 5, `the banner and the bars take ${top} px`);
    await page.getByText('+40 more').click();
    await page.locator('.incident-row').first().getByText(title).click();
    await page.getByRole('list', { name: 'Labels' }).getByText('orders').waitFor();
    await look(page, 'list');
    await page.goBack();
  }
  const [runbook] = await Promise.all([
    desk.context().waitForEvent('page'),
    desk.locator('.incident').getByRole('link', { name: 'Runbook' }).click(),
  ]);
  await runbook.getByText('Steps for /runbooks/DatabaseDown').waitFor();
  await runbook.close();
  await phone.tap(note);
  await until('the tap has counted', async () => (await count('acknowledged')) === 41);

  await ann.ok('set|#ops|escalate|10s');
  metrics.clear();
  metrics.add(sample('pg_up{instance="db1",cluster="orders"} 1')).add(sample('host_up{instance="test7"} 0'));
  await phone.awaitNote('test7');
  await desk.locator('.incident').getByText('No answer to pings (test7)').waitFor();
  await desk.locator('.incident .cause').click();
  const flapping = desk.locator('#log .incident-card:not(.storm)').filter({ hasText: '(test7)' }).last();
  await button(flapping, 'More').click();
  await flapping.getByRole('button', { name: 'Snooze', exact: true, disabled: false }).click();
  await desk.getByLabel('Also if it resolves').check();
  await look(desk, 'snooze');
  await button(desk.getByRole('dialog'), 'Snooze').click();
  for (const page of [desk, small]) {
    await button(page, 'Show them').click();
    await page.getByText('ann has snoozed this alert until').waitFor();
    await page.getByText('Recovered: DatabaseDown').waitFor();
    assert.doesNotMatch(await page.locator('#log').innerText(), /FIRING|RESOLVED|g0\.expr/);
    const resolved = await page.locator('#log .incident-card[data-state=resolved]:not(.storm)').first().boundingBox();
    assert.ok(Number(resolved?.height) < 56, `a resolved card takes ${resolved?.height} px`);
    await look(page, 'resolved');
  }
  metrics.add(sample('host_up{instance="db2"} 0'));
  assert.equal((await phone.awaitNote('db2')).title, 'HostDown: No answer to pings (db2)');
  await desk.locator('.incident').getByText('(db2)').waitFor();
  await button(desk, '1 reply').last().click();
  await button(desk.locator('#thread'), 'More').click();
  await desk.locator('#thread').getByText('(test7)').waitFor();
  await look(desk, 'thread');
  await Promise.all([desk, small].map((page) => page.context().close()));
});

test('the words of any sender stay text, only web addresses become buttons, and a card is handed over', async (t) => {
  const bob = await createAccount(t, 'bob', 'join|#senders');
  await createAccount(t, 'cy', 'join|#senders');
  await createAccount(t, 'dan', 'join|#senders');
  await bob.ok('set|#senders|rotation|cy');
  const key = (await bob.ok('integration|#senders|create|page|monitor')).at(-1);
  const markup = '<img src=x onerror=alert(1)> a|b';
  const labels = { alertname: markup, [markup]: markup };
  const links = [
    { text: 'Runbook', href: 'javascript:alert(1)' },
    { text: '<b>Logs</b>', href: 'https://logs.example/?a=1|2' },
  ];
  const incidents = `rooms/senders/incidents?key=${key}`;
  for (const [path, body] of [
    [
      `${incidents}&alertmanager`,
      { alerts: [{ status: 'firing', labels, annotations: { runbook_url: 'javascript:alert(1)' }, generatorURL: 'data:text/html,a' }] },
    ],
    [
      'v2/enqueue',
      {
        routing_key: key,
        event_action: 'trigger',
        payload: { summary: 'Queue is stuck', source: 'mq1', severity: 'error' },
        links,
        client_url: 'https://mq.example/',
      },
    ],
    [`${incidents}&slack`, { attachments: [{ title: '[FIRING:1] SlowQueries', title_link: 'https://am.example/', text: 'p99 is *4 s*' }] }],
    [incidents, 'Backup failed\nSee the runbook: https://wiki.example/backup.'],
  ])
    assert.ok(
      (
        await fetch(`http://127.0.0.1:${replicas[0].web}/${path}`, {
          method: 'POST',
          body: typeof body === 'string' ? body : JSON.stringify(body),
        })
      ).ok,
    );

  const page = await enter('bob', '#senders');
  await button(page, 'Show them').click();
  const cards = page.locator('#log .incident-card:not(.storm)');
  await cards.getByRole('link', { name: 'Runbook' }).waitFor();
  assert.deepEqual(await cards.locator('.cause').allTextContents(), [markup, 'Queue is stuck', 'SlowQueries', 'Backup failed']);
  for (const card of await cards.all()) await button(card, 'More').click();
  await cards.getByRole('list', { name: 'Labels' }).getByText(markup).waitFor();
  assert.equal(await cards.locator('img').count(), 0);
  assert.deepEqual(
    await cards
      .locator('.card-links a, a:not([href^="#"], [href^="/"], [href^="https:"])')
      .evaluateAll((all) => all.map((link) => `${link.textContent} ${link.getAttribute('href')}`)),
    [
      'Source mq.example https://mq.example/',
      '<b>Logs</b> logs.example https://logs.example/?a=1|2',
      'Source am.example https://am.example/',
      'Runbook wiki.example https://wiki.example/backup',
    ],
  );
  await look(page, 'senders');

  await cards.last().getByRole('button', { name: 'Hand over', disabled: false }).click();
  await page.getByLabel('Hand to').selectOption('dan');
  await button(page.getByRole('dialog'), 'Hand over').click();
  await cards.last().getByText('no way to reach dan').waitFor();

  await open(page, '#lunch');
  await box(page, 'Message').fill('/page the shop is down');
  await button(page, 'Send').click();
  const offer = page.getByRole('button', { name: /Page .cy. in .#senders/ });
  await offer.waitFor();
  await look(page, 'question');
  await offer.click();
  await until('the page has gone there', async () =>
    (await bob.lines('incidents|#senders')).some((line) => /^incident\|.*the shop is down/.test(line)),
  );
  assert.deepEqual(await bob.ok('incidents|#lunch'), ['0']);
});

test('a newcomer’s test page says its failure once, with the remedy', async (t) => {
  const eve = await createAccount(t, 'eve', 'join|#new');
  const page = await enter('eve', '#new');
  await box(page, 'Message').fill('/oncall ');
  await button(page, 'Send').click();
  await openSettings(page);
  await button(page, 'Test page').click();
  await button(page.locator('#log'), 'Set up your phone').waitFor();
  await until('the notice is posted', async () => (await eve.lines('history|#new')).some((line) => line.includes('|@pager|')));
  await eve.send('#new', 'hello');
  await page.getByText('hello').waitFor();
  assert.deepEqual((await page.locator('body').innerText()).match(/failed|could not|no way to reach|repeatedly/g), ['no way to reach']);
  await look(page, 'failure');
});

test('a more urgent alert rings during a pause, and the banner counts those that wait for its end', async (t) => {
  const gail = await createAccount(t, 'gail', 'join|#pauses', 'set|#pauses|rotation|gail', 'set|#pauses|escalate|1h');
  await createAccount(t, 'finn', 'join|#pauses');
  const phone = new NtfyPhone(ntfy.url, (await gail.ok('contact|ntfy'))[1]);
  const key = (await gail.ok('integration|#pauses|create|page|watcher')).at(-1);
  const alert = (/** @type {string} */ body, severity = '') =>
    fetch(`http://127.0.0.1:${replicas[0].web}/rooms/pauses/incidents?key=${key}&severity=${severity}`, { method: 'POST', body });
  const [onCall, other] = [await enter('gail', '#pauses'), await enter('finn', '#pauses')];
  await onCall.locator('#oncallline').getByText('No phone tested').waitFor();
  await alert('DiskFilling', 'warning');
  await phone.awaitNote('DiskFilling');
  await alert('SiteDown');
  await phone.awaitNote('SiteDown');
  await alert('QueueGrowing', 'warning');
  await onCall.getByText('+2 more').waitFor();
  await onCall.locator('.incident').getByText('SiteDown').waitFor();
  assert.match((await gail.lines('incidents')).join(), /\|triggered\|\|QueueGrowing/, 'it has paged nobody yet');
  await other.locator('#log').getByText('QueueGrowing').waitFor();
  assert.ok(await other.locator('#incidents').isHidden());
  await Promise.all([onCall, other].map((page) => page.context().close()));
});
