// @ts-check
// The leader of three replicas dies or hangs while it pushes. No message that alerts is missed, and a repeat has the same Topic and id.

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { IS_FULL } from '../tier/tier.mjs';
import { accept } from './service.mjs';
import { ownStage } from './stage.mjs';
import { until } from './wait.mjs';

/** @typedef {import('./service.mjs').Push} Push */
/** @typedef {import('./service.mjs').Device} Device */
/** @typedef {import('./stage.mjs').Stage} Stage */
/** A push that must be accepted. @typedef {{ device: Device, id: number }} Due */

const KILLS = IS_FULL ? 50 : 8;

/**
 * When the leader is killed. The service holds the requests for which `holds` is true, and accepts the others. The kill comes `pause`
 * milliseconds after the first request. The log notes progress once a second, so a longer pause lets a wrong note get there.
 * @type {{ holds: (push: Push) => boolean, pause: (round: number) => number }[]}
 */
const MOMENTS = [
  { holds: () => true, pause: () => 0 },
  { holds: () => false, pause: () => 0 },
  // The direct message is older than the mention. So the mention's answer must not mark it as told.
  { holds: ({ note }) => !note.chat.startsWith('#'), pause: () => 1300 },
  { holds: () => false, pause: (round) => (round * 137) % 1100 },
];

/** Three accounts with two devices each, and a room of all. @param {Stage} stage */
async function team(stage) {
  const alice = await stage.account();
  const people = [];
  for (const replica of stage.cluster.replicas) {
    const client = await stage.account(replica);
    people.push({ client, devices: [await stage.subscribe(client), await stage.subscribe(await stage.login(client))] });
  }
  return { alice, people, room: await stage.room(alice, ...people.map(({ client }) => client)) };
}

describe('a change of the leader', { concurrency: true }, () => {
  it(`${KILLS} kills of a leader that pushes lose no alert`, async (test) => {
    const stage = await ownStage(test, { replicas: 3 });
    const { cluster } = stage;
    const { alice, people, room } = await team(stage);
    const devices = people.flatMap((person) => person.devices);
    // This push is done and noted before the first kill, so no later leader may repeat it.
    const witness = await stage.pair();
    await witness.phone.about(await witness.alice.send(witness.bob.name, 'told once'));
    await stage.settle();
    const witnessed = witness.phone.pushes.length;

    /** @type {Set<Push>} */
    const accepted = new Set();
    const take = (/** @type {Push} */ push) => {
      accepted.add(push);
      accept(push);
    };
    const isAccepted = (/** @type {Due} */ { device, id }) => device.pushes.some((push) => push.note.id === id && accepted.has(push));
    /** @type {Due[]} */
    const due = [];

    for (let round = 0; round < KILLS; round++) {
      const { holds, pause } = MOMENTS[round % MOMENTS.length];
      const leader = await cluster.leader();
      const sender = await stage.login(alice, cluster.replicas[leader.id % 3]);
      const newest = due.at(-1)?.id ?? 0;
      /** @type {Promise<unknown> | undefined} */
      let killed;
      for (const device of devices) {
        device.otherwise = (push) => {
          if (!holds(push)) take(push);
          if (push.note.id <= newest) return;
          killed ??= pause(round) ? sleep(pause(round)).then(() => cluster.kill(leader)) : cluster.kill(leader);
          killed.then(() => devices.forEach((each) => (each.otherwise = take)));
        };
      }
      for (const person of people) {
        const { id } = await sender.send(person.client.name, `round ${round}`);
        due.push(...person.devices.map((device) => ({ device, id })));
      }
      const { id } = await sender.send(room, `@all round ${round}`);
      due.push(...devices.map((device) => ({ device, id })));
      await until(`a push in round ${round}`, () => killed?.then(() => true));
      // In every other turn, the others must push without the dead replica.
      const told = () => until(`all pushes of round ${round}`, () => due.every(isAccepted));
      if (Math.floor(round / MOMENTS.length) % 2) await told();
      await cluster.start(leader);
      await told();
      sender.close();
    }

    for (const { pushes } of devices) {
      const topics = new Set(pushes.map(({ note, topic }) => `${note.chat} ${topic}`));
      assert.equal(topics.size, 2, `one Topic for each chat: ${[...topics]}`);
    }
    const pushes = devices.flatMap((device) => device.pushes.map(({ note }) => ({ device, id: note.id })));
    const strays = pushes.filter((push) => !due.some(({ device, id }) => device === push.device && id === push.id));
    assert.deepEqual(
      strays.map(({ id }) => id),
      [],
      'pushes about messages that do not alert',
    );
    assert.equal(witness.phone.pushes.length, witnessed, 'a push from before the first kill is repeated');
    const held = pushes.length - accepted.size;
    test.diagnostic(`${KILLS} kills, ${due.length} pushes due, none missed, ${held} held open, ${accepted.size - due.length} repeated`);
  });

  it('a leader that was replaced while it hung sends nothing', async (test) => {
    const stage = await ownStage(test, { replicas: 3 });
    const { alice, bob, phone } = await stage.pair();
    const old = await stage.cluster.leader();
    const follower = stage.cluster.replicas[old.id % 3];
    const [sender, reader] = [await stage.login(alice, follower), await stage.login(bob, follower)];
    const sent = await sender.send(bob.name, 'hello');
    // The leader gets the time to learn of the message, but not to push it.
    await sleep(700);
    old.process?.kill('SIGSTOP');
    if (Date.now() - sent.time > 1900) return test.skip('the machine is too slow to stop the leader in time');
    await phone.about(sent);
    // Only a stale state has the message as unread from here on.
    await reader.ok(`read|${alice.name}|${sent.id}`);
    const pushes = phone.pushes.length;
    old.process?.kill('SIGCONT');
    await stage.settle();
    assert.equal(phone.pushes.length, pushes);
  });
});
