// @ts-check
// How the page shows a text (crates/web/assets/store/text), without a browser: `node --test tests/browser/logic/text.test.mjs`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { EMOJI, findEmoji, learnEmoji } from '../../../crates/web/assets/store/text/emoji.js';
import { findMentions, findTypedMention, foldName } from '../../../crates/web/assets/store/text/mentions.js';
import { isFromBot } from '../../../crates/web/assets/store/text/bots.js';
import { highlightMentions } from '../../../crates/web/assets/store/text/mention-highlights.js';
import { withLinks } from '../../../crates/web/assets/store/text/pasted-links.js';
import { scan } from '../../../crates/web/assets/store/text/scanner.js';
import { flat, shape, toPlainText } from '../../../crates/web/assets/store/text/text.js';
import { BREAK } from '../../../crates/web/assets/connection/wire.js';
import { pieces } from '../../../crates/web/assets/store/text/pieces.js';

/** @import { Part } from '../../../crates/web/assets/store/text/text.js' */

/** @typedef {Exclude<Part, string>} Made */

learnEmoji(readFileSync(new URL('../../../crates/web/assets/emoji.txt', import.meta.url), 'utf8'));

/** @param {string} text */
const shown = (text) => shape(text.replaceAll('\n', BREAK)).all();
/** @param {Part} part @returns {string} */
const letters = (part) => (typeof part === 'string' ? part : part.inside.map(letters).join(''));
/** @param {Part} part @returns {string} */
const seen = (part) => (typeof part === 'string' ? part : part.look?.startsWith('mark') ? '' : part.inside.map(seen).join(''));
/** @param {Part[]} parts @returns {Made[]} */
const elements = (parts) => parts.flatMap((part) => (typeof part === 'string' ? [] : [part, ...elements(part.inside)]));
/** What is seen of all elements of a kind. @param {string} tag @param {string} text */
const all = (tag, text) =>
  elements(shown(text))
    .filter((part) => part.tag === tag)
    .map(seen);
const links = (/** @type {string} */ text) => elements(shown(text)).flatMap(({ link }) => link ?? []);
const blocks = (/** @type {string} */ text) =>
  elements(shown(text))
    .filter(({ look }) => look === 'block')
    .map(seen);
/** @param {string} text @param {string[]} names */
const highlights = (text, names) =>
  elements(highlightMentions(shown(text), names, 'ann')).filter(({ look }) => look?.startsWith('mention'));
/** The kinds of the blocks of a text, each with its number of lines. @param {string} text */
const kinds = (text) =>
  scan(text)
    .map(({ kind, lines }) => `${kind} ${lines.length}`)
    .join(', ');

const DF = 'Filesystem  Size  Used\n/dev/sda1   100G   94G\n';
const TRACE = `Exception in thread "main" java.lang.IllegalStateException: no disk
\tat a.Disk.open(Disk.java:12)
Caused by: java.io.IOException: Connection refused by peer
\tat a.Net.dial(Net.java:7)
\t... 2 more`;
const YAML = 'version: 3\n\nservices:\n  web:\n    image: nginx\n  # comment_a *b* #ff0000\nvolumes: []';

test('tables, stack traces and YAML are code, and sentences around them are not', () => {
  for (const text of [DF, TRACE, YAML, 'if x:\n  a\n  b', 'a\tb\n1\t2']) assert.deepEqual(blocks(text), [text], text);
  const mail = `This is what df says on db1:\n${DF}\nAnd on db2 it is the same:\n\n${DF}\nCan you have a look?\nThanks`;
  assert.deepEqual(blocks(mail), [DF, DF]);
  for (const text of ['one  line', 'It is full.  Help!\nNow:  go.', 'a\nb']) assert.deepEqual(blocks(text), [], text);
  assert.deepEqual([all('strong', YAML), all('em', YAML), links(YAML)], [[], [], []]);
  assert.deepEqual(links('a:\n  b: http://a.example/x\n  c: 1'), ['http://a.example/x']);
});

test('cells of a spreadsheet get the width of their column, and what a program has lined up stays', () => {
  const widths = (/** @type {string} */ text) => elements(shown(text)).flatMap(({ width }) => width ?? []);
  assert.deepEqual(widths('Server\tState\nthe old mail server\tok'), [21, 21]);
  assert.deepEqual(widths('```\n\tb\tc\n東京\t\tx\ne\u0301\ty\n```'), [6, 3, 6, 3, 6]);
  for (const text of [TRACE, 'a\t\t1\na-long-name\t2\nb\t\t3', 'one\tline']) assert.deepEqual(widths(text), [], text);
});

test('of a long text the first and the last lines are shown, and of twenty lines all', () => {
  const lines = Array.from({ length: 30 }, (_, at) => `line ${at + 1}`);
  const long = shape(lines.join(BREAK));
  assert.deepEqual([long.first, long.last, long.count].flat().map(String), [
    `${lines.slice(0, 10).join('\n')}\n`,
    lines.slice(-5).join('\n'),
    '30',
  ]);
  assert.deepEqual(long.all(), [lines.join('\n')]);
  const short = shape(lines.slice(0, 20).join(BREAK));
  assert.deepEqual([short.first, short.last, short.isTall], [[lines.slice(0, 20).join('\n')], [], false]);
  assert.ok(shape('x'.repeat(5000)).isTall);
});

test('the end of a long table or of long code is shown as its beginning', () => {
  const lines = Array.from({ length: 30 }, (_, at) => `line ${at + 1}`);
  const looks = (/** @type {string[]} */ text) => {
    const { first, last } = shape(text.join(BREAK));
    return [first, last].map((parts) =>
      elements(parts)
        .filter(({ look }) => look === 'block')
        .map(seen)
        .join(),
    );
  };
  const [begin, end] = [lines.slice(0, 9).join('\n'), lines.slice(-4).join('\n')];
  assert.deepEqual(looks(['```', ...lines, '```']), [`${begin}\n`, `${end}\n`]);
  assert.deepEqual(looks(['a  b', 'c  d', ...lines]), [`a  b\nc  d\n${lines.slice(0, 8).join('\n')}\n`, lines.slice(-5).join('\n')]);
  assert.deepEqual(looks(['```', ...lines, '```', '1', '2', '3', '4']), [`${begin}\n`, ''], 'no empty box');
});

test('bold and italic are what people mean by it', () => {
  assert.deepEqual(all('strong', '*a b*, **c** (*d*). *see `x*y` now* *_both_*'), ['a b', 'c', 'd', 'see x*y now', 'both']);
  assert.deepEqual(all('em', '_a b_! _*both*_ "_c_"'), ['a b', 'both', 'c']);
  assert.deepEqual(links('*https://a.example/x*'), ['https://a.example/x']);
  for (const text of [
    ...['a_b_c', '2*3*4', '2 * 3 * 4', '*.txt', '__init__', '_GNU_SOURCE_', 'rm *.o *.a', '**/*.js **/*.ts', '*/5 * * * *', '*-*-* 02:00'],
    ...[
      'f(*args, **kwargs)',
      'Accept: */*',
      'char *a, *b;',
      '* one\n* two',
      '*a\nb*',
      '/var/_a_/b',
      '`*a* _b_`',
      'https://a.example/_a_/*b*',
    ],
  ]) {
    assert.deepEqual([all('strong', text), all('em', text)], [[], []], text);
  }
});

test('lines behind > are a quote', () => {
  assert.deepEqual(all('blockquote', '> is *it* full?\n> really\nyes\n> 2\n>3 a > b'), ['is it full?\nreally\n', '2\n']);
  assert.deepEqual(all('strong', '> is *it* full?'), ['it']);
});

test('two or more lines behind a dash or a number are a list, and a diff is none', () => {
  assert.deepEqual(all('li', 'To do:\n- a *b*\n* c\nand\n3. d\n4) e'), ['a b\n', 'c\n', 'd\n', 'e']);
  assert.deepEqual(
    elements(shown('3. d\n4) e')).flatMap(({ value }) => value || []),
    [3, 4],
  );
  assert.deepEqual(all('li', '- a\n  - b\n  - c'), ['a\n', 'b\n', 'c']);
  assert.deepEqual(all('li', 'a:\n  - b\n  - c'), ['b\n', 'c']);
  for (const text of ['- 5 degrees', '-a\n-b', '- old\n- older\n+ new', '```\n- a\n- b\n```']) assert.deepEqual(all('li', text), [], text);
});

test('text between two tildes on each side is struck', () => {
  assert.deepEqual(all('s', '~~at *two*~~ at three (~~no~~)'), ['at two', 'no']);
  for (const text of ['~/a ~/b', 'a~~b~~', '~~ a ~~', '~~~~', '`~~a~~`']) assert.deepEqual(all('s', text), [], text);
});

test('names of emoji are shown as emoji, but not in code, links and addresses', () => {
  const text = (/** @type {string} */ typed) => shown(typed).map(seen).join('');
  assert.equal(EMOJI.size, 300);
  assert.equal(text(':warning: *:fire::fire: db1* (:+1:) :white_check_mark:done :nothing:'), '⚠️ 🔥🔥 db1 (👍) ✅done :nothing:');
  for (const typed of [
    'root:x:0:0',
    'std::link::a',
    '12:100:3',
    'a[:100:2]',
    'a[:-1:]',
    'a[0, :100:2]',
    'http://a.example/:x:',
    'a  :x:\nb  :x:',
  ])
    assert.equal(text(typed), typed);
  assert.equal(text('`:x:`'), ':x:');
  assert.equal(text('[:fire:] :100:'), '[🔥] 💯');
});

test('a whole name of an emoji is suggested first, and each emoji once', () => {
  assert.deepEqual(findEmoji('star').slice(0, 2), [
    ['⭐', ':star:'],
    ['🤩', ':star_struck:'],
  ]);
  assert.deepEqual(findEmoji('ok')[0], ['🆗', ':ok:']);
  assert.deepEqual(findEmoji('think'), [['🤔', ':thinking:']]);
  assert.deepEqual(
    findEmoji('check').map(([emoji]) => emoji),
    ['🏁', '✅', '✔️', '☑️'],
  );
  assert.deepEqual(findEmoji('pp'), []);
});

test('a room and an address without http are links, and numbers, colours and C# are not', () => {
  assert.deepEqual(links('#ops, (#dev.) see #Büro: #db1!'), ['#ops', '#dev', '#B%C3%BCro', '#db1']);
  assert.deepEqual(links('#42, #42. C# F#a a#b # title #ff0000 `#ops` ```#ops``` http://a.example/#x'), ['http://a.example/#x']);
  assert.deepEqual(links('www.example.org. (WWW.example.org/a_(b)), xwww.a.example www. www.a.example@b.example'), [
    'https://www.example.org',
    'https://WWW.example.org/a_(b)',
  ]);
});

test('links are http and https alone, and end where the sentence goes on', () => {
  assert.deepEqual(links('see https://a.example/x(1). Or (http://b.example/y), javascript:alert(1)'), [
    'https://a.example/x(1)',
    'http://b.example/y',
  ]);
  assert.deepEqual(links('https://a.example/\u202egpj.exe'), ['https://a.example/']);
  assert.deepEqual(
    links('[http://a.example/x] http://a.example/{id}, (http://a.example/a_(b)) 见 http://a.example/页。然后 https://a.example。'),
    ['http://a.example/x', 'http://a.example/{id}', 'http://a.example/a_(b)', 'http://a.example/页', 'https://a.example'],
  );
  const query = 'http://a.example/graph?g=up{job="node",x="1"}==0';
  assert.deepEqual(links(`see ${query}.`), [query]);
});

test('a link with a text shows its host, and is no link if that is disguised', () => {
  const text = 'see [the *wiki* :fire:](https://a.example:8080/a_(b)?c), please';
  assert.deepEqual([links(text), flat(text)], [['https://a.example:8080/a_(b)?c'], 'see the *wiki* 🔥(a.example:8080), please']);
  assert.equal(flat('[good.example\u202e](https://evil.example)'), 'good.example(evil.example)');
  for (const typed of [
    '[a](javascript:alert(1))',
    '[a](https://good.example@evil.example/)',
    '[a](https://g\u043eod.example/)',
    '`[a](https://a.example)`',
    'f[a](b)',
  ]) {
    assert.deepEqual(links(typed), [], typed);
  }
});

test('mentions of known names are highlighted, but not in code or links', () => {
  const marked = (/** @type {string} */ text) =>
    elements(highlightMentions(shown(text), ['ann', 'bob', '田中'], 'ann'))
      .filter(({ look }) => look?.startsWith('mention'))
      .map((part) => `${letters(part)} ${part.look}`);
  assert.deepEqual(marked('@Ann, *@bob*! 请@田中さん'), ['@Ann mention self', '@bob mention', '@田中 mention']);
  assert.deepEqual(marked('1. @bob\n2. @cyd'), ['@bob mention']);
  assert.deepEqual(marked('@annabel mail@ann `@ann` https://a.example/@ann'), []);
});

test('programs are recognized by their names, notices and alerts', () => {
  const isBot = (/** @type {string} */ from, text = 'hello') => isFromBot({ from, text });
  assert.deepEqual(
    ['deploy-bot', 'bot2', 'grafana', 'talbot', 'botha', 'cindy'].map((name) => isBot(name)),
    [true, true, true, false, false, false],
  );
  assert.deepEqual([isBot('backup', '/notice done'), isBot('am', 'FIRING DiskFull')], [true, true]);
});

test('an address that is disguised as another one is no link', () => {
  for (const text of [
    'https://good.example@evil.example/',
    'https://good.example:443@evil.example',
    'https://good.example%2f@evil.example/',
    'https://good.example\\@evil.example/',
    'https://evil.example\\.good.example/',
    'https:///evil.example/good.example',
    'https:/\\evil.example',
    'https:\\\\evil.example',
    'https://ｅvil.example/',
    'https://evil。example/',
    'https://good.example\u200b.evil.example/',
    'https://go\u00adod.example/',
    'https://good.example\u202e/moc.live',
    'https://good.example\u200e.evil.example/',
    'https://g\u043eod.example/',
    'https://evil.example⁄good.example/',
  ]) {
    assert.deepEqual(links(text), [], text);
  }
  for (const link of [
    'https://a.example/@bob',
    'http://my_host:8080/a?b=c@d',
    'http://[::1]:8001/',
    'https://münchen.example/straße',
    'https://пример.example',
    'https://a.example?x',
    'http://127.0.0.1:8001/metrics',
  ]) {
    assert.deepEqual(links(`see ${link}`), [link]);
  }
});

test('what stands between backticks is code, on one line or between two fences', () => {
  assert.deepEqual(all('code', 'run `df -h` and `curl https://a.example` or ```ls```'), ['df -h', 'curl https://a.example', 'ls']);
  assert.deepEqual(all('code', '```\na: 1\nb: `2`\n```\n'), ['a: 1\nb: `2`\n']);
  assert.deepEqual([all('code', '```\ncut'), all('code', 'it`s\nnot code`')], [['cut'], []]);
});

test('code that is longer than a message is code in each part', () => {
  const code = ['```', ...Array.from({ length: 600 }, (_, at) => `  line(${at});`.padEnd(20)), '```', 'and text'].join(BREAK);
  const found = pieces(code);
  assert.equal(found.length, 2);
  assert.deepEqual(
    found.map((piece) => all('code', piece).length),
    [1, 1],
  );
  assert.ok(found.every((piece) => new TextEncoder().encode(piece).length <= 8020));
});

test('the state of an alert stands at the start of a line', () => {
  const alerts = (/** @type {string} */ text) => elements(shown(text)).flatMap(({ tag, look }) => (tag === 'strong' && look) || []);
  assert.deepEqual(alerts('FIRING DiskFull: RESOLVED x\nRESOLVED Down http://a.example/x?y=%20z'), ['firing', 'resolved']);
  assert.deepEqual(alerts('Firing squads, FIRING\nFIRINGS x\nresolved it'), []);
});

test('a quote is one line without marks, in which struck text stays struck', () => {
  assert.equal(flat(`:fire: *now*${BREAK}> ~~not~~ \`here\``), '🔥 now ~~not~~ here');
});

test('an action is shown without its command', () => {
  assert.deepEqual(shape('/me waves').first, ['waves']);
});

test('a notice is shown and quoted without its command', () => {
  assert.deepEqual([shape('/notice backup failed').first, flat('/notice backup *failed*')], [['backup failed'], 'backup failed']);
  assert.equal(flat('/noticed it'), '/noticed it');
});

test('a notification has no markup, no names of emoji and no command', () => {
  for (const [text, plain] of [
    [':rotating_light: *db1* is down', '🚨 db1 is down'],
    ['/notice backup failed', 'backup failed'],
    ['/me _waves_', 'ann waves'],
    ['~~down~~ `:fire:`\n```\ndf -h\n```', '~~down~~ :fire:\ndf -h'],
    ['1. *db1*\n2. db2', '1. db1\n2. db2'],
  ]) {
    assert.equal(toPlainText({ id: 1, time: 0, from: 'ann', to: '#ops', text: text.replaceAll('\n', BREAK) }), plain);
  }
});

test('each text of the table that the server is tested with mentions and highlights the same accounts', () => {
  const accounts = ['all', 'anna', 'bob', 'ann_a', 'anna.kim', '田中', '田中太郎', '철수', 'ユーザー', 'สมชาย'];
  const table = readFileSync(new URL('../../../chat/src/types/mention/cases.txt', import.meta.url), 'utf8');
  const cases = [...table.matchAll(/^([^#].*?)\t(.*)$/gm)];
  assert.ok(cases.length > 50);
  for (const [, expected, written] of cases) {
    const text = written.replaceAll('\\n', BREAK);
    const meant = findMentions(text).flatMap((names) => names.find((name) => accounts.includes(name)) ?? []);
    assert.equal(meant.join(' ') || '-', expected, written);
    // With all accounts as candidates, only the scanner keeps a name in code from being highlighted.
    const highlighted = highlights(text, accounts).map((part) => foldName(letters(part).slice(1)));
    assert.equal(highlighted.join(' ') || '-', expected, written);
  }
});

test('beyond the limit of 50 mentions, a name is highlighted only once', () => {
  const found = highlights(`${'*@ann'.repeat(1580)} @bob @bob`, ['ann', 'bob']).map(letters);
  assert.deepEqual(found, [...Array(50).fill('@ann'), '@bob']);
});

test('names are suggested only where they would be mentions', () => {
  // `^` is the cursor.
  for (const [text, typed] of [
    ['hi @an^', '@an'],
    ['请@an^看', '@an'],
    ['＠田^', '＠田'],
    ['@bob @an^ hi', '@an'],
    ['@^', ''],
    ['@an ^', ''],
    ['root@an^', ''],
    ['@bob@an^', ''],
    ['`@an^`', ''],
    ['```\n@an^', ''],
    ['https://a.example/@an^', ''],
  ]) {
    assert.equal(findTypedMention(text.replace('^', ''), text.indexOf('^')), typed, text);
  }
});

test('a line belongs to the first of fence, quote, list, table and prose that takes it', () => {
  for (const [text, expected] of [
    ['```\n> a\n- b\n- c\nd  e\nf  g\n```\nend', 'fence 7, prose 1'],
    ['> a  b\n>\n> - c  d\n> - e', 'quote 4'],
    ['- a  b\n- c  d', 'list 2'],
    ['a  b\n> c  d\n• e  f\ng  h', 'prose 1, quote 1, list 1, prose 1'],
    [`${DF}- check it\n- fix it`, 'columns 2, list 2'],
    ['see ```a\nb```> c', 'prose 1, fence 2, prose 1'],
    ['- run ```ls```\n- then `a  b`', 'list 2'],
    ['`a  b`\n`c  d`', 'prose 2'],
    // As Slack, word processors and people write lists.
    ['Plan:\n• db\n    ◦ drain\n    ◦ stop\n        ▪\ufe0e wait\n• web', 'prose 1, list 5'],
    ['1. db\n    a. drain\n        i. wait\n        ii. look\n2. web', 'list 5'],
    ['Before:\n1.\tDrain\n2.\tInstall\n•\tTell\no\tthem\n\uf0a7\tnow', 'prose 1, list 5'],
    ['1.\tDrain\n\n2.\tInstall\n\nDone', 'list 3, prose 2'],
    ['1. Drain the host,\n   and wait\n2. Install,\n   and look', 'list 4'],
    ['◦ alone', 'list 1'],
    // What only resembles a list.
    ['A. Smith\nB. Jones', 'prose 2'],
    ['1.\tdb1\t91%\n2.\tdb2\t7%', 'columns 2'],
    ['- name: a\n  image: b\n- name: c\n  image: d', 'columns 4'],
    ['web:\n  ports:\n    - 80\n    - 443', 'columns 4'],
    ['on:\n  - push\n  - tag\njobs:\n  build: make', 'columns 5'],
    ['● db.service\n     Loaded: yes\n     Active: no', 'columns 3'],
    ['-\told()\n+\tnew()', 'columns 2'],
    ['- a\n- b\n\n+ c', 'list 2, prose 2'],
    ['Disks\n| a | b |\n|---|--:|\n| 1 | 2 |\nend', 'prose 1, pipes 3, prose 1'],
    ['a | b\n--- | ---\n1 | 2', 'pipes 3'],
    ['+---+---+\n| a | b |\n+---+---+', 'columns 3'],
    ['ps | grep a\nls | wc', 'prose 2'],
  ]) {
    assert.equal(kinds(text), expected, text);
  }
});

test('items keep their depth, their numbers and their letters', () => {
  const text = '1.\tone *all*\n    a. first\n        ◦ deep\n       more\n7.\tseven\n•\tdot';
  const items = elements(shown(text)).filter(({ tag }) => tag === 'li');
  assert.deepEqual(
    items.map((item) => [item.look, item.value, seen(item)]),
    [
      ['number depth-0', 1, 'one all\n'],
      ['lettered depth-1', undefined, 'a.first\n'],
      ['bullet depth-2', undefined, 'deep\nmore\n'],
      ['number depth-0', 7, 'seven\n'],
      ['bullet depth-0', undefined, 'dot'],
    ],
  );
  assert.deepEqual([all('ol', text).length, all('ul', text), all('strong', text)], [1, ['dot'], ['all']]);
});

test('the cells of a Markdown table have markup, and pipes in code or after a backslash', () => {
  const text = '| Host | Used |\n|:-:|--:|\n| *db1* | `a|b` |\n| c\\|d |';
  assert.deepEqual([all('th', text), all('td', text), all('strong', text)], [[' Host ', ' Used '], [' db1 ', ' a|b ', ' c|d '], ['db1']]);
  assert.deepEqual(
    elements(shown(text)).flatMap(({ tag, look }) => (tag === 'th' ? look : [])),
    ['centre', 'end'],
  );
  assert.equal(flat(text).trim(), 'Host | Used db1 | a|b c|d');
});

test('a longer fence holds shorter ones, also when the text is cut', () => {
  const code = 'Install it:\n```sh\nmake install\n```\n';
  assert.deepEqual(blocks(`The README should say:\n\`\`\`\`\n${code}\`\`\`\``), [code]);
  const parts = pieces(`\`\`\`\`diff\n${'+```\n+@all\n'.repeat(1000)}\`\`\`\``.replaceAll('\n', BREAK));
  assert.ok(parts.length > 1);
  for (const part of parts) assert.deepEqual([part.slice(0, 8), blocks(part).length, findMentions(part)], ['````diff', 1, []]);
  for (const text of ['`'.repeat(20_000), `\`\`\`${BREAK}${'x'.repeat(20_000)}`]) assert.ok(pieces(text).length <= 4);
});

test('the lines of a diff are coloured, also at the end of a long one', () => {
  const looks = (/** @type {Part[]} */ parts) => elements(parts).flatMap(({ look }) => look?.match(/^diff-(.*)/)?.[1] ?? []);
  const diff = '--- a/x\n+++ b/x\n@@ -1 +1 @@\n same\n--- a comment in SQL\n-old\n+new\n';
  assert.deepEqual(looks(shown(`\`\`\`diff\n${diff}\`\`\``)), ['head', 'head', 'head', 'removed', 'removed', 'added']);
  assert.deepEqual(looks(shown(`\`\`\`sh\n${diff}\`\`\``)), []);
  assert.deepEqual(looks(shape(`\`\`\`diff\n${' same\n'.repeat(30)}+new\n\`\`\``).last), ['added']);
});

test('scripts without spaces need none around their marks', () => {
  const text = '这是*重要*的通知\n*注意*：明日\n会議は~三時~四時から、これは_斜体_です。「**太字**」\n*중요*합니다';
  assert.deepEqual([all('strong', text), all('s', text), all('em', text)], [['重要', '注意', '太字', '중요'], ['三時'], ['斜体']]);
  for (const plain of ['3時~5時', '三時~四時、五時~六時', '好的~谢谢~', '안녕~반가워~요', '会議_議事録_最終版.docx']) {
    assert.deepEqual(shown(plain), [plain]);
  }
});

test('a link has all of its JSON, but not the quotation marks around it', () => {
  for (const link of [
    'https://grafana.example/explore?left={"queries":[{"expr":"up"}],"range":{"from":"now-1h"}}',
    'https://grafana.example/explore?left=["now-1h","now",{"expr":"up"}]&orgId=1',
  ]) {
    for (const text of [link, `see "${link}".`, `{"url":"${link}","a":1}`, `[graph](${link})`]) assert.deepEqual(links(text), [link], text);
  }
});

test('a pasted link keeps its address, at its own place, unless the text has that already', () => {
  const url = 'https://a.example/x';
  for (const [text, words, offset, expected] of /** @type {const} */ ([
    ['Follow the runbook first', 'the\n  runbook', 6, `Follow [the runbook](${url}) first`],
    ['not here but here', 'here', 10, `not here but [here](${url})`],
    ['see [1]', '[1]', 3, `see [1] (${url})`],
    ['see a.example/x', 'a.example/x', 3, 'see a.example/x'],
    ['ask #ops', '#ops', 3, 'ask #ops'],
  ])) {
    assert.equal(withLinks(text, [{ words, url, offset }]), expected);
  }
  assert.equal(withLinks('run', [{ words: 'run', url: 'javascript:run()', offset: 0 }]), 'run');
});

/** What markup is made of. */
const FRAGMENTS = [
  ...['*', '**', '_', '~', '~~', '`', '```', '````', '```diff\n', '\n', '\n', '\n', ' ', '  ', '\t', '> ', '>', '#', '#ops', 'FIRING '],
  ...[
    '- ',
    '+ ',
    '• ',
    '    ◦ ',
    '1. ',
    '1.\t',
    '  a. ',
    'key: ',
    '|',
    '\\|',
    '\n|a|b|\n|-|-|\n',
    '\n-|-\n',
    'a',
    'b.',
    '1',
    '重',
    '。',
    '👋',
  ],
  ...['(', ')', '[', ']', '{', '}', '"', '/', 'www.a', 'http://a', '[a](http://a', '@ann', '@'],
];

/** Returns a function that draws texts of so many fragments. @param {number} seed */
function drawTexts(seed) {
  const next = () => FRAGMENTS[(seed = (seed * 48271) % 2147483647) % FRAGMENTS.length];
  return (/** @type {number} */ length) => Array.from({ length }, next).join('');
}

test('no character is dropped, from a text or from any of its lines', () => {
  const draw = drawTexts(1);
  for (let round = 0; round < 5000; round++) {
    const text = draw(1 + (round % 60));
    const { all: show, count } = shape(text);
    const cut = round % count;
    assert.equal(highlightMentions(show(), ['ann'], 'ann').map(letters).join(''), text);
    assert.equal([...show(0, cut), ...show(cut)].map(letters).join(''), text);
  }
});

test('the time for a text grows as its length does', () => {
  const units = ['*a ', '_a_', '`a', '*a`_', '#1 ', '*@ann', '@aא!', 'http://a/)', 'http://a/{"', 'http://@ ', '[a](http://a/()', 'a.b'];
  units.push(':a:', '👋\u200d', '\u0301\u0323', '> \n', '- \n', '- a: b\n  c: d\n', '-\n+ ', 'a\t\n', '|\n', '```\n', '重*', '重_a');
  const draw = drawTexts(2);
  /** The processor's time for all that rows do with their texts, in milliseconds. @param {string[]} texts */
  function measure(texts) {
    const start = process.cpuUsage();
    for (const text of texts) {
      findMentions(text);
      highlightMentions(shape(text).all(), ['ann', 'bob'], 'ann');
    }
    const { user, system } = process.cpuUsage(start);
    return (user + system) / 1000;
  }
  for (const unit of [...FRAGMENTS, ...units, ...Array.from({ length: 20 }, () => draw(3))]) {
    for (const start of ['', '@bob http://a.example/']) {
      const write = (/** @type {number} */ length, /** @type {string} */ end) => start + unit.repeat(length / unit.length) + end;
      /** One long text takes as long as 32 short ones, or 32 times as long if time grows with the square. @param {string} end */
      function isLinear(end) {
        const long = measure([write(16_000, end)]);
        return long < 25 || long < 4 * measure(Array.from({ length: 32 }, (_, at) => write(500, end + at)));
      }
      // A collection of garbage may fall into one attempt.
      assert.ok(['x', 'y', 'z'].some(isLinear), JSON.stringify(start + unit));
    }
  }
});
