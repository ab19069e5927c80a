// @ts-check
// An admin uses the web client at one host's own name, on a real replica whose config has a common name as `plainsong init` writes it.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { authority } from '../../push/certificates.mjs';
import { WITHIN } from '../../push/wait.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';
import { openAdmin } from '../support/menus.mjs';

test('invitations and reset links lead to the common name', async (context) => {
  const { cluster, addMember, end } = await startCluster(1, async (cluster) => {
    const {
      folder,
      replicas: [{ web }],
    } = cluster;
    const identity = await (await authority(folder, 'authority')).issue('IP:127.0.0.1,DNS:chat.test,DNS:host1.chat.test');
    for (const [name, text] of Object.entries(identity)) writeFileSync(join(folder, name), text, { mode: 0o600 });
    cluster.webUrlOf = () => `https://host1.chat.test:${web}`;
    cluster.more = {
      cluster: 'chat.test',
      tls: { cert: 'cert', key: 'key' },
      web: { origins: ['https://wiki.test', `https://chat.test:${web}`] },
    };
  });
  context.after(end);
  const browser = await launch();
  context.after(() => browser.close());
  const [replica] = cluster.replicas;
  const [own, common] = [cluster.webUrlOf(replica), `https://chat.test:${replica.web}`];
  for (const name of ['ann', 'bob']) await addMember(name);
  await cluster.run('account', 'admin', 'ann');

  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(WITHIN);
  const box = (/** @type {string} */ name) => page.getByRole('textbox', { name });
  const press = (/** @type {string | RegExp} */ name) => page.getByRole('button', { name }).last().click();
  await page.goto(own);
  await box('Name').fill('ann');
  await box('Password').fill(PASSWORD);
  await press('Sign in');
  await openAdmin(page);
  for (const action of ['Invite people', /^Reset .*bob/]) {
    await press(action);
    await box('Your password').fill(PASSWORD);
    await press('Create link');
    assert.equal((await box('Link').inputValue()).split('#')[0], `${common}/`);
    await press('Done');
  }
});
