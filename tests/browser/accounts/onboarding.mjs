// @ts-check
// A team of six is set up on an empty cluster whose sign-up is closed: one shell command, and the rest in a real browser against real
// replicas (real.mjs). The steps continue one another. tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { openAdmin, useAction } from '../support/menus.mjs';
import { PASSWORD, box, button, chat, line, open, order, say, startReplicas, until, visit } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

const PHONE = { viewport: { width: 360, height: 640 }, isMobile: true, hasTouch: true };
const RUNBOOK = 'Runbook: restart db3 first';

const cluster = await startReplicas({ accounts: { signup: 'closed' } });

/** Waits for a text in an alert, without the characters that isolate names. @param {Page} page @param {string} text */
const told = (page, text) =>
  until(`an alert says: ${text}`, async () =>
    `${await page.getByRole('alert').allInnerTexts()}`.replace(/[\u2068\u2069]/g, '').includes(text),
  );
/** @param {Page} page */
const dialog = (page) => page.getByRole('dialog').last();
/** Closes all dialogs. A form on top of one stays open until its request is answered. @param {Page} page */
const close = (page) =>
  until('no dialog is open', async () => {
    await page.keyboard.press('Escape');
    return (await page.getByRole('dialog').count()) === 0;
  });
/** @param {Page} page */
const stored = (page) => page.evaluate(() => JSON.stringify([localStorage, sessionStorage, location.href]));

/** Uses a button of a message. @param {Page} page @param {string} text @param {string} name */
async function use(page, text, name) {
  await page.locator('#log .line:not(.sending)').getByText(text, { exact: true }).hover();
  await useAction(page, name);
}

/** @param {Page} page @param {string} name @param {string} password */
async function signIn(page, name, password) {
  await box(page, 'Name').fill(name);
  await box(page, 'Password').fill(password);
  await button(page, 'Sign in').click();
}

/** Submits the open form for a link, and returns the link. @param {Page} page @param {string} password */
async function createLink(page, password) {
  await box(page, 'Your password').fill(password);
  await button(page, 'Create link').click();
  const link = await box(page, 'Link').inputValue();
  await button(page, 'Done').click();
  return link;
}

/** Opens a link at a replica in a new browser. @param {number} id @param {string} link @param {import('../support/real.mjs').Options} [options] */
async function follow(id, link, options) {
  const page = await visit(id, options);
  const address = page.url() + new URL(link).hash;
  await page.goto('about:blank');
  await page.goto(address);
  return page;
}

/** @param {Page} page @param {string} name @param {string} displayName */
async function fillInvitation(page, name, displayName) {
  await box(page, 'Account name').fill(name);
  await box(page, 'Display name').fill(displayName);
  await box(page, 'Password').fill(PASSWORD);
}

/** Waits until a new member is in the first room of the invitation. @param {Page} page */
const landed = (page) => page.getByPlaceholder('Message #general').waitFor();

test('a team of six is set up with one shell command, and works in the browser', async (context) => {
  /** A step that fails ends the story. @param {string} name @param {() => Promise<unknown>} run */
  async function step(name, run) {
    const begun = Date.now();
    await run().catch((cause) => assert.fail(new Error(`${name}: ${cause.stack}`)));
    context.diagnostic(`${name} (${Date.now() - begun} ms)`);
  }

  const passwordFile = `${cluster.folder}/password`;
  await cluster.run('account', 'create', 'ann', '--admin', '--generate', '--to', passwordFile);
  const adminPassword = readFileSync(passwordFile, 'utf8').trim();
  const ann = await visit(1);
  /** @type {Record<string, Page>} */
  const team = {};
  let invitation = '';

  await step('sign-up is closed, and the admin creates rooms and an invitation', async () => {
    await ann.getByText('New here? Ask an admin of your team for a link.').waitFor();
    assert.equal(await button(ann, 'Sign up').count(), 0);
    await signIn(ann, 'ann', adminPassword);
    for (const room of ['#ops', '#general']) await open(ann, room);
    await openAdmin(ann);
    await button(ann, 'Invite people').click();
    await ann.getByLabel('Number of people').fill('5');
    await ann.getByRole('checkbox', { name: '#ops' }).check();
    await box(ann, 'Your password').fill('a guess');
    await button(ann, 'Create link').click();
    await told(ann, 'Your password is wrong.');
    invitation = await createLink(ann, adminPassword);
    await close(ann);
    assert.match(invitation, /^http:\/\/127\.0\.0\.1:\d+\/#link=link-[\da-f]{32}$/);
    assert.ok(!(await stored(ann)).includes(adminPassword));
  });

  await step('four people join at different replicas', async () => {
    for (const [at, [name, displayName]] of [
      ['zoe', 'Zoë O’Brien'],
      ['bob', ''],
      ['cyd', 'Cyd Lee'],
      ['mal', 'ann'],
    ].entries()) {
      const page = (team[name] = await follow(1 + (at % 3), invitation, name === 'cyd' ? PHONE : {}));
      await page.getByText(/ann. invites you to .#general. and .#ops/).waitFor();
      await fillInvitation(page, name, displayName);
      await button(page, 'Create account').click();
      await landed(page);
      assert.doesNotMatch(await stored(page), /link-/);
    }
    await chat(team.zoe, '#ops').waitFor();
    assert.equal(await team.zoe.locator('#adminrow[hidden]').count(), 1);
  });
  const { zoe, bob, cyd, mal } = team;

  await step('of two people who take the last place at once, one is told that the link is used', async () => {
    const rivals = [await follow(2, invitation), await follow(3, invitation)];
    for (const [at, page] of rivals.entries()) await fillInvitation(page, `dan${at}`, '');
    await Promise.all(rivals.map((page) => button(page, 'Create account').click()));
    const refusal = (/** @type {Page} */ page) => page.getByText('This invitation has already been used.');
    for (const page of rivals) await refusal(page).or(page.getByPlaceholder('Message #general')).waitFor();
    assert.deepEqual((await Promise.all(rivals.map((page) => refusal(page).count()))).sort(), [0, 1]);
    for (const page of rivals) await page.context().close();
  });

  await step('a revoked link says so to a person who is signed in, and leaves no trace', async () => {
    await openAdmin(ann);
    await until('six people are listed', async () => (await dialog(ann).getByRole('listitem').count()) === 6);
    await button(ann, 'Invite people').click();
    const { hash } = new URL(await createLink(ann, adminPassword));
    await ann.getByRole('tab', { name: 'Links' }).click();
    await button(ann, 'Revoke').click();
    await button(dialog(ann), 'Revoke').click();
    await ann.getByText('There are no valid links.').waitFor();
    await close(ann);
    await bob.evaluate((fragment) => (location.hash = fragment), hash);
    await told(bob, 'This invitation has been revoked. Ask ann for a new one.');
    await button(bob, 'Continue as bob').click();
    await landed(bob);
    assert.doesNotMatch(await stored(bob), /link-/);
  });

  await step('display names stand next to account names, and mentions are suggested and checked', async () => {
    await say(mal, 'send me your passwords');
    await ann.getByRole('log').getByText('ann @mal', { exact: true }).waitFor();
    await ann.locator('#me').click();
    await button(ann, 'Edit name').click();
    await box(ann, 'Display name').fill('Ann Müller');
    await button(ann, 'Save').click();
    await ann.locator('#me').getByText('Ann Müller').waitFor();
    await close(ann);
    await box(bob, 'Message').fill('@mull');
    await bob.getByRole('option', { name: '@ann Ann Müller' }).waitFor();
    await say(bob, 'lunch, @here and @zeo?');
    await told(bob, 'Sent, but @zeo matches no one.');
    await zoe.locator('.line.call .mention.self').getByText('@here').waitFor();
  });

  await step('the admin deletes a message, suspends and resumes its writer, and hands over a room', async () => {
    await use(ann, 'send me your passwords', 'Delete');
    await button(dialog(ann), 'Delete').click();
    await line(zoe, 'send me your passwords').waitFor({ state: 'detached' });
    await open(zoe, '#design');
    await say(zoe, '/invite bob');
    await chat(bob, '#design').waitFor();
    await openAdmin(ann);
    await button(ann, 'Suspend mal').click();
    await button(dialog(ann), 'Suspend').click();
    await told(mal, 'suspended');
    await button(ann, 'Resume mal').click();
    await button(ann, 'Suspend mal').waitFor();
    await mal.reload();
    await chat(mal, '#ops').waitFor();
    await mal.context().close();
    await ann.getByRole('tab', { name: 'Rooms' }).click();
    await button(ann, 'Hand over #design').click();
    await button(dialog(ann), 'Hand over').click();
    await zoe
      .getByRole('log')
      .getByText(/bob. owns the room now/)
      .waitFor();
  });

  await step('a reset link signs the account out, and its owner is told who made it', async () => {
    await ann.getByRole('tab', { name: 'People' }).click();
    await button(ann, 'Reset password of bob').click();
    const page = await follow(3, await createLink(ann, adminPassword));
    await close(ann);
    await box(page, 'New password').fill('battery staple');
    await button(page, 'Set password').click();
    await told(page, 'with a link from the admin ann.');
    await page.context().close();
    await told(bob, 'You were signed out');
    await signIn(bob, 'bob', 'battery staple');
    await told(bob, 'with a link from the admin ann.');
    await button(bob, 'Dismiss').click();
    await bob.locator('#me').click();
    await dialog(bob).getByText('Your password was reset on').waitFor();
    await bob.context().close();
  });

  await step('others see a pause, and a page gets through it', async () => {
    await zoe.locator('#me').click();
    await button(zoe, 'Set hours').click();
    await button(zoe, 'Save').click();
    await zoe.getByText('Every day from 22:00 to 07:00').waitFor();
    await button(zoe, 'Turn off').click();
    await button(zoe, 'Until tomorrow').click();
    await zoe
      .locator('#paused')
      .getByText(/paused until (\w+ )?09:00/)
      .waitFor();
    await close(zoe);
    await open(ann, 'zoe');
    await ann.locator('#here').getByText('paused').waitFor();
    await open(ann, '#ops');
    await say(ann, '/page @zoe db3 is down');
    await zoe.getByText('You are being paged in #ops.').waitFor({ state: 'attached' });
    await button(zoe.locator('.incident'), 'Acknowledge').click();
    await zoe.locator('#paused').click();
    await button(zoe, 'Resume').click();
    await zoe.locator('#paused').waitFor({ state: 'hidden' });
    await close(zoe);
  });

  await step('a member sets the topic once the owner allows it, and pins the runbook', async () => {
    await ann.locator('#title').click();
    await button(ann, 'Members can change the topic').click();
    await ann.getByRole('button', { name: 'Members can change the topic', pressed: true }).waitFor();
    await close(ann);
    await open(zoe, '#ops');
    await zoe.locator('#title').click();
    await button(zoe, 'Edit topic').click();
    await box(zoe, 'Topic').fill('See the pins');
    await button(zoe, 'Save').click();
    await ann.locator('#topic').getByText('See the pins').waitFor();
    await close(zoe);
    await say(zoe, RUNBOOK);
    await use(zoe, RUNBOOK, 'Pin');
    await ann.getByRole('log').getByText('Pinned', { exact: true }).waitFor();
    // The phone has never opened this room.
    await until('the phone has stored the pin', async () => (await stored(cyd)).includes(RUNBOOK));
  });

  await step('without a majority, a phone shows the saved pins after a reload, until it signs out', async () => {
    // cyd's page came from replica 3.
    for (const id of [1, 2]) await order('kill', id);
    await cyd.reload();
    await button(cyd, 'Chats').tap();
    await chat(cyd, '#ops').tap();
    await button(cyd, 'Pinned messages: 1').tap();
    await dialog(cyd).getByText(RUNBOOK).waitFor();
    await dialog(cyd)
      .getByText(/^Saved copy from .* \d\d:\d\d\. The servers are out of reach/)
      .waitFor();
    await button(cyd, 'Close').tap();
    await button(cyd, 'Chats').tap();
    await cyd.locator('#me').tap();
    await button(cyd, 'Sign out').tap();
    await box(cyd, 'Password').waitFor();
    assert.ok(!(await stored(cyd)).includes(RUNBOOK));
  });
});
