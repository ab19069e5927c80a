// A team signs in through each of two real providers, while a replica dies and the provider goes down.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { startCluster } from '../support/cluster.mjs';
import { openAdmin } from '../support/menus.mjs';
import { makeCertificates, startGitea, startOidcProvider } from '../support/providers.mjs';
import { PASSWORD, WITHIN, box, browser, button, sign, until } from '../support/real.mjs';

for (const [name, start] of [
  ['Gitea', startGitea],
  ['Example ID', startOidcProvider],
]) {
  test(`people link their accounts and sign in with ${name}`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'plainsong-provider-'));
    makeCertificates(folder);
    let provider;
    let uris;
    const { cluster, addMember, end } = await startCluster(3, async (prepared) => {
      uris = prepared.replicas.map(({ web }) => `http://127.0.0.1:${web}/`);
      provider = await start(folder, uris);
      writeFileSync(join(folder, 'secret'), `${provider.client_secret}\r\n`);
      const login = { name, issuer: provider.issuer, client_id: provider.client_id, client_secret_file: join(folder, 'secret') };
      prepared.more = { login, tls: { ca: join(folder, 'ca.pem') } };
    });
    t.after(async () => {
      provider.stop();
      await end();
      rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    });
    async function run(...words) {
      const { stdout, stderr } = spawn(process.env.PLAINSONG, ['--config', join(cluster.folder, 'config.yaml'), ...words], {
        cwd: cluster.folder,
      });
      return (await Promise.all([text(stdout), text(stderr)])).join('');
    }
    /** The lines that the browsers have sent. */
    const sent = [];
    async function visit(address) {
      const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 1000, height: 700 } });
      context.setDefaultTimeout(WITHIN);
      const page = await context.newPage();
      page.on('websocket', (socket) => socket.on('framesent', ({ payload }) => sent.push(payload.trim())));
      await page.goto(address);
      return page;
    }
    async function answerTo(line) {
      const client = await Client.connect(cluster.replicas[0].port);
      return client.ask(line).finally(() => client.close());
    }
    const shoot = (page, what) =>
      process.env.PLAINSONG_SHOTS && page.screenshot({ path: join(process.env.PLAINSONG_SHOTS, `company-${what}.png`) });
    const signInWith = (page) => button(page, `Sign in with ${name}`).click();

    const checked = await run('check-config', '--online');
    // Gitea answers a wrong code as it does a wrong secret.
    const verdict = name === 'Gitea' ? 'warning: the answer of Gitea (unauthorized_client)' : `ok: the provider ${name} answers`;
    for (const part of [verdict, uris.join(' '), 'anyone can still sign up']) assert.ok(checked.includes(part), checked);
    const [ann, byPassword] = [await addMember('ann'), await addMember('bob')];
    await run('account', 'admin', 'ann');
    await ann.ok('set|#ops|rotation|bob');
    const withTicket = await Client.connect(cluster.replicas[1].port);
    t.after(() => withTicket.close());
    for (const line of [`login|bob|${PASSWORD}`, 'ticket', 'device|label|Laptop']) await withTicket.ok(line);
    const calendar = `${uris[0]}users/bob/oncall.ics?key=${(await byPassword.ok('schedule|key')).at(-1)}`;

    // A colleague is signed in at the provider in bob's browser.
    const bob = await visit(uris[0]);
    await signInWith(bob);
    await provider.signIn(bob, 'eve');
    await bob.getByText(`No account here is linked to ${provider.nameOf('eve')};`).waitFor();
    await button(bob, 'Use another account').waitFor();
    await shoot(bob, 'form');
    await sign(bob, 'Sign in', 'bob');
    await bob.locator('#me').click();
    await button(bob, `Link bob to ${name}`).click();
    const named = (page, user) => page.locator('.company-account').getByText(provider.nameOf(user)).waitFor();
    await named(bob, 'eve');
    if (provider.ignoresPrompt) await bob.context().clearCookies();
    await button(bob, 'Use another account').click();
    await provider.signIn(bob, 'bob');
    await named(bob, 'bob');
    assert.match(await answerTo(`login|bob|${PASSWORD}`), /^ok\|login/);
    await box(bob, 'Your password').fill('a wrong one');
    await button(bob, 'Link account').click();
    await bob.getByText('Your password is wrong.').waitFor();
    await box(bob, 'Your password').fill(PASSWORD);
    await shoot(bob, 'link');
    await button(bob, 'Link account').click();
    await bob.getByText(`You now sign in with ${name}.`).waitFor();
    assert.match(await answerTo(`login|bob|${PASSWORD}`), /^err\|WRONG_PASSWORD/);
    assert.match(await byPassword.ask('chats'), /^err\|NOT_LOGGED_IN/);
    await withTicket.ok('chats');
    assert.match(await withTicket.ask('contact|qr'), /^err\|FORBIDDEN\|.*ticket/);
    assert.equal((await fetch(calendar)).status, 200);
    assert.ok((await run('account', 'list')).includes(`\t${provider.nameOf('bob')}\t${provider.issuer}\n`));

    // The page's replica dies while an invited person is at the provider, which continues in a new tab.
    const first = await visit(`${uris[2]}#link=${(await ann.ok('admin|invite|1d|1|#ops')).at(-1)}`);
    await box(first, 'Account name').fill('zoe');
    await signInWith(first);
    await first.waitForURL(`${provider.issuer}/**`);
    const zoe = await first.context().newPage();
    await zoe.goto(first.url());
    await first.close();
    await cluster.kill(cluster.replicas[2]);
    await ann.ok('chats');
    await provider.signIn(zoe, 'zoe');
    await named(zoe, 'zoe');
    await shoot(zoe, 'invitation');
    assert.deepEqual(await ann.ok('whois|zoe'), ['0']);
    await button(zoe, 'Continue').click();
    await zoe.getByPlaceholder('Message #ops').waitFor();
    assert.equal(new URL(zoe.url()).search, '');

    // A second device gets a newer pass, so the first one must visit the provider again.
    const second = await visit(`${uris[1]}?code=forged&state=forged`);
    await second.getByText('did not begin in this browser').waitFor();
    await signInWith(second);
    await provider.signIn(second, 'bob');
    await box(second, 'Open').waitFor();
    await bob.locator('#me').click();
    await bob.locator('#companyname').getByText(provider.nameOf('bob')).waitFor();
    await shoot(bob, 'settings');
    await button(bob, 'Show devices').click();
    await button(bob, 'Add a terminal or IRC client').click();
    await box(bob, 'Name of the device').fill('IRC');
    await button(bob, 'Create ticket').click();
    await bob.getByText('First confirm that it is you').waitFor();
    await shoot(bob, 'confirm');
    await Promise.all([bob.waitForEvent('load'), button(bob, `Confirm with ${name}`).click()]);
    assert.equal(await box(bob, 'Name of the device').inputValue(), 'IRC');
    await button(bob, 'Create ticket').click();
    const ticket = await box(bob, 'Ticket').inputValue();
    await button(bob, 'Done').click();
    await second.context().close();
    await bob.locator('#me').click();
    await button(bob, 'Show devices').click();
    await button(bob, 'Remove Calendar link').waitFor();
    await button(bob, 'Sign out Chrome on Linux').click();
    await bob.getByLabel('Also end my calendar link').check();
    await shoot(bob, 'devices');
    await button(bob, 'Sign out').click();
    await until('the link has ended', async () => (await fetch(calendar)).status === 401);

    const admin = await visit(uris[0]);
    await sign(admin, 'Sign in', 'ann');
    await openAdmin(admin);
    await admin.getByText('admin · still has a password').waitFor();
    await admin.getByText(new RegExp(`signs in with ${name} as .?${provider.nameOf('zoe')}`)).waitFor();
    await shoot(admin, 'people');
    await admin.getByRole('searchbox', { name: 'Search people' }).fill(provider.nameOf('zoe').toUpperCase());
    await button(admin, 'Suspend bob').waitFor({ state: 'detached' });
    await button(admin, 'Suspend zoe').waitFor();

    // The forms keep what was entered over a visit to the provider.
    await run('account', 'admin', 'bob');
    await ann.ok('join|#general');
    await ann.ok('join|#lunch');
    /** Drops the pass, as ten minutes would. */
    const reloadWithoutPass = () => bob.evaluate(() => delete sessionStorage['plainsong.pass']).then(() => bob.reload());
    const confirm = () => Promise.all([bob.waitForEvent('load'), button(bob, `Confirm with ${name}`).click()]);
    const isChosen = (room) => bob.locator(`[type=checkbox][value="${room}"]`).isChecked();
    await reloadWithoutPass();
    await openAdmin(bob);
    await bob.getByText(new RegExp(`signs in with ${name} as .?${provider.nameOf('zoe')}`)).waitFor();
    await button(bob, 'Invite people').click();
    await bob.getByLabel('Expires after').selectOption('1d');
    await bob.getByLabel('Number of people').fill('7');
    await bob.locator('[type=checkbox][value="#general"]').uncheck();
    await bob.locator('[type=checkbox][value="#lunch"]').check();
    await confirm();
    const entered = ['Expires after', 'Number of people'].map((label) => bob.getByLabel(label).inputValue());
    assert.deepEqual(await Promise.all([...entered, isChosen('#general'), isChosen('#lunch')]), ['1d', '7', false, true]);
    // A code works once. Its second use also withdraws bob's consent at the provider.
    assert.match(await answerTo(sent.findLast((line) => line.startsWith('company|login'))), /^err\|FORBIDDEN\|the provider has refused/);
    await reloadWithoutPass();
    await zoe.reload();
    await zoe.locator('#me').click();
    await button(zoe, 'Sign out everywhere').click();
    await button(zoe, 'Sign out everywhere').click();
    await box(zoe, 'Password').waitFor();

    provider.stop();
    await cluster.start(cluster.replicas[2]);
    await bob.reload();
    await ann.ok('trigger|#ops|||db1 is down');
    await button(bob, 'Acknowledge').first().click();
    await until('it is acknowledged', async () => (await ann.lines('incidents')).join().includes('|acknowledged|'));
    assert.match(await answerTo(`login|bob|${ticket}`), /^ok\|login/);
    // A replica remembers the provider's page for a few seconds.
    for (const { port } of cluster.replicas) {
      await until('the outage is noticed', async () => {
        const socket = connect(port, '127.0.0.1');
        socket.write(`company|start|${uris[0]}\nquit\n`);
        return (await text(socket).catch(() => '')).includes('retry|BUSY');
      });
    }
    await signInWith(zoe);
    await zoe.getByText('Your company’s login cannot be reached').waitFor();

    const secrets = sent
      .filter((line) => /^company\|(login|identify|link|redeem)|ticket-pass-/.test(line))
      .map((line) => line.split('|').at(-1));
    assert.ok(secrets.length > 6 && !secrets.includes('forged'));
    const printed = [await run('log', '-i', '1'), await run('report'), ...cluster.replicas.map(({ log }) => log)];
    const files = readdirSync(cluster.folder, { recursive: true }).map((file) => join(cluster.folder, file));
    for (const content of [
      ...printed,
      ...files.filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile()).map((file) => readFileSync(file)),
    ])
      for (const secret of [...secrets, provider.client_secret, 'eyJhbGci']) assert.ok(!content.includes(secret), secret);
  });
}
