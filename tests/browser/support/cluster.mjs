// @ts-check
// Starts the real replicas of every browser test. `PLAINSONG` names the program.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Client } from '../../push/client.mjs';
import { Cluster } from '../../push/cluster.mjs';

export const PASSWORD = 'correct horse';

/**
 * Starts a cluster in a temporary folder. `end` stops it and removes the folder.
 * @param {number} size @param {(cluster: Cluster) => unknown} [prepare] changes the settings before the replicas start
 */
export async function startCluster(size, prepare) {
  const folder = mkdtempSync(join(tmpdir(), 'plainsong-browser-'));
  const cluster = new Cluster(folder, '/dev/null', { hosts: [], after_seconds: 60, contact: 'mailto:ops@example.org' }, {});
  cluster.webUrlOf = ({ web }) => `http://127.0.0.1:${web}`;
  /** @type {Client[]} */
  const clients = [];

  /** Creates an account, and returns a connection of it that is in `#ops`. @param {string} name */
  async function addMember(name, replica = cluster.replicas[0]) {
    const client = await Client.connect(replica.port);
    clients.push(client);
    await client.ok(`create|${name}|${PASSWORD}`);
    await client.ok('join|#ops');
    return client;
  }

  async function end() {
    for (const client of clients) client.close();
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  }

  try {
    await cluster.found(size, prepare);
    await cluster.awaitVoters();
  } catch (error) {
    await end();
    throw error;
  }
  return { cluster, addMember, end };
}
