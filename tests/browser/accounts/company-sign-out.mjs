// People with a company login sign out at a shared computer, and everywhere, with each of two real providers.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { freePort } from '../../push/cluster.mjs';
import { startCluster } from '../support/cluster.mjs';
import { makeCertificates, startGitea, startOidcProvider } from '../support/providers.mjs';
import { PASSWORD, WITHIN, box, browser, button, sign, until } from '../support/real.mjs';

for (const [name, start] of [
  ['Gitea', startGitea],
  ['Example ID', startOidcProvider],
]) {
  test(`after a sign-out, nobody gets into an account unasked with ${name}, and the phones are asked about`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'plainsong-provider-'));
    makeCertificates(folder);
    let provider;
    let uris;
    const { cluster, addMember, end } = await startCluster(2, async (prepared) => {
      uris = prepared.replicas.map(({ web }) => `http://127.0.0.1:${web}/`);
      provider = await start(folder, uris);
      writeFileSync(join(folder, 'secret'), provider.client_secret);
      const login = { name, issuer: provider.issuer, client_id: provider.client_id, client_secret_file: join(folder, 'secret') };
      const oncall = { ntfy: { url: `http://127.0.0.1:${await freePort()}` }, rooms: ['#ops'] };
      prepared.more = { login, oncall, tls: { ca: join(folder, 'ca.pem') } };
    });
    t.after(async () => {
      provider.stop();
      await end();
      rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    });
    const [topic] = (await (await addMember('bob')).ok('contact|ntfy')).slice(-1);
    await addMember('eve');
    const signInWith = (page) => button(page, `Sign in with ${name}`).click();

    /** Returns a browser that is signed in to the account, here and at the provider. */
    async function link(account) {
      const context = await browser.newContext({ ignoreHTTPSErrors: true });
      context.setDefaultTimeout(WITHIN);
      const page = await context.newPage();
      await page.goto(uris[0]);
      await sign(page, 'Sign in', account);
      await page.locator('#me').click();
      await button(page, `Link ${account} to ${name}`).click();
      await provider.signIn(page, account);
      await box(page, 'Your password').fill(PASSWORD);
      await button(page, 'Link account').click();
      await page.getByText(`You now sign in with ${name}.`).waitFor();
      return page;
    }
    const eve = await link('eve');
    const page = await link('bob');

    // Before any sign-out, one click is enough, also at another address.
    await page.goto(uris[1]);
    await signInWith(page);
    await box(page, 'Open').waitFor();
    await page.locator('#me').click();
    await button(page, 'Sign out').click();
    await box(page, 'Password').waitFor();
    await until('the other address has answered', async () => page.frames().length === 1);

    for (const uri of uris) {
      const next = await page.context().newPage();
      await next.goto(uri);
      await signInWith(next);
      if (provider.ignoresPrompt) {
        await next.getByRole('dialog', { name: /Are you .?bob/ }).waitFor();
        await next.keyboard.press('Enter');
        await next.getByRole('dialog').waitFor({ state: 'detached' });
        assert.doesNotMatch(await next.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /ticket-|bob/);
      } else await next.locator('[name=password]').waitFor();
      await next.close();
    }

    // Whom the provider has asked is not asked again.
    await page.context().clearCookies();
    await signInWith(page);
    await provider.signIn(page, 'bob');
    await box(page, 'Open').waitFor();

    await page.locator('#me').click();
    await button(page, 'Sign out everywhere').click();
    await button(page, 'Sign out everywhere').click();
    await page.getByRole('dialog', { name: 'Was a device lost?' }).getByText(topic).waitFor();
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /ticket-/);
    if (provider.ignoresPrompt) {
      await button(page, 'No, confirm my phones').click();
      await page.getByText('Your phones are confirmed.').waitFor();
      await signInWith(page);
      await page.getByRole('button', { name: /Continue as .?bob/ }).click();
      await page.locator('#me').click();
      await button(page, 'Show devices').click();
      await page.getByRole('listitem').filter({ hasText: 'Phone with ntfy' }).getByText('Not tested yet').waitFor();
    } else {
      await button(page, 'Yes, a device was lost').click();
      await button(page, 'Create a new topic').click();
      assert.notEqual(await page.getByRole('group', { name: 'Topic' }).innerText(), topic);
    }

    // A browser that was signed out from elsewhere asks too.
    await cluster.run('account', 'suspend', 'eve');
    await eve.getByText('You were signed out').waitFor();
    const leaving = eve.waitForRequest((request) => request.url().startsWith(provider.issuer));
    await signInWith(eve);
    assert.equal(new URL((await leaving).url()).searchParams.get('prompt'), 'login');
  });
}
