// @ts-check
// The list of chats, and the field above it, which finds chats, rooms, people and messages.

import { $, all, around, el, put, said, sync } from './dom.js';
import { clock, dayName } from './log.js';
import { arrange, counted } from './order.js';
import { question } from './panels.js';
import { BREAK, chatOf } from './wire.js';
import { isTouch } from './write.js';

/** With so few chats, the open rooms are shown at once. */
const FEW = 5;
/** The open rooms are asked for again after this: when a person types, and while the list is in view. No event tells of a new one. */
const FRESH = 10_000;
/** With more rooms than one answer has, a list in view waits longer. */
const ROOMS_A_PAGE = 100;
/** So many chats that match a filter stand above the people and rooms that match it. */
const BEST = 5;
/** Of a message that was found, the part with the word is shown, and so much before it. */
const BEFORE = 30;

/** @param {Talk} talk @param {Acts} page */
export function setUpSide(talk, { changed, fail, go }) {
  const field = $('open');
  /** What can be opened and is no chat yet. @type {Offer[]} */
  let rooms = [];
  /** @type {Offer[]} */
  let people = [];
  /** @type {Item[]} */
  let hits = [];
  /** When the rooms were asked for. */
  let offeredAt = 0;
  /** How many chats were looked for. */
  let finds = 0;

  function clear() {
    field.value = '';
    field.oninput();
  }

  /** `isTyped`: what is not found stays in the field, to be corrected. @param {string} typed */
  function find(typed, isTyped = false) {
    // What is typed before the answer comes is the next name.
    const own = (finds += 1);
    clear();
    const done = (/** @type {string} */ name, /** @type {string} */ problem = '') => {
      // An answer that comes late must not leave the chat that was opened meanwhile.
      if (!problem) return own === finds && go(name);
      if (isTyped) field.value ||= typed;
      fail(problem);
    };
    talk.search.find(typed, done, async (room) => {
      const what = typed.includes('#') ? `There is no ${room}.` : `No person and no room is called ${typed}.`;
      if (await question(`${what} Create ${typed.includes('#') ? 'it' : room}?`, 'Create')) talk.search.find(room, done);
      else if (isTyped) field.value ||= typed;
    });
  }

  function search() {
    const words = field.value.trim();
    // The arrows lead from the field to what is found.
    if (!words || !isTouch()) field.focus();
    if (!words) return;
    put($('found'), 'Searching…');
    talk.search.messages(words, (lines, problem) => {
      if (words !== field.value.trim()) return;
      hits = lines.reverse().map((line) => ({ key: `${line.id}`, ...line }));
      $('lists').scrollTop = 0;
      put($('found'), problem || (hits.length ? '' : `No message has all of this: ${words}`));
      changed();
    });
  }

  function offer() {
    if (!talk.isIn) return;
    const isFirst = !offeredAt;
    offeredAt = Date.now();
    talk.search.rooms((found) => {
      const isNews = isFirst || $('more').hidden;
      rooms = found.map(([, name, , , topic]) => ({ key: name, name, topic }));
      if (isNews && talk.chats.all.size <= FEW) $('more').open = true;
      changed();
    });
  }

  $('find').onsubmit = (event) => {
    event.preventDefault();
    if (field.value.trim()) find(field.value, true);
  };
  field.oninput = () => {
    const typed = field.value.trim();
    people = [];
    hits = [];
    put($('found'), '');
    fail('');
    $('lists').scrollTop = 0;
    if (typed && Date.now() - offeredAt > FRESH) offer();
    if (typed && !typed.startsWith('#')) {
      talk.search.people(typed, (names) => {
        if (typed === field.value.trim()) people = names.map((name) => ({ key: name, name, topic: '' }));
        changed();
      });
    }
    changed();
  };
  field.onfocus = offer;
  field.onkeydown = ({ key }) => {
    if (key === 'Escape') clear();
  };
  $('clear').onclick = clear;
  $('search').onclick = $('searchfor').onclick = search;
  $('lists').onclick = (event) => {
    const [name, id] = around(event, 'button')?.value.split(' ') ?? [];
    if (id) go(name, Number(id));
    else if (name) find(name);
  };
  // The arrows go from the field through all that is offered.
  $('side').onkeydown = (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    const places = all('#open, #lists button, summary').filter((one) => one.offsetParent);
    event.preventDefault();
    places[places.findIndex((one) => one === event.target) + step]?.focus();
  };

  function draw() {
    const typed = field.value.trim();
    const isLike = (/** @type {Named} */ { name }) => name.includes(typed.toLowerCase());
    const chats = [...talk.chats.all.values()].map((chat) => ({ key: chat.name, ...chat }));
    const { muted } = talk.alerts;
    const { marked } = talk.marks;
    const row = (/** @type {string} */ value, /** @type {Node[]} */ ...parts) => el('li', {}, el('button', { value }, ...parts.flatMap((part) => [' ', part])));
    const make = (/** @type {Named} */ { name }) => row(name, said('span', 'name', name), el('span', { className: 'count' }));
    const update = (/** @type {Row} */ { firstChild: button }, /** @type {Chat} */ chat) => {
      const { name } = chat;
      const unread = counted(chat) || (marked[name] ? '•' : '');
      const isHere = talk.presence.online.has(name);
      button.className = [unread && 'unread', isHere && 'here', muted.includes(name) && 'muted'].filter(Boolean).join(' ');
      button.title = isHere ? 'online' : '';
      button.ariaCurrent = name === talk.open ? 'true' : null;
      put(button.lastChild, unread);
    };
    const rank = (/** @type {Named} */ { name }) => name.length + (name.replace('#', '').startsWith(typed.replace('#', '').toLowerCase()) ? 0 : 100);
    const like = chats.filter(isLike);
    if (typed) like.sort((a, b) => rank(a) - rank(b));
    // News are always shown, but behind all that was looked for.
    const rest = typed ? [...like.splice(BEST), ...arrange(chats.filter((chat) => !isLike(chat) && counted(chat)), []).news] : [];
    for (const [id, list] of Object.entries({ ...arrange(like, muted), rest })) sync($(id), list, make, update);
    const others = [...people, ...rooms.filter(isLike)].filter(({ name }) => !talk.chats.get(name));
    if (typed && others.length) $('more').open = true;
    $('more').hidden = !others.length;
    sync($('others'), others, ({ name, topic }) => row(name, said('span', 'name', name), said('small', '', topic)));
    $('searchfor').hidden = !typed || hits.length > 0;
    put($('searchfor'), `Search messages for ${typed}`);
    hits = hits.filter(({ id }) => !talk.logs.erased.includes(id));
    sync($('hits'), hits, (line) => {
      const [chat, when] = [chatOf(line, talk.me), `${dayName(line.time, Date.now())} ${clock(line.time)}`];
      return row(`${chat} ${line.id}`, said('small', '', `${chat} · ${line.from} · ${when}`), said('span', '', excerpt(line.text)));
    });
    put($('waiting'), `${talk.chats.unread(true) || ''}`);
    const isOld = Date.now() - offeredAt > FRESH * (1 + rooms.length / ROOMS_A_PAGE);
    if (talk.chats.isListed && (!offeredAt || (isOld && !document.hidden && $('lists').offsetParent))) offer();
  }

  /** @param {string} text */
  function excerpt(text) {
    const flat = text.replaceAll(BREAK, ' ');
    const [word = ''] = field.value.toLowerCase().replace(/\S+:\S*/g, '').match(/[\p{L}\p{N}]+/u) ?? [];
    const at = flat.toLowerCase().indexOf(word);
    return at > 2 * BEFORE ? `…${flat.slice(at - BEFORE)}` : flat;
  }

  /** Nothing of it is for the next person. */
  function forget() {
    [rooms, people, hits, offeredAt] = [[], [], [], 0];
  }
  return { draw, find, forget };
}
