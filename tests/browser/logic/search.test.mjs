// @ts-check
// How the web client translates a search and pages through its results, without a browser: `node --test tests/browser/logic/search.test.mjs`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { MessageSearch } from '../../../crates/web/assets/features/search/message-search.js';
import { translateQuery } from '../../../crates/web/assets/features/search/query.js';
import { learnEmoji } from '../../../crates/web/assets/store/text/emoji.js';
import { Fake } from '../support/fake.mjs';
import { joined } from '../support/pages.mjs';

// Days begin at local midnight, so the tests run in a zone where that differs from UTC.
process.env.TZ = 'Asia/Tokyo';
learnEmoji(readFileSync(new URL('../../../crates/web/assets/emoji.txt', import.meta.url), 'utf8'));

/** A Monday in Tokyo. The messages of the fake cluster are from the day before. */
const NOW = Date.parse('2026-12-21T10:00:00+09:00');

/** Ann and dev are in #ops. `write` sends requests as dev. */
function team() {
  const fake = new Fake();
  const ann = joined(fake, 'ann');
  const dev = joined(fake, 'dev');
  const write = (/** @type {string[]} */ ...requests) => {
    for (const request of requests) dev.talk.session.ask(request.split('|'));
    dev.settle();
    ann.settle();
  };
  const start = (/** @type {string} */ typed) => {
    const search = new MessageSearch(ann.talk, typed, NOW);
    search.fetchNext();
    ann.settle();
    return search;
  };
  /** The texts that a search finds, or its problem. @param {string} typed */
  const find = (typed) => {
    const { problem, hits } = start(typed);
    return problem || hits.map(({ text }) => text);
  };
  return { fake, ann, write, start, find };
}

test('messages are found by their words, the newest first, and a refusal is a sentence', () => {
  const { fake, write, find } = team();
  write('send|#ops|the disk is full', 'send|#ops|which disk?');
  assert.deepEqual(find('disk'), ['which disk?', 'the disk is full']);
  assert.deepEqual(find('dis'), find('disk'));
  assert.deepEqual(find('di'), []);
  assert.match(`${find('?!')}`, /^Type a word/);
  fake.do_find = () => 'err|BAD_REQUEST|too many results';
  assert.match(`${find('disk')}`, /^The server could not run this search/);
});

test('the order of the words and filters does not matter', () => {
  const { ann, write, find } = team();
  write('send|#ops|skipping the postgresql tests');
  for (const typed of ['skip postgres', 'postgres skip', 'postgres "the" skip in:ops', 'skip postgres "tests"'])
    assert.deepEqual(find(typed), ['skipping the postgresql tests'], typed);
  for (const typed of ['from:ann from:dev', 'in:ops with:dev', 'on:today before:monday'])
    assert.match(`${find(typed)}`, /^A search can have only one/, typed);
  const listSpellings = (/** @type {string} */ typed) =>
    translateQuery(ann.talk, typed, NOW).spellings.map((spelling) => `${spelling.trim().split(/\s+/).sort()}`);
  assert.deepEqual(listSpellings('👍 🔥 🎉 👎'), listSpellings('👎 🎉 🔥 👍'));
});

test('a search covers all public rooms unless it names a chat, and can ask for files and links', () => {
  const { ann } = team();
  for (const [typed, ...expected] of [
    ['disk', 'in:all'],
    ['in:all in:all disk', 'in:all'],
    ['in:ops in:all', '', 'in:#ops'],
    ['in:#all', '', 'in:#all'],
    ['with:all', '', 'in:@all'],
    ['Has:File has: link', 'in:all', 'has:file', 'has:link'],
    ['it has: failed has:wings', 'in:all'],
  ]) {
    const { scope, filters, problem } = translateQuery(ann.talk, typed, NOW);
    assert.deepEqual([problem, scope, ...filters], ['', ...expected], typed);
  }
  assert.deepEqual(translateQuery(ann.talk, 'has:wings', NOW).unknownFilters, ['has:']);
});

test('the results of a room go when one loses it', () => {
  const { ann, write, start } = team();
  write('send|#ops|the disk', 'send|ann|which disk?');
  const search = start('disk');
  ann.talk.chats.gone('#ops');
  assert.deepEqual(
    search.hits.map(({ text }) => text),
    ['which disk?'],
  );
});

test('names in filters are translated to those that the server knows', () => {
  const { ann, write } = team();
  write('send|ann|hello');
  for (const [typed, filter] of [
    ['from:@dev', 'from:dev'],
    ['From: Dev', 'from:dev'],
    ['from:me', 'from:ann'],
    ['from:@me', 'from:ann'],
    ['in:ops', 'in:#ops'],
    ['in:#ops', 'in:#ops'],
    ['in:dev', 'in:dev'],
    ['in:@ops', 'in:ops'],
    ['with:bob', 'in:bob'],
    ['in:me', 'in:ann'],
  ]) {
    assert.deepEqual(translateQuery(ann.talk, typed, NOW).filters, [filter], typed);
  }
  const { filters, spellings } = translateQuery(ann.talk, 'login:x “from:me is text', NOW);
  assert.deepEqual([filters, spellings], [[], ['login:x "from:me is text"']]);
  assert.match(translateQuery(ann.talk, 'disk from:', NOW).problem, /^Type a name/);
});

test('a colon and a space begin a filter only before a known name or day', () => {
  const { ann, write, find } = team();
  write('send|#ops|not logged in: timeout', 'send|#ops|failed on: db1 with: status 3');
  assert.deepEqual(find('not logged in: timeout'), ['not logged in: timeout']);
  assert.deepEqual(find('failed on: db1 with: "status 3" from: dev in: ops'), ['failed on: db1 with: status 3']);
  assert.deepEqual(translateQuery(ann.talk, 'after: from:dev with: @zoe', NOW).filters, ['from:dev', 'in:zoe']);
  assert.equal(translateQuery(ann.talk, 'disk on: today', NOW).filters.length, 2);
});

test('days begin at local midnight, and after: includes the day that it names', () => {
  const { ann } = team();
  for (const [typed, ...filters] of [
    ['after:yesterday', 'after:2026-12-19T14:59:59.999Z'],
    ['before:Today', 'before:2026-12-20T15:00:00.000Z'],
    ['since:monday', 'after:2026-12-20T14:59:59.999Z'],
    ['before:tue', 'before:2026-12-14T15:00:00.000Z'],
    ['on:2026-11-30', 'after:2026-11-29T14:59:59.999Z', 'before:2026-11-30T15:00:00.000Z'],
    ['after:61 before:2026-12-01T10:00:00Z', 'after:61', 'before:2026-12-01T10:00:00Z'],
  ]) {
    assert.deepEqual(translateQuery(ann.talk, typed, NOW).filters, filters, typed);
  }
  for (const typed of ['after:soon', 'on:2026-02-31', 'before:'])
    assert.match(translateQuery(ann.talk, typed, NOW).problem, /YYYY-MM-DD/, typed);
});

test('a date alone searches all chats', () => {
  const { write, find } = team();
  write('send|#ops|one', 'send|ann|two', 'send|#ops|three');
  assert.deepEqual(find('after:yesterday'), ['three', 'two', 'one']);
  assert.deepEqual(find('after:today'), []);
  assert.deepEqual(find('from:@dev in:ops on:yesterday'), ['three', 'one']);
});

test('what is displayed as an emoji is found as one, and nothing else', () => {
  const { write, find } = team();
  write(
    ...['db1 🔥', 'db2 :fire:', 'a fire drill', '`:fire:`', ':+1:', ':thumbsup:', '1 disk', ':warning:', 'a[:100:2]'].map(
      (text) => `send|#ops|${text}`,
    ),
  );
  assert.deepEqual(find('🔥'), ['db2 :fire:', 'db1 🔥']);
  assert.deepEqual(find(':fire:'), find('🔥'));
  assert.deepEqual(find('🔥 db2'), ['db2 :fire:']);
  assert.deepEqual(find('👍'), [':thumbsup:', ':+1:']);
  assert.deepEqual(find('⚠️'), [':warning:']);
  assert.deepEqual(find('💯'), []);
});

test('results come in pages without gaps or doubles, also across spellings and a lost connection', () => {
  const { ann, write, start } = team();
  const texts = Array.from({ length: 150 }, (_, at) => `${at % 4 ? '🔥' : ':fire:'} ${at}`);
  write(...texts.map((text) => `send|#ops|${text}`));
  const search = start('🔥');
  const shown = () => search.hits.map(({ text }) => text);
  assert.deepEqual([shown(), search.hasMore], [texts.slice(100).reverse(), true]);
  search.showMore();
  ann.cut();
  ann.settle();
  search.fetchNext();
  ann.settle();
  assert.deepEqual([shown(), search.hasMore], [texts.slice(50).reverse(), true]);
  search.showMore();
  ann.settle();
  assert.deepEqual([shown(), search.hasMore], [texts.toReversed(), false]);
});
