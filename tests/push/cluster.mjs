// @ts-check
// Real replicas on loopback. `PLAINSONG` names the program. They end with this process, however it ends.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join, resolve } from 'node:path';

import { Client } from './client.mjs';
import { WITHIN, until } from './wait.mjs';

/** @typedef {import('node:child_process').ChildProcess} Process */
/** `log` is all that its processes have printed. `program` replaces the one under test. */
/** @typedef {{ id: number, port: number, internal: number, web: number, log: string, process?: Process, program?: string }} Replica */
/** The setting `push`. @typedef {{ hosts?: string[], after_seconds: number, contact: string }} Setting */

const PROGRAM = resolve(process.env.PLAINSONG ?? assert.fail('set PLAINSONG to the path of the program'));
/** The address of each replica for browsers. Nothing connects to it. */
export const WEB_URL = 'https://chat.localhost';
/** Whether this process runs in a network namespace that a test has created, and that has only loopback. */
export const IS_ISOLATED = Boolean(process.env.PLAINSONG_ISOLATED) && Object.keys(networkInterfaces()).join() === 'lo';
/** No test can reach a real push service: outside of such a namespace, no config allows one. */
const LOOPBACK = /^(127\.0\.0\.1|([\w*]+\.)*localhost)(:\d+)?$/;

/**
 * With the default timeouts, a replica whose writes stall for 1.5 s sends its clients to the others, and the clients of these tests do
 * not reconnect. A leader that is killed is still replaced at once.
 */
const PATIENT = { election_timeout_min_ms: 1500, election_timeout_max_ms: 4000, request_timeout_ms: 10_000 };

/**
 * The ports of replicas. No outgoing connection and no Rust test takes one of these while its replica is down, and `fetch` refuses
 * none of them, as it does 2049, 3659 or 10080.
 */
const PORTS = { first: 2100, end: 3600 };

/** @param {import('node:net').Server} server */
const isListening = (server) => once(server, 'listening').then(Boolean, () => false);

/** A port on which nothing listens, and which no other file of these tests gets while this process runs. */
export async function freePort() {
  return until('a free port', async () => {
    const port = randomInt(PORTS.first, PORTS.end);
    // The name of an abstract socket is a lock that ends with its process.
    if (!(await isListening(createServer().listen(`\0plainsong-push-port-${port}`).unref()))) return undefined;
    const probe = createServer().listen(port, '127.0.0.1');
    const isFree = await isListening(probe);
    await new Promise((closed) => probe.close(closed));
    return isFree && port;
  });
}

/**
 * Runs a command of the program to its end.
 * @param {string} config
 * @param {string[]} args
 * @returns {Promise<{ code: unknown, text: string }>}
 */
export function command(config, args) {
  return new Promise((done) => {
    const options = { timeout: WITHIN, maxBuffer: 1 << 26 };
    const child = execFile(PROGRAM, ['--config', config, ...args], options, (error, out, err) => {
      done({ code: error ? error.code : 0, text: out + err });
    });
    child.stdin?.end();
  });
}

export class Cluster {
  /** @type {Replica[]} */
  replicas = [];
  /** A replica reads `secret`, `push` and `more` when it starts. */
  secret = randomBytes(32).toString('hex');
  /** More variables for the replicas. @type {Record<string, string>} */
  env = {};
  /** The address of a replica for browsers. @type {(replica: Replica) => string} */
  webUrlOf = () => WEB_URL;
  /** Whether several replicas get longer timeouts than the defaults. */
  isPatient = true;
  #config;
  #authority;

  /**
   * @param {string} folder for the config and the data
   * @param {string} authority the file with the only authority that the replicas trust
   * @param {Setting} push
   * @param {object} more other settings
   */
  constructor(folder, authority, push, more) {
    this.folder = folder;
    this.#config = join(folder, 'config.yaml');
    this.#authority = authority;
    this.push = push;
    this.more = more;
  }

  /**
   * Starts a new cluster, and waits until it serves.
   * @param {number} size
   * @param {(cluster: Cluster) => unknown} [prepare] runs when the ports are known, before the config is written
   */
  async found(size, prepare) {
    for (let id = 1; id <= size; id++) {
      this.replicas.push({ id, port: await freePort(), internal: await freePort(), web: await freePort(), log: '' });
    }
    await prepare?.(this);
    await this.start(...this.replicas);
  }

  #writeConfig() {
    assert.ok(IS_ISOLATED || this.push.hosts?.every((host) => LOOPBACK.test(host)), `push.hosts is ${this.push.hosts}`);
    const replicas = this.replicas.map((replica) => {
      const { id, port, internal, web } = replica;
      return { id, host: '127.0.0.1', port, internal_port: internal, web_port: web, web_url: this.webUrlOf(replica) };
    });
    const settings = Object.entries({
      secret: this.secret,
      replicas,
      push: this.push,
      ...(replicas.length > 1 && this.isPatient && PATIENT),
      ...this.more,
    });
    writeFileSync(this.#config, settings.map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`).join(''), { mode: 0o600 });
  }

  /** Starts the processes of replicas. @param {Replica[]} replicas */
  launch(...replicas) {
    this.#writeConfig();
    const env = { SSL_CERT_FILE: this.#authority, NO_COLOR: '1', ...this.env };
    for (const replica of replicas) {
      // With `--supervised`, a replica ends when its standard input does.
      const child = spawn(replica.program ?? PROGRAM, ['--config', this.#config, 'server', '--id', `${replica.id}`, '--supervised'], {
        env,
      });
      for (const output of [child.stdout, child.stderr]) output.setEncoding('utf8').on('data', (text) => (replica.log += text));
      replica.process = child;
    }
  }

  /** Starts replicas, and waits until they serve. @param {Replica[]} replicas */
  async start(...replicas) {
    this.launch(...replicas);
    for (const replica of replicas) {
      await until(`replica ${replica.id} serves`, async () => {
        assert.equal(replica.process?.exitCode, null, `replica ${replica.id} has ended:\n${replica.log}`);
        // `fetch` does not trust a test's certificate.
        if ('tls' in this.more) return (await command(this.#config, ['status', '--check'])).code !== 2;
        return (await this.#get(replica, '/health').catch(() => undefined))?.ok;
      });
    }
  }

  /** @param {Replica} replica @param {NodeJS.Signals} signal */
  async kill(replica, signal = 'SIGKILL') {
    const child = replica.process;
    replica.process = undefined;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, 'close');
  }

  /** Stops all replicas in good order, and starts them with the present settings. */
  async restart() {
    await Promise.all(this.replicas.map((replica) => this.kill(replica, 'SIGTERM')));
    await this.start(...this.replicas);
  }

  /** Kills all replicas. Returns the logs of those that had ended by themselves. */
  async stop() {
    const ended = this.replicas.filter(({ process }) => process && (process.exitCode ?? process.signalCode) !== null);
    await Promise.all(this.replicas.map((replica) => this.kill(replica)));
    return ended.map(({ id, log }) => `replica ${id} has ended:\n${log}`);
  }

  /** The leader, as the first replica knows it. */
  async leader() {
    const client = await Client.connect(this.replicas[0].port);
    const found = until('a leader', async () => this.replicas[Number((await client.ok('status'))[1]) - 1]);
    return found.finally(() => client.close());
  }

  /** Waits until the first replica knows that all are up and vote. */
  async awaitVoters() {
    await until('all replicas vote', async () => {
      const client = await Client.connect(this.replicas[0].port);
      const lines = await client
        .lines('status')
        .catch(() => [])
        .finally(() => client.close());
      return lines.filter((line) => /^replica\|\d+\|(leader|follower)\|[^|]+\|up\|/.test(line)).length === this.replicas.length;
    });
  }

  /** What a command prints, which must succeed. @param {string[]} args */
  async run(...args) {
    const { code, text } = await command(this.#config, args);
    assert.equal(code, 0, `plainsong ${args.join(' ')}: ${text}`);
    return text;
  }

  /** @param {Replica} replica @param {string} path */
  async #get(replica, path) {
    const answer = await fetch(`http://127.0.0.1:${replica.web}${path}`, { signal: AbortSignal.timeout(WITHIN) });
    return { ok: answer.ok, text: await answer.text() };
  }

  /** `plainsong_pushes_total` by outcome. @returns {Promise<Record<string, number>>} */
  async outcomes(replica = this.replicas[0]) {
    const { text } = await this.#get(replica, '/metrics');
    const rows = [...text.matchAll(/^plainsong_pushes_total\{outcome="(\w+)"\} (\d+)$/gm)];
    return Object.fromEntries(rows.map(([, outcome, count]) => [outcome, Number(count)]));
  }
}
