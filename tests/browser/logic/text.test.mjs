// @ts-check
// How the page shows a text (crates/web/assets/store/text/text.js), without a browser: `node --test tests/browser/logic/text.test.mjs`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { EMOJI, findEmoji, learnEmoji } from '../../../crates/web/assets/store/text/emoji.js';
import { findMentions, findTypedMention } from '../../../crates/web/assets/store/text/mentions.js';
import { isFromBot } from '../../../crates/web/assets/store/text/bots.js';
import { highlightMentions } from '../../../crates/web/assets/store/text/mention-highlights.js';
import { flat, shape, toPlainText } from '../../../crates/web/assets/store/text/text.js';
import { BREAK, pieces } from '../../../crates/web/assets/connection/wire.js';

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

test('each text of the table that the server is tested with mentions the same accounts', () => {
  const accounts = ['all', 'anna', 'bob', 'ann_a', 'anna.kim', '田中', '田中太郎', '철수', 'ユーザー', 'สมชาย'];
  const table = readFileSync(new URL('../../../chat/src/types/mention/cases.txt', import.meta.url), 'utf8');
  const cases = [...table.matchAll(/^([^#].*?)\t(.*)$/gm)];
  assert.ok(cases.length > 50);
  for (const [, expected, text] of cases) {
    const meant = findMentions(text.replaceAll('\\n', BREAK)).flatMap((names) => names.find((name) => accounts.includes(name)) ?? []);
    assert.equal(meant.join(' ') || '-', expected, text);
  }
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

test('no letter is lost, so that a copy is what was typed', () => {
  const words = [
    '*',
    '**',
    '_',
    '`',
    '```',
    '\n',
    '\n',
    '> ',
    '#',
    '  ',
    ' ',
    'a',
    'b.',
    '(',
    ')',
    'www.a',
    'http://a',
    '/',
    '#ops',
    'FIRING ',
    '1',
    '\t',
    '- ',
    '1. ',
    '~~',
    '[a](http://a',
    '[',
  ];
  let seed = 1;
  const next = () => words[(seed = (seed * 48271) % 2147483647) % words.length];
  for (let round = 0; round < 5000; round++) {
    const text = Array.from({ length: 1 + (round % 60) }, next).join('');
    assert.equal(shown(text).map(letters).join(''), text);
  }
});

test('8 KB of any sign take some milliseconds', () => {
  const signs = [
    '*',
    '_',
    '#',
    '>',
    '`',
    '> ',
    '*a ',
    '_a ',
    '_a_',
    '`a',
    '*`',
    '*a`_',
    '#a ',
    '```',
    '(',
    'http://a/)',
    '{',
    BREAK,
    '  a',
    '> \u2028',
    'a\t',
    'a\t\u2028',
    '[',
    '[a](http://a',
    '[a](http://a/()',
    '~',
    '~~a ',
    ':',
    ':a:',
    ' ',
    '- \u2028',
    ' \u2028',
  ];
  for (const text of signs.flatMap((sign) => [sign.repeat(8192 / sign.length), `http://a.example/${sign.repeat(8192 / sign.length)}x`])) {
    // The best of some: the machine may be busy.
    const times = Array.from({ length: 5 }, () => {
      const from = process.cpuUsage();
      shape(text);
      const { user, system } = process.cpuUsage(from);
      return (user + system) / 1000;
    });
    assert.ok(Math.min(...times) < 50, `${text.slice(0, 30)}: ${times}`);
  }
});
