// @ts-check
// The logic of admins, invitations and reset links, against the cluster in memory.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { createLink, listLinks, revokeLink } from '../../../crates/web/assets/features/admin/links.js';
import { handOver, listPeople, setSuspended } from '../../../crates/web/assets/features/admin/moderation.js';
import { Redemption, tokenIn } from '../../../crates/web/assets/features/login/redemption.js';
import { Fake } from '../support/fake.mjs';
import { exchange, joined } from '../support/pages.mjs';
import { listMembers } from '../../../crates/web/assets/store/rooms.js';

/** @import { Fields, Reply } from '../../../crates/web/assets/connection/wire.js' */

/** @type {Reply} */
const UNKNOWN = { code: 'UNKNOWN', data: [], isForNow: true };
const ADMIN_PASSWORD = 'only for links';

/** @param {string} text */
const plain = (text) => text.replace(/[\u2068\u2069]/g, '');

/** ann is an admin, and has logged in with a ticket. */
function team() {
  const fake = new Fake();
  const [ann, bob] = [joined(fake, 'ann'), joined(fake, 'bob')];
  Object.assign(fake.accounts.get('ann') ?? {}, { password: ADMIN_PASSWORD });
  fake.people.setAdmin('ann');
  ann.reload();
  ann.settle();
  const invite = async (uses = 1) =>
    (await ann.finish(createLink(ann.talk, ADMIN_PASSWORD, 'invite', ['7d', uses, '#ops']))).token ?? assert.fail();
  /** @param {string} token @param {import('../../../crates/web/assets/connection/exchange.js').Exchange} send */
  const open = async (token, send = (requests) => exchange(fake, requests)) => {
    const redemption = new Redemption(send, token);
    await redemption.describe();
    return redemption;
  };
  return { fake, ann, bob, invite, open };
}

test('creating a link needs the password, and leaves neither it nor its privilege behind', async () => {
  const { fake, ann, invite } = team();
  for (const password of ['wrong', ann.keep.get('ticket'), 'two\nlines']) {
    assert.deepEqual((await ann.finish(createLink(ann.talk, password, 'invite', ['7d', 1]))).problem, 'Your password is wrong.');
  }
  assert.equal(fake.people.links.size, 0);
  const token = await invite();
  assert.ok(ann.talk.session.isLoggedIn);
  assert.deepEqual(
    [...fake.connections].filter(({ me }) => me === 'ann').map(({ isByTicket }) => isByTicket),
    [true],
  );
  assert.doesNotMatch(JSON.stringify([ann.keep, ann.tab, ann.talk.login.account]), new RegExp(`${ADMIN_PASSWORD}|${token}`));
});

test('a link whose reply was lost is created again, and the first one is revoked', async () => {
  const { fake, ann, invite } = team();
  const earlier = await invite();
  let losses = 1;
  ann.site.exchange = async (requests) => {
    const replies = await exchange(fake, requests);
    return losses-- > 0 ? [replies[0], UNKNOWN] : replies;
  };
  const token = await invite();
  await ann.finish(listLinks(ann.talk.session));
  await ann.finish(listLinks(ann.talk.session));
  assert.equal(fake.people.links.size, 3);
  assert.deepEqual(
    [...fake.people.links].filter(([, link]) => !link.isRevoked).map(([one]) => one),
    [earlier, token],
  );
});

test('an invitation names its admin and rooms, and a refusal does not use it up', async () => {
  const { fake, invite, open } = team();
  const redemption = await open(`${tokenIn(`#link=${await invite()}`)}.`);
  assert.deepEqual(redemption.link, { kind: 'invite', by: 'ann', rooms: ['#ops'], name: '' });
  /** @type {[string, string, RegExp][]} */
  const refused = [
    ['bob', 'password', /is taken/],
    ['', 'password', /Choose an account name/],
    ['c d', 'password', /not allowed/],
    ['c’d', 'password', /curly/],
    ['cyd', ' ', /Choose a password/],
    ['cyd', 'ticket-1', /not allowed/],
  ];
  for (const [name, password, problem] of refused) assert.match((await redemption.redeem(name, password)).problem, problem);
  assert.deepEqual(await redemption.redeem('@Cyd', 'long | enough'), { name: 'cyd', problem: '' });
  assert.deepEqual([fake.rooms.get('#ops')?.members, fake.accounts.get('cyd')?.password], [['ann', 'bob', 'cyd'], 'long | enough']);
  assert.equal(tokenIn('#link%3Droom'), undefined);
});

test('used, expired, revoked and unknown links each say so', async () => {
  const { fake, ann, invite, open } = team();
  const [used, expired, revoked] = [await invite(), await invite(), await invite()];
  const [first, second] = [await open(used), await open(used)];
  await first.redeem('cyd', 'password');
  assert.match((await second.redeem('dan', 'password')).problem, /already been used/);
  Object.assign(fake.people.links.get(expired) ?? {}, { expires: Date.now() });
  const { links } = await ann.finish(listLinks(ann.talk.session));
  assert.deepEqual(
    links.map(({ kind, by, usesLeft, target }) => [kind, by, usesLeft, target]),
    [['invite', 'ann', 1, '#ops']],
  );
  assert.equal(await ann.finish(revokeLink(ann.talk.session, links[0].id)), '');
  for (const [token, state] of [
    [used, 'has already been used'],
    [expired, 'has expired'],
    [revoked, 'has been revoked'],
  ]) {
    assert.equal(plain((await open(token)).problem), `This invitation ${state}. Ask ann for a new one.`);
  }
  for (const token of [`link-${'0'.repeat(32)}`, used.slice(0, -1), '', 'a|b']) {
    const { link, problem, canRetry } = await open(token);
    assert.deepEqual([link, problem.startsWith('This link is not valid.'), canRetry], [null, true, false]);
  }
});

test('a link that cannot be checked now is not called invalid', async () => {
  const { fake, invite, open } = team();
  const token = await invite();
  fake.hasQuorum = false;
  const redemption = await open(token);
  assert.ok(redemption.canRetry && !redemption.link);
  fake.hasQuorum = true;
  await redemption.describe();
  assert.ok(redemption.link && !redemption.problem);
});

for (const outcome of ['done', 'not done', 'done late']) {
  test(`a redeem with an unknown outcome that was ${outcome} ends in one account`, async () => {
    const { fake, invite, open } = team();
    /** @type {Fields[] | undefined} */
    let lost;
    const redemption = await open(await invite(), async (requests) => {
      if (requests[0][0] !== 'redeem') return exchange(fake, requests);
      if (lost && outcome === 'done late') await exchange(fake, lost);
      if (lost) return exchange(fake, requests);
      lost = requests;
      if (outcome === 'done') await exchange(fake, requests);
      return [UNKNOWN];
    });
    assert.deepEqual(await redemption.redeem('cyd', 'password'), { name: 'cyd', problem: '' });
    assert.equal(fake.people.served.filter((line) => line.startsWith('redeem|')).length, outcome === 'done late' ? 2 : 1);
  });
}

test('a reset ends the logins of the account, whose owner is told once and can look it up later', async () => {
  const { ann, bob, open } = team();
  const { token = '' } = await ann.finish(createLink(ann.talk, ADMIN_PASSWORD, 'reset', ['bob']));
  const redemption = await open(token);
  assert.equal(redemption.link?.name, 'bob');
  await redemption.redeem('bob', 'a fresh one');
  bob.settle();
  assert.match(`${bob.why}`, /signed out/);
  bob.talk.login.sign('login', 'bob', 'a fresh one');
  bob.settle();
  assert.deepEqual(
    bob.talk.profile.unseenResets().map(({ by }) => by),
    ['ann'],
  );
  assert.deepEqual(bob.talk.profile.unseenResets(Date.now() + 31 * 86_400_000), []);
  bob.talk.profile.dismissResets();
  bob.reload();
  bob.settle();
  assert.deepEqual([bob.talk.profile.unseenResets(), bob.talk.profile.resets.length], [[], 1]);
});

test('an admin searches, suspends, erases and hands over, until the role is taken away', async () => {
  const { fake, ann, bob } = team();
  const zoe = joined(fake, 'zoe', '#dev');
  await zoe.finish(zoe.talk.profile.setDisplayName('Zoë O’Brien'));
  fake.people.pageSize = 1;
  assert.deepEqual(
    (await ann.finish(listPeople(ann.talk, 'brien'))).people.map(({ name }) => name),
    ['zoe'],
  );
  assert.equal((await ann.finish(listPeople(ann.talk, ''))).next, 'ann');

  bob.talk.messages.say('spam', bob.now);
  bob.settle();
  ann.talk.show('#ops');
  ann.talk.messages.erase(fake.said[0].id, 'admin erase');
  ann.settle();
  bob.settle();
  assert.deepEqual([ann.texts(), bob.texts()], [[], []]);

  zoe.talk.session.act(['join', '#dev', 'bob']);
  assert.deepEqual(await ann.finish(listMembers(ann.talk, '#dev')), { owner: 'zoe', others: ['bob'], problem: '' });
  assert.equal(await ann.finish(handOver(ann.talk, '#dev', 'bob')), '');
  assert.deepEqual(fake.rooms.get('#dev')?.members, ['bob', 'zoe']);

  for (const isSuspended of [true, false]) {
    assert.equal((await ann.finish(setSuspended(ann.talk, 'bob', isSuspended))).problem, '');
    assert.equal(ann.talk.people.get('bob').isSuspended, isSuspended);
  }
  assert.ok(ann.talk.profile.isAdmin);
  fake.people.setAdmin('ann', false);
  assert.match((await ann.finish(setSuspended(ann.talk, 'bob', true))).problem, /refused/);
  assert.ok(!ann.talk.profile.isAdmin);
});
