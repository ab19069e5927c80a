// @ts-check
// Measures the program that `PLAINSONG` names, and sends each figure to ../speed.mjs.

import assert from 'node:assert/strict';

import { freePort } from '../../../push/cluster.mjs';
import { startCluster } from '../../support/cluster.mjs';
import { launch } from '../../support/launch.mjs';
import { slowLine } from '../../support/slow.mjs';
import { PARTS } from './parts.mjs';
import { Tab } from './tab.mjs';
import { Team } from './team.mjs';

/** @typedef {{ only?: string[], slow: number, scale: number, isVerbose: boolean }} Options */

const ROUND_TRIP = 100;
const BYTES_PER_SECOND = 20_000_000 / 8;

/** @type {Options} */
const options = JSON.parse(process.argv[2]);
const chosen = options.only ?? Object.keys(PARTS);
for (const name of chosen) assert.ok(name in PARTS, `there is no part ${name}, only ${Object.keys(PARTS).join(', ')}`);

/** @type {(() => unknown)[]} */
const cleanups = [];
try {
  const port = await freePort();
  const site = `http://127.0.0.1:${port}`;
  const { cluster, addMember, end } = await startCluster(3, (cluster) => (cluster.webUrlOf = () => site));
  cleanups.push(end);
  const team = await Team.create(cluster, addMember, options.scale);
  const shape = { port, delay: ROUND_TRIP / 2, setup: ROUND_TRIP };
  const link = await slowLine({ after: (close) => cleanups.push(close) }, `http://127.0.0.1:${cluster.replicas[0].web}`, shape);
  link.up.rate = link.down.rate = BYTES_PER_SECOND;
  const browser = await launch();
  cleanups.push(() => browser.close());
  for (const name of Object.keys(PARTS).filter((one) => chosen.includes(one))) {
    await PARTS[name](team, (member, width) => Tab.create(browser, link, options, member, width));
    for (const context of browser.contexts()) await context.close();
  }
} finally {
  for (const cleanup of cleanups.reverse()) await cleanup();
}
