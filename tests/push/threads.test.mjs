// @ts-check
// The followers of a thread are notified as for a mention, and find the replies in `activity`.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { Stage } from './stage.mjs';

/** @param {import('./client.mjs').Client} client @param {string} request @param {string} word */
const list = async (client, request, word) =>
  (await client.lines(request)).filter((line) => line.startsWith(`${word}|`)).map((line) => line.split('|').slice(1));

describe('followers', { concurrency: true }, () => {
  const stage = new Stage();
  before(() => stage.start());
  after(() => stage.stop());

  /** Bob follows a thread that Alice has started. */
  async function followed() {
    const pair = await stage.pair();
    const room = await stage.room(pair.alice, pair.bob);
    const { id: root } = await pair.alice.send(room, 'the broker is down');
    await pair.bob.ok(`follow|${root}`);
    return { ...pair, room, root, reply: (text = 'do not restart it') => pair.alice.post(`reply|${root}|${text}`) };
  }

  it('get an urgent push even after skimming the room, but no mention', async () => {
    const { bob, phone, room, root, reply } = await followed();
    const { id } = await reply();
    assert.deepEqual(await list(bob, 'notify', 'notify'), []);
    assert.ok(!(await list(bob, `thread|${root}`, 'event')).some((event) => event[2] === 'mentioned'));
    await bob.ok(`skim|${room}|${id}`);
    const { note, urgency } = await phone.next();
    assert.deepEqual([note.chat, note.id, note.text, urgency], [room, id, 'do not restart it', 'high']);
    assert.deepEqual(await list(bob, 'activity', 'activity'), [[`${id}`, room, 'reply', 'new']]);
    await bob.ok(`read|${room}|${id}`);
    assert.deepEqual(await list(bob, 'activity', 'activity'), [[`${id}`, room, 'reply', 'seen']]);
  });

  for (const how of /** @type {const} */ (['muting', 'blocking', 'unfollowing', 'leaving'])) {
    it(`get no push after ${how}`, async () => {
      const { alice, bob, phone, room, root, reply } = await followed();
      await bob.ok(
        { muting: `notify|${room}|nothing`, blocking: `block|${alice.name}`, unfollowing: `unfollow|${root}`, leaving: `leave|${room}` }[
          how
        ],
      );
      await reply();
      const control = await (await stage.account()).send(bob.name, 'control');
      const { note } = await phone.next();
      assert.deepEqual([note.id, note.badge], [control.id, 1]);
    });
  }

  it('can page through more replies than one query reads, which hide nothing of the room', async () => {
    const { alice, bob, room, root, reply } = await followed();
    const ids = [];
    for (let count = 0; count < 520; count++) ids.unshift(`${(await reply()).id}`);
    assert.deepEqual(
      (await list(bob, 'activity||300', 'activity')).map(([id]) => id),
      ids.slice(0, 300),
    );
    assert.deepEqual(
      [await bob.ok('activity||300'), await bob.ok(`activity|${ids[299]}|300`)],
      [
        ['300', ids[299], 'ready'],
        ['220', '', 'ready'],
      ],
    );
    await bob.ok(`seen|${ids[0]},${ids[2]}`);
    assert.deepEqual(
      (await list(bob, `activity|>${ids[4]}||new`, 'activity')).map(([id]) => id),
      [ids[1], ids[3]],
    );

    const broadcast = await alice.post(`broadcast|${root}|it is back`);
    for (const position of ['', '>0'])
      assert.deepEqual(
        (await list(bob, `toplevel|${room}|${position}`, 'past')).map(([id]) => Number(id)),
        [root, broadcast.id],
      );
    assert.deepEqual([(await list(bob, 'chats', 'chat'))[0][4], (await list(bob, 'chats|toplevel', 'chat'))[0][4]], ['522', '2']);
  });
});
