// @ts-check
// The logic of the page in crates/web/assets, apart from the DOM: `node --test tests/browser`.
// Holds: `plainsong client` and the web client send each message once and show it once when their replica dies.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { endings } from '../../../crates/web/assets/features/login/ending.js';
import { Keep } from '../../../crates/web/assets/store/keep.js';
import { Link } from '../../../crates/web/assets/connection/link.js';
import { loadActions } from '../../../crates/web/assets/store/action-storage.js';
import { leaveDrafts } from '../../../crates/web/assets/store/drafts.js';
import { arrange, counted } from '../../../crates/web/assets/store/order.js';
import { sha256 } from '../../../crates/web/assets/features/login/sha256.js';
import { BREAK, asName, asText, mayHoldPassword, read, request, sentence } from '../../../crates/web/assets/connection/wire.js';
import { pieces } from '../../../crates/web/assets/store/text/pieces.js';
import { Fake } from '../support/fake.mjs';
import { Page, joined, numbers } from '../support/pages.mjs';
import { dayName } from '../../../crates/web/assets/store/dates.js';

test('a line is split as the protocol says, and a text keeps its pipes', () => {
  assert.deepEqual(read('@k1|msg|17|alice|#ops|2026-12-20T09:30:00.000Z|a | b||').fields.at(-1), 'a | b||');
  assert.deepEqual(read('@k1|ok|sent|bob|17|t'), { word: 'ok', fields: ['ok', 'sent', 'bob', '17', 't'] });
  assert.equal(read('chat|#ops|0|-|0|0|').fields.length, 7);
});

test('no field makes two requests of one', () => {
  assert.throws(() => request('send', 'bob|hi\nquit', 'x'), RangeError);
  assert.throws(() => request('send', 'bob', 'hi\nquit'), RangeError);
  assert.equal(request('send', 'bob', 'a | b'), 'send|bob|a | b');
  for (const name of ['a b', 'a|b', '@a', '##a', '#', '>a', 'a\u0007', '']) assert.equal(asName(name), '', name);
  for (const name of ['#ops', 'bob', ' Émile ', 'שרה']) assert.equal(asName(name), name.trim());
});

test('a long text is sent in parts, cut where it hurts least', () => {
  assert.deepEqual(pieces('short'), ['short']);
  const row = 'ä'.repeat(1500);
  assert.deepEqual(pieces([row, row, row, row].join(BREAK)), [`${row}${BREAK}${row}`, `${row}${BREAK}${row}`]);
  assert.deepEqual(pieces(`${row} ${row} ${row}`), [`${row} ${row}`, row]);
  const smileys = '🙂'.repeat(5000);
  assert.equal(pieces(smileys).join(''), smileys);
  assert.ok(pieces(smileys).every((piece) => piece.isWellFormed() && new TextEncoder().encode(piece).length <= 8000));
});

test('a command of another chat program reaches nobody', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  for (const typed of ['/msg bob my secret', '/help']) assert.equal(ann.talk.messages.say(typed, ann.now), false, typed);
  assert.match(ann.problem, /Unknown command: \/help/);
  const typed = ['/me waves', '/etc/passwd is gone', '//help is a word', '//TODO: a comment', '/ 2'];
  for (const text of typed) assert.ok(ann.talk.messages.say(text, ann.now), text);
  ann.settle();
  assert.deepEqual(ann.texts(), ['/me waves', '/etc/passwd is gone', '/help is a word', '//TODO: a comment', '/ 2']);
  assert.equal(ann.talk.messages.findLast()?.text, '/ 2');
});

test('a command or a request with a password is not sent, whatever stands in front of it', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  for (const typed of [
    '/login ann secret',
    '//login ann secret',
    ' \n> /PASSWD secret',
    '/passwd',
    '/password\u2028secret',
    '\u200b/signin ann',
    'login|ann|secret',
    '//Create|ann|secret',
    '$ 2|ann|secret',
    '@k1|13|secret',
    '> @-k|login|ann|secret',
    '@k1| login|ann|secret',
    '/login|ann|secret',
    'redeem|link-0123|ann|secret',
    '@k1|50|link-0123|ann|secret',
    '/redeem link-0123 ann secret',
  ]) {
    assert.ok(mayHoldPassword(typed), typed);
    assert.equal(ann.talk.messages.say(typed, ann.now), false, typed);
    assert.match(ann.problem, /^Not sent\..*password/, typed);
  }
  assert.doesNotMatch(JSON.stringify([ann.keep, ann.tab]), /secret/);
  const ordinary = ['login works again', 'create a backup, please', '1. login', '12|a', '500|a', 'redeem the voucher', 'the table: 1|2', '@bob login', '/loginctl is a program'];
  for (const typed of ordinary) assert.ok(!mayHoldPassword(typed), typed);
  assert.ok(!mayHoldPassword('@'.repeat(200_000)));
});

test('a page that has left a replica without a majority does not leave again', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  fake.hasQuorum = false;
  ann.talk.messages.say('are you there?', ann.now);
  while (ann.connection && ann.leaves === 0) {
    while (ann.hear());
    ann.talk.client.tick((ann.now += 200));
  }
  for (let at = 0; at < 100; at++) ann.talk.client.tick((ann.now += 200));
  assert.equal(ann.leaves, 1);
  fake.hasQuorum = true;
  ann.settle();
  assert.deepEqual(ann.texts(), ['are you there?']);
  assert.equal(ann.talk.session.state, 'connected');
});

test('line breaks of all systems become one character, and other control characters go', () => {
  assert.equal(asText('\na\r\nb\rc\nd\u001b[31m\te  \n\n'), 'a\u2028b\u2028c\u2028d\te');
  assert.equal(asText(' \n \t'), '');
});

test('no error is shown as its code', () => {
  for (const code of ['WRONG_PASSWORD', 'FORBIDDEN', 'NOT_YET_INVENTED']) assert.doesNotMatch(sentence(code), /[A-Z]{2}|_/);
});

test('rooms and people are sorted by name, whatever is unread', () => {
  /** @param {string} name @param {number} unread */
  const chat = (name, unread) => ({ name, unread });
  const chats = [chat('#a', 0), chat('bob', 0), chat('#b', 7), chat('#muted', 9), chat('#c', 1), chat('eve', 2)];
  const { rooms, people } = arrange([chat('#c10', 0), chat('#c9', 0), ...chats.reverse()]);
  assert.deepEqual([rooms, people].map((list) => list.map(({ name }) => name)), [['#a', '#b', '#c', '#c9', '#c10', '#muted'], ['bob', 'eve']]);
  assert.deepEqual([0, 999, 1000].map(counted), ['', '999', '999+']);
});

test('a pasted text has no colours of a terminal', () => {
  assert.equal(asText('\x1b[31mFAILED\x1b[0m \x1b]0;title\x07backup\x1b(B of db1\n'), 'FAILED backup of db1');
});

test('days have names, and older ones a date', () => {
  const now = Date.parse('2026-12-20T12:00:00Z');
  assert.equal(dayName(now, now), 'Today');
  assert.equal(dayName(now - 86_400_000, now), 'Yesterday');
  assert.equal(dayName(now - 2 * 86_400_000, now), 'Friday');
  assert.match(dayName(now - 20 * 86_400_000, now), /30 November 2026/);
});

test('a replica that is silent is asked after 1 s and left after 2 s, and the first try is at once', () => {
  const link = new Link('http://a:1', () => 0.5);
  assert.equal(link.next(0), 'dial');
  assert.equal(link.dial(0), 'http://a:1');
  link.learn(['http://a:1', 'http://b:2', 'https://c:3', 'javascript:alert(1)']);
  assert.deepEqual(link.doors, ['http://a:1', 'http://b:2']);
  link.came(10);
  link.served();
  assert.equal(link.next(1009), '');
  assert.equal(link.next(1010), 'ping');
  link.ping(1010);
  assert.deepEqual([link.isLate(1300), link.isLate(1600), link.next(2009)], [false, true, '']);
  assert.equal(link.next(2010), 'leave');
  link.lost(8010);
  assert.equal(link.next(8010), 'dial');
  assert.equal(link.dial(8010), 'http://b:2');
  link.lost(8020);
  assert.equal(link.next(8020), '');
  assert.ok(link.wait(8020) >= 100 && link.wait(8020) <= 5000);
});

test('a slow network and a page that is not in view have more time', () => {
  const link = new Link('http://a:1', () => 0.5);
  link.dial(0);
  link.came(0);
  link.ping(1000);
  link.came(1700);
  assert.deepEqual([link.next(4000), link.next(4500)], ['', 'ping']);
  link.ping(4500);
  assert.deepEqual([link.next(7200), link.next(7300)], ['', 'leave']);
  const hidden = Object.assign(new Link('http://a:1', () => 0.5), { isWatched: false });
  hidden.dial(0);
  hidden.came(0);
  assert.deepEqual([hidden.next(3900), hidden.next(4000)], ['', 'ping']);
});

test('a replica that is busy with a request, and answers elsewhere, has more time', () => {
  const link = new Link('http://a:1', () => 0.5);
  link.dial(0);
  link.came(0);
  link.ping(1000);
  link.lives();
  assert.deepEqual([link.isLate(3000), link.next(3000), link.next(8999), link.next(9000)], [false, '', '', 'leave']);
  link.came(9100);
  link.ping(10_100);
  assert.equal(link.next(14_100), 'leave', 'it has to show that again');
});

test('bytes of a file are a sign of life, and a replica that takes none for long is left', () => {
  const link = new Link('http://a:1', () => 0.5);
  link.upload = link.dial(0);
  link.came(0);
  link.ping(1000);
  assert.deepEqual([link.isLate(5000), link.next(20_000), link.wait(5000) > 0], [false, '', true]);
  link.moved('http://a:1', 20_000);
  link.moved('http://b:2', 30_000);
  assert.deepEqual([link.next(39_999), link.next(40_000)], ['', 'leave']);
  // A download reports each packet.
  link.upload = '';
  assert.deepEqual([link.next(27_999), link.next(28_000)], ['', 'leave']);
});

test('a page whose timers the browser held back asks before it leaves', () => {
  const link = new Link('http://a:1', () => 0.5);
  link.dial(0);
  link.came(0);
  assert.equal(link.next(60_000), 'ping');
});

test('a line that is refused for now keeps its place', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  fake.tooFast = 1;
  for (const text of ['one', 'two', 'three']) alice.talk.messages.say(text, alice.now);
  alice.settle();
  assert.deepEqual(fake.said.map(({ text }) => text), ['one', 'two', 'three']);
});

test('the same text twice is there twice, also while the second has no answer', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  alice.talk.messages.say('ok', alice.now);
  alice.talk.messages.say('ok', alice.now);
  while (fake.said.length < 2) alice.hear();
  fake.tooFast = 1000;
  alice.reload();
  alice.settle();
  alice.talk.show('#ops');
  alice.settle();
  assert.deepEqual(alice.shown().filter(({ text }) => text).map(({ state }) => state), [undefined, 'sending']);
});

test('what one types, another page of the same account is shown once', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  const phone = new Page(fake, 'alice');
  phone.talk.login.sign('login', 'alice', 'secret');
  phone.settle();
  phone.talk.show('#ops');
  phone.settle();
  alice.talk.messages.say('hello', alice.now);
  alice.settle();
  phone.settle();
  assert.deepEqual(phone.texts(), ['hello']);
  assert.equal(phone.talk.chats.unread(), 0);
});

test('a line that was refused stays, and goes out again or not', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  const room = fake.rooms.get('#ops') ?? assert.fail('no room');
  room.members = [];
  fake.hasVersions = false;
  alice.talk.messages.say('hello', alice.now);
  alice.settle();
  const { state, error, key } = alice.shown().at(-1) ?? assert.fail('it is gone');
  assert.equal(state, 'failed');
  assert.match(error ?? '', /not in this room/);
  room.members = ['alice'];
  alice.talk.outbox.retry(key ?? '');
  alice.settle();
  assert.deepEqual(fake.said.map(({ text }) => text), ['hello']);
});

test('what was erased while the page was away is gone, and mail that came is counted', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  const bob = joined(fake, 'bob');
  for (const text of ['one', 'two', 'three']) bob.talk.messages.say(text, bob.now);
  bob.settle();
  alice.settle();
  assert.deepEqual(alice.texts(), ['one', 'two', 'three']);
  alice.cut();
  bob.talk.messages.erase(fake.said[1].id);
  bob.talk.search.find('alice', (name) => bob.talk.show(name));
  bob.settle();
  bob.talk.messages.say('are you there?', bob.now);
  bob.settle();
  alice.settle();
  assert.deepEqual(alice.texts(), ['one', 'three']);
  assert.equal(alice.talk.chats.get('bob')?.unread, 1);
  assert.deepEqual(alice.told, ['are you there?']);
  assert.equal(fake.accounts.get('alice')?.acked, fake.said.at(-1)?.id);
});

test('the unread line stands where the chat was read when it was opened', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  const bob = joined(fake, 'bob');
  alice.talk.show('');
  bob.talk.messages.say('first', bob.now);
  bob.settle();
  alice.settle();
  assert.equal(alice.talk.chats.unread(), 1);
  alice.talk.show('#ops');
  alice.settle();
  alice.talk.marks.see();
  alice.settle();
  const kinds = () => alice.shown().map((item) => (item.isNew ? 'new' : item.text ?? item.note ?? 'day'));
  assert.deepEqual(kinds().slice(-2), ['new', 'first']);
  assert.equal(alice.talk.chats.unread(), 0);
  assert.equal(fake.accounts.get('alice')?.read.get('#ops'), fake.said[0].id);
});

test('a new account with the name of a deleted one begins under a line of its own, which stays in its place', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  const fred = joined(fake, 'fred');
  const write = (/** @type {Page} */ page, /** @type {string} */ to, /** @type {string} */ text) => {
    page.talk.search.find(to, (name) => page.talk.show(name));
    page.settle();
    page.talk.messages.say(text, page.now);
    page.settle();
    alice.settle();
  };
  for (let at = 0; at < 70; at++) write(fred, 'alice', `old ${at}`);
  fred.talk.session.act(['delete']);
  fred.settle();
  const next = joined(fake, 'fred');
  const kinds = () => alice.shown().filter((item) => item.begun || item.text).map((item) => (item.begun ? 'begun' : item.text));

  // Whoever opens the chat to write to fred sees it at the end.
  alice.talk.show('fred');
  alice.settle();
  alice.talk.marks.see();
  alice.settle();
  alice.reload();
  alice.settle();
  alice.talk.show('fred');
  alice.settle();
  assert.deepEqual(kinds().slice(-2), ['old 69', 'begun']);
  const log = alice.talk.logs.get('fred') ?? assert.fail('no lines');
  assert.ok(log.isUnmet('alice'));
  write(alice, 'fred', 'who are you?');
  assert.ok(!log.isUnmet('alice'));
  write(next, 'alice', 'another fred');
  const end = ['old 69', 'begun', 'who are you?', 'another fred'];
  assert.deepEqual(kinds().slice(-4), end);
  assert.equal(kinds().length, 73, 'seventy lines, two new ones and one that separates them');
  alice.talk.logs.older();
  alice.settle();
  assert.equal(kinds().length, 73);
  assert.deepEqual(kinds().slice(-4), end);
  // What is older than the lines that are there has no place yet.
  alice.talk.logs.get('fred')?.trim(1);
  assert.deepEqual(kinds(), ['another fred']);
});

test('a push before the first history hides no gap', () => {
  const fake = new Fake();
  const bob = joined(fake, 'bob');
  for (let at = 0; at < 5; at++) bob.talk.messages.say(`old ${at}`, bob.now);
  bob.settle();
  const alice = new Page(fake, 'alice');
  alice.talk.login.sign('create', 'alice', 'secret');
  alice.settle();
  alice.talk.search.find('#ops', (name) => alice.talk.show(name));
  while (!alice.talk.chats.open) alice.hear();
  const connection = alice.connection ?? assert.fail('no connection');
  const { queue } = connection;
  connection.queue = [];
  bob.talk.messages.say('new', bob.now);
  bob.settle();
  alice.hear();
  queue.length = 0;
  alice.cut();
  alice.settle();
  assert.deepEqual(alice.texts(), ['old 0', 'old 1', 'old 2', 'old 3', 'old 4', 'new']);
});

test('an account whose making lost its answer is logged in to', () => {
  const fake = new Fake();
  const alice = new Page(fake, 'alice');
  alice.talk.login.sign('create', 'alice', 'secret');
  alice.dial();
  alice.cut();
  alice.settle();
  assert.ok(alice.talk.session.isLoggedIn);
  const other = new Page(fake, 'alice');
  other.talk.login.sign('create', 'alice', 'another');
  other.settle();
  assert.match(other.why ?? '', /This name is taken/);
});

test('signing out ends the ticket and leaves nothing', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  alice.talk.messages.say('hello', alice.now);
  assert.ok(alice.keep.get('ticket').startsWith('ticket-'));
  assert.ok(!JSON.stringify(alice.keep).includes('secret'));
  alice.talk.login.signOut();
  assert.equal(fake.accounts.get('alice')?.tickets.size, 0);
  alice.settle();
  assert.deepEqual([alice.keep.storage, alice.tab.storage], [{}, {}]);
  assert.equal(alice.client.signedIn, undefined);
});

test('a ticket that was left while no replica answered is ended before the next login', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  const { tickets } = fake.accounts.get('alice') ?? assert.fail('no account');
  alice.cut();
  const ticket = alice.keep.get('ticket');
  alice.talk.login.signOut();
  assert.deepEqual(endings(alice.keep), [['alice', sha256(ticket)]]);
  assert.ok(!JSON.stringify(alice.keep).includes(ticket));
  fake.hasQuorum = false;
  alice.settle();
  assert.equal(tickets.size, 1);
  fake.hasQuorum = true;
  alice.reload();
  alice.talk.login.sign('create', 'bob', 'secret');
  alice.settle();
  assert.deepEqual([tickets.size, alice.talk.me, endings(alice.keep)], [0, 'bob', []]);
});

test('SHA-256 has the values of the standard', () => {
  for (const [text, hash] of [
    ['', 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'],
    ['abc', 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad'],
    ['abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq', '248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1'],
    ['a'.repeat(1000), '41edece42d63e8d9bf515a9ba6932e1c20cbc9f5a5d134645adb5db1b9737ea3'],
  ]) {
    assert.equal(sha256(text), hash);
  }
});

test('a new password leaves the page signed in', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  /** @type {string[]} */
  const problems = [];
  alice.talk.login.setPassword('wrong', 'new', (problem) => problems.push(problem));
  alice.settle();
  alice.talk.login.setPassword('secret', 'new', (problem) => problems.push(problem));
  alice.settle();
  assert.deepEqual(problems, ['The old password is wrong.', '']);
  alice.cut();
  alice.settle();
  assert.ok(alice.talk.session.isLoggedIn && fake.accounts.get('alice')?.password === 'new');
});

test('a new password ends the login of other pages, and one with the new ticket goes on', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  const [tab, phone] = [new Page(fake, 'alice'), new Page(fake, 'alice')];
  for (const page of [tab, phone]) {
    page.keep = new Keep({ ...alice.keep.storage });
    page.reload();
    page.settle();
  }
  phone.talk.show('#ops');
  fake.tooFast = 1000;
  phone.talk.messages.say('not sent', phone.now);
  phone.settle();
  alice.talk.login.setPassword('secret', 'new', () => {});
  alice.settle();
  // Tabs share what they store.
  tab.keep = alice.keep;
  tab.reload();
  tab.settle();
  phone.settle();
  assert.deepEqual([tab.talk.session.isLoggedIn, tab.why], [true, null]);
  assert.match(phone.why ?? '', /has a new password/);
  assert.deepEqual([phone.talk.me, phone.client.signedIn], ['', undefined]);
  assert.equal(loadActions(phone.keep)[0].text, 'not sent');
});

test('a connection that is lost while a password is set is told', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  /** @type {string[]} */
  const problems = [];
  alice.talk.login.setPassword('secret', 'new', (problem) => problems.push(problem));
  alice.cut();
  assert.match(problems.join(), /^The connection was lost/);
  alice.settle();
  assert.ok(alice.talk.session.isLoggedIn);
});

test('what was typed for a deleted account is not there for a new one of its name', () => {
  const fake = new Fake();
  const alice = joined(fake, 'alice');
  alice.cut();
  alice.talk.messages.say('not sent', alice.now);
  fake.accounts.delete('alice');
  alice.talk.login.sign('create', 'alice', 'another');
  alice.settle();
  assert.deepEqual([alice.talk.outbox.actions, fake.said, loadActions(alice.keep)], [[], [], []]);
});

test('at random: cut connections, lost answers and reloads leave each line there once, in order, and never shown twice', () => {
  for (let seed = 0; seed < Number(process.env.PAGE_SEEDS ?? 40); seed++) {
    const random = numbers(seed);
    const fake = new Fake();
    const pages = [joined(fake, 'alice'), joined(fake, 'bob')];
    /** @type {Map<Page, string[]>} */
    const typed = new Map(pages.map((page) => [page, []]));
    const check = (/** @type {Page} */ page, isAll = false) => {
      const own = page.shown().filter((item) => item.isMine && item.text);
      const texts = own.map((item) => item.text);
      const said = typed.get(page) ?? [];
      for (const text of new Set(texts)) {
        const count = (/** @type {unknown[]} */ list) => list.filter((other) => other === text).length;
        assert.ok(count(texts) <= count(said), `seed ${seed}: "${text}" is shown twice`);
      }
      if (isAll) assert.deepEqual(texts, said, `seed ${seed}`);
    };
    for (let step = 0; step < 200; step++) {
      const page = pages[Math.floor(random() * 2)];
      const dice = random();
      if (dice < 0.15) {
        const text = random() < 0.5 ? 'ok' : `${page.name} ${step}`;
        // Before the first login of a page nothing can be typed.
        if (page.talk.messages?.say(text, page.now)) typed.get(page)?.push(text);
      } else if (dice < 0.2) page.cut();
      else if (dice < 0.22) {
        page.reload().login.readStored();
        page.talk.show('#ops');
      } else if (dice < 0.24) fake.hasQuorum = !fake.hasQuorum;
      else if (dice < 0.4) {
        page.now += 700;
        if (!page.connection && page.talk.client.isWaiting) page.dial();
        page.talk.client.tick(page.now);
      } else page.hear();
      check(page);
    }
    fake.hasQuorum = true;
    pages.forEach((page) => page.settle());
    pages.forEach((page) => page.settle());
    for (const page of pages) {
      const said = fake.said.filter(({ from }) => from === page.name).map(({ text }) => text);
      assert.deepEqual(said, typed.get(page), `seed ${seed}`);
      check(page, true);
    }
  }
});

test('a call that came while no page was connected is told once, and marks its room', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const bob = joined(fake, 'bob');
  ann.talk.show('');
  ann.settle();
  bob.talk.messages.say('before, @ann', bob.now);
  [bob, ann].forEach((page) => page.settle());
  assert.deepEqual(ann.told, ['before, @ann']);
  ann.cut();
  for (const text of ['quiet', 'wake up, @ann', '@ann.k is another']) bob.talk.messages.say(text, bob.now);
  bob.settle();
  ann.settle();
  assert.deepEqual(ann.told, ['before, @ann', 'wake up, @ann']);
  assert.ok(ann.talk.alerts.counts(true).get('#ops'));
  // A page that is opened later marks it, too, and tells nothing.
  ann.told = [];
  ann.reload();
  ann.settle();
  assert.ok(ann.talk.alerts.counts(true).get('#ops'));
  ann.talk.show('#ops');
  ann.settle();
  ann.talk.marks.see();
  ann.talk.activity.see([...ann.talk.activity.unseen.keys()]);
  assert.deepEqual([ann.told, ann.talk.alerts.counts(true).size], [[], 0]);
});

test('the unread line stands above what was not seen, and goes with the own answer', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const bob = joined(fake, 'bob');
  const says = (/** @type {Page} */ page, /** @type {string} */ text) => {
    page.talk.messages.say(text, page.now);
    [bob, ann].forEach((one) => one.settle());
  };
  const marks = () => ann.shown().flatMap(({ isNew }, at, items) => (isNew ? items[at + 1].text : []));
  says(bob, 'seen');
  ann.talk.marks.see();
  assert.deepEqual(marks(), []);
  says(bob, 'not seen');
  ann.talk.marks.miss();
  says(bob, 'nor this');
  assert.deepEqual(marks(), ['not seen']);
  ann.talk.marks.see();
  says(bob, 'seen again');
  assert.deepEqual(marks(), ['not seen']);
  says(ann, 'my answer');
  assert.deepEqual(marks(), []);
});

test('behind thousands of unread lines, the first one is found', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  ann.talk.show('');
  const bob = fake.connect();
  for (const line of ['create|bob|x', 'join|#ops']) bob.write(line);
  for (let at = 0; at < 2000; at++) bob.write(`send|#ops|line ${at}`);
  ann.settle();
  ann.talk.show('#ops');
  ann.settle();
  ann.talk.marks.see();
  assert.ok(ann.shown().every(({ isNew }) => !isNew), 'it is not among the newest lines');
  const reach = () => ann.talk.logs.reach(ann.talk.marks.mark);
  // The connection is lost on the way.
  assert.ok(!reach());
  ann.cut();
  for (let round = 0; round < 5 && !reach(); round++) ann.settle();
  const isThere = reach();
  const items = ann.shown();
  assert.ok(isThere);
  assert.equal(items[items.findIndex(({ isNew }) => isNew) + 1].text, 'line 0');
  assert.equal(ann.texts().length, 60, 'only one page is fetched');
  for (let page = 0; page < 40; page++) {
    ann.talk.logs.newer();
    ann.settle();
  }
  assert.deepEqual(ann.texts(), Array.from({ length: 2000 }, (_, at) => `line ${at}`), 'and no line is missing behind it');
});

test('what a closed tab has left is there in the next one', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  ann.talk.messages.say('said', ann.now);
  ann.settle();
  fake.hasQuorum = false;
  ann.talk.messages.say('waits', ann.now);
  ann.tab.set('draft #ops', 'half a sen');
  leaveDrafts(ann.keep, ann.tab, 'ann');
  ann.tab = new Keep({});
  fake.hasQuorum = true;
  ann.reload();
  ann.settle();
  assert.equal(ann.tab.get('draft #ops'), 'half a sen');
  ann.talk.show('#ops');
  ann.settle();
  assert.deepEqual(ann.texts(), ['said', 'waits']);
  assert.equal(fake.said.length, 2);
  assert.equal(ann.keep.get('left'), undefined);
});

test('two hundred events cause two lists of chats, not two hundred', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const phone = fake.connect();
  phone.write('login|ann|secret');
  for (let at = 0; at < 200; at++) phone.write(`join|#room${at}`);
  const connection = ann.connection ?? assert.fail('no connection');
  /** @type {string[]} */
  const asked = [];
  const { write } = connection;
  connection.write = (line) => {
    asked.push(line);
    write(line);
  };
  ann.settle();
  assert.equal(asked.filter((line) => line.startsWith('chats|')).length, 2);
  assert.equal(ann.talk.chats.all.size, 201);
});

test('more than a thousand chats and more than fifteen people are known', () => {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const connection = ann.connection ?? assert.fail('no connection');
  for (let at = 0; at < 1200; at++) connection.write(`join|#room${at}`);
  const people = Array.from({ length: 50 }, (_, at) => fake.connect().write(`create|person${at}|x`));
  for (let at = 0; at < people.length; at++) connection.write(`send|person${at}|hi`);
  connection.queue.length = 0;
  ann.reload();
  ann.settle();
  assert.equal(ann.talk.chats.all.size, 1251);
  assert.equal(ann.talk.presence.online.size, 50);
});

test('a Greek name in capitals is the account that the server finds', () => {
  const fake = new Fake();
  // Letter by letter, as a server folds: the last sigma is like the others.
  for (const name of ['σοφοσ', 'ann']) fake.connect().write(`create|${name}|secret`);
  const ann = new Page(fake, 'ann');
  ann.talk.login.sign('login', 'ann', 'secret');
  ann.settle();
  let found;
  ann.talk.search.find('ΣΟΦΟΣ', (name) => (found = name));
  ann.settle();
  assert.equal(found, 'σοφοσ');
});
