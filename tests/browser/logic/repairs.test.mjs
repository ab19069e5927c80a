// @ts-check
// The commands that the cluster's view gives for replicas that are down.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseReport } from '../../../crates/web/assets/features/cluster/report.js';
import { checkReplicas } from '../../../crates/web/assets/features/cluster/upkeep.js';

const OPTIONS = '--config a.yaml --data d';
const BY_HAND = {
  start: `plainsong server ${OPTIONS} -i {id}`,
  refill: `plainsong rebuild ${OPTIONS} --from-others -i {id}`,
  recover: `plainsong recover ${OPTIONS} --force -i {id} --lost {lost}`,
  usesApply: false,
};
const BY_APPLY = {
  start: 'systemctl restart plainsong@{id}',
  refill: 'plainsong apply',
  recover: 'plainsong apply --recover',
  usesApply: true,
};

/** Returns the commands in each remedy, for a report of replica 1. @param {string[]} lines @param {number} leader @param {typeof BY_HAND} [repairs] */
function commands(lines, leader, repairs) {
  const data = ['replica|1|follower|h:1|up|9|0', ...lines].map((line) => line.split('|'));
  const report = parseReport({ data, fields: `ok|status|1|${leader}|1|0`.split('|') }) ?? assert.fail();
  const setup = repairs && { supervisor: 'other', file: '', hasOnCall: false, create: '', apply: '', backup: '', repairs };
  return checkReplicas(report, [report], setup).map(({ remedy }) => remedy?.match(/`.*?`/g)?.join(' ').replaceAll('`', ''));
}

test('without a majority, the view gives the command that recovers, and otherwise does not', () => {
  const down = ['replica|2|follower|h:2|down|9|0', 'replica|3|follower|h:3|down|9|0'];
  assert.equal(commands(down, 0, BY_HAND).at(-1), `plainsong recover ${OPTIONS} --force -i 1 --lost 2,3`);
  assert.equal(commands(down, 0, BY_APPLY).at(-1), 'plainsong apply --recover');
  assert.equal(commands(down, 0).at(-1), 'plainsong apply --recover');
  assert.deepEqual(commands([down[0], 'replica|3|follower|h:3|up|9|0'], 0, BY_HAND), [`plainsong server ${OPTIONS} -i 2`]);
});

test('a replica that a recovery has left behind is refilled, and not just started', () => {
  const lines = ['replica|2|learner|h:2|down|0|0', 'detail|2|left_behind|recovery'];
  assert.deepEqual(commands(lines, 1, BY_APPLY), ['plainsong apply']);
  assert.deepEqual(commands(lines, 1, BY_HAND), [`plainsong rebuild ${OPTIONS} --from-others -i 2 plainsong server ${OPTIONS} -i 2`]);
});
