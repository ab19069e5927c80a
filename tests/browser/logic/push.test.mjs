// @ts-check
// The page's decisions about Web Push, without a browser: when it subscribes, what rings, what is closed, and the badge.

/* global Ring */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as promisesRun } from 'node:timers/promises';

import { Link } from '../../../crates/web/assets/connection/link.js';
import { NO_SERVICE, REFUSED } from '../../../crates/web/assets/features/notifications/push-subscription.js';
import '../../../crates/web/assets/features/notifications/chat-notification.js';
import { addressOf } from '../../../crates/web/assets/connection/wire.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

/** @typedef {import('../support/pages.mjs').Page} Page */

/** Reads all answers while `seconds` pass. @param {Page} page */
async function run(page, seconds = 1) {
  for (let step = 0; step < seconds * 10; step++) {
    if (!page.connection) page.dial();
    while (page.hear());
    page.talk.client.tick((page.now += 100));
    await promisesRun();
  }
}

/** A page whose browser has the permission, and whose switch is off. `asked` has its requests `push`. */
function device() {
  const fake = new Fake();
  const page = joined(fake, 'ann');
  page.keep.set('notify', false);
  const pusher = {
    ends: 0,
    /** @type {WorkerLogin[]} */
    logins: [],
    storeLogin: (/** @type {WorkerLogin} */ login) => pusher.logins.push(login),
    isWanted: () => page.keep.get('notify'),
    subscribe: async (/** @type {string} */ key) => ['point', 'auth', `https://push.test/${key}`],
    unsubscribe: () => (pusher.ends += 1),
  };
  page.pusher = page.talk.push.pusher = pusher;
  /** @type {string[]} */
  const asked = [];
  const server = { refusal: '' };
  const serve = fake.do_push.bind(fake);
  fake.do_push = (connection, args) => (asked.push(args.join('|')), server.refusal || serve(connection, args, /** @type {any} */ (null)));
  return { fake, page, pusher, asked, server, subscribed: () => [...fake.subscriptions.values()] };
}

const FIRST = 'point|auth|https://push.test/key-1';

test('the switch subscribes, each login repeats that, and a new key gets a new subscription', async () => {
  const { fake, page, asked, subscribed } = device();
  page.talk.push.turn(true);
  await run(page);
  assert.deepEqual([asked, subscribed(), page.talk.push.problem], [['', FIRST], [FIRST], '']);
  fake.subscriptions.clear();
  fake.pushKey = 'key-2';
  page.cut();
  await run(page);
  assert.deepEqual(subscribed(), ['point|auth|https://push.test/key-2']);
});

test('a new password brings a new ticket, which is subscribed', async () => {
  const { fake, page, pusher } = device();
  page.talk.push.turn(true);
  await run(page);
  const old = page.keep.get('ticket');
  page.talk.login.setPassword('secret', 'another', (problem) => assert.equal(problem, ''));
  await run(page);
  assert.notEqual(page.keep.get('ticket'), old);
  assert.equal(fake.subscriptions.get(page.keep.get('ticket')), FIRST);
  assert.deepEqual(
    pusher.logins.map(({ ticket }) => ticket),
    [old, page.keep.get('ticket')],
    'the worker gets the new ticket',
  );
});

test('a switch that is turned off without a connection ends the subscription at the next login, once', async () => {
  const { page, pusher, asked, subscribed } = device();
  page.talk.push.turn(true);
  await run(page);
  page.cut();
  page.talk.push.turn(false);
  assert.equal(pusher.ends, 1, 'the browser needs no replica for its part');
  await run(page);
  page.cut();
  await run(page);
  assert.deepEqual([asked, subscribed()], [['', FIRST, 'end'], []]);
});

for (const [what, act] of Object.entries({
  'the switch is off': (/** @type {Page} */ page) => page.talk.push.turn(false),
  'Sign out': (/** @type {Page} */ page) => page.talk.login.signOut(),
})) {
  test(`a subscription that the browser gives after ${what} is not sent`, async () => {
    const { page, pusher, asked } = device();
    /** @type {((fields: string[]) => void)[]} */
    const waiting = [];
    pusher.subscribe = () => new Promise((give) => waiting.push(give));
    page.talk.push.turn(true);
    await run(page);
    act(page);
    await run(page);
    waiting[0](FIRST.split('|'));
    await run(page);
    assert.deepEqual([asked.includes(FIRST), page.keep.get('push')], [false, undefined]);
  });
}

test('a browser that fails or hangs is told in a sentence, and one that is only slow subscribes', async () => {
  const { page, pusher, subscribed } = device();
  pusher.subscribe = () => Promise.reject(new Error('push service error'));
  page.talk.push.turn(true);
  await run(page);
  assert.equal(page.talk.push.problem, NO_SERVICE);
  page.talk.push.turn(false);
  assert.equal(page.talk.push.problem, '');
  /** @type {((fields: string[]) => void)[]} */
  const waiting = [];
  pusher.subscribe = () => new Promise((give) => waiting.push(give));
  page.talk.push.turn(true);
  await run(page, 11);
  assert.equal(page.talk.push.problem, NO_SERVICE);
  waiting[0](FIRST.split('|'));
  await run(page);
  assert.deepEqual([page.talk.push.problem, subscribed()], ['', [FIRST]]);
});

for (const refusal of ['err|FORBIDDEN|not in push.hosts', 'retry|UPGRADING|later']) {
  test(`after ${refusal} the page goes on with its own alerts, and does not insist`, async () => {
    const { fake, page, asked, server, subscribed } = device();
    server.refusal = refusal;
    page.talk.push.turn(true);
    await run(page, 20);
    joined(fake, 'bob').connection?.write('send|ann|hello');
    await run(page);
    assert.deepEqual([asked, page.talk.push.problem, page.told, page.leaves], [[''], REFUSED, ['hello'], 0]);
    server.refusal = '';
    await run(page, 20);
    assert.deepEqual(subscribed(), []);
  });
}

test('a subscription that was refused for now does not overtake its end', async () => {
  const { page, pusher, asked, server, subscribed } = device();
  const { subscribe } = pusher;
  pusher.subscribe = (key) => ((server.refusal = 'retry|SLOW_DOWN|too fast'), subscribe(key));
  page.talk.push.turn(true);
  await run(page, 0.5);
  assert.deepEqual([asked, page.talk.push.problem], [['', FIRST], '']);
  server.refusal = '';
  page.talk.push.turn(false);
  await run(page, 5);
  assert.deepEqual([asked, subscribed()], [['', FIRST, 'end'], []]);
});

test('a push service that the server refuses is named', async () => {
  const { page, pusher, server } = device();
  pusher.subscribe = async () => {
    server.refusal = 'err|FORBIDDEN|not in push.hosts';
    return ['point', 'auth', 'https://jmt17.google.com/fcm/send/secret'];
  };
  page.talk.push.turn(true);
  await run(page);
  assert.equal(
    page.talk.push.problem,
    `${NO_SERVICE} (The server does not push to jmt17.google.com. Its operator can add that host to push.hosts.)`,
  );
  assert.deepEqual([page.talk.push.isSubscribed, pusher.logins], [false, []]);
});

test('a test notification is asked for once, and each result is reported', async () => {
  const { page, asked, server } = device();
  const { push } = page.talk;
  push.turn(true);
  await run(page);
  for (const [answer, result] of /** @type {const} */ ([
    ['', /service accepted/],
    ['ok|push|refused', /service refused/],
    ['retry|SLOW_DOWN|once in ten seconds', /ten seconds/],
    ['retry|BUSY|later', /Try again/],
    ['err|FORBIDDEN|no subscription', /no subscription/],
  ])) {
    server.refusal = answer;
    asked.length = 0;
    push.sendTest();
    push.sendTest();
    await run(page, 3);
    assert.deepEqual(asked, ['test']);
    assert.match(push.testResult, result);
  }
  push.sendTest();
  page.cut();
  assert.deepEqual([push.isTesting, push.testResult], [false, 'The connection was lost during the test. Try again.']);
});

test('the page stays with a healthy replica that waits ten seconds for a push service', () => {
  const link = new Link('http://a:1', () => 0);
  link.dial(0);
  link.came(0);
  link.ping(1000);
  link.hasSlowRequest = true;
  assert.equal(link.next(11_000), 'leave', 'it has given no sign of life');
  link.lives();
  assert.equal(link.next(11_000), '');
});

const NEWS = { chat: '#ops', id: 52, from: 'alice', text: 'disk 3 is full', count: 3 };

test('a notification has its chat as tag, and leads to its message', () => {
  const note = { title: 'alice in #ops (3)', body: 'disk 3 is full', tag: '#ops', data: '#ops/52', renotify: true, silent: false };
  assert.deepEqual(Ring.noteOf(NEWS), note);
  assert.equal(Ring.noteOf({ ...NEWS, chat: 'alice', count: 1 }).title, 'alice');
  for (const chat of ['bob', '#a/7', '#größe', '##', '100%', '#日本']) {
    const other = Ring.noteOf({ ...NEWS, chat });
    assert.deepEqual([other.data, Ring.idOf(other)], [addressOf(chat, 52), 52]);
  }
});

test('only a greater id rings again, and an older message does not replace a newer one', () => {
  const shown = Ring.noteOf(NEWS);
  const next = (/** @type {number} */ id) => Ring.noteOf({ ...NEWS, id, text: 'other' }, shown);
  assert.deepEqual(
    [53, 52, 51].map(next).map(({ body, renotify, silent }) => [body, renotify, silent]),
    [
      ['other', true, false],
      ['other', false, true],
      ['disk 3 is full', false, true],
    ],
  );
});

test('a repeat is silent after its notification was dismissed, but old ids do not silence a restored backup for long', () => {
  const rings = (/** @type {number} */ now) => Ring.noteOf(NEWS, undefined, { id: 52, time: 1000 }, now).renotify;
  assert.deepEqual([rings(31_000), rings(1000 + Ring.REPEAT_WITHIN)], [false, true]);
});

test('a message that was taken back replaces only itself, and never rings', () => {
  const unsent = { ...NEWS, text: '', unsent: true };
  const after = (/** @type {number} */ id) => Ring.noteOf(unsent, id ? Ring.noteOf({ ...NEWS, id }) : undefined);
  assert.deepEqual(
    [52, 0, 51, 53].map(after).map(({ body, renotify, silent }) => [body, renotify, silent]),
    [
      ['This message was taken back.', false, true],
      ['This message was taken back.', false, true],
      ['disk 3 is full', false, true],
      ['disk 3 is full', false, true],
    ],
  );
});

test('a push that arrives after its message was taken back does not bring the text back', () => {
  const { body, silent } = Ring.noteOf(NEWS, Ring.noteOf({ ...NEWS, text: '', unsent: true }));
  assert.deepEqual([body, silent], ['This message was taken back.', true]);
});

for (const [browser, replacesByTag] of /** @type {const} */ ([
  ['iOS', false],
  ['a browser that replaces by tag', true],
])) {
  test(`${browser} is left with the newest notification of each chat, and each test rings`, async (context) => {
    const nothing = () => Promise.reject(new Error('no storage'));
    const globals = { caches: { match: nothing, open: nothing }, ...(globalThis.navigator ? {} : { navigator: {} }) };
    Object.assign(globalThis, globals);
    context.after(() => Object.keys(globals).forEach((name) => Reflect.deleteProperty(globalThis, name)));
    /** @type {(Shown & { silent: boolean, close(): void })[]} */
    let shown = [];
    const worker = {
      getNotifications: async () => [...shown],
      async showNotification(/** @type {string} */ title, /** @type {(typeof shown)[0]} */ options) {
        const note = { ...options, title, close };
        function close() {
          shown = shown.filter((other) => (replacesByTag ? other.tag !== note.tag : other !== note));
        }
        close();
        shown.push(note);
      },
    };
    const ring = new Ring();
    const trial = { chat: 'ann', id: 0, from: 'plainsong', text: 'test', count: 1, test: true };
    const [direct, next] = [
      { ...NEWS, chat: 'ann', text: 'direct' },
      { ...NEWS, id: 53, text: 'next' },
    ];
    for (const news of [direct, NEWS, next, next, NEWS, trial, trial]) await ring.show(/** @type {any} */ (worker), news, true);
    assert.deepEqual(
      shown.map(({ body, silent }) => [body, silent]),
      [
        ['direct', false],
        ['next', true],
        ['test', false],
      ],
    );
  });
}

/** Ann is in two rooms and shows neither. Gives what sends lines as Bob, and as her other device. */
function team() {
  const fake = new Fake();
  const [page, bob, phone] = [joined(fake, 'ann'), fake.connect(), fake.connect()];
  page.talk.show('');
  const by =
    (/** @type {typeof bob} */ connection) =>
    (/** @type {string[]} */ ...lines) => {
      lines.forEach(connection.write);
      page.settle();
      return fake.said.slice(-lines.length).map(({ id }) => id);
    };
  by(bob)('create|bob|secret', 'join|#ops', 'join|#news');
  by(phone)('login|ann|secret', 'join|#news');
  return { page, bob: by(bob), phone: by(phone) };
}

test('the badge counts what alerts by the level of each chat, and follows what is read or erased elsewhere', () => {
  const { page, bob, phone } = team();
  const [first, , second, third] = bob('send|#ops|@ann one', 'send|#ops|chatter', 'send|#ops|@all two', 'send|#ops|@ann three');
  bob('send|#news|chatter', 'send|#news|more', 'send|ann|hello');
  const badges = [page.talk.alerts.badge];
  for (const step of [
    () => (page.reload(), page.settle()),
    () => bob('send|#ops|@ann four'),
    () => phone(`read|#ops|${first}`),
    () => bob(`erase|${second}`),
    () => phone('notify|#news|all'),
    () => phone('notify|bob|nothing'),
    () => phone(`read|#ops|${third}`),
    () => phone('read|#ops|9999', 'read|#news|9999'),
  ]) {
    step();
    badges.push(page.talk.alerts.badge);
  }
  assert.deepEqual(badges, [4, 4, 5, 4, 3, 5, 4, 3, 0]);
});

test('an account that was blocked on another device does not alert in a shared room', () => {
  const { page, bob, phone } = team();
  phone('notify|#news|all');
  bob('send|#ops|@ann one');
  phone('block|bob');
  bob('send|#ops|@ann two', 'send|#ops|@all three', 'send|#news|four');
  phone('unblock|bob');
  bob('send|#news|five');
  assert.deepEqual(page.told, ['@ann one', 'five']);
});

test('a choice whose answer was lost is repeated with its key, and does not undo a later one', () => {
  const { page, bob, phone } = team();
  page.talk.alerts.setLevel('#ops', 'nothing');
  page.talk.session.act(['block', 'bob']);
  page.cut();
  phone('notify|#ops|all', 'unblock|bob');
  assert.deepEqual([page.talk.session.isLoggedIn, page.talk.session.postponed], [true, []]);
  bob('send|#ops|one');
  assert.deepEqual(page.told, ['one']);
});

test('a direct message does not overtake one in a room that waits for the blocked accounts', () => {
  const { page, bob, phone } = team();
  phone('notify|#ops|all');
  bob('send|#ops|one', 'send|ann|two');
  assert.deepEqual(page.told, ['one', 'two']);
});

test('a message alerts although the connection is lost before the blocked accounts are known', () => {
  const { page, phone } = team();
  phone('notify|#ops|all');
  const bob = page.fake.connect();
  ['login|bob|secret', 'send|#ops|one'].forEach(bob.write);
  while (!page.talk.blocks.waiting.length) assert.ok(page.hear());
  page.cut();
  assert.deepEqual(page.told, ['one']);
});

test('a notification is settled by reading, erasing or leaving, and not while its push is ahead of the page', () => {
  const { page, bob, phone } = team();
  const { chats } = page.talk;
  const [first, second, erased] = bob('send|#ops|@ann one', 'send|#ops|@ann two', 'send|#news|@ann oops');
  phone(`read|#ops|${first}`);
  assert.deepEqual(
    [chats.isSettled('#ops', first), chats.isSettled('#ops', second, true), chats.isSettled('#news', erased)],
    [true, false, false],
  );
  bob(`erase|${erased}`);
  assert.deepEqual([chats.isSettled('#news', erased), chats.isSettled('#left', first)], [true, true]);
  assert.deepEqual([chats.isSettled('carol', erased + 1), chats.isSettled('carol', erased + 1, true)], [false, true]);
});
