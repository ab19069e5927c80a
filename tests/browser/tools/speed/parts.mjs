// @ts-check
// What the benchmark measures. Each part begins with a browser that has nothing in its cache.

import { setTimeout as sleep } from 'node:timers/promises';

import { median, report } from './tab.mjs';

/** @typedef {import('./tab.mjs').Tab} Tab */
/** @typedef {import('./team.mjs').Team} Team */
/** @typedef {(member?: { name: string, ticket: string }, width?: number) => Promise<Tab>} OpenTab */
/** @typedef {(team: Team, openTab: OpenTab) => Promise<void>} Part */

/** What the client fetches in the background after a login has ended after this time. */
const SETTLED = 3000;
const IDLE = 10_000;
const PHOTOS = 12;

/** Returns a tab at the end of a room. @param {OpenTab} openTab @param {Team['reader']} member @param {string} room @param {number} [width] */
async function enter(openTab, member, room, width) {
  const tab = await openTab(member, width);
  await tab.visit(room, `showsRoom('${room}')`);
  await tab.click('#down');
  return tab;
}

/** Returns the median of the times of some rounds. @template T @param {T[]} rounds @param {(round: T) => Promise<{ time: number }>} measure */
async function medianTime(rounds, measure) {
  const times = [];
  for (const round of rounds) times.push((await measure(round)).time);
  return median(times);
}

/** @param {Team} team @param {Tab} tab @param {string} room @param {string} where */
async function timeIncoming({ writer }, tab, room, where) {
  const frames = [];
  for (let round = 0; round < 7; round++) {
    const text = `news ${Date.now()}`;
    frames.push((await tab.watch(() => writer.send(room, text), `endsWith('${text}')`)).longestFrame);
  }
  // No frame is shorter than 17 ms.
  report(`an incoming message${where}: the longest frame, ms`, median(frames));
  const rounds = 10;
  const cpu = await tab.measureCpu(async () => {
    for (let round = 0; round < rounds; round++) await Promise.all([writer.send(room, `more news ${round}`), sleep(400)]);
  });
  report(`an incoming message${where}: the page's CPU, ms`, cpu / rounds);
}

/** @param {Tab} tab @param {string} where */
async function timeTyping({ page }, where) {
  await page.locator('#message').focus();
  await page.evaluate('keyTimes.length = 0');
  await page.keyboard.type('the quick brown fox', { delay: 120 });
  report(`a key${where}, ms`, median(await page.evaluate('keyTimes')));
  await page.locator('#message').fill('');
}

/** @param {Tab} tab @param {string} where */
async function timeOnCall(tab, where) {
  const isComplete = `$('#oncallpane').textContent.includes('#ops') && !$('#oncallpane').textContent.includes('Loading')`;
  report(`On call${where}, ms`, (await tab.click('#oncallentry', isComplete)).time);
  report(`the look back${where}, ms`, (await tab.click('#oncalltabs [value="Look back"]', `$('.past-list li')`)).time);
}

/** Runs in the page. Returns a photo of three megapixels as base64. */
function paintPhoto() {
  const canvas = Object.assign(document.createElement('canvas'), { width: 2048, height: 1536 });
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  for (let count = 0; count < 20_000; count++) {
    pen.fillStyle = `hsl(${Math.random() * 360} 40% 50% / .4)`;
    pen.fillRect(Math.random() * canvas.width, Math.random() * canvas.height, 30, 30);
  }
  return canvas.toDataURL('image/jpeg', 0.85).split(',')[1];
}

/** @type {Record<string, Part>} */
export const PARTS = {
  async start({ reader, writer }, openTab) {
    const stranger = await openTab();
    const before = stranger.link.down.bytes;
    report('the first visit, until the sign-in form, ms', (await stranger.visit('', `$('#password')?.checkVisibility()`)).time);
    report('the first visit, KiB', (stranger.link.down.bytes - before) / 1024);
    await stranger.close();
    const tab = await enter(openTab, reader, '#r01');
    // A browser keeps the compiled script from its second run on.
    await tab.visit('#r01', `showsRoom('#r01')`);
    const time = await medianTime([1, 2, 3], async (round) => {
      await tab.close();
      await writer.send('#r01', `overnight ${round}`);
      return tab.visit('#r01', `endsWith('overnight ${round}')`);
    });
    report('a warm start, until a new message shows, ms', time);
    const [oldest] = (await reader.lines('toplevel|#r00|>0|1')).filter((line) => line.startsWith('past|'));
    const id = oldest.split('|')[1];
    report('a warm start at the oldest message, ms', (await tab.visit(`#r00/${id}`, `$('#log .top') && $('#log .line')`)).time);
  },

  async rooms(team, openTab) {
    const rooms = ['#r00', '#r02', '#r03', '#r04', '#r05'];
    for (const room of rooms.slice(2)) await team.write(room, 100);
    const tab = await enter(openTab, team.reader, '#r01');
    await sleep(SETTLED);
    const unseen = await medianTime(rooms, async (room) => {
      const timing = await tab.openRoom(room);
      await tab.click('#down');
      return timing;
    });
    report('opening an unseen room, ms', unseen);
    report('opening a seen room, ms', await medianTime(rooms, (room) => tab.openRoom(room)));
  },

  async incoming(team, openTab) {
    const tab = await enter(openTab, team.reader, '#r01');
    await sleep(SETTLED);
    await timeIncoming(team, tab, '#r01', '');
    const flood = () => team.write('#r01', 499).then(() => team.writer.send('#r01', 'last of all'));
    report('a burst of 500 messages: the longest frame, ms', (await tab.watch(flood, `endsWith('last of all')`)).longestFrame);
    await timeIncoming(team, tab, '#r01', ' in a full room');
    await timeTyping(tab, ' in a full room');
    await sleep(SETTLED);
    report("10 idle seconds: the page's CPU, ms", await tab.measureCpu(() => sleep(IDLE)));
  },

  async scroll({ reader }, openTab) {
    const tab = await enter(openTab, reader, '#r00');
    /** @type {number[]} */
    let frames = [];
    const scrollBack = `(async () => {
      const [seen, frames, log, began] = [new Set(), [], $('#log'), now()];
      for (let last = began; seen.size < 2000 && !$('#log .top') && last < began + 90_000; last = now()) {
        log.scrollTop -= 400;
        await painted();
        frames.push(now() - last);
        for (const row of log.children) if (row.item) seen.add(row.key);
      }
      return frames;
    })()`;
    await tab.measureCpu(async () => (frames = await tab.page.evaluate(scrollBack)));
    report('scrolling back 2,000 messages: frames over 100 ms', frames.filter((time) => time > 100).length);
    report('scrolling back 2,000 messages: all frames', frames.length);
    report('scrolling back 2,000 messages: the longest frame, ms', Math.max(...frames));
  },

  async views({ reader, writer }, openTab) {
    for (let count = 0; count < 30; count++) await writer.send('#r06', `@${reader.name} question ${count}`);
    const tab = await enter(openTab, reader, '#r02');
    const submit = (/** @type {string} */ field, /** @type {string} */ text) =>
      `$('${field}').value = '${text}'; $('${field}').form.requestSubmit()`;
    const views = [
      ['a thread', `[...document.querySelectorAll('#log [name=replies]')].at(-1).click()`, `$('#thread-log .line')`],
      ['closing it', `$('#thread-close').click()`, `$('#thread').hidden`],
      ['sending, until shown', submit('#message', 'an echo'), `endsWith('an echo')`],
      ['completing a name', `$('#message').value = '@p1'; $('#message').dispatchEvent(new Event('input'))`, `$('#say .hints p')`],
      ['the emoji picker', `$('#emoji').click()`, `$('dialog[open] .hints p')`],
      ['the members of a room', `$('dialog[open]').close(); $('#title').click()`, `$('#members li')`],
      ['Activity', `$('dialog[open]').close(); $('#activityentry').click()`, `!$('#activity').hidden && $('#items li')`],
      ['a search', submit('#query', 'w1'), `$('#hits li')`],
      ['a search result', `$('#hits button').click()`, `$('#log').checkVisibility() && $('#log .line')`],
    ];
    for (const [what, action, isShown] of views) report(`${what}, ms`, (await tab.time(action, isShown)).time);
  },

  async mentions({ reader, writer }, openTab) {
    for (const member of [reader, writer]) await member.ok('join|#calls');
    for (let count = 0; count < 10; count++) await writer.send('#calls', `${count} ${`*@${reader.name}`.repeat(1580)}`);
    const tab = await enter(openTab, reader, '#r01');
    report('ten messages of 1,580 mentions: the longest frame, ms', (await tab.openRoom('#calls')).longestFrame);
    await reader.ok('leave|#calls');
  },

  async photos({ reader, writer }, openTab) {
    for (const member of [reader, writer]) await member.ok('join|#photos');
    const sender = await openTab(writer);
    await sender.visit('#photos', `$('#log .top')`, 1);
    const buffer = Buffer.from(await sender.page.evaluate(paintPhoto), 'base64');
    for (let count = 1; count <= PHOTOS; count++) {
      await sender.page.locator('#file').setInputFiles({ name: `${count}.jpg`, mimeType: 'image/jpeg', buffer });
      await sender.page.locator('#files li').waitFor();
      await sender.page.locator('#message').press('Enter');
      await sender.page.locator(`#log .picture [title="${count}.jpg"]`).waitFor();
      await sender.page.locator('#files li').waitFor({ state: 'detached' });
    }
    await sender.close();
    await reader.ok(`read|#photos|${Number.MAX_SAFE_INTEGER}`);
    const tab = await enter(openTab, reader, '#r01', 390);
    const inView = `[...document.querySelectorAll('#log .picture')].filter((one) => one.getBoundingClientRect().bottom > $('#log').getBoundingClientRect().top)`;
    const isShown = `showsRoom('#photos') && ${inView}.length && ${inView}.every((one) => one.querySelector('img')?.naturalWidth)`;
    for (const what of ["a phone's screen of photos", 'returning to it']) {
      const before = tab.link.down.bytes;
      report(`${what}, ms`, (await tab.time(`location.hash = '#photos'`, isShown)).time);
      report(`${what}, KiB`, (tab.link.down.bytes - before) / 1024);
      await tab.time(`location.hash = '#r01'`, `showsRoom('#r01')`);
    }
    await reader.ok('leave|#photos');
  },

  /** It comes last, because it adds rooms. */
  async oncall(team, openTab) {
    const { reader } = team;
    await team.addIncidents();
    const first = await enter(openTab, reader, '#r01');
    await timeOnCall(first, ' with 24 rooms');
    await first.page.close();
    for (let count = 24; count < 200; count++) await Promise.all([reader.ok(`join|#more${count}`), reader.send(`#more${count}`, 'hello')]);
    const tab = await enter(openTab, reader, '#r01');
    report('opening an unseen room with 200 rooms, ms', (await tab.openRoom('#r02')).time);
    report('opening a seen room with 200 rooms, ms', (await tab.openRoom('#r01')).time);
    await timeIncoming(team, tab, '#r01', ' with 200 rooms');
    await timeOnCall(tab, ' with 200 rooms');
  },
};
