// @ts-check
// `@oncall` and `@room`: the list of names, what readers see, and the question before a message reaches many people.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PASSWORD, box, button, lines, open, say, sign, startReplicas, until, visit } from '../support/real.mjs';

await startReplicas();

const engineers = Array.from({ length: 10 }, (_, at) => `dev${at}`);
const join = (/** @type {string} */ name, /** @type {string[]} */ ...rooms) => [
  `create|${name}|${PASSWORD}`,
  ...rooms.map((room) => `join|${room}`),
];
await lines(1, ...join('bob', '#help', '#ops', '#backend'), ...join('cyd', '#db'), 'set|#db|rotation|cyd', ...join('ann', '#help', '#ops'));
await lines(1, ...engineers.flatMap((name) => join(name, '#help', '#backend')));
await lines(1, `login|bob|${PASSWORD}`, 'set|#ops|rotation|bob,ann');
await lines(1, `login|ann|${PASSWORD}`, 'join|#hr', 'set|#hr|access|closed');

/** @param {string} name */
async function enter(name) {
  const page = await visit(1);
  await sign(page, 'Sign in', name);
  await open(page, '#help');
  return page;
}

/** Waits until the last message has these highlights. Those that concern the reader end with `!`. @param {import('playwright-core').Page} page @param {string[]} expected */
async function awaitHighlights(page, expected) {
  const read = () =>
    page
      .locator('#log .line:not(.sending)')
      .last()
      .locator('.mention')
      .evaluateAll((all) => all.map((one) => `${one.textContent}${one.matches('.self') ? '!' : ''}`.replace(/[\u2068\u2069]/g, '')));
  await until(`${expected} is highlighted`, async () => `${await read()}` === `${expected}`);
}

test('the list offers both kinds of teams, and writer and readers see who was on call', async () => {
  const [ann, bob] = [await enter('ann'), await enter('bob')];
  await until('the teams are offered', async () => {
    await box(ann, 'Message').fill('');
    await box(ann, 'Message').fill('@op');
    const rows = await ann.getByRole('option').allTextContents();
    return `${rows}` === '@oncall-ops bob, on call in #ops,@ops Notifies the members of #ops';
  });
  await say(ann, '@oncall-ops and @ops, but not @ops/node');
  await awaitHighlights(ann, ['@oncall-ops (bob)', '@ops!']);
  await awaitHighlights(bob, ['@oncall-ops (bob)!', '@ops!']);
  await bob.reload();
  await awaitHighlights(bob, ['@oncall-ops (bob)!', '@ops!']);
});

test('the writer is told of a team that cannot read the message', async () => {
  const ann = await enter('ann');
  await open(ann, '#hr');
  await say(ann, '@oncall @oncall-db @db hello');
  const warning = ann.getByText(/nobody is on call in .?#hr.*The person on call in .?#db.*Nobody else from .?#db/);
  await warning.waitFor();
});

test('the person on call gets the link to a public room that they have not joined, and sees the question', async () => {
  const ann = await enter('ann');
  await say(ann, '@oncall-db is the replica slow?');
  await awaitHighlights(ann, ['@oncall-db (cyd)']);
  const cyd = await visit(1);
  await sign(cyd, 'Sign in', 'cyd');
  await cyd.locator('#lists button[value="@pager"]').click();
  await cyd
    .getByRole('log')
    .getByText(/ann mentioned you as/)
    .waitFor();
  await cyd.getByRole('log').getByText('is the replica slow?').waitFor();
});

test('a message for more than ten people is sent only after a question', async () => {
  const [ann, bob] = [await enter('ann'), await enter('bob')];
  await say(ann, '@backend lunch?');
  const dialog = ann.getByRole('dialog', { name: /^Notify (up to )?11 people\?$/ });
  await button(dialog, 'Cancel').click();
  assert.equal(await box(ann, 'Message').inputValue(), '@backend lunch?');
  await box(ann, 'Message').press('Enter');
  await button(dialog, 'Send').click();
  await awaitHighlights(ann, ['@backend']);
  await awaitHighlights(bob, ['@backend!']);

  await say(bob, '@backend ten others need no question, @ann');
  await awaitHighlights(ann, ['@backend', '@ann!']);
  assert.equal(await bob.getByRole('log').getByText('lunch?').count(), 1);
});

test('a caption mentions the person on call', async () => {
  const ann = await enter('ann');
  await ann
    .locator('input[type=file]')
    .first()
    .setInputFiles({ name: 'log.txt', mimeType: 'text/plain', buffer: Buffer.from('full') });
  await ann.getByText('log.txt').waitFor();
  await say(ann, '@oncall-ops see this');
  await ann.locator('#log .line:not(.sending)').getByText('see this').waitFor();
  await awaitHighlights(ann, ['@oncall-ops (bob)']);
});

test('the writer is told when an account has kept the mention for itself', async () => {
  await lines(1, ...join('oncall'));
  const ann = await enter('ann');
  await open(ann, '#ops');
  await say(ann, '@oncall help');
  const warning = ann.getByText(/means the account of that name, and not the person on call in .?#ops.*write .?@oncall-ops/);
  assert.doesNotMatch(await warning.innerText(), /cannot read/);
});
