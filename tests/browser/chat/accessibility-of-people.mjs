// @ts-check
// The states of display names, links, the admin panel, pauses and pins, at a desk and on a phone: axe-core finds nothing, and nothing is
// wider than the screen. tests/program/browser.rs runs it. With PLAINSONG_SHOTS=FOLDER, it also leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FULL_ONLY } from '../../tier/tier.mjs';
import { faults } from '../support/faults.mjs';
import { Hand } from '../support/hands.mjs';
import { openAdmin } from '../support/menus.mjs';
import { PASSWORD, box, button, doors, fake, flush, line, script, stop, visit } from '../support/stage.mjs';

const RUNBOOK = 'Runbook:\u2028- turn debug off\u2028- rotate the log';
const LONG_NAME = `אליס ${'Alice Admin '.repeat(9)}`.trim();

/** @param {Hand} hand @param {'light' | 'dark'} colorScheme */
async function tour(hand, colorScheme) {
  script('alice')('profile|name|Alice Smith', 'join|#general', 'join|#ops', `send|#general|${RUNBOOK}`);
  script('alice')(`pin|${fake.said[0].id}`);
  script('mallory')(`profile|name|${LONG_NAME}`, 'profile|pause|1h', 'join|#general', 'send|#general|lunch, @here?', 'send|alice|hello');
  const token = `${fake.people.addLink('invite', 'alice', 86_400_000, 2, ['#general', '#ops']).split('|').at(-1)}`;
  const page = await visit(await hand.device({ colorScheme }));
  /** @type {string[]} */
  const found = [];
  let count = 0;
  /** @param {string} state @param {import('../support/stage.mjs').Locator} sign what shows that it is reached */
  const look = async (state, sign) => {
    await sign.waitFor();
    const name = `people-${hand.isTouch ? 'phone' : 'desk'}-${colorScheme}-${10 + count++}-${state}`;
    if (process.env.PLAINSONG_SHOTS) await page.screenshot({ path: `${process.env.PLAINSONG_SHOTS}/${name}.png` });
    const cutOff = await page.locator('.line:not(.next) .handle, :not(.who) > .handle').evaluateAll((handles) =>
      handles
        .filter((handle) => {
          const [own, around] = [handle, handle.closest('button, li, .line, p, h2')].map((one) => one?.getBoundingClientRect().right ?? 0);
          return own > Math.min(around, innerWidth) + 1;
        })
        .map((handle) => `cut off: ${handle.textContent}`),
    );
    found.push(...[...(await faults(page)), ...cutOff].map((fault) => `${state}: ${fault}`));
  };
  const close = () => page.keyboard.press('Escape');
  const press = (/** @type {string} */ name) => hand.press(button(page, name).last());

  await page.getByText('Forgot your password?').click();
  await look('forgot', page.getByText('Ask an admin of your team for a reset link.'));
  await page.goto(`${doors[0]}/#link=link-0`);
  await look('invalid', page.getByText('This link is not valid.'));
  await page.goto(`${doors[0]}/#link=${token}`);
  await look('invitation', button(page, 'Create account'));
  await box(page, 'Account name').fill('zoe');
  await box(page, 'Display name').fill('Zoë O’Brien');
  await box(page, 'Password').fill(PASSWORD);
  await press('Create account');
  await page.locator('.pinmark').waitFor();
  await page.locator('.mention.self').getByText('@here').waitFor();
  fake.people.profileOf('zoe').resets.push(`reset|alice|${new Date().toISOString()}`);
  fake.people.setAdmin('zoe');
  flush();
  await look('reset', button(page, 'Dismiss'));
  await press('Dismiss');
  await line(page, 'lunch, @here?')[hand.isTouch ? 'tap' : 'hover']({ position: { x: 9, y: 9 } });
  await look('chat', page.getByRole('log').getByText('@mallory'));
  await press('More actions');
  await look('menu', button(page, 'Mark unread'));
  await press('Pin');
  await press('Pinned messages: 2');
  await look('pins', page.getByRole('dialog').getByText('rotate the log'));
  await close();
  // The dialog's removal renews the field's focus, which closes its suggestions.
  await page.locator('dialog', { hasText: 'rotate the log' }).waitFor({ state: 'detached' });
  await box(page, 'Message').fill('thanks, @ali');
  await look('names', page.getByRole('option', { name: '@mallory' }));
  await box(page, 'Message').fill('');
  await hand.press(page.locator('#here'));
  await look('members', page.locator('#members').getByText('paused'));
  await hand.press(page.locator('#members a[href$=mallory]'));
  await look('direct', page.locator('#here').getByText('paused'));

  await hand.list(page);
  await hand.press(page.locator('#me'));
  await press('Until tomorrow');
  await press('Set hours');
  await look('quiet', page.getByLabel('From'));
  await press('Save');
  await look('account', button(page, 'Turn off'));
  await close();
  await look('list', page.locator('#paused'));
  await press('New message');
  await page.keyboard.type('alice smi');
  await look('picker', page.getByRole('option', { name: 'Alice Smith @alice' }));
  await page.keyboard.press('Enter');
  assert.deepEqual(await page.locator('.chip').allTextContents(), ['Alice Smith @alice']);
  await press('Cancel');

  await openAdmin(page, (target) => hand.press(target));
  await look('people', button(page, 'Suspend mallory'));
  await press('Reset password of alice');
  await look('warning', page.getByText('Whoever opens this link'));
  await press('Cancel');
  await press('Invite people');
  await box(page, 'Your password').fill(PASSWORD);
  await look('invite', page.getByRole('checkbox', { name: '#ops' }));
  await press('Create link');
  await look('link', button(page, 'Copy link').last());
  await press('Done');
  await hand.press(page.getByRole('tab', { name: 'Links' }));
  await look('links', button(page, 'Revoke').last());
  await page.keyboard.press('ArrowRight');
  await look('rooms', button(page, 'Hand over #general'));
  await press('Hand over #general');
  await look('owner', page.getByLabel('New owner'));
  await press('Cancel');
  await close();

  await hand.open(page, '#general');
  stop();
  await press('Pinned messages: 2');
  await look('saved', page.getByText('The servers are out of reach, so it may be out of date.'));
  assert.deepEqual(found, []);
}

test('all states at a desk', () => tour(new Hand(false), 'light'));
test('all states on a phone in the dark', () => tour(new Hand(true), 'dark'));
test('all states at a desk in the dark', FULL_ONLY, () => tour(new Hand(false), 'dark'));
test('all states on a phone', FULL_ONLY, () => tour(new Hand(true), 'light'));
