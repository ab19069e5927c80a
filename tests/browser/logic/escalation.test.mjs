// @ts-check
// What the web client makes of escalations, shifts on working days, and rooms that take callers.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { describeEscalation, describeSkipped, listNonMembers } from '../../../crates/web/assets/features/oncall/escalation.js';
import { currentDuty, isOnDutySoon, listScheduled } from '../../../crates/web/assets/features/oncall/shifts.js';
import { WEEKDAYS } from '../../../crates/web/assets/store/typed-times.js';
import { describeShift } from '../../../crates/web/assets/features/oncall/wording.js';
import { parseTiming, splitShift, warnAboutWeekend } from '../../../crates/web/assets/features/oncall/working-days.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

/** @import { RoomSchedule } from '../../../crates/web/assets/features/oncall/types.js' */

process.env.TZ = 'Europe/Berlin';

test('the warning about the weekend agrees with a count of the turns', () => {
  for (const shift of ['1d mon-fri', '1d mon-sat', '1d mon-thu', '1d mon,wed,fri', '1d']) {
    const { days } = splitShift(shift);
    const handoffs = days.length ? days : WEEKDAYS;
    for (let people = 1; people <= 30; people++) {
      const turns = Array.from({ length: people }, () => handoffs).flat();
      const weekend = days.length ? handoffs.slice(-1) : ['sat', 'sun'];
      const { size } = new Set(turns.flatMap((day, turn) => (weekend.includes(day) ? turn % people : [])));
      const wanted = size === people ? '^$' : size === 1 ? 'the same person always' : `the same ${size} always`;
      assert.match(warnAboutWeekend(shift, people), new RegExp(wanted), `${shift} with ${people}`);
    }
  }
  assert.equal(warnAboutWeekend('1w', 7), '');
});

test('the days of a shift are read and named', () => {
  assert.deepEqual(['1w', '1d mon-fri', '1d mon,wed'].map(describeShift), ['1 week', '1 day, Mon–Fri', '1 day, Mon, Wed']);
  assert.deepEqual(parseTiming('1d Monday-Friday 2027-01-04T09:00 Asia/Tokyo'), {
    shift: '1d mon-fri',
    start: '2027-01-04T09:00[Asia/Tokyo]',
  });
  assert.deepEqual(parseTiming('1w'), { shift: '1w', start: '' });
  for (const typed of ['1w mon-fri', '1d someday', '1d 2027-02-31', '1d 2027-01-04T09:00Z', '7'])
    assert.equal(parseTiming(typed), undefined);
});

/** Anna alone takes the shifts. The lead changes at 50. */
const WITH_LEAD = /** @type {RoomSchedule} */ (
  /** @type {unknown} */ ({
    names: ['anna'],
    order: [{ name: 'anna' }, { name: 'lena' }, { name: 'max' }],
    orderUntil: 50,
    overrides: [],
    shifts: [{ name: 'anna', from: 0, until: 100 }],
    outlook: {
      backups: [
        { name: 'lena', from: 0, until: 50 },
        { name: 'leo', from: 50, until: 100 },
      ],
    },
    fetchedAt: 1,
  })
);

test('a lead takes no shift, and hands over by the other room’s schedule, also in a saved copy', () => {
  assert.deepEqual(currentDuty(WITH_LEAD, 49), { name: 'anna', backup: 'lena', until: Infinity, next: '' });
  assert.equal(currentDuty(WITH_LEAD, 50).backup, 'leo');
});

test('the people of an escalation are in the schedule', () => {
  assert.deepEqual(listScheduled(WITH_LEAD), ['anna', 'lena', 'max', 'leo']);
  assert.deepEqual(
    ['max', 'leo', 'sam'].map((name) => isOnDutySoon(WITH_LEAD, name, 1)),
    [true, true, false],
  );
});

test('an escalation and its skipped targets are put into words', () => {
  assert.equal(
    describeEscalation({ after: 2, targets: ['#leads', 'max'] }),
    'An incident pages the first 2 people of the rotation, then whoever is on call in #leads, then max, then the rest of the rotation.',
  );
  const lines = [
    '#leads|leo|no_member',
    '#leads|lena|no_member',
    'lena|lena|no_member',
    '#db||no_member',
    'max|max|suspended',
    '#a||empty',
    '#b||private',
    '||gone',
  ];
  const skipped = lines.map((line) => line.split('|')).map(([target, name, why]) => ({ target, name, why }));
  assert.deepEqual(listNonMembers(skipped), ['lena', 'leo']);
  assert.equal(
    describeSkipped('#ops', skipped),
    'Skipped in the escalation: lena and leo are not in #ops. Some people of #db are not in #ops. Ask that team whom to add. max is suspended. ' +
      'Nobody is on call in #a. #b is private, and takes no pages from other teams. A target does not exist any more.',
  );
});

/** An account in #support, whose requests the test answers. */
function openSupport() {
  const page = joined(new Fake(), 'sam', '#support');
  const { talk } = page;
  /** @type {string[]} */
  const sent = [];
  page.write = (line) => sent.push(line.replace(/^@[^|]*\|/, ''));
  async function answer(/** @type {string[]} */ ...lines) {
    for (const line of lines) talk.session.onLine(line, page.now);
    await new Promise(setImmediate);
  }
  const { notices } = page;
  return { talk, sent, answer, notices, run: (/** @type {string} */ typed) => page.run(typed) };
}

test('/page reaches a room that takes callers, and leaves no incident behind', async () => {
  const { talk, sent, answer, notices, run } = openSupport();
  const named = run('/page #ops @bob down');
  await answer('oncall|anna|0', 'ok|oncall|#ops|-');
  assert.match(`${await named}`, /^Only members/);

  const result = run('/page #ops down');
  for (let asked = 0; asked < 2; asked++) await answer('oncall|anna|0', 'ok|oncall|#ops|-');
  assert.equal(sent.at(-1), 'trigger|#ops|||down');
  await answer('ok|trigger|72|new|2027-01-04T09:00:00.000Z');
  assert.equal(await result, '');
  assert.match(notices.join(), /@pager will tell you/);
  assert.deepEqual([talk.incidents.open, talk.chats.get('#ops')], [[], undefined]);
});

test('the rooms that take callers are asked for only while they are shown, and can be paged after a reload without a connection', async () => {
  const { talk, sent, answer, run } = openSupport();
  talk.callable.refresh();
  assert.deepEqual(sent, []);
  talk.schedule.views.add('on call');
  talk.callable.refresh();
  talk.callable.tick();
  assert.deepEqual(sent, ['oncall']);
  await answer('callable|#ops|anna', 'callable|#db|', 'ok|oncall||2');

  talk.keep.set('name', talk.me);
  talk.savedOnCall.save(1);
  talk.callable.rooms = [];
  talk.savedOnCall.restore();
  talk.session.isLoggedIn = false;
  run('/page #ops down');
  await answer();
  assert.deepEqual(
    talk.outbox.waiting.map(({ kind, chat, text }) => [kind, chat, text]),
    [['page', '#ops', 'down']],
  );
});
