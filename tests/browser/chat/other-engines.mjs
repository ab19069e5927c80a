// @ts-check
// The web client in real Firefox or WebKit (engines.mjs), against real replicas. tests/program/engines.rs runs it once for each.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { Key } from 'selenium-webdriver';

import { Client } from '../../push/client.mjs';
import { until } from '../../push/wait.mjs';
import { FULL_ONLY } from '../../tier/tier.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';
import { startBrowser } from '../support/engines.mjs';

const IS_FIREFOX = process.env.PLAINSONG_ENGINE === 'firefox';
const SCREENSHOT = fileURLToPath(new URL('../support/tall-screenshot.png', import.meta.url));

/** Starts a cluster and a browser, in which ann has signed up and opened `#ops`. @param {import('node:test').TestContext} context @param {number} size @param {object} [preferences] */
async function begin(context, size, preferences) {
  const browser = await startBrowser(context, preferences);
  const { cluster, addMember, end } = await startCluster(size);
  context.after(end);
  const bob = await addMember('bob', cluster.replicas.at(-1));
  const urls = cluster.replicas.map((replica) => cluster.webUrlOf(replica));
  await browser.visit(urls[0]);
  await browser.signIn('ann', '#up');
  await browser.openChat('#ops');
  return { browser, cluster, bob, urls };
}

/** Downloads the file of the newest message that has one. @param {string} url @param {import('../support/engines.mjs').Browser} browser */
async function downloadNewest(url, browser) {
  const id = await until('the message is stored', () =>
    browser.run('return document.querySelector("#log .line:last-child:not(.sending)")?.item.id'),
  );
  const answer = await fetch(`${url}/files/${id}`, { headers: { authorization: `Basic ${btoa(`bob:${PASSWORD}`)}` } });
  assert.equal(answer.status, 200);
  return Buffer.from(await answer.arrayBuffer());
}

test('one day: sign up, chat, picture, search, a thread, a killed replica, sign out', async (context) => {
  const { browser, cluster, bob, urls } = await begin(context, 3);
  assert.equal(await browser.run('return document.getElementById("unsupported").hidden'), true);

  await browser.say('disk 3 is full');
  await browser.see('#log .line:not(.sending)', 'disk 3 is full');
  const { id } = await bob.send('#ops', 'I will look at the backups');
  await browser.see('#log', 'I will look at the backups');

  assert.deepEqual(await browser.sendPicture(SCREENSHOT, 'tall-screenshot.png'), [1080, 9000]);

  await browser.type('#query', `backups${Key.ENTER}`);
  await browser.click('#hits button', 'I will look at the backups');

  await bob.post(`reply|${id}|they are *complete*`);
  await browser.click('#log [name=replies]', '1 reply');
  await browser.see('#thread-log strong', 'complete');
  await browser.type('#thread-message', `what a relief${Key.ENTER}`);
  await browser.see('#thread-log .line:not(.sending)', 'what a relief');
  await browser.click('#thread-close');
  await browser.see('#log [name=replies]', '2 replies');

  // The replica that has served the page dies in the middle of a sentence.
  await until('the other addresses are known', () =>
    browser.run('return localStorage["plainsong.sites"] && localStorage["plainsong.doors"]'),
  );
  await browser.run('return navigator.serviceWorker.ready.then(() => true)');
  await browser.type('#message', 'it was the');
  await cluster.kill(cluster.replicas[0]);
  await browser.say(' log again');
  await browser.see('#log .line:not(.sending)', 'it was the log again');
  await browser.reload();
  await bob.send('#ops', 'good to know');
  await browser.see('#log', 'good to know');
  const log = await (await browser.see('#log')).getText();
  assert.equal(log.split('it was the log again').length, 2, log);

  // A later visit opens the last chat. This time, a replica is down whose address the browser has never loaded.
  await cluster.start(cluster.replicas[0]);
  await cluster.kill(cluster.replicas[1]);
  await browser.assertNoErrors();
  await browser.visit(urls[0]);
  await browser.see('#log', 'it was the log again');
  await browser.say('see you tomorrow');
  await browser.see('#log .line:not(.sending)', 'see you tomorrow');
  await browser.click('#me');
  await browser.click('#out');
  await browser.see('#password');
  await browser.see('#away', new URL(urls[1]).host);
  await until('no other window is open', async () => (await browser.driver.getAllWindowHandles()).length === 1);
  await until('nothing is stored', () => browser.run('return localStorage.length === 0'));
  await browser.assertNoErrors();
});

test('a message and a file wait through an outage and a reload, and arrive once', async (context) => {
  const { browser, cluster } = await begin(context, 3);
  await browser.run('return navigator.serviceWorker.ready.then(() => true)');
  const others = cluster.replicas.slice(1);
  for (const replica of others) await cluster.kill(replica);
  await browser.say('written in the dark');
  await browser.attach(SCREENSHOT);
  await browser.say('with a caption');
  await browser.see('#waitingactions summary', '2 ');
  await browser.reload();
  await browser.see('#log .line.sending', 'written in the dark');

  for (const replica of others) await cluster.start(replica);
  await browser.see('#log .line:has(img[alt="tall-screenshot.png"])', 'with a caption');
  const reader = await Client.connect(cluster.replicas[0].port);
  context.after(() => reader.close());
  await reader.ok(`login|bob|${PASSWORD}`);
  const messages = (await reader.lines('history|#ops')).filter((line) => line.startsWith('past|'));
  assert.deepEqual(
    messages.map((line) => line.split('|').at(-1)),
    ['written in the dark', 'with a caption'],
  );
  await browser.assertNoErrors();
});

test('after a sign-in, Activity lists a mention until it is opened', async (context) => {
  const { browser, bob } = await begin(context, 1);
  await browser.click('#me');
  await browser.click('#out');
  await browser.see('#password');
  await bob.send('#ops', '@ann can you look at the backups?');
  await browser.signIn('ann', '#in');
  await browser.click('#activityentry');
  await browser.click('#newitems .item', 'can you look at the backups?');
  await browser.see('#log .line.call', 'can you look at the backups?');
  await browser.click('#activityentry');
  await browser.see('#olditems .item', 'can you look at the backups?');
  await browser.assertNoErrors();
});

test('a page is acknowledged on its card, and incidents are resolved together in the on-call view', async (context) => {
  const { browser, bob } = await begin(context, 1);
  await bob.ok('trigger|#ops|ann||disk 3 is full');
  await bob.ok('trigger|#ops|bob||replica lag is 40 s');
  await browser.click('.incident [name=acknowledge]:not([aria-disabled])');
  await browser.see('#log', 'Acknowledged by you');
  await browser.click('#openincidents', '2 incidents');
  await browser.click('.list-count input');
  await browser.click('.list-controls [name=resolve]:not([aria-disabled])');
  await browser.click('dialog[open] .main', 'Resolve');
  await browser.see('#oncallpane', 'There are no unresolved incidents.');
  assert.deepEqual(await bob.ok('incidents'), ['0']);
  await browser.assertNoErrors();
});

test('a copy of several messages has their texts, and no labels of buttons', { skip: IS_FIREFOX && 'only for WebKit' }, async (context) => {
  const { browser, bob } = await begin(context, 1);
  await browser.say('one');
  await browser.see('#log .line:not(.sending)', 'one');
  await bob.send('#ops', Array(25).fill('two').join('\u2028'));
  await bob.send('#ops', 'three');
  await browser.see('#log:has(#tools) .line:last-child', 'three');
  await browser.run('const log = document.getElementById("log"); log.focus(); getSelection().selectAllChildren(log)');
  await browser.driver.actions().keyDown(Key.CONTROL).sendKeys('c').keyUp(Key.CONTROL).perform();
  await browser.type('#message', Key.chord(Key.CONTROL, 'v'));
  const copy = await until('the copy is pasted', () => browser.run('return document.getElementById("message").value'));
  assert.match(copy, /ann.*one.*bob.*two.*three\s*$/s);
  assert.doesNotMatch(copy, /Show all|Reply|Edit|Delete|👍/);
});

test(
  'with resistFingerprinting, a photo is sent with its own pixels and without its location',
  { skip: !IS_FIREFOX && 'only for Firefox' },
  async (context) => {
    const { browser, cluster, urls } = await begin(context, 1, { 'privacy.resistFingerprinting': true });
    const photo = readFileSync(new URL('../support/wide-photo.jpg', import.meta.url));
    const note = Buffer.from('\xff\xe1\0\x1dExif\0\0MM\0*\0\0\0\x08\0\0GPS 48.1 11', 'latin1');
    const path = join(cluster.folder, 'photo.jpg');
    writeFileSync(path, Buffer.concat([photo.subarray(0, 2), note, photo.subarray(2)]));
    await browser.sendPicture(path, 'photo.jpg');
    assert.ok((await downloadNewest(urls[0], browser)).equals(photo));
    await browser.assertNoErrors();
  },
);

test('after a long outage of its only address, the client is back within seconds', FULL_ONLY, async (context) => {
  const { browser, cluster } = await begin(context, 1);
  await cluster.kill(cluster.replicas[0]);
  await browser.say('still there?');
  // The outage has to last until Firefox would delay a WebSocket by most of a minute.
  await sleep(150_000);
  await cluster.start(cluster.replicas[0]);
  const start = Date.now();
  await browser.see('#log .line:not(.sending)', 'still there?');
  const time = Date.now() - start;
  context.diagnostic(`back after ${time} ms`);
  assert.ok(time < 10_000, `${time} ms`);
});
