// @ts-check
// The programs of the previous release, built from git.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const BUILD = fileURLToPath(new URL('../../scripts/build_release.sh', import.meta.url));

export const RELEASED_FOLDER = execFileSync(BUILD, { encoding: 'utf8', stdio: 'pipe' }).trimEnd();
export const RELEASED = join(RELEASED_FOLDER, 'plainsong');
