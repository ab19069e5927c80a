// @ts-check
// A real ntfy server that restarts, moves, stands behind nginx, or refuses the replicas.
// Holds: After an outage of ntfy or Pushover of up to 30 seconds, a phone rings within 15 seconds.
// Holds: A listed room that cannot page fails the checks within two minutes, before any alert needs it.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { PASSWORD } from '../browser/support/cluster.mjs';
import { authority } from './certificates.mjs';
import { Client } from './client.mjs';
import { command, freePort } from './cluster.mjs';
import { NtfyPhone, runServer, startNtfy } from './ntfy.mjs';
import { awaitLine, closedNtfy, passTest, startTeam } from './phone-team.mjs';
import { newKey } from './pushover.mjs';
import { until } from './wait.mjs';

/** @typedef {import('./cluster.mjs').Cluster} Cluster */

/** @param {Cluster} cluster */
const health = ({ replicas }) => fetch(`http://127.0.0.1:${replicas[0].web}/health/paging`);

/** Waits until the checks fail, and only those with the secret give this cause. @param {Cluster} cluster @param {RegExp} cause */
async function awaitProblem(cluster, cause) {
  const config = join(cluster.folder, 'config.yaml');
  await until(`status says ${cause}`, async () => cause.test((await command(config, ['status'])).text));
  for (const args of [
    ['status', '--check'],
    ['check-config', '--online'],
  ]) {
    const { code, text } = await command(config, args);
    assert.equal(code, 1, text);
    assert.match(text, cause);
  }
  const response = await health(cluster);
  assert.deepEqual([response.status, /#ops|anna|ntfy/.test(await response.text())], [503, false]);
}

/** @param {Cluster} cluster @param {Client} member */
async function awaitReady(cluster, member) {
  await until('the room is ready', async () => (await member.ok('contact|#ops|verdict'))[2] === 'ready');
  assert.equal((await health(cluster)).status, 200);
}

/** Restarts the cluster with its changed settings, and returns a new connection of anna. @param {import('node:test').TestContext} t @param {Cluster} cluster */
async function restart(t, cluster) {
  await cluster.restart();
  const anna = await Client.connect(cluster.replicas[0].port);
  t.after(() => anna.close());
  await anna.ok(`login|anna|${PASSWORD}`);
  return anna;
}

describe('faults of ntfy', { concurrency: 3 }, () => {
  it('the cluster pages once about its killed leader, whose return resolves that, and not about restarts', async (t) => {
    const { anna, cluster, leader, addTopic } = await startTeam(t, { replicas: 3 });
    const phone = await addTopic(anna);
    const other = cluster.replicas.findLast((replica) => replica !== leader) ?? leader;
    await cluster.kill(other, 'SIGTERM');
    await cluster.start(other);
    await cluster.awaitVoters();
    await cluster.kill(leader);
    const killed = Date.now();
    await until('most of the delay has passed', () => phone.pages.length || Date.now() > killed + 50_000);
    assert.deepEqual(phone.pages, []);
    const { title } = await until('the phone rings', () => phone.pages[0]);
    assert.match(`${title}`, new RegExp(`replica ${leader.id} is out of service`));
    const id = (await anna.lines('incidents')).find((line) => line.startsWith('incident|'))?.split('|')[1];
    assert.match((await anna.lines(`incidents|${id}|cards`)).join(), new RegExp(`@pager.*critical.*run: .*server .*-i ${leader.id}`, 's'));
    await cluster.start(leader);
    await awaitLine(anna, `incidents|${id}|timeline`, /\|resolved\|@pager/);
    assert.equal(phone.pages.length, 1);
  });

  it('a restart delays a page only briefly, and the person on call gets it', async (t) => {
    const { anna, ntfy, add, addTopic, page, reaches } = await startTeam(t, { replicas: 3 });
    const topics = [await addTopic(anna), await addTopic(await add('bob'))].map(({ topic }) => topic);
    await anna.ok('set|#ops|rotation|anna,bob');
    await ntfy.kill();
    const id = await page('', 'disk');
    await reaches(id, /bob\|failed/);
    await ntfy.startAgain();
    const back = Date.now();
    const [first, backup] = topics.map((topic) => new NtfyPhone(ntfy.url, topic));
    const note = await first.awaitNote('disk');
    assert.ok(Date.now() - back < 15_000);
    await reaches(id, /anna\|accepted/);
    await first.tap(note);
    await reaches(id, /acknowledged\|anna/);
    assert.deepEqual([first.pages.length, backup.pages.length], [1, 0]);
  });

  it('a tap counts behind an nginx that buffers the subscription', async (t) => {
    const address = `127.0.0.1:${await freePort()}`;
    const { anna, ntfy, addTopic, page, reaches } = await startTeam(t, { ntfyUrl: `http://${address}` });
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join(' ');
    const site = `server { listen ${address}; location / { proxy_pass ${ntfy.url}; } }`;
    const config = `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths} ${site} }`;
    t.after((await runServer(['nginx', '-p', '.', '-c', 'config.yml', '-e', 'errors'], config, `http://${address}/v1/health`)).stop);
    const phone = await addTopic(anna);
    const id = await page('', 'disk');
    await phone.tap(await phone.awaitNote('disk'));
    await reaches(id, /acknowledged\|anna/);
  });

  it('an untrusted certificate is named before any page, and `tls.ca` repairs it', async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'plainsong-authority-'));
    t.after(() => rmSync(folder, { recursive: true }));
    const own = await authority(folder, 'own');
    const address = `127.0.0.1:${await freePort()}`;
    for (const [name, text] of Object.entries(await own.issue('IP:127.0.0.1'))) writeFileSync(join(folder, name), text);
    const ntfySettings = { 'listen-https': address, 'key-file': join(folder, 'key'), 'cert-file': join(folder, 'cert') };
    const { anna, cluster, oncall, addTopic } = await startTeam(t, { ntfySettings, ntfyUrl: `https://${address}` });
    const phone = await addTopic(anna);
    await awaitProblem(cluster, /#ops cannot page: the ntfy certificate is not trusted.*`tls.ca`/);
    cluster.more = { oncall, tls: { ca: own.file } };
    const again = await restart(t, cluster);
    await again.ok('trigger|#ops|||disk');
    await awaitLine(again, 'contact|#ops|verdict', /warning.*no phone has ever answered/);
    await phone.awaitNote('disk');
    await until('the check passes', async () => (await health(cluster)).ok);
  });

  it('a refused token is named before any page, and a new one delivers the page that has failed', async (t) => {
    const options = closedNtfy();
    const { anna, cluster, addTopic, page, reaches } = await startTeam(t, options);
    const phone = await addTopic(anna);
    await passTest(anna, phone);
    await awaitReady(cluster, anna);
    const file = join(cluster.folder, 'ntfy-token');
    writeFileSync(file, `tk_${newKey().slice(1)}`);
    await awaitProblem(cluster, /#ops cannot page: .*ntfy token.*`oncall.ntfy.token_file`/);
    await reaches(await page('', 'disk'), /failed/);
    writeFileSync(file, options.ntfyToken);
    await phone.awaitNote('disk');
    await awaitReady(cluster, anna);
  });

  it('a phone counts as tested only at the server where it was tested', async (t) => {
    const { anna, cluster, ntfy, oncall, addTopic } = await startTeam(t);
    const other = await startNtfy();
    t.after(other.stop);
    const phone = await addTopic(anna);
    await passTest(anna, phone);
    /** @param {string} url @param {string} tested */
    const moveTo = async (url, tested) => {
      oncall.ntfy.url = url;
      const client = await restart(t, cluster);
      await awaitLine(client, 'contact|#ops', new RegExp(`^reach\\|anna\\|ntfy\\|${tested}$`));
      return client;
    };
    await moveTo(other.url, '');
    await awaitProblem(cluster, /#ops cannot page: `oncall.ntfy.url` has changed since anna set up ntfy/);
    await awaitReady(cluster, await moveTo(`${ntfy.url}/`, 'ntfy'));
    const again = await moveTo(other.url, '');
    await passTest(again, new NtfyPhone(other.url, phone.topic));
    await awaitReady(cluster, again);
  });

  it('a test counts only for the address of the phones together with that of the replicas', async (t) => {
    const { anna, cluster, ntfy, oncall, addTopic } = await startTeam(t);
    const other = await startNtfy();
    t.after(other.stop);
    await passTest(anna, await addTopic(anna));
    await awaitReady(cluster, anna);
    Object.assign(oncall.ntfy, { url: other.url, public_url: ntfy.url });
    await restart(t, cluster);
    await awaitProblem(cluster, /#ops cannot page: `oncall.ntfy.url` has changed since anna set up ntfy/);
    oncall.ntfy.url = ntfy.url;
    await awaitReady(cluster, await restart(t, cluster));
  });

  it('a config that has lost its `oncall` section is noticed, until the room is retired', async (t) => {
    const { anna, cluster, addTopic } = await startTeam(t);
    await passTest(anna, await addTopic(anna));
    await awaitReady(cluster, anna);
    cluster.more = {};
    const again = await restart(t, cluster);
    await awaitLine(again, 'contact|#ops|verdict', /problem.*no longer in `oncall.rooms`/);
    await awaitProblem(cluster, /#ops cannot page: it is no longer in `oncall.rooms`/);
    await again.ok('set|#ops|rotation|');
    await until('it is retired', async () => (await again.ok('contact|#ops|verdict'))[2] === 'unlisted');
    assert.equal((await health(cluster)).status, 200);
  });

  it('a recovery ends maintenance and snoozes, and says so', async (t) => {
    const { anna, cluster, leader, addTopic, page } = await startTeam(t);
    const phone = await addTopic(anna);
    await anna.ok('maintenance|#ops|1h');
    await anna.ok(`acknowledge|${await page('', 'disk')}|8h`);
    await cluster.kill(leader);
    const { text } = await command(join(cluster.folder, 'config.yaml'), ['recover', '-i', '1', '--force', '--yes']);
    assert.match(text, /maintenance .* snoozes, will end/);
    assert.deepEqual(phone.pages, []);
    await cluster.start(leader);
    await until('the phone rings', () => phone.pages[0]);
  });

  it("the manual's recipe for a URL pages only when no site gets through", async (t) => {
    const { anna, cluster, ntfy, addTopic } = await startTeam(t, { replicas: 3 });
    const phone = await addTopic(anna);
    const key = `${(await anna.ok('integration|#ops|create|page|sites')).at(-1)}`;
    const manual = readFileSync(new URL('../../docs/integrations/jobs.md', import.meta.url), 'utf8');
    const recipe = `${manual.match(/curl .*shop\.example.*/)}`
      .replace('PAGE_KEY', key)
      .replace('=3m', '=10s')
      .replace(/host(\d)/g, (_, id) => `127.0.0.1:${cluster.replicas[id - 1].web}`)
      .replace('https://$host.chat.example', 'http://$host');
    assert.ok(!recipe.includes('chat.example'), recipe);
    /** Runs the recipe at each site, of which only one gets through. @param {number} [working] */
    async function runCron(working) {
      for (const { id } of cluster.replicas) {
        const url = `${ntfy.url}/v1/${id === working ? 'health' : 'missing'}`;
        await once(spawn('sh', ['-c', recipe.replace('https://shop.example/', url)]), 'exit');
      }
      await sleep(500);
    }
    const end = Date.now() + 12_000;
    await until('a timeout has passed', () => runCron(2).then(() => Date.now() > end));
    assert.deepEqual(phone.pages, []);
    await until('the phone rings', () => runCron().then(() => phone.pages[0]));
    await runCron(3);
    await awaitLine(anna, 'heartbeat|#ops', /shop.*\|up/);
  });

  it('an unanswered incident leaves some of the quota to a new one', async (t) => {
    const { anna, addTopic, page, reaches } = await startTeam(t, { ntfySettings: { 'visitor-message-daily-limit': 10 } });
    const phone = await addTopic(anna);
    await anna.ok('set|#ops|escalate|1s');
    await reaches(await page('', 'old'), /quota is kept for new incidents/);
    const id = await page('', 'new');
    await phone.tap(
      await until('the new incident rings', () => phone.pages.find(({ title, message }) => /2 incidents|new/.test(title + message))),
    );
    await reaches(id, /acknowledged\|anna/);
  });
});
