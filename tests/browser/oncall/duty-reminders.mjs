// @ts-check
// What a person sees before a shift: the link that asks for a test of their phone, and an override that their absence voids.

import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { PASSWORD, button, open, replicas, say, sign, startReplicas, visit } from '../support/real.mjs';

await startReplicas();

test('a link opens the phone guide, and the schedule marks a voided override', async (t) => {
  const anna = await Client.connect(replicas[0].port);
  t.after(() => anna.close());
  for (const request of [
    `create|anna|${PASSWORD}`,
    'join|#ops',
    'set|#ops|rotation|anna',
    'override|#ops|anna|2055-01-04|2055-01-08',
    'absence|2055-01-06|2055-01-12',
    'send|#ops|Please test it: /#/phone in the web client',
  ]) {
    await anna.ok(request);
  }
  const page = await visit(1);
  await sign(page, 'Sign in', 'anna');
  await open(page, '#ops');
  const guide = page.getByRole('button', { name: 'Set up Browser notifications' });
  for (let time = 0; time < 2; time++) {
    await page.getByRole('link', { name: '#/phone' }).click();
    await guide.waitFor();
    await button(page, 'Close').click();
    await guide.waitFor({ state: 'detached' });
    await open(page, '#ops');
  }

  await say(page, '/oncall ');
  await page.getByText('Voided while anna is absent').waitFor();
});
