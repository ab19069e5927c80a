// @ts-check
// Chromium as people have it. Playwright turns off some of what makes pages hard to test, and so hides what these pages get wrong.

import { chromium } from 'playwright-core';

/** Frames of another site have a storage of their own. */
const FEATURE = 'ThirdPartyStoragePartitioning';
/** Pages that were left come back as they were, and only a click opens a window. */
const SWITCHES = ['--disable-back-forward-cache', '--disable-popup-blocking'];
/** Chromium loads the address bar's popups as two hidden pages in every new window, which slows every test down. */
const ADDRESS_BAR_POPUPS = ['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup'];

export async function launch() {
  const executablePath = process.env.PLAINSONG_BROWSER;
  // One switch has all features that are off. The others stay so: some of them would ask servers on the internet.
  const sample = await chromium.launchServer({ executablePath, host: '127.0.0.1' });
  const off = sample.process().spawnargs.find((arg) => arg.startsWith('--disable-features=')) ?? '';
  await sample.kill();
  const others = off
    .split('=')[1]
    .split(',')
    .filter((feature) => feature !== FEATURE)
    .concat(ADDRESS_BAR_POPUPS);
  return chromium.launch({
    executablePath,
    // Hosts of a network, which are sites of their own to a browser. No other name is found, so no push service is reached.
    args: [
      '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
      `--disable-features=${others}`,
    ],
    ignoreDefaultArgs: [...SWITCHES, off],
  });
}
