// @ts-check
// The web client's imports run one way, from each layer to those below it. ARCHITECTURE.md describes the layers.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { posix } from 'node:path';
import { test } from 'node:test';

const ASSETS = new URL('../../../crates/web/assets/', import.meta.url);
/** The folders from the bottom up. The scripts that are in no folder are entry points, and stand above all. */
const LAYERS = ['connection', 'store', 'widgets', 'features', 'shell', 'service-worker', '.'];
/** An import statement, or the import of a type in a comment. */
const IMPORT = /\b(?:from |import |import\()'(\.[^']+)'/g;

const findLayer = (/** @type {string} */ path) => LAYERS.indexOf(posix.dirname(path).split('/')[0]);

/** @param {string} path @param {string} source */
function listViolations(path, source) {
  if (findLayer(path) < 0) return [`${path} is in no layer`];
  const imported = [...source.matchAll(IMPORT)].map(([, relative]) => posix.join(posix.dirname(path), relative));
  return imported.filter((other) => findLayer(other) > findLayer(path)).map((other) => `${path} imports ${other}`);
}

test('no script imports from a higher layer', () => {
  const scripts = readdirSync(ASSETS, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.js'));
  assert.ok(scripts.includes('store/outbox.js'));
  assert.deepEqual(
    scripts.flatMap((path) => listViolations(path, readFileSync(new URL(path, ASSETS), 'utf8'))),
    [],
  );
});

test('the check finds each form of an upward import, and a folder that is no layer', () => {
  for (const source of [
    "import {\n  a,\n} from '../../widgets/a.js';",
    "import '../../main.js';",
    "/** @type {import('../../shell/a.js').A} */",
  ])
    assert.equal(listViolations('store/text/a.js', source).length, 1, source);
  assert.deepEqual(listViolations('features/a/a.js', "import { b } from '../b/b.js';\nimport '../../store/c.js';"), []);
  assert.deepEqual(listViolations('views/a.js', ''), ['views/a.js is in no layer']);
});
