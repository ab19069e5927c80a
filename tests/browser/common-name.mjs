// @ts-check
// An admin uses the web client at one host's own name, on a real replica whose config has a common name as `plainsong init` writes it.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { authority } from '../push/certificates.mjs';
import { Client } from '../push/client.mjs';
import { command, freePort } from '../push/cluster.mjs';
import { WITHIN, until } from '../push/wait.mjs';
import { PASSWORD } from './cluster.mjs';
import { launch } from './launch.mjs';

test('invitations and reset links lead to the common name', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'plainsong-browser-'));
  const [port, internal, web] = [await freePort(), await freePort(), await freePort()];
  const [own, common] = [`https://host1.chat.test:${web}`, `https://chat.test:${web}`];
  const identity = await (await authority(folder, 'authority')).issue('IP:127.0.0.1,DNS:chat.test,DNS:host1.chat.test');
  const settings = `cluster: chat.test
secret: ${crypto.randomUUID()}
replicas: [{ id: 1, host: 127.0.0.1, port: ${port}, internal_port: ${internal}, web_port: ${web}, web_url: '${own}' }]
tls: { cert: cert, key: key }
web: { origins: ['https://wiki.test', '${common}'] }
push: { hosts: [] }
`;
  for (const [name, text] of Object.entries({ ...identity, 'config.yaml': settings })) writeFileSync(join(folder, name), text, { mode: 0o600 });
  const config = join(folder, 'config.yaml');
  const browser = await launch();
  const replica = spawn(`${process.env.PLAINSONG}`, ['--config', config, 'server', '--id', '1', '--supervised'], { stdio: ['pipe', 'ignore', 'inherit'] });
  const ended = once(replica, 'close');
  context.after(async () => {
    await browser.close();
    replica.kill('SIGKILL');
    await ended;
    rmSync(folder, { recursive: true });
  });
  await until('the replica serves', async () => (await command(config, ['status', '--check'])).code !== 2);
  for (const name of ['ann', 'bob']) {
    const client = await Client.connect(port);
    await client.ok(`create|${name}|${PASSWORD}`);
    client.close();
  }
  const { code, text } = await command(config, ['account', 'admin', 'ann']);
  assert.equal(code, 0, text);

  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(WITHIN);
  const box = (/** @type {string} */ name) => page.getByRole('textbox', { name });
  const press = (/** @type {string | RegExp} */ name) => page.getByRole('button', { name }).last().click();
  await page.goto(own);
  await box('Name').fill('ann');
  await box('Password').fill(PASSWORD);
  await press('Sign in');
  await press('Admin');
  for (const action of ['Invite people', /^Reset .*bob/]) {
    await press(action);
    await box('Your password').fill(PASSWORD);
    await press('Create link');
    assert.equal((await box('Link').inputValue()).split('#')[0], `${common}/`);
    await press('Done');
  }
});
