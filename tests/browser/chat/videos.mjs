// @ts-check
// What is stored of a video that is sent from a browser, on real replicas (real.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { PASSWORD, box, button, guest, lines, startReplicas, until, url } from '../support/real.mjs';

const VIDEO = readFileSync(new URL('../support/located-video.mp4', import.meta.url));

await startReplicas();

test('a video loses its location and still plays, unless the original is sent', async () => {
  const page = await guest(1, 'anna', '#ops');
  const choose = (/** @type {string} */ name, buffer = VIDEO) =>
    page.locator('#file').setInputFiles({ name, mimeType: 'video/mp4', buffer });
  /** Sends the chosen file, and returns the stored bytes. @param {string} name */
  async function send(name) {
    await box(page, 'Message').press('Enter');
    let id = '';
    await until(`${name} is stored`, async () => {
      const history = await lines(2, `login|anna|${PASSWORD}`, 'history|#ops');
      return (id = history.find((line) => line.startsWith('past|') && line.endsWith(name))?.split('|')[1] ?? '');
    });
    const response = await fetch(`${url(2)}files/${id}`, { headers: { authorization: `Basic ${btoa(`anna:${PASSWORD}`)}` } });
    return Buffer.from(await response.arrayBuffer());
  }

  await choose('cleaned.mp4');
  const cleaned = await send('cleaned.mp4');
  assert.equal(cleaned.length, VIDEO.length);
  assert.doesNotMatch(cleaned.toString('latin1'), /48\.85|Eiffel|loci/);
  await button(page, 'Play').click();
  await until('it has a picture', () => page.locator('video').evaluate((/** @type {HTMLVideoElement} */ video) => video.videoWidth === 32));
  await page.keyboard.press('Escape');

  await choose('original.mp4');
  await page.getByRole('checkbox', { name: 'Send the original' }).check();
  assert.ok((await send('original.mp4')).equals(VIDEO));

  await choose('damaged.mp4', VIDEO.subarray(0, 200));
  await page.getByText('will be sent as it is, and may tell where it was taken').waitFor();
});
