// @ts-check
// *Activity* as the one place with all that waits for a person, and the texts and videos that people send.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../../push/client.mjs';
import { PASSWORD, box, button, open, sign, startReplicas, until, url, visit } from '../support/real.mjs';

/** @import { Texts } from '../../../crates/web/assets/connection/wire.js' */

const cluster = await startReplicas();

/** @param {import('node:test').TestContext} t @param {string} name @param {string[]} rooms */
async function createMember(t, name, ...rooms) {
  const client = await Client.connect((await cluster.leader()).port);
  t.after(() => client.close());
  for (const request of [`create|${name}|${PASSWORD}`, ...rooms.map((room) => `join|${room}`)]) await client.ok(request);
  return client;
}

/** @param {string} name @param {import('../support/real.mjs').Options} [options] */
async function enter(name, options) {
  const page = await visit(1, options);
  await sign(page, 'Sign in', name);
  return page;
}

/** Returns what the cluster has as new: the text of each item, and the name of each chat with unread messages. @param {Client} client */
async function listWaiting(client) {
  const lines = [...(await client.lines('activity||1000|new')), ...(await client.lines('chats|1000|toplevel'))].map((line) =>
    line.split('|'),
  );
  const items = lines.filter(([word]) => word === 'activity_message').map((fields) => fields[5]);
  return [...items, ...lines.filter(([word, , , , , unread]) => word === 'chat' && unread !== '0').map(([, name]) => name)].sort();
}

test('with any filter, Mark all as read clears the rows that are listed, and nothing else', async (t) => {
  const rooms = ['#loud', '#usual'];
  const [ann, bob, cyd] = [await createMember(t, 'ann', ...rooms), await createMember(t, 'bob', ...rooms), await createMember(t, 'cyd')];
  await ann.ok('notify|#loud|all');
  const root = await ann.send('#usual', 'a question');
  await bob.send('ann', 'hello');
  const page = await enter('ann');
  await page.locator('#activity').waitFor();
  let seed = 11;
  const draw = (/** @type {number} */ limit) => (seed = (seed * 48_271) % 2_147_483_647) % limit;
  /** The text of the newest message in each chat whose every message alerts. @type {Texts} */
  const newest = { bob: 'hello' };
  /** @type {((text: string) => Promise<unknown>)[]} */
  const events = [
    (text) => bob.send('ann', (newest.bob = text)),
    (text) => cyd.send('ann', (newest.cyd = text)),
    (text) => bob.send('#loud', (newest['#loud'] = text)),
    (text) => bob.send('#loud', (newest['#loud'] = `@ann ${text}`)),
    (text) => bob.send('#usual', text),
    (text) => bob.send('#usual', `@ann ${text}`),
    (text) => bob.post(`reply|${root.id}|reply ${text}`),
  ];
  /** @type {Record<string, (waiting: string) => boolean>} */
  const isListedBy = {
    All: (waiting) => waiting !== '#usual',
    Mentions: (waiting) => waiting.startsWith('@ann'),
    Threads: (waiting) => waiting.startsWith('reply'),
  };
  for (let round = 0; round < 18; round++) {
    for (let count = draw(6); count >= 0; count--) await events[draw(events.length)](`${round}.${count}`);
    const filter = Object.keys(isListedBy)[draw(3)];
    await button(page, filter).click();
    const before = await listWaiting(ann);
    const listed = before.filter(isListedBy[filter]);
    const replies = listed.filter((one) => one.startsWith('reply'));
    const others = listed.filter((one) => !replies.includes(one)).map((one) => newest[one] ?? one);
    await until(`${listed} is listed`, async () => {
      const shown = await page.locator('#items .fresh .excerpt').allTextContents();
      const counted = await page.locator('#items .fresh').getByText(`${replies.length} new repl`).count();
      return (
        `${shown.filter((text) => !text.startsWith('reply')).sort()}` === `${others.sort()}` && counted === Math.min(replies.length, 1)
      );
    });
    await button(page, 'Mark all as read').click();
    await until('the rows are read', async () => !(await listWaiting(ann)).some((one) => listed.includes(one)));
    await page.locator('#items .fresh').first().waitFor({ state: 'detached' });
    assert.deepEqual(
      await listWaiting(ann),
      before.filter((one) => !listed.includes(one)),
      `${filter} in round ${round}`,
    );
  }
});

test('an old mention keeps its red count behind 1,200 newer replies, and the own change of a schedule has none', async (t) => {
  const [dan, eve] = [await createMember(t, 'dan', '#old', '#busy', '#duty'), await createMember(t, 'eve', '#old', '#busy', '#duty')];
  await dan.ok('set|#duty|rotation|dan,eve');
  await until('the change is announced', async () => (await dan.lines('history|#duty')).join().includes('dan is now on call'));
  assert.match((await listWaiting(eve)).join(), /dan set the rotation/);
  await eve.send('#old', '@dan please sign this');
  const root = await dan.send('#busy', 'Any objections?');
  for (let count = 0; count < 1200; count++) await eve.post(`reply|${root.id}|objection ${count}`);
  const page = await enter('dan');
  await page.locator('#items .fresh').getByText('please sign this').waitFor();
  assert.deepEqual(await page.locator('#lists nav .count').allTextContents(), ['@ 999+', '@ 1', '•']);
});

test('a group chat counts its messages and its replies, each once', async (t) => {
  const [ida, jon] = [await createMember(t, 'ida'), await createMember(t, 'jon'), await createMember(t, 'kim')];
  const group = '#ida-jon-kim';
  for (const request of [`join|${group}`, `set|${group}|access|closed`, `join|${group}|jon`, `join|${group}|kim`]) await ida.ok(request);
  const root = await ida.send(group, 'Lunch?');
  for (const request of [`send|${group}|one`, `send|${group}|two`, `reply|${root.id}|three`, `reply|${root.id}|four`])
    await jon.post(request);
  const page = await enter('ida');
  const counts = (/** @type {number} */ count) => until(`it counts ${count}`, async () => (await page.title()).startsWith(`(${count})`));
  await counts(4);
  await jon.post(`broadcast|${root.id}|five`);
  await page.locator('#items').getByText('3 new replies').waitFor();
  await page.locator('#items').getByText('2 new messages').waitFor();
  await counts(5);
});

test('a thread whose first message is deleted has one row, in Activity and in its room', async (t) => {
  const [lea, max] = [await createMember(t, 'lea', '#gone'), await createMember(t, 'max', '#gone')];
  await lea.ok('notify|#gone|all');
  const root = await lea.send('#gone', 'oops');
  for (const request of [`reply|${root.id}|first`, `broadcast|${root.id}|second`]) await max.post(request);
  await lea.ok(`erase|${root.id}`);
  const page = await enter('lea');
  await page.locator('#items').getByText('2 new replies').waitFor();
  await until('it has one row', async () => (await page.locator('#items li').count()) === 1 && (await page.title()).startsWith('(2)'));
  await button(page, 'Mark all as read').click();
  await until('nothing waits', async () => !(await listWaiting(lea)).length);
  await open(page, '#gone');
  await page.locator('#log .line', { hasText: 'first' }).getByText('Last: ').waitFor();
  assert.equal(await page.locator('#log .replies').count(), 1);
});

test('Mentions lists those in direct chats as they come, and says if an edit has removed the name', async (t) => {
  const [ned] = [await createMember(t, 'ned', '#edits'), await createMember(t, 'ola', '#edits')];
  const page = await enter('ola');
  await ned.send('#edits', `${'long '.repeat(100)}@ola`);
  const { id } = await ned.send('#edits', '@ola please restart db1');
  await ned.ok(`edit|${id}|@carol please restart db1`);
  await page.locator('#activityentry').click();
  await button(page, 'Mentions').click();
  const row = (/** @type {string} */ hasText) => page.locator('#items .fresh', { hasText });
  await row('@carol').getByText('edited a message that mentioned you').waitFor();
  await ned.send('ola', '@ola are you there?');
  await row('are you there?').getByText('mentioned you in a direct message').waitFor();
  assert.doesNotMatch(await row('long long').innerText(), /edited/);
});

test('without anything waiting, signing in shows the welcome page', async (t) => {
  await createMember(t, 'fay', '#quiet');
  await (await enter('fay')).getByRole('heading', { name: 'Welcome to Plainsong' }).waitFor();
});

test('a message that begins with a mention runs in the direction of its words, also in the field', async (t) => {
  await createMember(t, 'gus', '#world');
  const page = await enter('gus', { viewport: { width: 1280, height: 800 } });
  await open(page, '#world');
  const field = page.locator('#message');
  const directionOf = (/** @type {import('../support/real.mjs').Locator} */ target) =>
    target.evaluate((it) => getComputedStyle(it).direction);
  for (const [text, direction] of [
    ['@gus שלום, השרת db1 נפל שוב!', 'rtl'],
    ['@nobody مرحبا، الخادم db1 لا يعمل!', 'rtl'],
    ['@gus hello שלום', 'ltr'],
  ]) {
    await field.fill(text);
    assert.equal(await directionOf(field), direction, text);
    await field.press('Enter');
    assert.equal(await directionOf(page.locator('#log .line:not(.sending) .text', { hasText: text })), direction, text);
  }
  await button(page, 'Reply in thread').press('Enter');
  await box(page, 'Reply in thread').fill(`\`\`\`\n${'x'.repeat(50)}\n\`\`\``);
  await page.keyboard.press('Control+Enter');
  // Until the reply is stored, its label takes some of the width.
  const block = page.locator('#thread .line:not(.sending) code.block');
  assert.ok(await block.evaluate((code) => code.clientWidth > 0 && code.scrollWidth <= code.clientWidth), '50 characters fit');
});

test('a video plays whatever its name, and a file that only claims to be one runs nothing', async (t) => {
  await createMember(t, 'hal', '#films');
  const page = await enter('hal');
  await page.goto(`${url(1)}#films`);
  const film = await page.evaluate(async () => {
    const canvas = document.createElement('canvas');
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: 'video/webm' });
    const painting = setInterval(() => canvas.getContext('2d')?.fillRect(0, 0, 9, 9), 20);
    /** @type {Blob[]} */
    const parts = [];
    recorder.ondataavailable = ({ data }) => parts.push(data) > 3 && recorder.stop();
    recorder.start(50);
    await new Promise((resolve) => (recorder.onstop = resolve));
    clearInterval(painting);
    return [...new Uint8Array(await new Blob(parts).arrayBuffer())];
  });
  const script = '<html><script>window.top.ran = true</script>';
  for (const [name, buffer, action, shown] of /** @type {const} */ ([
    ['demo.mp4', Buffer.from(film), 'Play', 'video'],
    ['recording', Buffer.from(film), 'View', 'video'],
    ['trap.webm', Buffer.from(script), 'Play', 'code'],
    ['both.mp4', Buffer.from(`<!--ftyp-->${script}`), 'Play', ':text("cannot be shown")'],
  ])) {
    await page.locator('#file').setInputFiles({ name, mimeType: 'text/html', buffer });
    await box(page, 'Message').press('Enter');
    await button(page.locator('#log .file', { hasText: name }), action).click();
    const content = page.locator(`dialog[open] ${shown}`);
    await content.waitFor();
    if (shown === 'video')
      await until('it plays', () => content.evaluate((/** @type {HTMLVideoElement} */ video) => video.currentTime > 0));
    await page.keyboard.press('Escape');
  }
  assert.equal(await page.evaluate('window.ran'), undefined);
});
