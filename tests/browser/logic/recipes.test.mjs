// @ts-check
// The recipes of *Add an integration* are those of the manual.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';

import { KINDS } from '../../../crates/web/assets/features/integrations/recipes.js';

const FOLDER = new URL('../../../docs/integrations/', import.meta.url);
const HOSTS = [1, 2, 3].map((id) => `https://host${id}.chat.example`);
const PROXY = 'http://127.0.0.1:8480';

/** Removes the differences of layout and quoting. @param {string} text */
const plain = (text) =>
  text
    .replace(/\\\n|[';]/g, ' ')
    .replace(/\s+/g, ' ')
    .trim();

const pages = readdirSync(FOLDER).map((name) => readFileSync(new URL(name, FOLDER), 'utf8'));
const manual = plain(pages.join('\n'));

/** @param {string} kind @param {import('../../../crates/web/assets/features/integrations/keys.js').Purpose} purpose */
function steps(kind, purpose) {
  const key = `${purpose.toUpperCase()}_KEY`;
  // The manual gives a program with one URL that of the failover proxy.
  return KINDS[kind].write({ room: '#ops', name: 'backup', purpose, id: '1', key, hosts: HOSTS, common: PROXY });
}

/** Writes a text with the manual's job, and with its short form of a loop over the hosts. @param {string} text */
const inManualsWords = (text) =>
  plain(
    text
      .replace('your-command', 'backup.sh')
      .replace(/'https:\/\/(host\d)\.chat\.example'/g, '$1')
      .replace('"$host/', '"https://$host.chat.example/'),
  );

/** These are not in the manual as texts to copy, or are checked below. */
const OTHER_LABELS = ['Proxy configuration', 'First report'];

for (const [kind, { purposes }] of Object.entries(KINDS).filter(([kind]) => kind !== 'calendar')) {
  // The manual shows a hook only with a page key, and says that a post key takes its place.
  for (const purpose of ['alertmanager', 'grafana', 'curl'].includes(kind) ? purposes : purposes.slice(0, 1)) {
    test(`the manual has each text of the recipe ${kind} with a ${purpose} key`, () => {
      const texts = steps(kind, purpose).filter(
        ({ label = '', text }) => text && !OTHER_LABELS.includes(label) && !/^URL [23]$/.test(label),
      );
      assert.ok(texts.length);
      for (const { text = '' } of texts) {
        // The manual has one URL for all hosted monitors, and each one's word in its section.
        const [, sender, query] = text.match(/^https:.*\/hooks\/(\w+)\/PAGE_KEY(.*)$/) ?? [];
        const parts = sender ? [text.replace(sender, 'sns').replace(query, ''), `\`${sender}\``, query] : [inManualsWords(text)];
        for (const part of parts) assert.ok(manual.includes(part), part);
      }
    });
  }
}

test('the two failover proxies differ only in how they name the hosts', () => {
  /** @param {string} config */
  const settings = (config) =>
    config
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => /^(map|''|default|listen|\w+_log|proxy_\w+_timeout|proxy_set_header Idem|proxy_ssl_(?!name))/.test(line))
      .sort();
  const ours = steps('gatus', 'page').find(({ label }) => label === 'Proxy configuration')?.text ?? '';
  const [, manuals] = pages.join('').match(/```nginx\n(.*?)```/s) ?? assert.fail('the manual has a config');
  assert.deepEqual(settings(ours), settings(manuals));
  assert.ok(settings(ours).length > 10);
});

test('the policy for Grafana has the grouping and the times of the recipe for Alertmanager', () => {
  const config = steps('alertmanager', 'page')[0].text ?? '';
  const instructions = steps('grafana', 'page').map(({ instruction }) => instruction);
  const page = readFileSync(new URL('grafana.md', FOLDER), 'utf8');
  for (const name of ['group_by', 'group_wait', 'group_interval', 'repeat_interval']) {
    const value = [...config.matchAll(new RegExp(`${name}: \\W*?([\\w.]+)`, 'g'))].at(-1)?.[1];
    assert.ok(
      instructions
        .join()
        .toLowerCase()
        .includes(`“${name.replace('_', ' ')}” to ${value}`),
      name,
    );
    assert.ok(page.includes(`\`${value}\``), name);
  }
});

test('the recipes of monitors that call an outage a warning name the level to choose', () => {
  for (const [kind, inRecipe, inManual] of /** @type {const} */ ([
    ['kuma', '“Priority” to “critical”', '| *Priority* | *critical*'],
    ['zabbix', 'Average from “warning” to “error”', '*Average* from `warning` to `error`'],
    ['azure', 'Sev 0, 1 or 2', 'Sev 0, 1 or 2'],
  ])) {
    assert.ok(
      steps(kind, 'page').some(({ instruction }) => instruction?.includes(inRecipe)),
      kind,
    );
    assert.ok(pages.join('').includes(inManual), kind);
  }
});
