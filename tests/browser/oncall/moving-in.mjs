// @ts-check
// Runs the file and the command of docs/using/moving-in.md as they are written, twice, against a real replica.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { Client } from '../../push/client.mjs';
import { until } from '../../push/wait.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';

const PAGE = readFileSync(new URL('../../../docs/using/moving-in.md', import.meta.url), 'utf8');
const ROOMS = ['#leads', '#ops', '#support'];

/** @param {string} language */
const findBlock = (language) =>
  PAGE.match(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'ms'))?.[1] ?? assert.fail(`no ${language} block`);

test('the second run of the schedules changes nothing and announces nothing', async (t) => {
  const { cluster, end } = await startCluster(1);
  t.after(end);
  const { folder, replicas } = cluster;
  const max = await Client.connect(replicas[0].port);
  t.after(() => max.close());
  for (const name of ['anna', 'bob', 'lena', 'leo', 'sam', 'sue', 'max']) await max.ok(`create|${name}|${PASSWORD}`);
  writeFileSync(join(folder, 'schedules.txt'), findBlock('text'));
  writeFileSync(join(folder, '.plainsong'), PASSWORD, { mode: 0o600 });
  symlinkSync(resolve(`${process.env.PLAINSONG}`), join(folder, 'plainsong'));
  const env = { HOME: folder, PATH: folder, PLAINSONG_SERVERS: `127.0.0.1:${replicas[0].port}` };
  const run = () => promisify(execFile)('/bin/sh', ['-c', findBlock('sh')], { cwd: folder, env });

  /** @param {string} request @param {RegExp} kinds */
  const read = async (request, kinds) => (await max.lines(request)).filter((line) => kinds.test(line.split('|')[0]));
  const readOrder = async (/** @type {string} */ request) => (await read(request, /^oncall$/)).map((line) => line.split('|')[1]);
  async function readSettings() {
    const lines = [];
    for (const room of ROOMS) {
      lines.push(...(await read(`oncall|${room}|2055-01-05`, /^(?!msg|event)/)));
      lines.push(...(await read(`members|${room}`, /^member$/)));
    }
    return lines;
  }
  /** Lists the messages of a room once the leader has announced an override, which it does after all earlier changes. @param {string} room @param {number} year */
  async function readAnnouncements(room, year) {
    await max.ok(`override|${room}|max|${year}-01-01|1h`);
    return until(`${room} is told of the override`, async () => {
      const lines = await read(`history|${room}`, /^past$/);
      return lines.at(-1)?.includes(`${year}-01-01`) && lines;
    });
  }

  await run();
  assert.deepEqual(await readOrder('oncall|#ops|2027-01-05'), ['anna', 'lena', 'max', 'bob']);
  assert.deepEqual(await readOrder('oncall|#ops|2027-01-12'), ['bob', 'leo', 'max', 'anna']);
  assert.deepEqual(await read('oncall|#ops', /^(skipped|callers)$/), ['callers|anyone']);
  const support = [];
  for (const day of ['07', '08', '09', '10', '11']) support.push((await readOrder(`oncall|#support|2027-01-${day}T12:00:00Z`))[0]);
  assert.deepEqual(support, ['sue', 'sam', 'sam', 'sam', 'sue']);
  /** @type {Map<string, string[]>} */
  const announced = new Map();
  for (const room of ROOMS) announced.set(room, await readAnnouncements(room, 2060));
  const settings = await readSettings();

  await run();
  assert.deepEqual(await readSettings(), settings);
  for (const [room, before] of announced) {
    const after = await readAnnouncements(room, 2061);
    // The new override has the only new message, and that tells of nothing else.
    assert.deepEqual(after.slice(0, -1), before);
    assert.match(`${after.at(-1)?.split('|')[5]}`, /^max added an override for max\.\smax is on call from [^.]*\.$/);
  }
});
