// @ts-check
// Faces, a holiday, and the previews of photos, with real replicas. tests/program/browser.rs runs it.
// With PLAINSONG_SHOTS=FOLDER, it also leaves screenshots there.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { faults } from '../support/faults.mjs';
import { PASSWORD, box, button, guest, lines, say, startReplicas, until, url } from '../support/real.mjs';

/** @typedef {import('playwright-core').Page} Page */

await startReplicas();

const PHONE = { viewport: { width: 390, height: 844 } };
const SHOTS = process.env.PLAINSONG_SHOTS;

/** Checks a state of the page for faults of accessibility and layout. @param {Page} page @param {string} name */
async function look(page, name) {
  if (SHOTS) await page.screenshot({ path: `${SHOTS}/${name}.png` });
  assert.deepEqual(await faults(page), [], name);
}

/** Paints a photo with much detail. @param {Page} page @param {number} seed */
async function paintPhoto(page, seed) {
  const base64 = await page.evaluate((first) => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 1600, height: 1200 });
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    let state = first;
    const random = (/** @type {number} */ limit) => (state = (state * 48_271) % 2_147_483_647) % limit;
    for (let count = 0; count < 6000; count++) {
      pen.fillStyle = `hsl(${random(360)} 50% ${20 + random(60)}%)`;
      pen.fillRect(random(1600), random(1200), random(1 + 100_000 / (count + 99)), random(1 + 100_000 / (count + 99)));
    }
    return canvas.toDataURL('image/jpeg', 0.9).split(',')[1];
  }, seed);
  return { name: `${seed}.jpg`, mimeType: 'image/jpeg', buffer: Buffer.from(base64, 'base64') };
}

/** Collects the sizes of the responses to the downloads from these paths. @param {Page} page @param {RegExp} path */
function watchDownloads(page, path) {
  /** @type {number[]} */
  const sizes = [];
  page.on('response', (response) => {
    if (path.test(response.url()) && response.request().method() === 'GET') sizes.push(Number(response.headers()['content-length']));
  });
  return sizes;
}

/** @param {Page} page @param {string} hash */
const goTo = (page, hash) => page.evaluate((address) => (location.hash = address), hash);

test('a face is cropped, shown to others, fetched once, and removed', async () => {
  const [ann, bob] = [await guest(1, 'ann', '#faces'), await guest(2, 'bob', '#faces')];
  const fetched = watchDownloads(bob, /\/picture$/);
  await ann.locator('#me').click();
  const photo = await paintPhoto(ann, 1);
  const comment = Buffer.from('\xff\xfe\0\x0aGPS 48.1', 'latin1');
  const buffer = Buffer.concat([photo.buffer.subarray(0, 2), comment, photo.buffer.subarray(2)]);
  await ann.locator('#facefile').setInputFiles({ ...photo, buffer });
  await ann.getByLabel('Zoom').fill('2');
  await ann.locator('.crop').press('ArrowLeft');
  await look(ann, 'crop');
  await button(ann, 'Save').click();
  await ann.locator('#accountname .avatar img').waitFor();
  await look(ann, 'account');
  const headers = { authorization: `Basic ${btoa(`bob:${PASSWORD}`)}` };
  assert.ok(!Buffer.from(await (await fetch(`${url(3)}users/ann/picture`, { headers })).arrayBuffer()).includes('GPS'));

  await lines(1, `login|ann|${PASSWORD}`, 'send|#faces|hello', 'send|bob|hello');
  await goTo(bob, '#@ann');
  const face = bob.locator('#log .line .avatar img').first();
  await face.waitFor();
  assert.deepEqual(
    await face.evaluate((/** @type {HTMLImageElement} */ it) => it.decode().then(() => [it.naturalWidth, it.naturalHeight])),
    [192, 192],
  );
  await bob.reload();
  await face.waitFor();
  assert.equal(fetched.length, 1);

  await button(ann, 'Remove picture').click();
  await ann.locator('#accountname .avatar img').waitFor({ state: 'detached' });
  await bob.reload();
  await bob.locator('#log .line .avatar:not(.has-face)').first().waitFor();
  assert.deepEqual(await bob.evaluate(() => Object.keys(localStorage).filter((key) => key.includes('face '))), []);
});

test('one dialog sets a holiday, others see it in three places, and one button ends it', async () => {
  const [cyd, dan] = [await guest(1, 'cyd', '#trip'), await guest(2, 'dan', '#trip', PHONE)];
  const ask = async () => (await lines(3, `login|dan|${PASSWORD}`, 'whois|cyd', 'absence|of|cyd')).join('\n');
  await lines(1, `login|cyd|${PASSWORD}`, 'profile|name|Cyd Charisse', 'set|#trip|rotation|cyd,dan');
  await cyd.locator('#me').click();
  await button(cyd, 'Set status').click();
  await button(cyd, '🌴 On holiday').click();
  await cyd.getByRole('group', { name: 'Who covers' }).getByText('dan').waitFor();
  await look(cyd, 'holiday');
  await button(cyd, 'Save').click();
  const holiday = /On holiday.?, absent, notifications paused until \w+ \d+ \w+/;
  await cyd.locator('#ownstatus').getByText(holiday).waitFor();
  assert.match(await ask(), /^person\|cyd\|member\|active\|([^|]+)\|.*^status\|cyd\|\1\|🌴 On holiday$.*^absence\|\d+\|cyd\|[^|]+\|\1$/ms);

  await box(dan, 'Message').fill('@cy');
  await dan.getByRole('option').getByText(holiday).waitFor();
  await look(dan, 'suggestion');
  await box(dan, 'Message').fill('');
  await say(dan, '@cyd can you look?');
  await dan.getByRole('log').getByText(holiday).waitFor();
  await goTo(dan, '#@cyd');
  await dan.locator('#availability').getByText(holiday).waitFor();
  await look(dan, 'direct');

  await button(cyd, 'Clear').click();
  await until('all three have ended', async () => !/^(status|absence)\||\|active\|\d/m.test(await ask()));
});

test("a phone's screen of photos takes at most 300 KiB, and returning to it nothing", async (context) => {
  const [eve, fay] = [await guest(1, 'eve', '#photos'), await guest(2, 'fay', '#photos', PHONE)];
  await goTo(fay, '#@eve');
  const photos = [];
  for (let seed = 1; seed <= 5; seed++) photos.push(await paintPhoto(eve, seed));
  await eve.locator('#file').setInputFiles(photos);
  await button(eve, 'Send').click();
  await eve.getByRole('log').getByRole('img', { name: '5.jpg' }).waitFor();
  const [, id] = (await lines(1, `login|eve|${PASSWORD}`, 'history|#photos||1')).find((line) => line.startsWith('past|'))?.split('|') ?? [];
  // Once the page knows that the chat is read, it opens it at its end.
  const unread = fay.locator('nav button.unread[value="#photos"]');
  await unread.waitFor({ state: 'attached' });
  await lines(2, `login|fay|${PASSWORD}`, `read|#photos|${id}`);
  await unread.waitFor({ state: 'detached' });

  const sizes = watchDownloads(fay, /\/files\/\d/);
  async function showPhotos() {
    await goTo(fay, '#photos');
    for (const seed of [3, 4, 5]) await fay.locator(`#log img[alt="${seed}.jpg"][src]`).waitFor();
    await until('all in view are loaded', () =>
      fay.locator('#log .picture img:not([src])').evaluateAll((all) => all.every((one) => one.getBoundingClientRect().bottom < 99)),
    );
  }
  await showPhotos();
  if (SHOTS) await look(fay, 'photos');
  const [count, total] = [sizes.length, sizes.reduce((sum, size) => sum + size)];
  context.diagnostic(`${count} photos of ${photos[0].buffer.length >> 10} KiB take ${total >> 10} KiB`);
  assert.ok(total <= 300 * 1024 && photos[0].buffer.length > 150 * 1024, `${total} bytes`);
  await goTo(fay, '#@eve');
  await fay.locator('#log .picture').first().waitFor({ state: 'detached' });
  await showPhotos();
  assert.equal(sizes.length, count);

  await button(fay, '5.jpg').click();
  const large = fay.locator('#picture img');
  await until('the whole photo is shown', () => large.evaluate((/** @type {HTMLImageElement} */ it) => it.naturalWidth === 1600));
  await lines(1, `login|eve|${PASSWORD}`, `unsend|${id}`);
  await large.waitFor({ state: 'hidden' });
});
