// @ts-check
// What a browser keeps of the chats, and of the reader's place in them, against real replicas (real.mjs). logic/copy.test.mjs has the rules.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { PASSWORD, button, chat, line, replicas, say, sign, startReplicas, status, until, url, visit } from '../support/real.mjs';
import { readCopy, readRecords } from '../support/stored-copy.mjs';
import { DAY, connectPages, cutPages, skip } from '../support/waiting.mjs';

/** @import { TestContext } from 'node:test' */
/** @import { Page } from 'playwright-core' */

await startReplicas({ election_timeout_min_ms: 1500, election_timeout_max_ms: 4000, request_timeout_ms: 10_000 });

/** Returns a connection of a new account. @param {TestContext} t @param {string} name @param {string[]} rooms */
async function addMember(t, name, ...rooms) {
  const client = await Client.connect(replicas[0].port);
  t.after(() => client.close());
  for (const request of [`create|${name}|${PASSWORD}`, ...rooms.map((room) => `join|${room}`)]) await client.ok(request);
  return client;
}

/** Returns a page that can be loaded without a replica. @param {string} name @param {() => void} [script] runs before the client */
async function enter(name, script) {
  const page = await visit(1);
  if (script) {
    await page.context().addInitScript(script);
    await page.reload();
  }
  await sign(page, 'Sign in', name);
  await page.evaluate(() => navigator.serviceWorker.ready);
  return page;
}

/** @param {Page} page @param {RegExp[]} patterns */
const awaitStored = (page, ...patterns) =>
  until(`${patterns} is stored`, async () => {
    const copy = await readCopy(page);
    return patterns.every((pattern) => pattern.test(copy));
  });

/** @param {Page} page @param {string} text */
const row = (page, text) => page.locator('#log .line').filter({ has: page.getByText(text, { exact: true }) });

/** Notes each request that is sent from the step *draw*. */
function watchDraws() {
  Error.stackTraceLimit = 100;
  const { send } = WebSocket.prototype;
  WebSocket.prototype.send = function (request) {
    const stack = `${new Error().stack}`;
    if (/\bupdate\b/.test(stack)) sessionStorage.updated = request;
    if (/\bdrawPage\b/.test(stack)) sessionStorage.drawn = request;
    send.call(this, request);
  };
}

test('after a reload in an outage, chats, threads, cards, Activity and search work, and no draw has sent a request', async (t) => {
  const ann = await addMember(t, 'ann', '#ops', '#db');
  const bob = await addMember(t, 'bob', '#ops', '#db', '#elsewhere');
  const root = await bob.send('#ops', 'Who restarts the broker?');
  await bob.post(`reply|${root.id}|I have restarted it`);
  const { id } = await bob.send('#db', '@ann the failover has worked');
  await bob.ok(`react|${id}|🎉`);
  await bob.post(`reply|${id}|Well done`);
  const [incident] = await bob.ok('trigger|#db|||disk 3 is full');
  await bob.ok(`resolve|${incident}`);
  const outside = await bob.send('#elsewhere', 'a quoted text');
  await bob.send('#ops', `${url(1)}#elsewhere/${outside.id}`);
  const page = await enter('ann', watchDraws);
  await chat(page, '#ops').click();
  await page.locator('#log').getByText('a quoted text').waitFor();
  await button(page, '1 reply').click();
  await line(page, 'I have restarted it').waitFor();
  await button(page, 'Close the thread').click();
  await until('all is stored', async () => {
    const records = await readRecords(page);
    return records[`thread ${root.id}`] && /"card":/.test(records['chat #db']) && /failover/.test(records.activity);
  });
  assert.doesNotMatch(await readCopy(page), /a quoted text/);
  assert.match((await ann.lines('chats')).join('\n'), /^chat\|#db\|\d+\|[^|]+\|\d+\|[1-9]/m);

  cutPages();
  await page.reload();
  await button(page, '1 reply').click();
  await line(page, 'I have restarted it').waitFor();
  await page.locator('#activityentry').click();
  await page.locator('#items .excerpt', { hasText: 'the failover has worked' }).waitFor();
  await chat(page, '#db').click();
  await page.locator('#log').getByRole('button', { name: /🎉/ }).waitFor();
  await button(page, '1 reply').waitFor();
  await page.locator('#log .card-age', { hasText: /^Checked/ }).waitFor();
  await page.locator('#query').fill('ailove');
  await page.keyboard.press('Enter');
  await page.locator('#found', { hasText: /^1 result for .*ailove.* on this device/ }).waitFor();
  assert.match((await ann.lines('chats')).join('\n'), /^chat\|#db\|\d+\|[^|]+\|\d+\|[1-9]/m);

  connectPages();
  await page.locator('#log .card-age', { hasText: /^Checked/ }).waitFor({ state: 'hidden' });
  const { updated, drawn } = await page.evaluate(() => ({ updated: sessionStorage.updated, drawn: sessionStorage.drawn }));
  assert.ok(updated, 'the stacks name the steps');
  assert.equal(drawn, undefined);
});

test('Sign out deletes the copy while another tab is open, and so do 30 days without a replica', async (t) => {
  const cyd = await addMember(t, 'cyd', '#private');
  await cyd.send('#private', 'hunter2');
  const page = await enter('cyd');
  const other = await page.context().newPage();
  await other.goto(`${url(1)}#private`);
  await line(other, 'hunter2').waitFor();
  await awaitStored(page, /hunter2/);
  await page.locator('#me').click();
  await button(page, 'Sign out').click();
  await button(other, 'Sign in').waitFor();
  await until('the database is deleted', () => page.evaluate(async () => !(await indexedDB.databases()).length));
  await other.close();

  await sign(page, 'Sign in', 'cyd');
  await awaitStored(page, /hunter2/);
  cutPages();
  await page.context().clock.install();
  await skip(page, 31 * DAY);
  await page.reload();
  await until('the copy is deleted', async () => !(await readCopy(page)));
  assert.equal(await chat(page, '#private').count(), 0);
});

/** @type {Record<string, () => void>} */
const BROWSERS = {
  private: () => {
    IDBFactory.prototype.open = () => {
      throw new DOMException('forbidden', 'SecurityError');
    };
  },
  full: () => {
    IDBObjectStore.prototype.put = function () {
      sessionStorage.refused = true;
      throw new DOMException('full', 'QuotaExceededError');
    };
  },
};
for (const [name, script] of Object.entries(BROWSERS)) {
  test(`a browser whose storage is ${name} works without a copy`, async (t) => {
    const member = await addMember(t, name, `#${name}`);
    await member.send(`#${name}`, 'hello');
    const page = await enter(name, script);
    await chat(page, `#${name}`).click();
    if (name === 'full') await page.waitForFunction(() => sessionStorage.refused);
    await say(page, 'again');
    await page.reload();
    await status(page, 'connected').waitFor();
    for (const text of ['hello', 'again']) await line(page, text).waitFor();
  });
}

test('Back and reopening return to the place of the reader, unless that was the end', async (t) => {
  const dee = await addMember(t, 'dee', '#long', '#short');
  for (let at = 0; at < 120; at += 20) await Promise.all(Array.from({ length: 20 }, (_, more) => dee.send('#long', `line ${at + more}`)));
  await dee.send('#short', 'brief');
  const page = await enter('dee');
  /** @param {string} text */
  const topOf = (text) => row(page, text).evaluateAll(([one]) => one?.getBoundingClientRect().top ?? NaN);
  await chat(page, '#long').click();
  await row(page, 'line 70').evaluate((one) => one.scrollIntoView({ block: 'center' }));
  await button(page, '↓ Newest').waitFor();
  const top = await topOf('line 70');
  const awaitPlace = () => until('the reader is back', async () => Math.abs((await topOf('line 70')) - top) <= 2);

  await page.locator('#activityentry').click();
  await page.locator('#activity').waitFor();
  await page.goBack();
  await awaitPlace();

  await chat(page, '#short').click();
  await line(page, 'brief').waitFor();
  await chat(page, '#long').click();
  await awaitPlace();

  await page.locator('#query').fill('"line 3"');
  await page.keyboard.press('Enter');
  await page.locator('#hits button').first().click();
  await line(page, 'line 3').waitFor();
  await page.goBack();
  await page.locator('#results').waitFor();
  await page.goBack();
  await awaitPlace();

  await button(page, '↓ Newest').click();
  await chat(page, '#short').click();
  await line(page, 'brief').waitFor();
  await dee.send('#long', 'the news');
  await chat(page, '#long').click();
  await line(page, 'the news').waitFor();
  await button(page, '↓ Newest').waitFor({ state: 'hidden' });
});
