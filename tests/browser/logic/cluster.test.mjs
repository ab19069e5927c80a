// @ts-check
// The words in which the web client describes the cluster, and the steps that change its config.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { listPagingSteps } from '../../../crates/web/assets/features/admin/host-setup.js';
import {
  LeaderHistory,
  chooseBest,
  describeCluster,
  describeReplica,
  parseReport,
} from '../../../crates/web/assets/features/cluster/report.js';
import { checkBackups, checkCertificates, checkPaging } from '../../../crates/web/assets/features/cluster/upkeep.js';
import { learnCodes } from '../../../crates/web/assets/connection/codes.js';

const DAY = 86_400;

/** The answer of replica `by`, which says of the replicas 1, 2, … whether they are up. @param {{ by?: number, leader?: number, term?: number, spare?: number, up?: string, details?: string[] }} facts */
function report({ by = 1, leader = 1, term = 1, spare = 1, up = 'up up up', details = [] }) {
  const rows = up.split(' ').map((state, at) => `replica|${at + 1}|${at + 1 === leader ? 'leader' : 'follower'}|h:1|${state}|9|0`);
  const data = [...rows, ...details.map((detail) => `detail|${detail}`)].map((line) => line.split('|'));
  return parseReport({ data, fields: `ok|status|${by}|${leader}|${term}|${spare}`.split('|') }) ?? assert.fail();
}

test('a leader that is cut off is not believed, and is not called down while it answers', () => {
  const [old, current] = [report({ up: 'up down down' }), report({ by: 3, leader: 2, term: 2, spare: 0, up: 'down up up' })];
  assert.equal(chooseBest([old, current, report({ leader: 0, term: 9 })]), current);
  assert.deepEqual(
    [[old, current], [current]].map((all) => describeReplica(current.replicas[0], current, all).text),
    ['Cut off', 'Down'],
  );
  assert.match(describeCluster(old).text, /^Only 1 of 3 replicas is up, and 2 are needed/);
  const history = new LeaderHistory();
  [old, current, old].forEach((one, time) => history.learn(one, time));
  assert.deepEqual(history.change, { from: 1, to: 2, time: 1 });
});

test('full disks stop a cluster whose replicas are all up', () => {
  assert.equal(describeCluster(report({ details: ['1|disk|full', '2|disk|full'] })).level, 'problem');
});

test('an old backup and an overdue certificate are problems with a remedy', () => {
  const backups = (/** @type {number[]} */ ...days) =>
    checkBackups(
      days.map((age, at) => report({ by: at + 1, details: [`${at + 1}|backup|${age * DAY}`] })),
      undefined,
      0,
    )[0];
  assert.deepEqual(
    [backups(), backups(9, 1), backups(9, 3)].map(({ level, remedy }) => [level, Boolean(remedy)]),
    [
      ['warning', true],
      ['good', false],
      ['problem', true],
    ],
  );
  const certificate = (/** @type {number} */ days, /** @type {string} */ source) =>
    checkCertificates([report({ details: [`1|certificate|${days * DAY} ${90 * DAY} ${source}`] })], 0)[0].level;
  assert.deepEqual(
    [certificate(31, 'acme'), certificate(30, 'acme'), certificate(15, 'files'), certificate(14, 'files')],
    ['good', 'problem', 'good', 'problem'],
  );
  assert.match(
    checkCertificates([report({ details: ['1|certificate_order|port 80 is closed'] })], 0)[0].cause,
    /no certificate yet: port 80 is closed/,
  );
});

test('paging is not called ready while a room of others cannot page, and a fault of an own room is said once', () => {
  const reach = (/** @type {string[]} */ ...causes) => ({
    isListed: true,
    services: ['ntfy'],
    people: [],
    findings: causes.map((cause) => ({ isProblem: true, cause, remedy: 'mend it' })),
  });
  const failing = report({ details: ['1|paging|a room cannot page'] });
  assert.deepEqual(
    checkPaging(failing, [['#ops', reach()]]).map(({ level, cause }) => [level, cause]),
    [['problem', 'a room cannot page']],
  );
  const count = (/** @type {string} */ text) =>
    checkPaging(report({ details: [`1|paging|${text}`] }), [['#ops', reach('no phone')]]).length;
  assert.equal(count('a room cannot page'), 2, 'a text without a code is shown');
  learnCodes({
    data: [
      ['code', 'CANNOT_PAGE', 'a room cannot page'],
      ['code', 'CANNOT_PAGE', 'silent rooms: {}'],
    ],
  });
  assert.deepEqual(['silent rooms: 1', 'silent rooms: 2'].map(count), [1, 2]);
  assert.deepEqual(
    checkPaging(failing, [['#ops', reach('#ops cannot page: no phone')]]).map(({ remedy }) => remedy),
    ['mend it'],
  );
  assert.equal(checkPaging(report({}), [['#ops', reach()]])[0].cause, 'ready in #ops');
});

test('a config that has the section oncall gets no second one, and names stay strings', () => {
  const setup = {
    supervisor: 'service',
    file: '/etc/plainsong/config.yaml',
    hasOnCall: true,
    create: '',
    apply: 'sudo plainsong apply',
    backup: '',
  };
  assert.deepEqual(
    listPagingSteps(setup, { room: '#a"b', server: '' }).map(({ text }) => text),
    ['  rooms: ["#a\\"b"]', 'sudo plainsong apply'],
  );
});

test('the lag of a replica that has been down since a restart is unknown', () => {
  const data = ['replica|1|leader|h:1|up|9|0', 'replica|2|follower|h:2|down|0|0'].map((line) => line.split('|'));
  const lags = parseReport({ data, fields: 'ok|status|1|1|1|0'.split('|') })?.replicas.map(({ lag }) => lag);
  assert.deepEqual(lags, [0, undefined]);
});
