// @ts-check
// A group chat is pushed like a direct message.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { Stage } from './stage.mjs';

describe('group chats', () => {
  const stage = new Stage();
  before(() => stage.start());
  after(() => stage.stop());

  it('a plain message is pushed urgently, except to a member who has chosen mentions', async () => {
    const { alice, bob, phone } = await stage.pair();
    const carol = await stage.account();
    const quietPhone = await stage.subscribe(carol);
    const room = `#${[alice.name, bob.name, carol.name].sort().join('-')}`;
    for (const request of [`join|${room}`, `set|${room}|access|closed`, `join|${room}|${bob.name}`, `join|${room}|${carol.name}`])
      await alice.ok(request);
    await carol.ok(`notify|${room}|mentioned`);
    const plain = await alice.send(room, 'lunch?');
    const { note, urgency } = await phone.next();
    assert.deepEqual([note.chat, note.id, urgency], [room, plain.id, 'high']);
    const mention = await alice.send(room, `@${carol.name} lunch?`);
    const first = (await quietPhone.next()).note;
    assert.deepEqual([first.id, first.count], [mention.id, 1]);
  });
});
