// @ts-check
// Plays `plainsong demo`, and writes the frames of scripts/record_demo.sh to the folder in its argument. Each frame has a screenshot of the
// web client, the end of the terminal's output, and a caption.

import { join } from 'node:path';

import { launch } from '../support/launch.mjs';
import { RunningDemo, WITHIN } from '../support/running-demo.mjs';

const WIDTH = 880;
const CLIENT_HEIGHT = 580;
const TERMINAL_ROWS = 8;
const FRAME = `<style>
  body { margin: 0; width: ${WIDTH}px; background: #16181d; }
  h1 { margin: 0; padding: 0 14px; font: bold 17px/40px sans-serif; color: #fff; background: #2b303b; }
  img { display: block; height: ${CLIENT_HEIGHT}px; }
  pre { margin: 0; padding: 8px 14px; height: ${TERMINAL_ROWS * 18}px; font: 14px/18px monospace; color: #d8dee9; }
</style><h1></h1><img><pre></pre>`;

const folder = process.argv[2];
const demo = new RunningDemo();
const browser = await launch();
try {
  await play();
} finally {
  await browser.close();
  await demo.stop();
}

async function play() {
  const page = await browser.newPage({ viewport: { width: WIDTH, height: CLIENT_HEIGHT }, reducedMotion: 'reduce' });
  page.setDefaultTimeout(WITHIN);
  const capture = await startRecording(page);
  const field = page.getByPlaceholder('Message #ops', { exact: true });

  /** @param {string} caption @param {string} text */
  async function sendMessage(caption, text) {
    for (const word of text.split(/(?= )/)) {
      await field.pressSequentially(word);
      await capture(caption, 0.2);
    }
    await field.press('Enter');
    await page.locator('.line:not(.sending, .failed)').getByText(text).waitFor();
    await capture(caption, 1.8);
  }

  const [, link] = await demo.expect(/(http:\S+)\n[^]*leads\.\n/);
  await page.goto(link);
  await page.getByRole('button', { name: /3 replies/ }).waitFor();
  await capture('plainsong demo starts three replicas, and signs you in', 2.5);
  await sendMessage('1. Send a message', 'Let us see what a crash does.');

  demo.press('k');
  await demo.expect(/leads now.*\n/);
  await page.getByText('has taken over as leader').waitFor();
  await capture('2. Press k to kill the leader', 2.5);
  await sendMessage('2. Another replica leads, and the chat goes on', 'Still here.');

  demo.press('a');
  await demo.expect(/PAGE for you[^]*seconds\.\n/);
  await page.waitForFunction(() => document.title.startsWith('🚨'));
  const acknowledge = page.getByRole('button', { name: 'Acknowledge', exact: true }).first();
  await acknowledge.click({ trial: true });
  await capture('3. Press a to fire an alert. The page still arrives', 4);
  await acknowledge.click();
  await page.getByRole('log').getByText('Acknowledged by you').waitFor();
  await capture('4. Acknowledge it', 3);
}

/** Returns the function that adds a frame, which is shown for some seconds. @param {import('playwright-core').Page} page */
async function startRecording(page) {
  const canvas = await browser.newPage({ viewport: { width: WIDTH, height: 100 } });
  await canvas.setContent(FRAME);
  let count = 0;
  return async function capture(/** @type {string} */ caption, /** @type {number} */ seconds) {
    const picture = `data:image/png;base64,${(await page.screenshot({ animations: 'disabled' })).toString('base64')}`;
    const rows = demo.text.trimEnd().split('\n').slice(-TERMINAL_ROWS).join('\n');
    await canvas.locator('h1').evaluate((heading, text) => (heading.textContent = text), caption);
    await canvas.locator('pre').evaluate((terminal, text) => (terminal.textContent = text), rows);
    await canvas.locator('img').evaluate((/** @type {HTMLImageElement} */ image, src) => Object.assign(image, { src }).decode(), picture);
    const name = `${String(++count).padStart(3, '0')}-${Math.round(seconds * 100)}.png`;
    await canvas.screenshot({ path: join(folder, name), fullPage: true });
  };
}
