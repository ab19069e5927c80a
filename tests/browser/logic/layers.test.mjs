// @ts-check
// The web client's imports run one way, from each layer to those below it, and between features. ARCHITECTURE.md describes the layers.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { posix } from 'node:path';
import { test } from 'node:test';

const WEB = new URL('../../../crates/web/', import.meta.url);
const ASSETS = new URL('assets/', WEB);
/** The folders from the bottom up. The scripts that are in no folder are entry points, and stand above all. */
const LAYERS = ['connection', 'store', 'widgets', 'features', 'shell', 'service-worker', '.'];
/** An import statement, or the import of a type in a comment. */
const IMPORT = /\b(?:from |import |import\()'(\.[^']+)'/g;
/** These are no modules, because a service worker or an old browser runs them. */
const CLASSIC = /^(worker\.js|check-browser\.js|service-worker\/.*|features\/notifications\/chat-notification\.js)$/;

const paths = readdirSync(ASSETS, { recursive: true, encoding: 'utf8' });
const read = (/** @type {string} */ path) => readFileSync(new URL(path, ASSETS), 'utf8');
const scripts = new Map(paths.filter((path) => path.endsWith('.js')).map((path) => [path, read(path)]));

const findLayer = (/** @type {string} */ path) => LAYERS.indexOf(posix.dirname(path).split('/')[0]);
const findFeature = (/** @type {string} */ path) => path.match(/^features\/([^/]+)\//)?.[1];
/** @param {string} path @param {string} source */
const listImports = (path, source) => [...source.matchAll(IMPORT)].map(([, relative]) => posix.join(posix.dirname(path), relative));

/** @param {string} path @param {string} source */
function listViolations(path, source) {
  if (findLayer(path) < 0) return [`${path} is in no layer`];
  const isAbove = (/** @type {string} */ other) =>
    findLayer(other) > findLayer(path) ||
    (path === 'features/feature.js' && findFeature(other)) ||
    (findFeature(path) && other === 'features/index.js');
  return listImports(path, source)
    .filter(isAbove)
    .map((other) => `${path} imports ${other}`);
}

/** Returns features that import each other in a circle, if there are any. @param {Map<string, string>} sources */
function findCycle(sources) {
  /** @type {Map<string | undefined, Set<string | undefined>>} */
  const used = new Map();
  for (const [path, source] of sources) {
    const own = findFeature(path);
    const others = listImports(path, source)
      .map(findFeature)
      .filter((other) => own && other && other !== own);
    used.set(own, new Set([...(used.get(own) ?? []), ...others]));
  }
  /** @param {(string | undefined)[]} chain @returns {string | undefined} */
  function follow(chain) {
    for (const next of used.get(chain.at(-1)) ?? []) {
      const cycle = chain.includes(next) ? [...chain, next].join(' -> ') : follow([...chain, next]);
      if (cycle) return cycle;
    }
    return undefined;
  }
  return [...used.keys()].map((name) => follow([name])).find(Boolean);
}

test('no script imports from a higher layer', () => {
  assert.ok(scripts.has('store/outbox.js'));
  assert.deepEqual(
    [...scripts].flatMap(([path, source]) => listViolations(path, source)),
    [],
  );
});

test('the check finds each form of an upward import, and a folder that is no layer', () => {
  for (const source of [
    "import {\n  a,\n} from '../../widgets/a.js';",
    "import '../../main.js';",
    "/** @type {import('../../shell/a.js').A} */",
    "/** @import { A } from '../../shell/a.js' */",
  ])
    assert.equal(listViolations('store/text/a.js', source).length, 1, source);
  assert.deepEqual(listViolations('features/a/a.js', "import { b } from '../b/b.js';\nimport '../../store/c.js';"), []);
  assert.deepEqual(listViolations('views/a.js', ''), ['views/a.js is in no layer']);
});

test('no features import each other in a circle, not even for a type', () => {
  assert.equal(findCycle(scripts), undefined);
  const circle = { a: "import '../b/x.js';", b: "import '../c/x.js';", c: "/** @import { A } from '../a/x.js' */" };
  assert.equal(findCycle(new Map(Object.entries(circle).map(([name, source]) => [`features/${name}/x.js`, source]))), 'a -> b -> c -> a');
});

test('no type is global, so every dependency is an import', () => {
  assert.deepEqual(
    [...readdirSync(WEB), ...paths].filter((path) => path.endsWith('.ts')),
    [],
  );
  const isModule = (/** @type {string} */ source) => /^(import|export) /m.test(source);
  assert.deepEqual(
    [...scripts].filter(([path, source]) => !CLASSIC.test(path) && !isModule(source)).map(([path]) => path),
    [],
  );
});

test('no feature gets the whole store', () => {
  const takesStore = [...scripts].filter(([path, source]) => findFeature(path) && /\{Store\}/.test(source));
  assert.deepEqual(
    takesStore.map(([path]) => path),
    [],
  );
});

test('each feature is in the list, and Later needs no other line outside its folder', () => {
  const folders = new Set(paths.map(findFeature).filter((name) => name && name !== 'login'));
  assert.deepEqual(new Set(listImports('features/index.js', read('features/index.js')).map(findFeature)), folders);
  const others = paths.filter((path) => /\.(js|css|html)$/.test(path) && findFeature(path) !== 'later');
  const lines = others.flatMap((path) => read(path).match(/.*(later\/|'later'|\/remind\b|savedmark|saveditems|for later).*/g) ?? []);
  assert.deepEqual(lines, ["import './later/index.js';"]);
});
