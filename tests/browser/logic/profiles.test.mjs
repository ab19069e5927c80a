// @ts-check
// The logic of display names, pauses, quiet hours and mention warnings, against the cluster in memory.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asDisplayName, matchesPerson } from '../../../crates/web/assets/store/names.js';
import { isQuiet, parseQuietHours, tomorrowMorning } from '../../../crates/web/assets/store/people/quiet-hours.js';
import { Fake } from '../support/fake.mjs';
import { Page, joined } from '../support/pages.mjs';

/** @param {string} text */
const plain = (text) => text.replace(/[\u2068\u2069]/g, '');
/** @param {Fake} fake @param {string} op */
const served = (fake, op) => fake.people.served.filter((line) => line.split('|')[0] === op);

function pair() {
  const fake = new Fake();
  const [ann, bob] = [joined(fake, 'ann'), joined(fake, 'bob')];
  ann.talk.presence.look();
  ann.settle();
  /** @param {Page} page @param {string} text */
  const says = (page, text) => {
    page.problem = '';
    page.talk.messages.say(text, page.now);
    for (const one of [page, ann, bob]) one.settle();
    return plain(page.problem);
  };
  return { fake, ann, bob, says };
}

test('typed text matches the beginning of either name, whatever its case and accents', () => {
  for (const typed of ['zob', 'zoe', 'ZOË', "o'b", 'o’bri', 'brien', 'zoe o']) assert.ok(matchesPerson('zob', "Zoë O'Brien", typed), typed);
  for (const typed of ['ob', 'rien', 'zoe b', '(', '.*']) assert.ok(!matchesPerson('zob', "Zoë O'Brien", typed), typed);
  assert.ok(
    matchesPerson('lk', 'Łukasz Søndergård', 'sondergard') && matchesPerson('tt', '田中太郎', '太郎') && matchesPerson('józef', '', 'joz'),
  );
});

test('a display name is cleaned, checked, and shown on the other devices of its owner', async () => {
  const { fake, ann } = pair();
  const phone = new Page(fake, 'ann');
  phone.talk.login.sign('login', 'ann', 'secret');
  phone.settle();
  assert.equal(asDisplayName(' Ann\n \u202eLee\t'), 'Ann Lee');
  assert.match(await ann.finish(ann.talk.profile.setDisplayName('Bob ＠bob')), /cannot contain @/);
  assert.match(await ann.finish(ann.talk.profile.setDisplayName('é'.repeat(65))), /too long/);
  assert.equal(await ann.finish(ann.talk.profile.setDisplayName('Ann | Lee')), '');
  phone.settle();
  for (const page of [ann, phone]) assert.equal(plain(page.talk.people.label('ann')), 'ann (Ann | Lee)');
});

test('people are looked up in batches after the messages, cached, refreshed, and known after a reload', () => {
  const { fake, ann } = pair();
  const names = Array.from({ length: 250 }, (_, at) => `person${at}`);
  for (const name of names.slice(1)) fake.connect().write(`create|${name}|secret`);
  fake.people.profileOf('person7').displayName = 'Seven';
  fake.people.served = [];
  const draw = () => [...names, '#ops', '@operator'].map((name) => ann.talk.people.get(name).displayName);
  ann.talk.show('bob');
  draw();
  ann.talk.client.tick(ann.now);
  assert.deepEqual(served(fake, 'whois'), []);
  ann.settle();
  assert.equal(draw()[7], 'Seven');
  ann.settle();
  assert.equal(served(fake, 'whois').length, 3);

  fake.people.profileOf('person7').displayName = 'Seven of Nine';
  ann.settle();
  draw();
  ann.settle();
  assert.equal(draw()[7], 'Seven of Nine');
  ann.reload().login.readStored();
  assert.equal(draw()[7], 'Seven of Nine');
});

test('suggestions find a display name on a later page, and put account names first', () => {
  const { fake, ann } = pair();
  for (const name of ['mallory', 'zoe', 'zz']) fake.connect().write(`create|${name}|secret`);
  fake.people.profileOf('mallory').displayName = 'Zoe';
  fake.people.profileOf('zz').displayName = 'Ms Zoë';
  fake.people.pageSize = 2;
  /** @type {string[]} */
  let found = [];
  ann.talk.search.people('zoe', (names) => (found = names));
  ann.settle();
  assert.deepEqual(found, ['zoe', 'mallory', 'zz']);
});

test('quiet hours follow their own time zone, across midnight and daylight saving time', () => {
  const night = parseQuietHours('22:00-07:00[Europe/Berlin]') ?? assert.fail();
  const times = [
    '2027-01-10T20:59Z',
    '2027-01-10T21:00Z',
    '2027-01-10T23:10Z',
    '2027-01-11T05:59Z',
    '2027-01-11T06:00Z',
    '2027-07-10T20:00Z',
    '2027-07-11T05:00Z',
  ];
  assert.deepEqual(
    times.map((time) => isQuiet(night, Date.parse(time))),
    [false, true, true, true, false, true, false],
  );
  const lunch = { from: '12:00', until: '13:00', zone: 'Asia/Kolkata' };
  assert.deepEqual(
    ['06:29', '06:30', '07:30'].map((time) => isQuiet(lunch, Date.parse(`2027-01-10T${time}Z`))),
    [false, true, false],
  );
  assert.ok(isQuiet({ ...lunch, zone: 'No/Where' }, new Date(2027, 0, 10, 12, 30).getTime()));
  assert.equal(tomorrowMorning(new Date(2026, 11, 31, 23, 50).getTime()), new Date(2027, 0, 1, 9).getTime());
});

test('a pause holds notifications back until it ends, and others see it', async () => {
  const { ann, bob, says } = pair();
  await ann.finish(ann.talk.profile.pause('1h'));
  says(bob, 'read later, @ann');
  bob.talk.show('ann');
  says(bob, 'still unread');
  assert.deepEqual(ann.told, []);
  assert.ok(ann.talk.alerts.counts(true).get('#ops'));
  assert.ok(bob.talk.people.get('ann').pausedUntil > Date.now());
  ann.talk.marks.see();
  ann.talk.activity.see([...ann.talk.activity.unseen.keys()]);
  await ann.finish(ann.talk.profile.pause(''));
  ann.settle();
  assert.deepEqual(ann.told, ['still unread']);
});

test('quiet hours hold notifications back, but not on-call pages', async () => {
  const { fake, ann, bob, says } = pair();
  const [from, until] = [-1, 1].map((hours) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16));
  assert.match(await ann.talk.profile.setQuietHours({ from, until: from, zone: 'UTC' }), /different times/);
  assert.equal(await ann.finish(ann.talk.profile.setQuietHours({ from, until, zone: 'UTC' })), '');
  says(bob, 'hello @ann');
  await bob.finish(new Promise((resolve) => bob.talk.session.act(['trigger', '#ops', '', '', 'disk full'], resolve)));
  const { id } = fake.said.at(-1) ?? assert.fail();
  fake.oncall.page(id, 'ann');
  ann.settle();
  assert.deepEqual(ann.told, []);
  assert.deepEqual([...ann.talk.incidents.pages], [id]);
});

test('@here, @channel and @everyone mean all members, unless a member has that name', () => {
  const { fake, ann, bob, says } = pair();
  for (const name of ['here', 'channel', 'everyone']) assert.equal(says(bob, `lunch, @${name}`), '');
  assert.equal(ann.told.length, 3);
  assert.deepEqual(ann.talk.directory.everyone, ['all', 'here', 'channel', 'everyone']);
  joined(fake, 'here');
  ann.settle();
  assert.deepEqual(ann.talk.directory.everyone, ['all', 'channel', 'everyone']);
  ann.talk.show('bob');
  assert.deepEqual(ann.talk.directory.everyone, []);
});

test('the writer is warned about names that match no one or are outside the chat', () => {
  const { fake, ann, says } = pair();
  joined(fake, 'cyd', '#dev');
  assert.equal(says(ann, 'mail ann@example.org about `@code`'), '');
  assert.deepEqual(served(fake, 'mentions'), []);
  assert.match(says(ann, '@bbo and @cyd, ask @bob'), /^Sent, but @bbo matches no one\. cyd is not in #ops,/);
  assert.equal(says(ann, '@a @b @c @d @e @f @g'), 'Sent, but @a, @b, @c, @d, @e and 2 more match no one.');
  ann.talk.show('bob');
  assert.equal(says(ann, 'ask @cyd'), 'cyd is not in this chat, and cannot read this.');
});
