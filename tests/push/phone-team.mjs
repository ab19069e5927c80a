// @ts-check
// Starts a team that is paged on its phones: real replicas, a real ntfy server, and a mock of Pushover.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { startCluster } from '../browser/support/cluster.mjs';
import { NtfyPhone, startNtfy } from './ntfy.mjs';
import { Pushover, newKey } from './pushover.mjs';
import { until } from './wait.mjs';

/** @typedef {import('./client.mjs').Client} Client */

/**
 * Starts the services and a cluster, in whose room #ops anna is on call. She is connected to a follower, if there is one.
 * @param {import('node:test').TestContext} t
 * @param {{ replicas?: number, ntfySettings?: object, ntfyToken?: string, ntfyUrl?: string, script?: string, more?: object }} options
 *   `ntfyUrl` is another address of ntfy, which the replicas use, and `more` is added to `oncall`
 */
export async function startTeam(t, { replicas = 1, ntfySettings = {}, ntfyToken = '', ntfyUrl = '', script = '', more = {} } = {}) {
  const [ntfy, pushover] = await Promise.all([startNtfy(ntfySettings), new Pushover().listen()]);
  t.after(() => Promise.all([ntfy.stop(), pushover.close()]));
  const oncall = {
    rooms: ['#ops'],
    min_seconds: 1,
    command: script && 'page.sh',
    ntfy: { url: ntfyUrl || ntfy.url, token_file: ntfyToken && 'ntfy-token' },
    pushover: { url: pushover.url, token_file: 'pushover-token' },
    ...more,
  };
  const { cluster, addMember, end } = await startCluster(replicas, (cluster) => {
    const files = { 'pushover-token': pushover.token, 'ntfy-token': ntfyToken, 'page.sh': `#!/bin/sh\n${script}` };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cluster.folder, name), `${text}\n`, { mode: 0o700 });
    cluster.more = { oncall };
  });
  t.after(async () => {
    await end();
    assert.deepEqual(pushover.faults, []);
  });
  const leader = await cluster.leader();
  const home = cluster.replicas.find((replica) => replica !== leader) ?? leader;
  const anna = await addMember('anna', home);
  await anna.ok('set|#ops|rotation|anna');
  await awaitLine(anna, 'history|#ops', /anna is now on call/);
  /** @param {string} id @param {RegExp} pattern */
  const shows = async (id, pattern) =>
    pattern.test((await anna.lines(`incidents|${id}|details`)).filter((line) => line.startsWith('incident')).join('\n'));
  return {
    ntfy,
    pushover,
    cluster,
    oncall,
    leader,
    anna,
    shows,
    add: (/** @type {string} */ name) => addMember(name, home),
    addTopic: async (/** @type {Client} */ client) => new NtfyPhone(ntfy.url, (await client.ok('contact|ntfy'))[1]),
    /** Pages one person, and returns the id. @param {string} name @param {string} text */
    page: async (name, text) => (await anna.ok(`trigger|#ops|${name}||${text}`))[0],
    /** @param {string} id @param {RegExp} pattern */
    reaches: (id, pattern) => until(`incident ${id} matches ${pattern}`, () => shows(id, pattern)),
  };
}

/** @param {Client} client @param {string} request @param {RegExp} pattern */
export const awaitLine = (client, request, pattern) =>
  until(`${request} shows ${pattern}`, async () => (await client.lines(request)).some((line) => pattern.test(line)));

/** Tests a phone. Replies are read in order, so all earlier taps have then been handled. @param {Client} client @param {NtfyPhone} phone */
export async function passTest(client, phone) {
  const before = phone.notes.length;
  const next = (/** @type {string} */ text) => until(text, () => phone.notes.slice(before).find(({ message }) => message.includes(text)));
  assert.deepEqual(await client.ok('contact|test|ntfy'), ['test', 'ntfy', 'accepted', '']);
  await phone.tap(await next('finish the test'));
  assert.equal((await next('now tested')).priority, 2);
}

/** Returns the options of `startTeam` for an ntfy server with the access rules of the manual. @param {object} [settings] are added */
export function closedNtfy(settings) {
  const ntfyToken = `tk_${newKey().slice(1)}`;
  const ntfySettings = {
    'auth-file': 'users.db',
    'auth-default-access': 'deny-all',
    'auth-users': [`pager:$2a$10$${'a'.repeat(53)}:user`],
    'auth-tokens': [`pager:${ntfyToken}`],
    'auth-access': ['pager:plainsong-*:read-write', '*:plainsong-*:read-only', '*:plainsong-replies-*:write-only'],
    ...settings,
  };
  return { ntfyToken, ntfySettings };
}
