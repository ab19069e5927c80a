// @ts-check
// A new user follows the README from an empty directory, and then does only what the terminal and the browser say.
// With PLAINSONG_SHOTS=FOLDER, it also leaves screenshots there.

import assert from 'node:assert/strict';
import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';

import jsQR from 'jsqr';

import { IS_ISOLATED } from '../../push/cluster.mjs';
import { NtfyPhone, startNtfy } from '../../push/ntfy.mjs';
import { faults } from '../support/faults.mjs';
import { PASSWORD, WITHIN, box, browser, button, until } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

assert.ok(IS_ISOLATED, 'this test uses the ports of the built-in config, so it needs a network namespace');
const home = mkdtempSync(join(tmpdir(), 'plainsong-first-'));
const cwd = join(home, 'empty');
mkdirSync(cwd);
const env = { HOME: home, PATH: `${dirname(`${process.env.PLAINSONG}`)}:${process.env.PATH}`, NO_COLOR: '1' };
const ntfy = await startNtfy();
/** @type {(() => Promise<unknown>)[]} */
const stops = [];
after(async () => {
  await Promise.all([ntfy.stop(), ...stops.map((stop) => stop())]);
  rmSync(home, { recursive: true });
});

/** Types a command into a terminal. @param {string} command */
function typeIn(command) {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', 'script', '--quiet', '--flush', '--command', `exec ${command}`, '/dev/null'], {
    cwd,
    env,
  });
  const ended = once(child, 'close');
  const terminal = { shown: '', interrupt: () => (child.exitCode === null && child.stdin.write('\x03'), ended) };
  child.stdin.on('error', () => {});
  child.stdout.on('data', (bytes) => (terminal.shown += bytes));
  stops.push(terminal.interrupt);
  return terminal;
}

/** @param {string} address @param {import('../support/real.mjs').Options} [options] */
async function openBrowser(address, options = { viewport: { width: 1280, height: 800 } }) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(WITHIN);
  const page = await context.newPage();
  page.on('pageerror', (error) => assert.fail(`${error.stack}`));
  await page.goto(address);
  return page;
}

/** @param {Page} page */
const dialog = (page) => page.getByRole('dialog').last();
/** @param {Page} page @param {string} name */
const press = (page, name) => button(dialog(page), name).click();
/** @param {Page} page @param {string | RegExp} text */
const sees = (page, text) => dialog(page).getByText(text).first().waitFor();
/** @param {Page} page @param {string} name */
const boxed = (page, name) => dialog(page).getByRole('group', { name }).innerText();

/** @param {Page} page @param {string} action */
async function submit(page, action) {
  await dialog(page).getByLabel('Your password').fill(PASSWORD);
  await press(page, action);
}

/** @param {Page} page @param {string} name */
async function createAccount(page, name) {
  await page.getByLabel('Account name').fill(name);
  await box(page, 'Password').fill(PASSWORD);
  await button(page, 'Create account').click();
}

/** Checks that the present state is accessible and fits its screen. @param {Page} page @param {string} state */
async function look(page, state) {
  const folder = process.env.PLAINSONG_SHOTS;
  if (folder) await page.screenshot({ path: `${folder}/first-${state}.png` });
  assert.deepEqual(await faults(page), [], state);
}

/** Reads a QR code from the pixels that the browser has drawn. @param {Page} page */
async function scan(page) {
  const png = await page.getByRole('img', { name: 'QR code' }).screenshot();
  const { data, width, height } = await page.evaluate(
    async (bytes) => {
      const picture = await createImageBitmap(new Blob([new Uint8Array(bytes)]));
      const canvas = /** @type {OffscreenCanvasRenderingContext2D} */ (new OffscreenCanvas(picture.width, picture.height).getContext('2d'));
      canvas.drawImage(picture, 0, 0);
      return { data: [...canvas.getImageData(0, 0, picture.width, picture.height).data], width: picture.width, height: picture.height };
    },
    [...png],
  );
  return /** @type {any} */ (jsQR)(new Uint8ClampedArray(data), width, height)?.data;
}

/** Kills a replica as the README does. @param {number} id */
function kill(id) {
  const lock = readFileSync(join(home, '.local/share/plainsong', `${id}`, 'lock'), 'utf8');
  process.kill(Number(lock.split(' ')[1]), 'SIGKILL');
}

test('from an empty directory to an acknowledged page, and through the loss of replicas', async () => {
  const [, command] =
    readFileSync('../../README.md', 'utf8').match(/^cargo run -- (cluster)\b/m) ?? assert.fail('the README starts no cluster');
  const first = typeIn(`plainsong ${command}`);
  const findLink = () => first.shown.match(/http\S+#link=\S+(?=\s)/)?.[0];
  await until('the terminal has a link', findLink);
  const ann = await openBrowser(`${findLink()}`);
  await ann.getByRole('heading', { name: 'Create the first admin' }).waitFor();
  await look(ann, 'link');
  await createAccount(ann, 'ann');
  await sees(ann, '0 of 5 steps are done.');
  assert.equal(await dialog(ann).locator('h3').first().textContent(), 'Import your history');
  await look(ann, 'checklist');

  await press(ann, 'Create an invitation');
  await submit(ann, 'Create link');
  const invitation = await dialog(ann).getByRole('textbox', { name: 'Link' }).inputValue();
  await press(ann, 'Done');
  const bob = await openBrowser(`${findLink()}`, {
    viewport: { width: 360, height: 740 },
    isMobile: true,
    hasTouch: true,
    colorScheme: 'dark',
  });
  await bob.getByText('This link has already been used.').waitFor();
  await bob.goto(invitation);
  await createAccount(bob, 'bob');
  await bob.getByPlaceholder('Message #general').waitFor();

  await press(ann, 'Choose who is on call');
  await press(ann, 'Save');
  await sees(ann, '2 of 5 steps are done.');
  await box(ann, 'ntfy server').fill(ntfy.url);
  await until('the lines name that server', async () => (await boxed(ann, 'Lines for the config')).includes(ntfy.url));
  await look(ann, 'config');
  execSync(await boxed(ann, 'Command that creates the file'), { cwd, env, stdio: 'ignore' });
  appendFileSync(
    await dialog(ann).locator('p:has-text("at the end of") code').innerText(),
    `${await boxed(ann, 'Lines for the config')}\n`,
  );
  const restart = await boxed(ann, 'Command that applies it');
  await first.interrupt();
  const second = typeIn(restart);

  await press(ann, 'Set up your phone');
  await press(ann, 'Set up ntfy');
  await submit(ann, 'Create my topic');
  const { host, pathname, search } = new URL(await scan(ann));
  assert.deepEqual([`http://${host}`, pathname, search], [ntfy.url, `/${await boxed(ann, 'Topic')}`, '?secure=false']);
  const phone = new NtfyPhone(`http://${host}`, pathname.slice(1));
  assert.equal(await ann.getByRole('dialog').count(), 2, 'the guide is one dialog above the checklist');
  await look(ann, 'phone');
  await press(ann, 'Close');

  await press(ann, 'Add an integration');
  await dialog(ann).getByLabel('Program').selectOption({ label: 'curl' });
  await submit(ann, 'Create key');
  const alert = await ann.locator('dialog.recipe pre').first().innerText();
  const recovery = await ann.locator('dialog.recipe pre').nth(1).innerText();
  await press(ann, 'Done');
  await sees(ann, '3 of 5 steps are done.');
  execSync(recovery, { cwd, env, stdio: 'ignore' });
  await sees(ann, '4 of 5 steps are done.');
  await press(ann, 'Page me');
  await phone.tap(await phone.awaitNote('Test page'));
  await sees(ann, 'All done.');
  await look(ann, 'done');
  await press(ann, 'Close');
  assert.doesNotMatch(second.shown, /#link=|no accounts/);

  await button(ann, 'Cluster').click();
  await sees(ann, '5 of 5 replicas are up. The cluster can survive 2 more failures.');
  await sees(ann, 'Ready in #ops');
  await sees(ann, 'No replica that answers has taken a backup');
  await look(ann, 'cluster');
  execSync(await dialog(ann).locator('li:has-text("taken a backup") code').innerText(), { cwd, env, stdio: 'ignore' });
  await sees(ann, 'The newest backup was taken just now');
  const row = (/** @type {string} */ text) => dialog(ann).getByRole('row').filter({ hasText: text });
  const leader = Number((await row('Leader').innerText()).match(/Replica (\d)/)?.[1]);
  // The address at which ann is signed in goes down too.
  const signedInAt = Number(new URL(ann.url()).port) - 8000;
  const [one, other, third] = new Set([leader, signedInAt, 5, 4, 3]);
  await ann.evaluate(() => navigator.serviceWorker.ready);
  kill(one);
  await sees(ann, new RegExp(`took over from replica ${leader}`));
  await bob.locator('#state[data-degraded]').waitFor();
  assert.equal(await bob.locator('#leaderchange, #replicahealth').filter({ visible: true }).count(), 0);
  await sees(ann, 'The cluster can survive 1 more failure.');
  await row(`Replica ${leader}`).getByText('Down').waitFor();
  await row('You use this one').getByText('Up').waitFor();
  await look(ann, 'failover');
  kill(other);
  await sees(ann, 'If one more fails, the chat stops.');

  await until('the monitor is answered', () => execSync(`${alert} || true`, { cwd, env, stdio: 'pipe' }).includes('ok|trigger'));
  await until('its page has arrived', () => phone.pages.some(({ title }) => !title.includes('Test page')));
  const link = phone.pages.at(-1)?.actions?.find(({ action }) => action === 'view')?.url ?? assert.fail('the page has no link');
  assert.notEqual(new URL(link).origin, new URL(ann.url()).origin);
  const tab = await ann.context().newPage();
  await tab.goto(link);
  await tab.getByPlaceholder('Message #ops').waitFor();
  assert.equal(tab.url(), `${new URL(ann.url()).origin}/${new URL(link).hash}`);
  await tab.close();

  await button(bob, 'Chats').click();
  await button(bob, 'Cluster').click();
  kill(third);
  for (const page of [ann, bob]) await sees(page, 'Only 2 of 5 replicas are up, and 3 are needed.');
  await look(ann, 'no-majority');
  await look(bob, 'no-majority-phone');
  assert.equal(await dialog(bob).getByText('Backups').count(), 0, 'only admins see that');
  typeIn(`plainsong server -i ${third}`);
  await sees(ann, 'If one more fails, the chat stops.');
});
