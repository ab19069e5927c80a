// @ts-check
// What an operator sets and sees: the config, restarts, backups, the logs and the metric.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { command } from './cluster.mjs';
import { status } from './service.mjs';
import { ownStage } from './stage.mjs';
import { until } from './wait.mjs';

describe('operating', { concurrency: true }, () => {
  it('check-config refuses wrong settings, and warns of a contact that Apple would refuse', async (test) => {
    const folder = mkdtempSync(join(tmpdir(), 'plainsong-push-'));
    test.after(() => rmSync(folder, { recursive: true }));
    const check = (/** @type {string} */ setting) => {
      const config = join(folder, 'config.yaml');
      writeFileSync(config, `replicas: [{ id: 1, host: 127.0.0.1, port: 5001, internal_port: 7001 }]\npush: { ${setting} }\n`);
      return command(config, ['check-config']);
    };
    const right = ['hosts: []', 'after_seconds: 2', 'after_seconds: 3600', 'contact: "https://chat.example"', 'contact: ""'];
    for (const setting of right) {
      const { code, text } = await check(setting);
      assert.equal(code, 0, `${setting}: ${text}`);
    }
    const remarks = {
      '': 'is missing',
      'hosts: [], contact: "mailto:root@localhost"': 'is local',
      'contact: "mailto:ops"': 'is malformed',
    };
    for (const [setting, remark] of Object.entries(remarks)) {
      const { code, text } = await check(setting);
      assert.equal(code, 0, text);
      assert.match(text, new RegExp(`^warning: .push.contact.*${remark}`, 'm'));
    }
    for (const setting of ['hosts: []', 'contact: "mailto:ops@example.org"'])
      assert.doesNotMatch((await check(setting)).text, /push\.contact/);
    const hosts = ['*', '*:443', 'https://localhost', 'localhost:65536', ''].map((host) => `hosts: ["${host}"]`);
    for (const setting of [...hosts, 'after_seconds: 1', 'after_seconds: 3601', 'contact: ops', 'contact: "http://chat.example"']) {
      const { code, text } = await check(setting);
      assert.equal(code, 78, `${setting}: ${text}`);
      assert.ok(text.includes(setting.split(':')[0]), text);
    }
  });

  it('key, Topic and subscriptions outlast a restart with a new secret; the contact is the web_url', async (test) => {
    const stage = await ownStage(test, { contact: '' });
    const { alice, bob, phone } = await stage.pair();
    const gone = await stage.subscribe(await stage.login(bob));
    gone.otherwise = status(410);
    const first = await alice.send(bob.name, 'one');
    const [{ topic }] = await Promise.all([phone.about(first), gone.about(first)]);
    await stage.settle();
    stage.cluster.secret = randomBytes(32).toString('hex');
    await stage.cluster.restart();
    assert.equal((await stage.pair()).phone.key, phone.key);
    await stage.settle();
    const second = await (await stage.login(alice)).send(bob.name, 'two');
    assert.equal((await phone.about(second)).topic, topic);
    await stage.settle();
    phone.got(first, second);
    gone.got(first);
  });

  it('a restored backup brings its key and its subscriptions', async (test) => {
    const stage = await ownStage(test);
    const { cluster } = stage;
    const { alice, bob, phone } = await stage.pair();
    const backup = join(cluster.folder, 'backup');
    await cluster.run('backup', '--id', '1', '--to', backup);
    await cluster.kill(cluster.replicas[0]);
    rmSync(join(cluster.folder, 'data'), { recursive: true });
    await cluster.run('restore', '--id', '1', '--from', backup);
    await cluster.run('recover', '--id', '1', '--force', '--yes');
    await cluster.start(...cluster.replicas);
    assert.equal((await stage.pair()).phone.key, phone.key);
    await phone.about(await (await stage.login(alice)).send(bob.name, 'hello'));
  });

  it('the log notes what is told in one entry a second at most', async (test) => {
    const stage = await ownStage(test);
    const pairs = await Promise.all(Array.from({ length: 20 }, () => stage.pair()));
    const start = Date.now();
    const pushed = pairs.map(async ({ alice, bob, phone }, index) => {
      await sleep(index * 150);
      await phone.about(await alice.send(bob.name, 'hello'));
    });
    await Promise.all(pushed);
    const entries = await until('an entry', async () => (await stage.cluster.run('log', '--id', '1')).match(/\|pushed\|/g));
    const seconds = (Date.now() - start) / 1000;
    assert.ok(entries.length <= seconds, `${entries.length} entries in ${seconds} s`);
  });

  it('a host that is taken off the list gets no connection, and an empty list allows none', async (test) => {
    const stage = await ownStage(test, { services: { dropped: {} } });
    const { dropped } = stage.services;
    const { alice, bob, phone } = await stage.pair(dropped);
    stage.cluster.push.hosts = [stage.service.host];
    await stage.cluster.restart();
    await (await stage.login(alice)).send(bob.name, 'hello');
    await stage.settle();
    assert.equal(dropped.connections.opened, 0);
    stage.cluster.push.hosts = [];
    await stage.cluster.restart();
    const page = await stage.login(bob);
    await page.ok('ticket');
    await page.refused('FORBIDDEN', phone.line());
  });

  it('the metric counts each outcome, and no log shows keys or endpoints', async (test) => {
    const stage = await ownStage(test);
    const codes = [201, 201, 201, 201, 404, 410, 400, 403, 307, 503];
    const start = Date.now();
    const pushed = codes.map(async (code) => {
      const { alice, bob, phone } = await stage.pair();
      phone.otherwise = status(code, { 'Retry-After': '3600' });
      await phone.about(await alice.send(bob.name, 'hello'));
      return phone;
    });
    const phones = await Promise.all(pushed);
    const { failed, ...final } = await until('the metric counts all pushes', async () => {
      const counts = await stage.cluster.outcomes();
      return counts.failed > 0 && counts.done + counts.gone + counts.refused >= codes.length - 1 && counts;
    });
    assert.deepEqual(final, { done: 4, gone: 2, refused: 3 });
    // On a slow machine, attempts also fail by their timeout, which takes 10 s.
    assert.ok(failed === 1 || Date.now() - start > 10_000, `${failed} failed`);

    await stage.settle();
    const entries = await stage.cluster.run('log', '--id', '1');
    assert.ok((entries.match(/\|(31|push)\|.*\(hidden\)/g) ?? []).length >= codes.length, entries);
    const logs = entries + stage.cluster.replicas[0].log;
    for (const { keys, auth, endpoint } of phones) {
      const secrets = [keys.getPublicKey(), auth].flatMap((bytes) => [bytes.toString('base64url'), bytes.toString('hex')]);
      for (const secret of [...secrets, new URL(endpoint).pathname]) assert.ok(!logs.includes(secret), `a log shows ${secret}`);
    }
    // The test does not know the private key. Its 32 bytes would be at least 43 letters.
    assert.doesNotMatch(entries, /[\w+/-]{43}/);
  });

  it('the log names an unreachable service once, and again when it answers', async (test) => {
    const stage = await ownStage(test, { services: { down: { name: 'localhost', isDown: true } } });
    const { down } = stage.services;
    const [replica] = stage.cluster.replicas;
    const pairs = [await stage.pair(down), await stage.pair(down)];
    const start = replica.log.length;
    const named = () =>
      replica.log
        .slice(start)
        .split('\n')
        .filter((line) => /(?<!\.)localhost/.test(line));
    const sent = await Promise.all(pairs.map(({ alice, bob }) => alice.send(bob.name, 'hello')));
    await until('two attempts for each account', async () => (await stage.cluster.outcomes()).failed >= 4);
    await stage.settle(0);
    assert.equal(named().length, 1, replica.log);
    await down.listen();
    await Promise.all(pairs.map(({ phone }, index) => phone.about(sent[index])));
    await stage.settle(0);
    assert.equal(named().length, 2, replica.log);
  });
});
