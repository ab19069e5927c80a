// @ts-check
// The figures of the look back, and its Markdown.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { countPerDay, frequentAlerts, medianTimeUntil, periodOf } from '../../../crates/web/assets/features/look-back/figures.js';
import { formatWait, toMarkdown } from '../../../crates/web/assets/features/look-back/wording.js';

process.env.TZ = 'Europe/Berlin';

const INCIDENT = { id: 52, room: '#ops', severity: '', rank: 0, time: 0, alert: 'disk', text: 'disk' };

test('a week has seven local days, also when the clocks change', () => {
  const now = Date.parse('2027-03-29T10:00+02:00');
  const { days, from, until } = periodOf(now, 7);
  assert.deepEqual([from, until], ['2027-03-23T00:00+01:00', '2027-03-30T00:00+02:00'].map(Date.parse));
  assert.equal(periodOf(now, 7, 1).until, from);
  const times = ['2027-03-28T00:00+01:00', '2027-03-28T23:59+02:00', '2027-03-29T00:00+02:00'].map(Date.parse);
  assert.deepEqual(
    countPerDay(
      times.map((time) => ({ ...INCIDENT, time })),
      days,
    ).map(({ count }) => count),
    [0, 0, 0, 0, 0, 2, 1],
  );
});

test('the median leaves out incidents that nobody acknowledged', () => {
  const median = (/** @type {number[]} */ times) =>
    medianTimeUntil([INCIDENT, ...times.map((time) => ({ ...INCIDENT, acknowledged: { time, name: 'bob' } }))], 'acknowledged');
  assert.deepEqual([[], [100, 9, 20], [100, 9, 20, 30]].map(median), [undefined, 20, 25]);
  assert.deepEqual([0, 59_600, 250_000, 3_601_000, 90_000_000].map(formatWait), ['0 s', '1 min', '4 min 10 s', '1 h', '1 d 1 h']);
  assert.deepEqual(frequentAlerts([{ ...INCIDENT, alert: 'load' }, INCIDENT, INCIDENT]), [
    ['disk', 2],
    ['load', 1],
  ]);
});

test('texts stay text in Markdown, and gaps are named', () => {
  const entries = [
    { time: 1000, what: 'reply', name: '_bob_', text: '![a](b) <img>' },
    { time: 2000, what: 'reply', name: 'cy', text: 'a\u2028# b' },
  ];
  const markdown = toMarkdown({
    incident: { ...INCIDENT, text: '```\u2028# x' },
    entries,
    omitted: 7,
    isComplete: false,
    hasMoreReplies: false,
  });
  const expected = [
    '\n````text\n```\n# x\n````\n',
    '- 1970-01-01 00:00:01 \\_bob\\_ replied: !\\[a\\](b) \\<img\\>\n',
    'cy replied:\n  ```text\n  a\n  # b\n  ```\n\nEarly events may be missing',
    '7 events from the middle',
  ];
  for (const part of expected) assert.ok(markdown.includes(part), markdown);
});
