// @ts-check
// Takes the README's still picture: anna's Monday morning, with an incident's thread beside its room. `PLAINSONG` names the program, and
// `PLAINSONG_BROWSER` Chromium. It needs ntfy. The picture has the system's fonts, and looks best with Inter.
//
//   node tests/browser/tools/record-overview.mjs docs/images/overview.png
//   mogrify -strip +dither -colors 255 docs/images/overview.png     makes the file smaller

import { startNtfy } from '../../push/ntfy.mjs';
import { PASSWORD, startCluster } from '../support/cluster.mjs';
import { launch } from '../support/launch.mjs';
import { awaitFaces, stageMonday } from '../support/monday.mjs';

const SCREEN = { viewport: { width: 1240, height: 780 }, deviceScaleFactor: 1.5 };
const WITHIN = 60_000;

const ntfy = await startNtfy();
const { cluster, end } = await startCluster(3, (one) => (one.more = { oncall: { rooms: ['#ops'], ntfy: { url: ntfy.url } } }));
const browser = await launch();
try {
  const [replica] = cluster.replicas;
  const monday = await stageMonday(replica, browser, ntfy.url);
  await takePicture(`http://127.0.0.1:${replica.web}/`, process.argv[2]).finally(monday.close);
} finally {
  await browser.close();
  await end();
  await ntfy.stop();
}

/** @param {string} site @param {string} path */
async function takePicture(site, path) {
  const page = await browser.newPage({ ...SCREEN, reducedMotion: 'reduce' });
  page.setDefaultTimeout(WITHIN);
  await page.goto(site);
  await page.getByRole('textbox', { name: 'Name' }).fill('anna');
  await page.getByRole('textbox', { name: 'Password' }).fill(PASSWORD);
  await page.getByRole('button', { name: 'Sign in', exact: true }).click();
  await page.getByRole('button', { name: 'Rooms', exact: true }).click();
  await page.locator('#starred [value="#ops"]').click();
  await page.getByRole('button', { name: /3 replies/ }).click();
  await page.locator('#thread-log').getByText('Rotated.').waitFor();
  await awaitFaces(page);
  await page.locator('#thread').getByRole('button', { name: 'Resolve' }).click({ trial: true });
  await page.getByRole('textbox', { name: 'Reply in thread' }).fill('Thanks! I will add an alert at 80 %');
  await page.mouse.move(0, 0);
  await page.screenshot({ path, animations: 'disabled' });
}
