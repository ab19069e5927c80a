// @ts-check
// The state of the saved messages, the times of reminders, and the address of the chat with `@pager`.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PAGER, addressOf, nameIn } from '../../../crates/web/assets/connection/wire.js';
import { nextMonday } from '../../../crates/web/assets/features/later/times.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

process.env.TZ = 'Europe/Berlin';

/** Opens #ops. From then on, the test gets the requests and gives the replies. */
function openOps() {
  const page = joined(new Fake(), 'ann', '#ops');
  const { talk } = page;
  /** @type {string[]} */
  const sent = [];
  page.write = (line) => sent.push(line.replace(/^@[^|]*\|/, ''));
  const receive = (/** @type {string[]} */ ...lines) => lines.forEach((line) => talk.session.onLine(line, page.now));
  return { page, talk, sent, receive, list: () => [...talk.saved.items.values()].map(({ id, chat, due }) => `${id} ${chat} ${due}`) };
}

test('next Monday is never today, and keeps its hour across a change to summer time', () => {
  for (const [now, monday] of [
    ['2027-01-04T02:00', '2027-01-11T09:00'],
    ['2027-01-04T08:00', '2027-01-11T09:00'],
    ['2027-01-10T23:00', '2027-01-11T09:00'],
    ['2027-03-26T12:00', '2027-03-29T09:00'],
  ])
    assert.equal(nextMonday(Date.parse(now)), Date.parse(monday), now);
});

test('the chat with @pager has an address, which is not that of the account pager', () => {
  for (const name of [PAGER, 'pager']) assert.equal(nameIn(addressOf(name, 7)), name);
});

test('an item is shown while it waits, and not after its refusal', () => {
  const { talk, sent, receive, list } = openOps();
  talk.saved.save('#ops', 7, 1000);
  assert.deepEqual([sent, list()], [['later|7|1970-01-01T00:00:01.000Z'], ['7 #ops 1000']]);
  receive('ok|later');
  talk.saved.save('#ops', 8);
  receive('err|TOO_MANY|full');
  assert.deepEqual(list(), ['7 #ops 1000']);
  assert.match(`${talk.outbox.refused[0].error}`, /1,000 messages/);
});

test('the list follows the other devices, erasures and memberships', () => {
  const { receive, list } = openOps();
  const event = (/** @type {string} */ chat, /** @type {string} */ rest) => receive(`event|${chat}|2027-01-04T09:00:00.000Z|${rest}`);
  for (const value of ['6|done|-', '7|#ops|-', '8|#ops|-', '9|bob|-', '10|bob|-', '10|done']) event('ann', `later|ann|${value}`);
  event('#ops', 'erased|bob|7');
  assert.deepEqual(list(), ['6 done 0', '8 #ops 0', '9 bob 0']);
  event('#ops', 'removed|bob|ann');
  assert.deepEqual(list(), ['6 done 0', '9 bob 0']);
});

test('/remind writes a note to oneself, and saves it', async () => {
  const { page, sent, receive } = openOps();
  for (const wrong of ['/remind', '/remind 2h', '/remind soon call']) assert.match(`${await page.run(wrong)}`, /^Type /);
  const result = page.run('/remind me in 1h30m call | the bank');
  receive('ok|sent|ann|70|2027-01-04T09:00:00.000Z', 'ok|later');
  assert.deepEqual([await result, sent], ['', ['send|ann|call | the bank', 'later|70|90m', 'later']]);
});
