// @ts-check
// Certificate authorities for one run, made by `openssl`. So the repository holds no private key, and nothing expires.

import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** @typedef {{ key: string, cert: string }} Identity */

/**
 * Writes `STEM.key` and `STEM.pem`.
 * @param {string} stem
 * @param {string[]} more arguments of `openssl req`
 * @returns {Promise<Identity>}
 */
async function certify(stem, more) {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', `${stem}.key`];
  await promisify(execFile)('openssl', ['req', '-x509', '-config', '/dev/null', '-days', '2', ...key, '-out', `${stem}.pem`, ...more]);
  return { key: await readFile(`${stem}.key`, 'utf8'), cert: await readFile(`${stem}.pem`, 'utf8') };
}

/**
 * A new authority. `file` has its certificate. `issue` takes the names as `openssl` does: `IP:127.0.0.1,DNS:localhost`.
 * @param {string} folder
 * @param {string} name
 */
export async function authority(folder, name) {
  const stem = join(folder, name);
  await certify(stem, ['-subj', `/CN=${name}`, '-addext', 'basicConstraints=critical,CA:TRUE']);
  const signed = ['-subj', '/CN=service', '-CA', `${stem}.pem`, '-CAkey', `${stem}.key`];
  let issued = 0;
  return {
    file: `${stem}.pem`,
    issue: (/** @type {string} */ names) => certify(`${stem}-${++issued}`, [...signed, '-addext', `subjectAltName=${names}`]),
  };
}
