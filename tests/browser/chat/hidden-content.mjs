// @ts-check
// Photos and videos that real tools have made and edited, on real replicas (real.mjs). tests/program/browser.rs runs it.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

import { command } from '../../push/cluster.mjs';
import { PASSWORD, button, guest, lines, startReplicas, url } from '../support/real.mjs';

/** @typedef {import('../support/real.mjs').Page} Page */

const { folder } = await startReplicas();
const LABEL = 'Plainsong preview\0';

const pathOf = (/** @type {string} */ name) => join(folder, name);
/** Runs a tool in the folder. No argument has a space. @param {string} line */
async function run(line) {
  const [tool, ...args] = line.split(' ');
  return (await promisify(execFile)(tool, args, { cwd: folder })).stdout;
}
/** Makes a picture with FFmpeg, and converts it with ImageMagick. @param {string} name @param {string} size */
async function makePicture(name, size) {
  const [stem, format] = name.split('.');
  await run(`ffmpeg -y -f lavfi -i color=white:${size},format=rgb24 -frames:v 1 ${stem}.ppm`);
  await run(`mogrify -format ${format} ${stem}.ppm`);
}
/** @param {string} name @param {string} path @param {RequestInit} [options] */
const request = (name, path, options) =>
  fetch(url(2) + path, { ...options, headers: { authorization: `Basic ${btoa(`${name}:${PASSWORD}`)}` } });
/** Downloads the newest file of `#ops`. @param {string} name of the account */
async function downloadNewest(name, query = '') {
  const history = await lines(2, `login|${name}|${PASSWORD}`, 'history|#ops||1');
  const id = history.find((line) => line.startsWith('past|'))?.split('|')[1];
  return Buffer.from(await (await request(name, `files/${id}${query}`)).arrayBuffer());
}
/** Chooses a file as Windows does one whose ending it does not know. @param {Page} page @param {string} name */
async function choose(page, name) {
  await page.evaluate(
    ([fileName, base64]) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0))], fileName));
      dispatchEvent(new DragEvent('drop', { dataTransfer }));
    },
    [name, await readFile(pathOf(name), 'base64')],
  );
}
/** @param {Page} page @param {string} name */
const shown = (page, name) => page.locator(`#log img[alt="${name}"][src]`);
/** Returns the brightness of the first pixel that the chat shows. @param {Page} page @param {string} name */
const readCorner = (page, name) =>
  shown(page, name).evaluate(async (/** @type {HTMLImageElement} */ image) => {
    await image.decode();
    const pen = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
    pen.drawImage(image, 0, 0);
    return pen.getImageData(0, 0, 1, 1).data[1];
  });

test('a photo that is saved, blacked out and sent again shows only the edited picture', async () => {
  const page = await guest(1, 'anna', '#ops');
  await makePicture('photo.jpg', '800x600');
  await run('mogrify -seed 1 +noise Gaussian photo.jpg');
  await choose(page, 'photo.jpg');
  await button(page, 'Send').click();
  assert.ok((await readCorner(page, 'photo.jpg')) > 128);
  const [preview, photo] = [await downloadNewest('anna', '?preview'), await downloadNewest('anna')];
  assert.ok(preview.length < photo.length / 2 && photo.equals(await readFile(pathOf('photo.jpg'))));

  let downloads = 0;
  page.on('request', (sent) => (downloads += Number(/\/files\/\d+$/.test(sent.url()))));
  for (const name of ['saved.jpg', 'again.jpg']) {
    await button(page, 'photo.jpg').click();
    await page.waitForFunction(() => document.getElementById('save')?.onclick);
    const saving = page.waitForEvent('download');
    await button(page.getByRole('dialog'), 'Save').click();
    await (await saving).saveAs(pathOf(name));
    assert.ok(photo.equals(await readFile(pathOf(name))));
    await page.keyboard.press('Escape');
    await page.waitForFunction(() => !document.querySelector('#picture img[src]'));
  }
  assert.equal(downloads, 1);

  // Release 0.10.0 saved a photo with its preview.
  const head = Buffer.from(`\xff\xef..${LABEL}`, 'latin1');
  head.writeUInt16BE(head.length - 2 + preview.length, 2);
  await writeFile(pathOf('old.jpg'), Buffer.concat([photo.subarray(0, 20), head, preview, photo.subarray(20)]));
  await run('mogrify -fill black -colorize 100 saved.jpg old.jpg');
  await run('mogrify -format png old.jpg');
  await writeFile(pathOf('password'), PASSWORD, { mode: 0o600 });
  for (const name of ['saved.jpg', 'old.jpg', 'old.png']) {
    const hasPreview = async () => /Plainsong preview|profile type app15/.test(await readFile(pathOf(name), 'latin1'));
    assert.equal(await hasPreview(), name !== 'saved.jpg', name);
    const options = ['--as', 'anna', '--password-file', pathOf('password'), '--file', pathOf(name)];
    assert.deepEqual(await command(pathOf('config.yaml'), ['send', ...options, '#ops']), { code: 0, text: '' });
    assert.ok((await readCorner(page, name)) < 9, name);
    await writeFile(pathOf(name), await downloadNewest('anna'));
    assert.ok(!(await hasPreview()), name);
  }
});

test('a file without a type loses its location, or gets a warning', async () => {
  const page = await guest(1, 'bert', '#ops');
  await Promise.all(['a.heic', 'b.jpg', 'c.gif'].map((name) => makePicture(name, '64x64')));
  await run('exiftool -GPSLatitude=48.8577 -XMP:GPSLatitude=48.8577 a.heic b.jpg c.gif');
  const located = ['d.webm', 'e.mkv', 'f.avi', 'g.mp4'].map((name) => `-t 1 -metadata location=+48.8577+002.2950/ ${name}`);
  await run(`ffmpeg -f lavfi -i color=red:32x32:5 ${located.join(' ')} -t 1 h.webm -t 1 -movflags frag_keyframe+empty_moov i.mp4`);
  const warning = (/** @type {string} */ name) => page.getByText(new RegExp(`${name}.*may tell where it was taken`));
  for (const name of ['a.heic', 'd.webm', 'e.mkv', 'f.avi']) {
    await choose(page, name);
    await warning(name).waitFor();
    await button(page, 'Cancel').click();
  }
  for (const name of ['b.jpg', 'c.gif', 'g.mp4', 'h.webm', 'i.mp4']) {
    await choose(page, name);
    await button(page, 'Send').click();
    await page.getByRole('log').getByText(name).or(shown(page, name)).waitFor();
    assert.equal(await warning(name).count(), 0, name);
    await writeFile(pathOf(`sent-${name}`), await downloadNewest('bert'));
  }
  const findLocations = (/** @type {string} */ names) => run(`exiftool -q -location:all ${names}`);
  assert.equal((await findLocations('b.jpg c.gif g.mp4')).match(/^GPS Latitude +:/gm)?.length, 3);
  assert.equal(await findLocations('sent-b.jpg sent-c.gif sent-g.mp4'), '');
});

test("an account's picture of more than 1,024 pixels a side is refused", async () => {
  await lines(1, `create|cleo|${PASSWORD}`);
  for (const name of ['face.jpg', 'face.png', 'face.webp']) {
    for (const [size, status, answer] of /** @type {const} */ ([
      ['1024x16', 200, /^ok\|picture/],
      ['16x1026', 400, /at most 1024 pixels a side, and this one has 16 by 1026/],
    ])) {
      await makePicture(name, size);
      const response = await request('cleo', 'users/cleo/picture', { method: 'PUT', body: await readFile(pathOf(name)) });
      assert.equal(response.status, status, name);
      assert.match(await response.text(), answer);
    }
  }
});
