// @ts-check
// The web client reads the commands of slash-commands.txt as the terminal client does.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { editRotation } from '../../../crates/web/assets/features/oncall/rotation-form.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

process.env.TZ = 'Europe/Berlin';

const rows = readFileSync(new URL('slash-commands.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((row) => row.startsWith('/'));
assert.ok(rows.length > 0);

/** Opens #ops for a member of #db, and collects the requests from then on. */
function openOps() {
  const page = joined(new Fake(), 'ann', '#db');
  const { talk } = page;
  talk.search.find('#ops', (found) => talk.show(found));
  page.settle();
  /** @type {string[]} */
  const sent = [];
  page.write = (line) => sent.push(line.replace(/^@[^|]*\|/, ''));
  return { page, talk, sent };
}

for (const row of rows) {
  test(row, async (context) => {
    context.mock.method(Date, 'now', () => Date.parse('2027-01-12T02:37+01:00'));
    const [command, wanted] = row.split(' => ');
    const { page, talk, sent } = openOps();
    /** @type {Partial<typeof talk>} */
    const views = {
      showRoom(room, names) {
        if (names) return editRotation(talk, room, names);
        talk.schedule.showRoom(room);
        return talk.schedule.update(Date.now());
      },
      showView(_, { room } = {}) {
        if (room) return void views.showRoom?.(room);
        talk.schedule.showAll('on call', true);
        return talk.callable.refresh();
      },
    };

    const result = page.run(command, views) ?? assert.fail('an unknown command');
    if (wanted === 'refused') {
      assert.deepEqual(sent, []);
      assert.ok(await result);
      return;
    }
    if (command.startsWith('/shifts')) {
      // The page first asks whether the room has a rotation.
      sent.length = 0;
      for (const line of ['rotation|ann|||5m|1h', `ok|oncall|${talk.schedule.shownRoom}|-`]) talk.session.onLine(line, page.now);
      await new Promise(setImmediate);
    }
    assert.equal(wanted.endsWith('…') ? `${sent[0]?.slice(0, wanted.length - 1)}…` : sent[0], wanted);
  });
}

// The terminal client first lists the room's incidents, so these cannot be rows of the table.
for (const [command, wanted] of [
  ['/ack', 'acknowledge|51'],
  ['/resolve all', 'resolve|51'],
  ['/ack #db 2h', 'acknowledge|52|2h'],
  ['/resolve #db all', 'resolve|52'],
]) {
  test(`${command} acts on the seen incidents of one room`, () => {
    const { page, talk, sent } = openOps();
    for (const one of [
      { id: 51, room: '#ops' },
      { id: 52, room: '#db' },
      { id: 53, room: '#db' },
    ])
      talk.incidents.meet(one.id, one.room).text = 'down';
    talk.incidents.markSeen([51, 52]);
    page.run(command);
    assert.deepEqual(sent, [wanted]);
  });
}

test('outside a room, /page takes the name of one', async () => {
  const { page, talk, sent } = openOps();
  talk.chats.open = 'bob';
  assert.match((await page.run('/page down')) ?? '', /only in a room/);
  page.run('/page #db @bob down');
  assert.deepEqual(sent, ['trigger|#db|bob||down']);
});
