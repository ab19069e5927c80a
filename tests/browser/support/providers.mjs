// Two real OpenID Connect providers on loopback. Each start resolves with its `issuer`, a registered client, `signIn`, `nameOf` and
// `stop`.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import Provider from 'oidc-provider';
import { request } from 'playwright-core';

import { freePort } from '../../push/cluster.mjs';
import { until } from '../../push/wait.mjs';

const PASSWORD = 'at-the-provider';
const NOBODY = 65534;

/** Writes `ca.pem`, and `cert.pem` and `key.pem` for 127.0.0.1. */
export function makeCertificates(cwd) {
  const make = (more) =>
    execFileSync('openssl', `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 ${more}`.split(' '), {
      cwd,
      stdio: 'pipe',
    });
  make('-subj /CN=authority -keyout ca.key -out ca.pem');
  make(
    '-subj /CN=provider -CA ca.pem -CAkey ca.key -keyout key.pem -out cert.pem -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE',
  );
}

export async function startOidcProvider(folder, uris) {
  const port = await freePort();
  const issuer = `https://127.0.0.1:${port}`;
  const client = { client_id: 'chat', client_secret: 'a~secret:with+signs%20', redirect_uris: uris };
  // The ID token has no name, so that must be asked for.
  const findAccount = (_, id) => ({ accountId: id, claims: () => ({ sub: id, preferred_username: `${id}@id.example` }) });
  const claims = { profile: ['preferred_username'] };
  const provider = new Provider(issuer, { clients: [client], pkce: { required: () => true }, claims, findAccount });
  // Some providers accept only one form of the secret. This one changes its mind after each request, so both are needed.
  let lastForm = '';
  provider.use(async (context, next) => {
    if (context.path !== '/token') return next();
    const form = context.get('authorization') ? 'basic' : 'post';
    if (form === lastForm) return Object.assign(context, { status: 401, body: { error: 'invalid_client' } });
    lastForm = form;
    return next();
  });
  // Its pages load a font from the internet.
  provider.use(async (context, next) => {
    await next();
    if (typeof context.body === 'string') context.body = context.body.replace(/@import url\(.*\);/, '');
  });
  const [key, cert] = ['key.pem', 'cert.pem'].map((name) => readFileSync(join(folder, name)));
  const server = createServer({ key, cert }, provider.callback()).listen(port, '127.0.0.1');
  await once(server, 'listening');
  async function signIn(page, name) {
    await page.locator('[name=login]').fill(name);
    await page.locator('[name=password]').fill(PASSWORD);
    await page.getByRole('button', { name: 'Sign-in' }).click();
    await page.getByRole('button', { name: 'Continue' }).click();
  }
  const nameOf = (name) => `${name}@id.example`;
  return { issuer, ...client, signIn, nameOf, stop: () => server.close().closeAllConnections() };
}

/** Gitea has the users bob, eve and zoe. */
export async function startGitea(folder, uris) {
  const port = await freePort();
  const issuer = `https://127.0.0.1:${port}`;
  writeFileSync(
    join(folder, 'app.ini'),
    `[server]\nPROTOCOL = https\nCERT_FILE = ${folder}/cert.pem\nKEY_FILE = ${folder}/key.pem\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = ${port}
ROOT_URL = ${issuer}/\nDISABLE_SSH = true\nOFFLINE_MODE = true\n[database]\nDB_TYPE = sqlite3\nSQLITE_JOURNAL_MODE = WAL
[security]\nINSTALL_LOCK = true\nPASSWORD_HASH_ALGO = pbkdf2_v1\n[cron.update_checker]\nENABLED = false
[oauth2]\nJWT_SIGNING_ALGORITHM = ES256\n[indexer]\nISSUE_INDEXER_TYPE = db\n[queue]\nTYPE = channel\n`,
  );
  // Gitea must not run as root, and another user may be unable to reach the repository.
  const places = [fileURLToPath(new URL('../../../target/tmp/gitea/bin', import.meta.url)), ...process.env.PATH.split(':')];
  copyFileSync(places.map((place) => join(place, 'gitea')).find(existsSync), join(folder, 'gitea'));
  const user = process.getuid() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  if (user.uid) execFileSync('chown', ['-R', `${NOBODY}`, folder]);
  const options = { cwd: folder, env: { PATH: process.env.PATH, HOME: folder, USER: 'git' }, stdio: 'ignore', ...user };
  const command = (words) => [join(folder, 'gitea'), ['--config', join(folder, 'app.ini'), ...words.split(' ')], options];
  execFileSync(...command('migrate'));
  for (const name of ['bob', 'eve', 'zoe'])
    execFileSync(
      ...command(`admin user create --username ${name} --email ${name}@git.example --password ${PASSWORD} --must-change-password=false`),
    );
  const server = spawn(...command('web'));
  const stop = () => server.kill('SIGKILL');
  server.unref();
  process.on('exit', stop);

  const api = await request.newContext({
    ignoreHTTPSErrors: true,
    extraHTTPHeaders: { authorization: `Basic ${btoa(`bob:${PASSWORD}`)}` },
  });
  const data = { name: 'Plainsong', redirect_uris: uris, confidential_client: true };
  const registered = await until('Gitea answers', () => api.post(`${issuer}/api/v1/user/applications/oauth2`, { data }).catch(() => false));
  const client = await registered.json();
  await api.dispose();
  const consented = new Set();
  async function signIn(page, name) {
    await page.locator('#user_name').fill(name);
    await page.locator('#password').fill(PASSWORD);
    await page.getByRole('button', { name: 'Sign In', exact: true }).click();
    if (!consented.has(name)) await page.locator('#authorize-app').click();
    consented.add(name);
  }
  return { issuer, ...client, signIn, nameOf: (name) => name, ignoresPrompt: true, stop };
}
