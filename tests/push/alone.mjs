// @ts-check
// The last host still pages: real replicas without a majority, real ntfy and Alertmanager, and a mock of Pushover.
// Holds: An alert that reaches any running replica over HTTP wakes somebody, even without a majority.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';

import { PASSWORD } from '../browser/support/cluster.mjs';
import { Client } from './client.mjs';
import { freePort } from './cluster.mjs';
import { runServer } from './ntfy.mjs';
import { awaitLine, passTest, startTeam } from './phone-team.mjs';
import { until } from './wait.mjs';

/** @typedef {import('./cluster.mjs').Replica} Replica */

const REMARK = /This host cannot reach the others/;

/**
 * Starts a team in which anna is on call and bob is her backup.
 * @param {import('node:test').TestContext} t @param {{ escalate?: string, replicas?: number, clusterRoom?: string }} options
 */
async function start(t, { escalate = '5m', replicas = 3, clusterRoom = '' } = {}) {
  const team = await startTeam(t, { replicas, more: { cluster_room: clusterRoom } });
  const { anna, cluster, leader } = team;
  const bob = await team.add('bob');
  const phones = { anna: await team.addTopic(anna), bob: await team.addTopic(bob) };
  await anna.ok('set|#ops|rotation|anna,bob');
  await anna.ok(`set|#ops|escalate|${escalate}`);
  const key = (await anna.ok('integration|#ops|create|page|monitor')).at(-1) ?? '';
  const followers = cluster.replicas.filter((replica) => replica !== leader);
  const survivors = followers.slice(0, (replicas - 1) / 2);
  const lost = cluster.replicas.filter((replica) => !survivors.includes(replica));
  /** @param {string} path @param {string | object} body */
  async function post(path, body, { at = survivors[0], headers = {} } = {}) {
    const request = { method: 'POST', headers, body: typeof body === 'string' ? body : JSON.stringify(body) };
    const response = await fetch(`http://127.0.0.1:${at.web}${path}`, request);
    return `${response.status} ${await response.text()}`;
  }
  const keptFiles = () => globSync(join(cluster.folder, 'data/*/kept/*-*'));
  return {
    ...team,
    bob,
    phones,
    key,
    survivors,
    lost,
    post,
    kept: () => keptFiles().map((file) => readFileSync(file, 'utf8')),
    /** @param {string} text @param {string} query @param {{ at?: Replica, headers?: Record<string, string> }} [options] */
    async alert(text, query = '', options = {}) {
      assert.match(await post(`/rooms/ops/incidents?key=${key}&${query}`, text, options), /^50[34] retry\|\w+\|.* keeps it/);
    },
    async loseMajority() {
      // The survivors have applied and saved all that was said before.
      for (const { id } of survivors) {
        const mark = `saved at ${id}`;
        await anna.send('#ops', mark);
        await until(mark, async () => (await cluster.run('log', '--id', `${id}`)).includes(mark));
      }
      await Promise.all(lost.map((replica) => cluster.kill(replica)));
    },
    /** Returns a connection of anna, once all that was kept is in the log. */
    async regainMajority() {
      await cluster.start(...lost);
      await until('nothing is kept', () => keptFiles().length === 0);
      const client = await Client.connect(survivors[0].port);
      t.after(() => client.close());
      await client.ok(`login|anna|${PASSWORD}`);
      return client;
    },
  };
}

/** Returns the state and the text of each open incident. @param {Client} client */
async function incidents(client) {
  const lines = (await client.lines('incidents|#ops')).map((line) => line.split('|'));
  return lines.map((fields) => `${fields[3]} ${fields.at(-1)?.split('\u2028')[0]}`).sort();
}

describe('paging alone', { concurrency: 5 }, () => {
  it('alerts from curl and Alertmanager ring at the last host, and their taps outlast the outage', async (t) => {
    const { alert, cluster, key, kept, loseMajority, phones, post, regainMajority, survivors } = await start(t, { escalate: '1m' });
    const hooks = cluster.replicas.map(({ web }) => ({
      url: `http://127.0.0.1:${web}/rooms/ops/incidents?alertmanager`,
      http_config: { authorization: { credentials: key } },
    }));
    const config = {
      route: { receiver: 'ops', group_wait: '1s', group_interval: '10s' },
      receivers: [{ name: 'ops', webhook_configs: hooks }],
    };
    const address = `127.0.0.1:${await freePort()}`;
    const flags = ['--config.file=config.yml', '--storage.path=data', `--web.listen-address=${address}`, '--cluster.listen-address='];
    t.after((await runServer(['prometheus-alertmanager', ...flags], JSON.stringify(config), `http://${address}/-/ready`)).stop);
    await loseMajority();

    assert.match(await post(`/rooms/ops/incidents?key=${key.slice(0, -4)}0000`, 'forged'), /^503 retry\|.*nothing was done/);
    assert.match(await post(`/rooms/ops?key=${key}`, 'no alert'), /^503 retry\|.*nothing was done/);
    assert.deepEqual(kept(), []);
    const url = `http://127.0.0.1:${survivors[0].web}/rooms/ops/incidents?key=${key}`;
    const { stdout } = await promisify(execFile)('curl', ['-s', '-w', '%{http_code}', '-d', 'the queue is stuck', url]);
    const sent = Date.now();
    assert.match(stdout, /keeps it.*\n503$/);
    const retry = () => post(`/rooms/ops/incidents?key=${key}`, 'the till is down', { headers: { 'idempotency-key': 'till' } });
    await alert('the till is down', '', { headers: { 'idempotency-key': 'till' } });
    await retry();
    const body = JSON.stringify([{ labels: { alertname: 'DiskFull' }, endsAt: '2200-01-01T00:00:00Z' }]);
    await fetch(`http://${address}/api/v2/alerts`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    await until('all three are kept', () => kept().length === 3);
    assert.ok(kept().every((text) => !text.includes(key)));

    const page = await phones.anna.awaitNote('DiskFull');
    t.diagnostic(`the page came ${Date.now() - sent} ms after the first alert`);
    assert.ok(Date.now() - sent > 25_000);
    for (const words of [/the queue is stuck/, /the till is down/, REMARK]) assert.match(page.message, words);
    await phones.anna.tap(page);
    await until('the tap is kept', () => kept().some((text) => text.includes('acknowledged')));

    const anna = await regainMajority();
    assert.match(await retry(), /^200 ok\|trigger\|\d+\|new/);
    await awaitLine(anna, 'history|#ops', /For \d+ seconds from .* could store no alerts. Meanwhile it paged anna\./);
    await passTest(anna, phones.anna);
    const all = ['FIRING DiskFull', 'the queue is stuck', 'the till is down'];
    assert.deepEqual(
      await incidents(anna),
      all.map((text) => `acknowledged ${text}`),
    );
    assert.deepEqual([phones.anna.pages.filter(({ message }) => !message.includes('test')).length, phones.bob.pages.length], [1, 0]);
  });

  it('every route pages, a recovery ends that, and only something worse rings after three rounds', async (t) => {
    const { alert, anna, key, loseMajority, phones, post, regainMajority } = await start(t, { escalate: '2s' });
    await anna.ok('heartbeat|#ops|silent|10s');
    await loseMajority();
    /** @param {string} action @param {string} dedup */
    const event = (action, dedup) => ({ routing_key: key, event_action: action, dedup_key: dedup, payload: { summary: dedup } });
    await alert('disk at 90%', 'dedup=disk&severity=warning');
    await alert('blip', 'dedup=blip');
    const group = (/** @type {string} */ status) => ({
      receiver: 'ops',
      groupKey: 'g',
      alerts: [{ status, labels: { alertname: 'Short' } }],
    });
    for (const [path, body] of /** @type {[string, string | object][]} */ ([
      ['/v2/enqueue', event('trigger', 'event')],
      ['/v2/enqueue', event('resolve', 'blip')],
      [`/ping/${key}/backup/fail`, ''],
      [`/ping/${key}/retried/fail`, ''],
      [`/ping/${key}/retried`, ''],
      [`/hooks/json/${key}`, { title: 'hooked' }],
      [`/rooms/ops/incidents?key=${key}`, group('firing')],
      [`/rooms/ops/incidents?key=${key}`, group('resolved')],
    ])) {
      assert.match(await post(path, body), /^503 .* keeps it/, path);
    }
    const { message } = await phones.anna.awaitNote('disk at 90%');
    assert.match(message, /4 incidents in #ops/);
    assert.doesNotMatch(message, /blip|retried|Short|silent/);

    await until('the third round ends', () => phones.bob.pages.length >= 3);
    await alert('a later one', 'severity=info');
    const hasLater = (/** @type {{ message: string }} */ { message }) => message.includes('a later one');
    await until('that has its rounds too', () => phones.bob.pages.filter(hasLater).length === 3);
    assert.deepEqual([phones.anna.pages.length, phones.bob.pages.length], [6, 6]);
    await alert('disk is full', 'dedup=disk&severity=critical');
    await phones.anna.awaitNote('disk is full');
    const open = await incidents(await regainMajority());
    assert.equal(open.filter((line) => !line.includes('silent')).length, 5, `${open}`);
  });

  it('an open incident escalates, Pushover acknowledges it, and the outage itself rings once', async (t) => {
    const { anna, bob, kept, loseMajority, phones, page, pushover, regainMajority } = await start(t, {
      escalate: '20s',
      clusterRoom: '#ops',
    });
    await bob.ok(`contact|pushover|${pushover.addUser()}`);
    await anna.ok(`acknowledge|${await page('', 'in hand')}`);
    await page('', 'the site is down');
    await phones.anna.awaitNote('the site is down');
    await awaitLine(anna, 'incidents|#ops', /triggered\|.*anna.*the site is down/);
    await loseMajority();
    const message = await pushover.awaitMessage('the site is down');
    assert.match(message.fields.message, REMARK);
    assert.doesNotMatch(message.fields.message, /in hand/);
    message.acknowledgedBy = message.fields.user;
    await until('the tap is kept', () => kept().some((text) => text.includes('acknowledged')));
    await phones.anna.awaitNote('has no majority');
    const again = await regainMajority();
    await awaitLine(again, 'history|#ops', /Meanwhile it paged bob, anna\./);
    assert.deepEqual(await incidents(again), ['acknowledged in hand', 'acknowledged the site is down']);
    assert.equal(phones.bob.pages.length, 1);
  });

  it('after a restart it pages for what it has kept, and honours no stored answer or maintenance', async (t) => {
    const { alert, anna, cluster, key, loseMajority, page, phones, post, survivors } = await start(t);
    const [, id] = /trigger\|(\d+)/.exec(await post(`/rooms/ops/incidents?key=${key}&dedup=db`, 'db is down')) ?? [];
    await anna.ok(`acknowledge|${id}`);
    await anna.ok('maintenance|#ops|2h');
    await page('', 'only in the state');
    await loseMajority();
    await alert('db is down', 'dedup=db');
    await alert('kept on the disk');
    await cluster.kill(survivors[0]);
    cluster.launch(survivors[0]);
    const { message } = await phones.anna.awaitNote('kept on the disk');
    assert.doesNotMatch(message, /only in the state/);
    await until('the answered one rings', () =>
      phones.anna.pages.some(({ message }) => REMARK.test(message) && message.includes('db is down')),
    );
  });

  it('two of five each page, and one tap stops both', async (t) => {
    const { alert, kept, loseMajority, phones, regainMajority, survivors } = await start(t, { replicas: 5, escalate: '1m' });
    await loseMajority();
    await Promise.all(survivors.map((at) => alert('db is down', 'dedup=db', { at })));
    await until('both page', () => phones.anna.pages.length === 2);
    await phones.anna.tap(phones.anna.pages[1]);
    await until('both keep the tap', () => kept().filter((text) => text.includes('acknowledged')).length === 2);
    assert.deepEqual(await incidents(await regainMajority()), ['acknowledged db is down']);
    assert.deepEqual([phones.anna.pages.length, phones.bob.pages.length], [2, 0]);
  });
});
