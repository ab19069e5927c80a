// @ts-check
// A Monday morning with 26 rooms and 15 faces, at a desk and on a phone: what waits is in sight, axe-core finds nothing, and nothing is wider
// than the screen. With PLAINSONG_SHOTS=FOLDER, it leaves a screenshot of each state there.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { FULL_ONLY } from '../../tier/tier.mjs';
import { faults } from '../support/faults.mjs';
import { awaitFaces, stageMonday } from '../support/monday.mjs';
import { browser, button, chat, sign, startReplicas, visit } from '../support/real.mjs';

const DESK = { viewport: { width: 1280, height: 800 } };
const PHONE = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };

const cluster = await startReplicas();
/** @type {Awaited<ReturnType<typeof stageMonday>> | undefined} */
let monday;
after(() => monday?.close());

/** @param {import('../support/real.mjs').Options} screen @param {'light' | 'dark'} colorScheme */
async function tour(screen, colorScheme) {
  monday ??= await stageMonday(cluster.replicas[0], browser);
  const page = await visit(1, { ...screen, colorScheme });
  /** @type {string[]} */
  const found = [];
  /** @param {string} state @param {import('../support/real.mjs').Locator} proof what shows that it is reached */
  async function look(state, proof) {
    await proof.waitFor();
    await awaitFaces(page);
    const folder = process.env.PLAINSONG_SHOTS;
    if (folder) await page.screenshot({ path: `${folder}/monday-${screen.viewport?.width}-${colorScheme}-${state}.png` });
    found.push(...(await faults(page)).map((fault) => `${state}: ${fault}`));
  }

  await sign(page, 'Sign in', 'anna');
  await chat(page, '#support @ 1').waitFor();
  await look('start', chat(page, 'erin 1'));
  const inSight = await page.locator('#lists li button').evaluateAll((rows) => {
    const bottom = Number(document.getElementById('lists')?.getBoundingClientRect().bottom);
    return rows.filter((row) => row.getBoundingClientRect().bottom <= bottom).map((row) => row.getAttribute('value'));
  });
  assert.deepEqual(inSight.slice(0, 5), ['erin', '#support', '#ops', '#releases', 'carol']);

  await button(page, 'Rooms').click();
  await look('folded', page.locator('.hides-unread'));
  await chat(page, '#releases').click();
  await look('room', page.locator('.linked-text'));
  assert.deepEqual(found, []);
}

test('at a desk', () => tour(DESK, 'light'));
test('on a phone in the dark', () => tour(PHONE, 'dark'));
test('at a desk in the dark', FULL_ONLY, () => tour(DESK, 'dark'));
test('on a phone', FULL_ONLY, () => tour(PHONE, 'light'));
