// @ts-check
// How the web client words notices and gaps in a team's phones, and the CSV of its duties.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toCsv } from '../../../crates/web/assets/features/look-back/csv.js';
import { medianTimeUntil } from '../../../crates/web/assets/features/look-back/figures.js';
import { askAboutAfternoon } from '../../../crates/web/assets/store/typed-times.js';
import { describePeriod, describeTypedPeriod } from '../../../crates/web/assets/features/oncall/wording.js';
import { warnAboutPeople } from '../../../crates/web/assets/features/phones/reach.js';
import { countWaiting } from '../../../crates/web/assets/features/oncall/waiting-alerts.js';
import { listGroups } from '../../../crates/web/assets/features/oncall/titles.js';
import { findIncidents, linkIncidents, linkSchedule, withLocalTimes } from '../../../crates/web/assets/store/text/notices.js';
import { formatTime } from '../../../crates/web/assets/store/dates.js';

/** @import { Incident } from '../../../crates/web/assets/features/oncall/types.js' */

process.env.TZ = 'Europe/Berlin';
const THURSDAY = Date.parse('2027-01-07T12:00Z');

test('the times of a notice are those of its reader', () => {
  const text = 'bob is absent from 2027-03-27 23:00 UTC until 2028-07-01 07:00 UTC. 2027-13-01 00:00 UTC';
  assert.equal(withLocalTimes(text, THURSDAY), 'bob is absent from Sun 28 Mar 00:00 until Sat 1 Jul 2028 09:00. 2027-13-01 00:00 UTC');
});

test('on a Thursday, next Thursday has a date', () => {
  assert.deepEqual(
    ['2027-01-13T22:59Z', '2027-01-14T08:00Z'].map((time) => formatTime(Date.parse(time), THURSDAY)),
    ['Wed 23:59', 'Thu 14 Jan 09:00'],
  );
});

test('only the ids of incidents become links, and a title stays text', () => {
  const text = 'Open incidents: 52 (triggered), 53 (acknowledged), and 7 more. Incident 60 has stopped paging after 300 steps.';
  assert.deepEqual(findIncidents(text), ['52', '53', '60']);
  const links = linkIncidents(['The alerts of incidents 52, 53.'], '#ops', { 52: '*down* https://evil.example' }).filter(
    (part) => typeof part !== 'string',
  );
  assert.deepEqual(links.slice(0, 2), [
    { tag: 'a', link: '#ops/52', inside: ['52 “\u2068*down* https://evil.example\u2069”'] },
    { tag: 'a', link: '#ops/53', inside: ['53'] },
  ]);
});

test('a handoff has one link', () => {
  const text = 'bob is now on call. Open incidents: 52 (triggered), 53 (acknowledged), and 7 more.';
  const links = [...linkIncidents([text], '#ops', { 52: 'down' }), ...linkSchedule(text, '#ops')].filter(
    (part) => typeof part !== 'string' && part.link,
  );
  assert.deepEqual(links, [{ tag: 'a', link: '#/oncall/incidents/ops', inside: ['See the incidents'] }]);
});

test('a storm names open incidents before resolved ones, and an unrated one before a warning', () => {
  /** @type {any[]} */
  const incidents = [
    ['resolved', 4],
    ['resolved', 4],
    ['triggered', 2],
    ['triggered', 0],
    ['triggered', 3],
  ].map(([state, rank], id) => ({ id, state, text: `alert ${id}`, severity: { word: `${rank}`, rank } }));
  assert.deepEqual(listGroups(incidents), ['[3] alert 4', '[0] alert 3', '[2] alert 2', 'and 2 more']);
});

test('hours that may end in the afternoon raise a question', () => {
  assert.equal(askAboutAfternoon('mon-fri 8:30-5:30'), 'Do you mean 8:30-17:30? For a period that ends the next morning, type 8:30-05:30.');
  assert.deepEqual(['9-17', '22-6', '9-05', '2-4', '8:30-12'].map(askAboutAfternoon), ['', '', '', '', '']);
});

test('a person without a phone is told apart from one who has not tested it', () => {
  const people = [
    { name: 'ann', methods: ['push'], tested: ['push'] },
    { name: 'bob', methods: ['ntfy', 'push'], tested: ['push'] },
    { name: 'cy', methods: ['ntfy'], tested: ['ntfy'] },
  ];
  assert.equal(warnAboutPeople({ isListed: true, services: ['ntfy'], people }), 'No phone: ann. Not tested: bob.');
});

test('a hold is left out of the time to acknowledge, but not of the time to resolve', () => {
  const answer = { name: 'ann', time: 10_000 };
  const incident = {
    id: 1,
    room: '#ops',
    severity: '',
    rank: 0,
    time: 1000,
    alert: '',
    text: '',
    acknowledged: answer,
    resolved: answer,
    held: 7000,
  };
  assert.deepEqual([medianTimeUntil([incident], 'acknowledged'), medianTimeUntil([incident], 'resolved')], [2000, 9000]);
});

test('no name becomes a formula in a spreadsheet', () => {
  const services = ['=1+1', '-a"b', 'x;@y', 'zoë'].map((name) => ({ name, room: '#ops', onCall: 5_400_000, backup: 0, pages: 2 }));
  const [head, ...rows] = toCsv(services, ['2027-01-01', '2027-01-31'], 'Asia/Tokyo').split('\r\n');
  assert.ok(head.startsWith('\ufeff"Person","Room",'));
  assert.deepEqual(
    rows.map((row) => row.replace(',"#ops","2027-01-01","2027-01-31",1.5,0,2,"Asia/Tokyo"', '')),
    [`"'=1+1"`, `"'-a""b"`, `"x;'@y"`, '"zoë"', ''],
  );
});

test('a confirmation names the period that was typed', () => {
  for (const [typed, words] of [
    ['8h', 'for 8 hours'],
    ['2027-04-20', 'for all of Tue 20 Apr 2027'],
    ['2027-04-20 2027-04-22', 'from Tue 20 Apr 2027 to the end of Thu 22 Apr 2027'],
    ['2027-04-20T18:00', 'from now until Tue 20 Apr 2027 18:00'],
    ['2027-04-20T18:00[Asia/Tokyo] 2d', 'from Tue 20 Apr 2027 18:00 [Asia/Tokyo] for 2 days'],
  ])
    assert.equal(describeTypedPeriod(typed.split(' ')), words);
});

test('a period that is over has its own start', () => {
  const [from, until] = [2, 9].map((day) => new Date(2027, 0, day, 9).getTime());
  assert.equal(describePeriod({ name: 'bob', from, until }, until - 1), 'Now – Sat 9 Jan 09:00');
  assert.equal(describePeriod({ name: 'bob', from, until }, until), 'Sat 2 Jan 09:00 – Sat 9 Jan 09:00');
});

test('only warning and info wait, and the rarest alert comes first', () => {
  const incidents = [2, 2, 1, 0, 3, 4].map((rank) => ({ alert: `rank ${rank}`, rank }));
  assert.equal(countWaiting(incidents).join(' '), 'rank 1,1 rank 2,2');
});

test('the row of a storm names what waits before what is answered, each with its severity', () => {
  const incidents = [
    { id: 1, text: 'db down', state: 'acknowledged', severity: { word: 'critical', rank: 4 } },
    { id: 2, text: 'disk', state: 'acknowledged', severity: { word: 'warning', rank: 2 } },
    { id: 3, text: 'disk', state: 'triggered', severity: { word: 'warning', rank: 2 } },
  ];
  assert.deepEqual(listGroups(/** @type {Incident[]} */ (incidents)), ['[warning] disk', '[critical] db down', '[warning] disk']);
});
