// @ts-check
// Edits during an outage, in a real browser with real replicas: none cuts a message, and none overwrites a later one.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { faults } from '../support/faults.mjs';
import { box, button, line, order, say, startReplicas, until } from '../support/real.mjs';
import { beginEdit, connectPages, cutPages, elsewhere, held, loseAnswer, prepare, readMessages, readTexts } from '../support/waiting.mjs';

await startReplicas();

const LONG = `A tpyo. ${'Then many more words. '.repeat(80)}The end.`;

/** @param {string} name @param {string[]} texts */
const awaitTexts = (name, texts) => until(`the room has ${texts}`, async () => `${await readTexts(name)}` === `${texts}`);

/** Edits the first message of an account's room on another device. @param {string} name @param {string} text */
const editElsewhere = async (name, text) => elsewhere(name, `edit|${(await readMessages(name))[0].id}|${text}`);

test('after a reload without a majority, a long message is read and edited whole', async () => {
  const page = await prepare('ann', [LONG, 'last']);
  await order('kill', 2);
  await order('kill', 3);
  await page.reload();
  await line(page, LONG).waitFor();
  await beginEdit(page, 'A tpyo');
  await say(page, (await box(page, 'Message').inputValue()).replace('tpyo', 'typo'));
  await order('restart', 2);
  await awaitTexts('ann', [LONG.replace('tpyo', 'typo'), 'last']);
});

test('an edit is refused, and keeps its text, if the message has changed while it waited', async () => {
  const page = await prepare('bob', ['first']);
  cutPages();
  await beginEdit(page, 'first');
  await say(page, 'from the laptop');
  await say(page, 'another message');
  await editElsewhere('bob', 'from the phone');
  await page.reload();
  connectPages();
  const row = held(page, /has changed.*from the laptop/);
  await row.waitFor();
  await awaitTexts('bob', ['from the phone', 'another message']);
  await line(page, 'from the phone').waitFor();
  assert.equal(await button(row, 'Try again').count(), 0);
  assert.deepEqual(await faults(page), []);
  await button(row, 'Move to draft').click();
  assert.equal(await box(page, 'Message').inputValue(), 'from the laptop');
});

test('an edit is refused if the message has changed while it was typed', async () => {
  const page = await prepare('cyd', ['first']);
  await beginEdit(page, 'first');
  await editElsewhere('cyd', 'from the phone');
  await line(page, 'from the phone').waitFor();
  await page.reload();
  await say(page, 'from the laptop');
  await held(page, /has changed.*from the laptop/).waitFor();
  assert.deepEqual(await readTexts('cyd'), ['from the phone']);
});

test('edits that build on each other all take effect, also on a text that the page has sent', async () => {
  const page = await prepare('dee');
  await say(page, '  sent\tas typed | é\n\nend');
  await until('it has arrived', async () => (await readTexts('dee')).length === 2);
  await page.getByText('sending…').waitFor({ state: 'detached' });
  cutPages();
  for (const text of ['second', 'third']) {
    await box(page, 'Message').press('ArrowUp');
    await say(page, text);
  }
  connectPages();
  await awaitTexts('dee', ['hello', 'third']);
});

test('an edit whose answer was lost is not refused, and does not undo a later one', async () => {
  const page = await prepare('eve', ['first']);
  await beginEdit(page, 'first');
  await Promise.all([loseAnswer('|ok|edit|'), say(page, 'second')]);
  await editElsewhere('eve', 'third');
  await say(page, 'afterwards');
  connectPages();
  await awaitTexts('eve', ['third', 'afterwards']);
  await line(page, 'third').waitFor();
  assert.equal(await held(page, '').count(), 0);
});
