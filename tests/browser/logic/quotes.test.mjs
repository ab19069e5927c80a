// @ts-check
// Which links get a quote, and what a quote knows of its message, without a browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { listMessageLinks } from '../../../crates/web/assets/store/text/message-links.js';
import { flat } from '../../../crates/web/assets/store/text/text.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

/** @import { Fields } from '../../../crates/web/assets/connection/wire.js' */

const SITE = 'https://chat.example';
const linksOf = (/** @type {string} */ text) => listMessageLinks(text, () => [SITE]).map(({ chat, id }) => `${chat} ${id}`);

test('only links to messages of this cluster are quoted', () => {
  for (const [text, ...links] of [
    [`see ${SITE}/#ops/61.`, '#ops 61'],
    [`*[this](${SITE}/#@bob/7)* and ${SITE}/#caf%C3%A9/8`, 'bob 7', '#café 8'],
    ['Reminder: /#ops/61', '#ops 61'],
    ['- /#@bob/7,\u2028- (/#café/8) /#ops/7', 'bob 7', '#café 8'],
    [`https://other.example/#ops/61 ${SITE}.other.example/#ops/61 ${SITE}/wiki#ops/61`],
    [`${SITE}/#ops ${SITE}/#/oncall/7 ${SITE}/#ops/0 ${SITE}/#ops/${'9'.repeat(30)} ${SITE}/#%ff/1`],
    [`\`${SITE}/#ops/61\` \`/#ops/61\` a/#ops/61 /#ops/61b /#ops/6/1 #ops/61 /#o\u202eps/61`],
  ]) {
    assert.deepEqual(linksOf(text), links, text);
  }
  assert.equal(flat('Reminder: /#ops/61'), 'Reminder: #ops/61');
});

test('of hundreds of links, the first ten are quoted', () => {
  const ids = Array.from({ length: 300 }, (_, at) => at + 1);
  const expected = ids.slice(0, 10).map((id) => `#ops ${id}`);
  assert.deepEqual(linksOf(ids.map((id) => `/#ops/${id} /#ops/${id}`).join('\u2028')), expected);
});

/** Ann looks at a quote of what bob has written to #ops. */
function lookAtQuote() {
  const fake = new Fake();
  const [bob, ann] = [joined(fake, 'bob'), joined(fake, 'ann')];
  const write = (/** @type {Fields} */ ...fields) => {
    bob.talk.session.ask(fields);
    bob.settle();
  };
  write('send', '#ops', 'the disk is full');
  ann.settle();
  const [{ id }] = fake.said;
  ann.talk.quotes.inView = [id];
  const hearAll = () => {
    while (ann.hear());
  };
  const quoted = (chat = '#ops') => {
    const line = ann.talk.quotes.find({ chat, id });
    return line && line.text;
  };
  return { fake, ann, id, write, hearAll, quoted };
}

test('a quote follows an edit and an erasure at once, and belongs to the chat that its link names', () => {
  const { ann, id, write, hearAll, quoted } = lookAtQuote();
  assert.equal(quoted(), undefined);
  ann.settle();
  assert.deepEqual([quoted(), quoted('#db'), quoted('bob')], ['the disk is full', null, null]);
  write('edit', id, 'the disk was full');
  hearAll();
  assert.equal(quoted(), 'the disk was full');
  write('erase', id);
  hearAll();
  assert.equal(quoted(), null);
});

test('an answer that an erasure or the loss of the room has overtaken is not shown', () => {
  for (const overtake of /** @type {((talk: import('../support/pages.mjs').Parts, id: number) => void)[]} */ ([
    (talk, id) => talk.logs.amend([id]),
    (talk) => talk.chats.gone('#ops'),
  ])) {
    const { ann, id, hearAll, quoted } = lookAtQuote();
    ann.talk.quotes.tick();
    overtake(ann.talk, id);
    hearAll();
    assert.ok(!quoted());
  }
});

test('an erasure without an event ends the quote after a while', () => {
  const { fake, ann, quoted } = lookAtQuote();
  ann.settle();
  fake.said.length = 0;
  ann.settle();
  assert.equal(quoted(), null);
});

test('a quote is fetched again after a lost connection', () => {
  const { fake, ann, hearAll, quoted } = lookAtQuote();
  ann.settle();
  fake.said.length = 0;
  ann.dial();
  hearAll();
  ann.talk.client.tick(ann.now);
  hearAll();
  assert.equal(quoted(), null);
});

test('at most ten quotes are asked for at a time, and none that is out of view', () => {
  const { ann } = lookAtQuote();
  const countAsked = () => ann.talk.session.flights.filter(({ fields }) => fields[0] === 'thread').length;
  ann.talk.quotes.inView = [];
  ann.talk.quotes.tick();
  assert.equal(countAsked(), 0);
  ann.talk.quotes.inView = Array.from({ length: 95 }, (_, at) => 1000 + at);
  ann.talk.quotes.tick();
  assert.equal(countAsked(), 10);
  ann.cut();
  ann.settle();
  assert.equal(ann.talk.quotes.find({ chat: '#ops', id: 1094 }), null);
});
