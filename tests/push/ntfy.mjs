// @ts-check
// A real ntfy server on loopback, and a phone that uses it as the app does.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import { freePort } from './cluster.mjs';
import { WITHIN, until } from './wait.mjs';

/** @typedef {{ action: string, method: string, url: string, body: string, clear: boolean }} Action */
/** @typedef {{ topic: string, title: string, message: string, priority?: number, click?: string, actions?: Action[] }} Note */

const INSTALLED = fileURLToPath(new URL('../../target/tmp/ntfy/bin/ntfy', import.meta.url));

/**
 * Runs a server with a config file until `stop` is called, or this process ends.
 * @param {string[]} command @param {string} config is written to `config.yml` @param {string} readyUrl
 */
export async function runServer(command, config, readyUrl) {
  const cwd = mkdtempSync(join(tmpdir(), 'plainsong-server-'));
  writeFileSync(join(cwd, 'config.yml'), config);
  const launch = () => spawn('setpriv', ['--pdeathsig', 'KILL', ...command], { cwd, env: { PATH: process.env.PATH }, stdio: 'ignore' });
  let child = launch();
  const awaitReady = () =>
    until(`${command[0]} is ready`, () => {
      assert.equal(child.exitCode, null, `${command[0]} has ended, or is missing; run .ci/packages`);
      return fetch(readyUrl).then(
        ({ ok }) => ok,
        () => false,
      );
    });
  await awaitReady();
  async function kill() {
    if (child.kill('SIGKILL')) await once(child, 'close');
  }
  async function startAgain() {
    child = launch();
    await awaitReady();
  }
  async function stop() {
    await kill();
    rmSync(cwd, { recursive: true, force: true });
  }
  return { freeze: () => child.kill('SIGSTOP'), kill, startAgain, stop };
}

/** Starts ntfy with its default limits. @param {object} [settings] are added to its config */
export async function startNtfy(settings = {}) {
  const address = `127.0.0.1:${await freePort()}`;
  const url = `http://${address}`;
  const command = [existsSync(INSTALLED) ? INSTALLED : 'ntfy', 'serve', '--config', 'config.yml'];
  return { url, ...(await runServer(command, JSON.stringify({ 'listen-http': address, ...settings }), `${url}/v1/health`)) };
}

export class NtfyPhone {
  /** @type {Note[]} */
  notes = [];

  /** Subscribes until the server ends. @param {string} server @param {string} topic */
  constructor(server, topic) {
    this.topic = topic;
    get(`${server}/${topic}/json?since=all`, (input) => {
      createInterface({ input })
        .on('error', () => {})
        .on('line', (line) => {
          const note = JSON.parse(line);
          if (note.event === 'message') this.notes.push(note);
        });
    }).on('error', () => {});
  }

  /** The notifications that ring. */
  get pages() {
    return this.notes.filter(({ priority }) => priority === 5);
  }

  /** @param {string} text */
  awaitNote(text) {
    return until(`a notification says ${text}`, () => this.notes.find(({ message }) => message.includes(text)));
  }

  /** Performs the action of a notification. @param {Note} note @param {(body: string) => string} [alter] */
  async tap({ actions = [] }, alter = (body) => body) {
    const [{ action, method, url, body, clear }] = actions;
    assert.deepEqual([action, clear], ['http', false]);
    const send = () => fetch(url, { method, body: alter(body), signal: AbortSignal.timeout(WITHIN) });
    // On a busy machine, ntfy can answer with a server error. A person then taps again.
    assert.equal(await until('ntfy takes the tap', () => send().then(({ status }) => status < 500 && status)), 200);
  }
}
