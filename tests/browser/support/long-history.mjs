// @ts-check
// Imports a long history into real replicas, from a Slack export that it writes.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const START = Date.UTC(2019, 0, 1) / 1000;
const SECONDS_APART = 100;
const IMPORT_WITHIN = 900_000;

/** The word by which a message can be searched for. All have the same length. @param {number} number */
export const tagOf = (number) => `n${`${number}`.padStart(7, '0')}`;

/** @param {number} number */
export const textOf = (number) => `Message ${tagOf(number)} is about an ordinary day, on which the backup ran late and nobody minded much.`;

/**
 * Creates a public room with `count` messages, numbered from 0. One of their two writers is deactivated.
 * @param {import('../../push/cluster.mjs').Cluster} cluster @param {string} name the room, without its `#` @param {number} count
 * @param {(number: number) => number | undefined} rootOf the message in whose thread a message is a reply
 */
export async function importHistory(cluster, name, count, rootOf) {
  const folder = mkdtempSync(join(cluster.folder, 'export-'));
  const write = (/** @type {string} */ path, /** @type {object} */ value) => writeFileSync(join(folder, path), JSON.stringify(value));
  const stampOf = (/** @type {number} */ number) => `${START + number * SECONDS_APART}.000000`;
  write('users.json', [
    { id: 'U0', name: 'olga' },
    { id: 'U1', name: 'piet', deleted: true },
  ]);
  write('channels.json', [{ id: 'C0', name, created: START, creator: 'U0', members: ['U0', 'U1'] }]);
  mkdirSync(join(folder, name));
  const perDay = 86_400 / SECONDS_APART;
  for (let first = 0; first < count; first += perDay) {
    const messages = Array.from({ length: Math.min(perDay, count - first) }, (_, at) => {
      const number = first + at;
      const root = rootOf(number);
      return {
        type: 'message',
        user: `U${Math.floor(number / 7) % 2}`,
        ts: stampOf(number),
        text: textOf(number),
        ...(root !== undefined && { thread_ts: stampOf(root) }),
      };
    });
    write(`${name}/${new Date(1000 * Number(stampOf(first))).toISOString().slice(0, 10)}.json`, messages);
  }
  // `cluster.run` would give up on a long import.
  const config = join(cluster.folder, 'config.yaml');
  await promisify(execFile)(`${process.env.PLAINSONG}`, ['--config', config, 'import', folder, '--passwords', `${folder}.tsv`], {
    timeout: IMPORT_WITHIN,
  });
}

/** Returns the id of an imported message. @param {import('../../push/client.mjs').Client} member @param {string} room @param {number} number */
export async function findId(member, room, number) {
  const before = new Date(1000 * (START + number * SECONDS_APART + 1)).toISOString();
  const found = (await member.lines(`history|${room}|${before}|1`)).find((line) => line.includes(tagOf(number)));
  return Number((found ?? assert.fail(`no message ${number}`)).split('|')[1]);
}
