// @ts-check
// Chromium opens the chat that tests/package/https.rs has installed, and signs in. Its arguments are a PEM file whose last certificate is the
// authority's root, and the addresses of the hosts. The browser trusts that root as it would a public one, and ignores no error.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { chromium } from 'playwright-core';

const [trusted, ...addresses] = process.argv.slice(2);
const home = mkdtempSync(join(tmpdir(), 'plainsong-https-'));
const store = join(home, '.pki/nssdb');
mkdirSync(store, { recursive: true });
const pem = readFileSync(trusted, 'utf8');
execFileSync('certutil', ['-d', `sql:${store}`, '-N', '--empty-password']);
execFileSync('certutil', ['-d', `sql:${store}`, '-A', '-t', 'C,,', '-n', 'root', '-a'], {
  input: pem.slice(pem.lastIndexOf('-----BEGIN')),
});

const names = addresses.map((address, at) => `MAP host${at + 1}.chat.example ${address}`);
const browser = await chromium.launch({
  executablePath: execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim(),
  env: { HOME: home, PATH: process.env.PATH ?? '' },
  args: [`--host-resolver-rules=${names.join(', ')}, MAP chat.example ${addresses[1]}, MAP * ~NOTFOUND`],
});
try {
  const page = await browser.newPage();
  await page.goto('http://chat.example');
  assert.equal(new URL(page.url()).origin, 'https://chat.example');
  await page.getByLabel('Name', { exact: true }).first().fill('ann');
  assert.ok(await page.locator('#exposed').isHidden(), 'there is no warning of an unencrypted connection');
  await page.locator('#password').fill(process.env.PLAINSONG_PASSWORD ?? '');
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.locator('#app').waitFor();
  assert.ok(await page.evaluate(() => isSecureContext));
} finally {
  await browser.close();
  rmSync(home, { recursive: true });
}
