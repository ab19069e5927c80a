// @ts-check
// What is sent by default for different kinds of pictures (stage.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';
import { crc32 } from 'node:zlib';

import { HEAVY } from '../../../crates/web/assets/features/attachments/pictures.js';
import { Hand } from '../support/hands.mjs';
import { fake, paint, until } from '../support/stage.mjs';

/** @typedef {import('../support/stage.mjs').Page} Page */

beforeEach(() => {
  fake.fileBytes = 20_000_000;
});

/** Returns a picture of random grey pixels, which compresses badly. With `alpha` 0, its upper half is transparent. @param {Page} page @param {{ width: number, height: number, type: string, alpha?: number }} shape */
const paintNoise = async (page, shape) =>
  Buffer.from(
    await page.evaluate(({ width, height, type, alpha = 255 }) => {
      const image = new ImageData(width, height);
      for (let at = 0; at < image.data.length; at += 4) {
        image.data.fill(Math.random() * 256, at, at + 3);
        image.data[at + 3] = at < image.data.length / 2 ? alpha : 255;
      }
      const canvas = Object.assign(document.createElement('canvas'), { width, height });
      canvas.getContext('2d')?.putImageData(image, 0, 0);
      return canvas.toDataURL(type, 0.95).split(',')[1];
    }, shape),
    'base64',
  );

/** Sends a picture, and returns the stored bytes and the size that the chat loads without a click. @param {Page} page @param {string} mimeType @param {Buffer} buffer */
async function send(page, mimeType, buffer) {
  const count = fake.said.length;
  await page.locator('#file').setInputFiles({ name: `picture${count}.${mimeType.split('/')[1]}`, mimeType, buffer });
  await page.locator('#message').press('Enter');
  await until('it is stored', () => fake.said.length > count);
  const { body, name } = fake.said[count].file ?? assert.fail('no file');
  const size = await page.locator(`#log img[alt="${name}"][src]`).evaluate(async (/** @type {HTMLImageElement} */ image) => {
    await image.decode();
    return [image.naturalWidth, image.naturalHeight];
  });
  return { body, size };
}

test('a tall screenshot keeps its width, and can be read in the large view', async () => {
  const page = await new Hand(false).guest('ann', ['#ops']);
  assert.deepEqual((await send(page, 'image/jpeg', await paint(page, 1080, 9000, 'image/jpeg'))).size, [1080, 9000]);
  const screenshot = readFileSync(new URL('../support/tall-screenshot.png', import.meta.url));
  assert.ok((await send(page, 'image/png', screenshot)).body.equals(screenshot));
  await page.locator('#log img[src^=blob]').last().click();
  await until('it is shown wide', async () => Number((await page.locator('#picture img').boundingBox())?.width) > 600);
});

test('a heavy photo is shrunk until it loads without a click', async () => {
  const page = await new Hand(false).guest('ann', ['#ops']);
  const { body, size } = await send(page, 'image/jpeg', await paintNoise(page, { width: 2400, height: 1800, type: 'image/jpeg' }));
  assert.deepEqual(size, [2048, 1536]);
  assert.ok(body.length > 500_000 && body.length <= HEAVY, `${body.length} bytes`);
});

test('a picture that has to be shrunk keeps its transparency', async () => {
  const page = await new Hand(false).guest('ann', ['#ops']);
  // A chunk that is kept, and that decoders skip, makes it heavy. Millions of pixels would take long to encode.
  const chunk = Buffer.alloc(HEAVY + 12);
  chunk.writeUInt32BE(HEAVY);
  chunk.write('sBIT', 4);
  chunk.writeUInt32BE(crc32(chunk.subarray(4, -4)), HEAVY + 8);
  const png = await paintNoise(page, { width: 200, height: 100, type: 'image/png', alpha: 0 });
  const drawing = Buffer.concat([png.subarray(0, -12), chunk, png.subarray(-12)]);
  await page.locator('#file').setInputFiles({ name: 'logo.png', mimeType: 'image/png', buffer: drawing });
  await page.locator('#message').press('Enter');
  await until('it is stored', () => fake.said.length);
  const { body } = fake.said[0].file ?? assert.fail('no file');
  assert.ok(body.length < drawing.length);
  const alpha = await page.evaluate(async (text) => {
    const image = await createImageBitmap(new Blob([Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0))]));
    const pen = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
    pen.drawImage(image, 0, 0);
    return pen.getImageData(0, 0, 1, 1).data[3];
  }, body.toString('base64'));
  assert.equal(alpha, 0);
});
