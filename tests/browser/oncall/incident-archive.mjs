// @ts-check
// What real replicas keep of incidents: severities, long lists, and the data of release 0.5.0. It needs no browser.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { Client } from '../../push/client.mjs';
import { until } from '../../push/wait.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';

const ALL_TIME = 'resolved|1970-01-01|9999-01-01';

/** @param {string} path */
const fixture = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** Returns the fields of the reply's lines that begin with `word`. @param {Client} client @param {string} request @param {string} word */
const rows = async (client, request, word) =>
  (await client.lines(request)).map((line) => line.split('|')).filter(([first]) => first === word);

test('every format of a monitor gives its severity', async (context) => {
  const { cluster, addMember, end } = await startCluster(1);
  context.after(end);
  const anna = await addMember('anna');
  const [ticket] = (await anna.ok('ticket')).slice(-1);
  let heard = '';
  const listener = connect(cluster.replicas[0].port, '127.0.0.1').on('data', (bytes) => (heard += bytes));
  listener.write(`create|bob|${PASSWORD}\njoin|#ops\n`);
  await until('bob has joined', () => heard.includes('ok|join'));
  const incidents = `/rooms/ops/incidents?as=anna&ticket=${ticket}`;
  const alerts = [
    ['firing', 'info'],
    ['resolved', 'critical'],
    ['firing', 'High'],
  ].map(([status, severity]) => ({ status, labels: { severity } }));
  const posts = [
    [incidents, JSON.stringify({ receiver: 'ops', alerts })],
    [`${incidents}&slack`, readFileSync(fixture('senders/slack-alertmanager.json'), 'utf8')],
    [
      '/v2/enqueue',
      JSON.stringify({ routing_key: `ops:anna:${ticket}`, event_action: 'trigger', payload: { summary: 'down', severity: 'warning' } }),
    ],
    [`/ping/ops:anna:${ticket}/backup/fail?severity=low`, ''],
    [`${incidents}&severity=a%7Cb%0A`, 'odd'],
    [incidents, 'none'],
  ];
  for (const [path, body] of posts)
    assert.ok((await fetch(`http://127.0.0.1:${cluster.replicas[0].web}${path}`, { method: 'POST', body })).ok, path);
  const listed = await rows(anna, 'incidents|#ops|details', 'incident_severity');
  assert.deepEqual(
    listed.map(([, , word, rank]) => `${word} ${rank}`),
    ['high 3', 'page 4', 'warning 2', 'low 1', 'a-b 0'],
  );
  await until('bob is told', () => listed.every(([, ...fields]) => heard.includes(`|severity|anna|${fields.join('|')}\n`)));
  listener.destroy();
});

test('a long list and a long timeline outlast their account and a restore, until they are erased', async (context) => {
  const { cluster, addMember, end } = await startCluster(1);
  context.after(end);
  const [, bob] = [await addMember('anna'), await addMember('bob')];
  const ids = [];
  for (let n = 0; n < 502; n++) ids.push((await bob.ok(`trigger|#ops|||disk ${n} is full`))[0]);
  for (let n = 0; n < 30; n++) await bob.ok(`acknowledge|${ids[0]}`);
  for (let at = 0; at < ids.length; at += 100) await bob.ok(`resolve|${ids.slice(at, at + 100)}`);
  await bob.ok('delete');

  const [replica] = cluster.replicas;
  const backup = join(cluster.folder, 'backup');
  await cluster.run('backup', '--id', '1', '--to', backup);
  await cluster.kill(replica, 'SIGTERM');
  rmSync(join(cluster.folder, 'data', '1'), { recursive: true });
  await cluster.run('restore', '--id', '1', '--from', backup);
  await cluster.run('recover', '--force', '--yes', '--id', '1');
  await cluster.start(replica);
  const anna = await Client.connect(replica.port);
  context.after(() => anna.close());
  await anna.ok(`login|anna|${PASSWORD}`);

  const [, count, next] = await anna.ok(`incidents|#ops|${ALL_TIME}`);
  const lastPage = async () =>
    (await rows(anna, `incidents|#ops|resolved|1970-01-01|${next}`, 'incident_summary')).map((row) => [row[1], row[7], row[9]]);
  assert.deepEqual(
    [count, await lastPage()],
    [
      '500',
      [
        [ids[1], '', 'bob'],
        [ids[0], 'bob', 'bob'],
      ],
    ],
  );
  const events = await rows(anna, `incidents|${ids[0]}|timeline`, 'incident_event');
  assert.equal(events.filter(([, , what]) => what === 'acknowledged').length, 30);

  await anna.ok(`erase|${ids[0]}`);
  await anna.refused('NO_SUCH_MESSAGE', `incidents|${ids[0]}|timeline`);
  assert.equal((await lastPage()).length, 1);
  await anna.ok(`create|eve|${PASSWORD}`);
  for (const request of [`incidents|${ids[1]}|timeline`, `incidents|#ops|${ALL_TIME}`]) await anna.refused('NOT_A_MEMBER', request);
});

test('the incidents of release 0.5.0 appear with what is known of them', async (context) => {
  const { cluster, end } = await startCluster(1, (old) => {
    old.more = { cluster: 'drill' };
    execFileSync('tar', ['xzf', fixture('released/0.5.0/archived.tar.gz'), '-C', old.folder]);
  });
  context.after(end);
  const pia = await Client.connect(cluster.replicas[0].port);
  context.after(() => pia.close());
  await pia.ok('login|pia');
  const listed = await rows(pia, `incidents|#pager|${ALL_TIME}`, 'incident_summary');
  assert.deepEqual(
    listed.map((row) => [row[7], row[9], row[10]]),
    [
      ['', 'pia', 'heartbeat cleanup failed'],
      ['pia', 'pia', 'a test page'],
    ],
  );
  const events = await rows(pia, `incidents|${listed[1][1]}|timeline`, 'incident_event');
  assert.deepEqual(
    events.map(([, , what, name]) => `${what} ${name}`),
    ['triggered pia', 'paged sam', 'acknowledged pia', 'expired pia', 'resolved pia'],
  );
});
