// @ts-check
// Signs in with Chromium, opens a room, and ends when the client has nothing more to ask. `measure aged` runs it:
//
//   node tests/browser/tools/long-absence.mjs URL NAME PASSWORD ROOM

import { until } from '../../push/wait.mjs';
import { launch } from '../support/launch.mjs';

/** The time without a request after which the client counts as settled. */
const QUIET = 1000;

const [url, name, password, room] = process.argv.slice(2);
process.env.PLAINSONG_BROWSER ??= '/usr/bin/chromium';
const browser = await launch();
try {
  const page = await browser.newPage();
  let askedAt = Date.now();
  page.on('websocket', (socket) =>
    socket.on('framesent', ({ payload }) => {
      // New messages keep coming, and are confirmed.
      if (!/^(@[^|]*\|)?(ack|read|skim|ping|status)\b/.test(`${payload}`)) askedAt = Date.now();
    }),
  );
  await page.goto(url);
  await page.getByRole('textbox', { name: 'Name' }).fill(name);
  await page.getByRole('textbox', { name: 'Password' }).fill(password);
  await page.getByRole('button', { name: 'Sign in', exact: true }).click();
  await page
    .getByRole('navigation')
    .getByRole('button', { name: room.slice(1) })
    .first()
    .click();
  await page
    .getByRole('log')
    .getByText(/\bw\d+/)
    .first()
    .waitFor();
  await until('the client has nothing more to ask', () => Date.now() - askedAt > QUIET);
} finally {
  await browser.close();
}
