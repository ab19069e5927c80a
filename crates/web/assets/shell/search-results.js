// @ts-check
// The search field, and its results in the main pane. Their address is `#/search?q=…`, so *Back* and a reload return to them.

import { addressOf, chatOf, inside } from '../connection/wire.js';
import { drawName } from '../widgets/person-name.js';
import { clock, shortDay } from '../store/log.js';
import { MessageSearch } from '../store/message-search.js';
import { directionOf } from '../store/text/direction.js';
import { EMOJI } from '../store/text/emoji.js';
import { addressOfMessage } from '../store/text/message-links.js';
import { flat } from '../store/text/text.js';
import { avatar } from '../widgets/avatar.js';
import { $, all, around, counting, el, isTouch, put, said, sync, visible } from '../widgets/dom.js';

/** An excerpt begins this many characters before the first word that was found. */
const BEFORE = 60;
const ADDRESS = '#/search?';
/** So many searches keep their results and their position. An older one is run again. */
const KEPT_MAX = 10;
const SCOPE = 'Search covers your own chats, and all public rooms.';

/** Shows the part of a text that has the first of the words, with all of them marked. @param {string} text @param {string[]} words */
function excerpt(text, words) {
  const line = flat(text, Infinity);
  const longestFirst = words.toSorted((a, b) => b.length - a.length);
  const patterns = longestFirst.map((word) => (/^[\p{L}\p{N}]/u.test(word) ? `(?<![a-z\\d])${word}` : `${word}\ufe0f?`));
  const parts = words.length ? line.split(new RegExp(`(${patterns.join('|')})`, 'iu')) : [line];
  if (parts[1] && parts[0].length > 2 * BEFORE) parts[0] = `…${[...parts[0]].slice(-BEFORE).join('')}`;
  return el('span', { className: 'excerpt', dir: directionOf(line) }, ...parts.map((part, at) => (at % 2 ? el('mark', {}, part) : part)));
}

/** @param {MessageSearch} search */
function summarize({ talk, typed, hits, problem, isLoading, hasMore }) {
  if (problem) return problem;
  if (isLoading && !talk.hasQuorum) return 'Search is unavailable, because too many servers are down. It continues when they are back.';
  if (isLoading && !talk.isIn) return 'Search is unavailable without a connection. It continues when a server answers.';
  if (isLoading && !hits.length) return 'Searching…';
  const words = `“${inside(typed)}”`;
  if (!hits.length) return hasMore ? `No recent results for ${words}` : `No results for ${words}`;
  return `${hasMore ? 'The newest ' : ''}${counting(hits.length, 'result')} for ${words}`;
}

/** Returns the words of the search that the address names, if it names one. */
const readAddress = () => (location.hash.startsWith(ADDRESS) && new URLSearchParams(location.hash.slice(ADDRESS.length)).get('q')) || '';

/** @param {Talk} talk @param {Acts} acts @param {() => void} route opens what the address names */
export function setUpSearch(talk, { changed, go }, route) {
  const field = $('query');
  /**
   * The recent searches by their words, the oldest first. A hidden element forgets where it was `scrolled` to. `basis` stands for what
   * was known when the words were translated.
   * @type {Map<string, { search: MessageSearch, scrolled: number, basis: string }>}
   */
  const kept = new Map();
  /** The search whose results are in the page. @type {MessageSearch | undefined} */
  let search;

  const isShown = () => !talk.open && readAddress() !== '';

  /** @param {string} address */
  function visit(address) {
    if (address !== location.hash) history.pushState({ of: talk.me }, '', address);
    route();
  }

  /** @param {string} typed */
  function start(typed) {
    field.value = typed;
    // The keyboard of a phone would cover the results.
    if (typed && isTouch()) field.blur();
    else field.focus();
    if (!typed) return;
    if (!isShown()) talk.tab.set('beforeSearch', location.hash);
    kept.delete(typed);
    visit(ADDRESS + new URLSearchParams({ q: typed }));
  }

  function close() {
    field.value = '';
    if (!isShown()) return;
    forget();
    visit(talk.tab.get('beforeSearch') || addressOf(''));
  }

  /** @param {string} chat @param {number} id */
  function openHit(chat, id) {
    if (chat.startsWith('#') && !talk.chats.get(chat)) return visit(addressOfMessage(chat, id, false));
    talk.tab.set('openedHit', { chat, results: location.hash });
    go(chat, id);
  }

  /** Returns to the results if one of them has led to the open chat. Returns whether it has. */
  function returnToResults() {
    const hit = talk.tab.get('openedHit');
    if (hit?.chat !== talk.open) return false;
    visit(hit.results);
    return true;
  }

  /** Returns the search that the address names, and starts it if need be. After a reload, the chats and the emoji come later. */
  function findSearch() {
    const typed = readAddress();
    const basis = `${talk.chats.isListed} ${EMOJI.size}`;
    const known = kept.get(typed);
    if (known?.basis === basis) return known;
    const fresh = { search: new MessageSearch(talk, typed, Date.now()), scrolled: 0, basis };
    kept.set(typed, fresh);
    if (kept.size > KEPT_MAX) kept.delete([...kept.keys()][0]);
    return fresh;
  }

  /** @param {Line} line */
  function makeHit(line) {
    const chat = chatOf(line, talk.me);
    const title = talk.groups.title(chat);
    const place = title.startsWith('#') ? `in ${inside(chat)}` : `${title === chat ? 'to' : 'with'} ${inside(talk.groups.title(line.to))}`;
    const head = el(
      'span',
      { className: 'head' },
      said('b', 'who', line.from),
      ' ',
      el('small', {}, `${place} · ${shortDay(line.time)}, ${clock(line.time)}`),
    );
    return el(
      'li',
      {},
      el('button', { onclick: () => openHit(chat, line.id) }, avatar(line.from), head, ' ', excerpt(line.text, search?.query.words ?? [])),
    );
  }

  function draw() {
    const wasHidden = $('results').hidden;
    $('results').hidden = !isShown();
    if (!talk.open && talk.tab.get('openedHit')) talk.tab.set('openedHit');
    const shown = isShown() ? findSearch() : undefined;
    const isAnother = shown && shown.search !== search;
    if (isAnother) {
      if (shown.search.typed !== search?.typed) field.value = shown.search.typed;
      search = shown.search;
      $('hits').replaceChildren();
    }
    if (!search) return;
    const { hits, isLoading, hasMore } = search;
    sync(
      $('hits'),
      hits.map((line) => ({ key: `${line.id}`, ...line })),
      makeHit,
      (row, { from }) => drawName(row.getElementsByClassName('who')[0], talk.people.get(from)),
    );
    if (!shown) return;
    search.fetchNext();
    put($('found'), summarize(search));
    const notes = search.query.unknownFilters.map((filter) => `“${inside(filter)}” is not a filter, so it counts as a word.`);
    put($('scope'), [...notes, SCOPE].join(' '));
    $('older').hidden = !hasMore || (isLoading && !hits.length);
    $('tips').hidden = hits.length > 0 || isLoading;
    if (wasHidden || isAnother) $('hitlist').scrollTop = shown.scrolled;
  }

  $('seek').onsubmit = (event) => {
    event.preventDefault();
    start(field.value.trim());
  };
  $('older').onclick = () => {
    // The button may go away, so the focus waits at the last result.
    all('#hits button').at(-1)?.focus();
    search?.showMore();
    changed();
  };
  $('endsearch').onclick = close;
  $('hitlist').onscroll = () => isShown() && (findSearch().scrolled = $('hitlist').scrollTop);
  field.onkeydown = $('results').onkeydown = (event) => {
    if (event.key === 'Escape') return close();
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const places = visible('#query, #hitlist button');
    places[places.findIndex((place) => place === around(event, 'input, button')) + step]?.focus();
  };

  /** Drops the searches and their results. */
  function forget() {
    kept.clear();
    search = undefined;
    $('hits').replaceChildren();
  }
  return { start, draw, isShown, forget, returnToResults };
}
