// @ts-check
// The sections of the sidebar, and the stars, without a browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { arrangeSections, chooseRaised } from '../../../crates/web/assets/store/chat-sections.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

test('each chat is in one section, and red counts come before stars', () => {
  const { talk } = joined(new Fake(), 'ann');
  for (const name of ['#zoo', '#loud', '#loved', '#noise', '#old', '#called', '#both', 'eve', 'bob', 'cyd']) talk.chats.meet(name);
  for (const name of ['#zoo', '#loved', '#both', '#left', 'eve', 'quiet']) talk.stars.learn(name, true);
  for (const name of ['#loud', '#loved', '#noise', 'cyd']) talk.alerts.levels.set(name, 'nothing');
  talk.directory.archived = new Set(['#old', '#called']);
  const sections = arrangeSections(talk, new Set(['#loud', '#called', 'bob', '#both']));
  assert.deepEqual(
    Object.entries(sections).map(([section, chats]) => `${section}: ${chats.map(({ name }) => name).join(' ')}`),
    ['foryou: #both bob #called #loud', 'starred: #loved #zoo eve quiet', 'rooms: #ops', 'muted: #noise', 'people: cyd'],
  );
});

test('the open chat keeps its place', () => {
  assert.deepEqual([...chooseRaised(['#ops', 'bob'], new Set(), 'bob')], ['#ops']);
  assert.deepEqual([...chooseRaised([], new Set(['#ops', 'bob']), 'bob')], ['bob']);
});

test('a star counts while it waits in the outbox, and no longer when it is refused', () => {
  const page = joined(new Fake(), 'ann');
  page.cut();
  page.talk.stars.set('#ops', true);
  assert.deepEqual([...page.talk.stars.all], ['#ops']);
  // This cluster does not know the request.
  page.settle();
  assert.deepEqual([[...page.talk.stars.all], page.talk.outbox.refused.length], [[], 1]);
});

test('an event that overtakes the list of stars counts', () => {
  const page = joined(new Fake(), 'ann');
  const { talk, now } = page;
  page.write = () => {};
  talk.session.flights = [];
  talk.stars.fetch();
  const event = (/** @type {string} */ chat, /** @type {string} */ value) => `event|${chat}|2027-01-04T09:00:00Z|star|ann|${value}`;
  for (const line of [event('#ops', 'off'), event('bob', 'on'), 'star|#ops', 'star|#db', 'ok|star|2']) talk.session.onLine(line, now);
  assert.deepEqual([...talk.stars.all], ['#db', 'bob']);
});
