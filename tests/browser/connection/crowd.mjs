// @ts-check
// Fifty browsers with 60 chats each lose the leader, while somebody acknowledges incidents. Checking the stored copies must not make that
// slower than it was with the previous release, whose clients and programs are the baseline.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { Client } from '../../push/client.mjs';
import { RELEASED } from '../../push/released.mjs';
import { startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';
import { readRecords } from '../support/stored-copy.mjs';

/** @import { Page } from 'playwright-core' */

const PEOPLE = Number(process.env.PLAINSONG_PEOPLE ?? 50);
const ROOMS = Array.from({ length: 60 }, (_, at) => `#room-${at}`);
const ACKNOWLEDGEMENTS = 100;
const SPACING = 200;
const PASSWORD = 'correct horse';
/** Two runs of the same program differ by this much. */
const NOISE = { factor: 1.25, milliseconds: 10 };

/** Returns the times of the acknowledgements during a failover, the shortest first. @param {string} [program] */
async function measure(program) {
  const { cluster, end } = await startCluster(3, async (cluster) => {
    for (const replica of cluster.replicas) replica.program = program;
  });
  const browser = await launch();
  try {
    const leader = await cluster.leader();
    const { port } = cluster.replicas.find((replica) => replica !== leader) ?? assert.fail();
    /** @param {string} name */
    async function addMember(name) {
      const client = await Client.connect(port);
      await client.ok(`create|${name}|${PASSWORD}`);
      await Promise.all(ROOMS.map((room) => client.ok(`join|${room}`)));
      return client;
    }
    const responder = await addMember('responder');
    for (const room of ROOMS) await Promise.all(Array.from({ length: 20 }, (_, at) => responder.send(room, `line ${at}`)));

    /** @type {Page[]} */
    const pages = [];
    for (let at = 0; at < PEOPLE; at++) {
      const client = await addMember(`person-${at}`);
      const [ticket] = await client.ok('ticket');
      client.close();
      const origin = `http://127.0.0.1:${leader.web}`;
      const localStorage = Object.entries({ name: `person-${at}`, ticket }).map(([key, value]) => ({
        name: `plainsong.${key}`,
        value: JSON.stringify(value),
      }));
      const context = await browser.newContext({ storageState: { cookies: [], origins: [{ origin, localStorage }] } });
      context.setDefaultTimeout(600_000);
      const page = await context.newPage();
      await page.goto(`${origin}/${ROOMS[1]}`);
      await page.getByRole('log').getByText('line 19').waitFor();
      pages.push(page);
    }
    if (!program) for (const page of pages) await awaitCopy(page);

    await responder.ok('join|#alerts');
    const ids = [];
    for (let at = 0; at < ACKNOWLEDGEMENTS; at++) ids.push((await responder.ok(`trigger|#alerts|||alert ${at}`))[0]);
    await cluster.kill(leader);
    const times = [];
    for (const id of ids) {
      const start = performance.now();
      await responder.ok(`acknowledge|${id}`);
      times.push(performance.now() - start);
      // This spreads them over the time in which the pages log in and check their copies.
      await sleep(SPACING);
    }
    await responder.send(ROOMS[1], 'after the failover');
    for (const page of pages) await page.getByRole('log').getByText('after the failover').waitFor();
    responder.close();
    return times.sort((a, b) => a - b);
  } finally {
    await browser.close();
    await end();
  }
}

/** @param {Page} page */
async function awaitCopy(page) {
  while (Object.keys(await readRecords(page)).filter((key) => key.startsWith('chat ')).length < ROOMS.length) await sleep(1000);
}

test('an acknowledgement during a failover takes no longer than with the previous release', { timeout: 3_600_000 }, async () => {
  const [before, now] = [await measure(RELEASED), await measure()];
  for (const share of [0.5, 0.9]) {
    const [old, fresh] = [before, now].map((times) => Math.round(times[share * times.length]));
    console.log(`${100 * share} % of the acknowledgements: within ${fresh} ms, and ${old} ms before`);
    assert.ok(fresh <= old * NOISE.factor + NOISE.milliseconds);
  }
});
