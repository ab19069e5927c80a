// @ts-check
// The search field, and its results in the main pane. Their address is `#/search?q=…`, so *Back* and a reload return to them.

import { addressOf, chatOf, inside } from '../../connection/wire.js';
import { drawName } from '../../widgets/person-name.js';
import { MessageSearch } from './message-search.js';
import { directionOf } from '../../store/text/direction.js';
import { EMOJI } from '../../store/text/emoji.js';
import { addressOfMessage } from '../../store/text/message-links.js';
import { flat } from '../../store/text/text.js';
import { avatar } from '../../widgets/avatar.js';
import { $, all, around, counting, el, isTouch, put, said, sync, visible } from '../../widgets/dom.js';
import { clock, shortDay } from '../../store/dates.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** An excerpt begins this many characters before the first word that was found. */
const BEFORE = 60;
const ADDRESS = '#/search?';
/** So many searches keep their results and their position. An older one is run again. */
const KEPT_MAX = 10;
const STORED_SCOPE =
  'Until the servers are back, search covers only the messages that are stored on this device. It also finds parts of words.';
const SCOPE = 'Search covers your own chats, and all public rooms.';

/** Shows the part of a text that has the first of the words, with all of them marked. @param {string} text @param {string[]} words */
function excerpt(text, words, marksParts = false) {
  const line = flat(text, Infinity);
  const longestFirst = words.toSorted((a, b) => b.length - a.length);
  const patterns = longestFirst.map((word) =>
    /^[\p{L}\p{N}]/u.test(word) ? `${marksParts ? '' : '(?<![a-z\\d])'}${word}` : `${word}\ufe0f?`,
  );
  const parts = words.length ? line.split(new RegExp(`(${patterns.join('|')})`, 'iu')) : [line];
  if (parts[1] && parts[0].length > 2 * BEFORE) parts[0] = `…${[...parts[0]].slice(-BEFORE).join('')}`;
  return el('span', { className: 'excerpt', dir: directionOf(line) }, ...parts.map((part, at) => (at % 2 ? el('mark', {}, part) : part)));
}

/** @param {MessageSearch} search */
function summarize({ needs, typed, hits, problem, isLoading, isLocal, hasMore }) {
  if (problem) return problem;
  const words = `“${inside(typed)}”`;
  if (isLocal)
    return `${hasMore ? 'The newest ' : ''}${hits.length ? counting(hits.length, 'result') : 'No results'} for ${words} on this device`;
  if (isLoading && !needs.session.isServed) return 'The search continues when the servers are back.';
  if (isLoading && !hits.length) return 'Searching…';
  if (!hits.length) return hasMore ? `No recent results for ${words}` : `No results for ${words}`;
  return `${hasMore ? 'The newest ' : ''}${counting(hits.length, 'result')} for ${words}`;
}

/** Returns the words of the search that the address names, if it names one. */
const readAddress = () => (location.hash.startsWith(ADDRESS) && new URLSearchParams(location.hash.slice(ADDRESS.length)).get('q')) || '';

/** @param {Needs} needs  */
export function setUpSearch(needs) {
  const { changed, go, visit } = needs;
  const field = $('query');
  /**
   * The recent searches by their words, the oldest first. A hidden element forgets where it was `scrolled` to. `basis` stands for what
   * was known when the words were translated.
   * @type {Map<string, { search: MessageSearch, scrolled: number, basis: string }>}
   */
  const kept = new Map();
  /** The search whose results are in the page. @type {MessageSearch | undefined} */
  let search;
  /** The search that the address names. @type {ReturnType<typeof findSearch> | undefined} */
  let shown;
  /** Whether the list is to return to where it was scrolled. */
  let isReturning = false;

  const isShown = () => !needs.chats.open && readAddress() !== '';

  /** @param {string} typed */
  function start(typed) {
    field.value = typed;
    // The keyboard of a phone would cover the results.
    if (typed && isTouch()) field.blur();
    else field.focus();
    if (!typed) return;
    if (!isShown()) needs.tab.set('beforeSearch', location.hash);
    kept.delete(typed);
    visit(ADDRESS + new URLSearchParams({ q: typed }));
  }

  function close() {
    field.value = '';
    if (!isShown()) return;
    forget();
    visit(needs.tab.get('beforeSearch') || addressOf(''));
  }

  /** @param {string} chat @param {number} id */
  function openHit(chat, id) {
    if (chat.startsWith('#') && !needs.chats.get(chat)) return visit(addressOfMessage(chat, id, false));
    needs.tab.set('openedHit', { chat, results: location.hash });
    go(chat, id);
  }

  /** Returns to the results if one of them has led to the open chat. Returns whether it has. */
  function returnToResults() {
    const hit = needs.tab.get('openedHit');
    if (hit?.chat !== needs.chats.open) return false;
    visit(hit.results);
    return true;
  }

  /** Returns the search that the address names, and starts it if need be. After a reload, the chats and the emoji come later. */
  function findSearch() {
    const typed = readAddress();
    const basis = `${needs.chats.isListed} ${EMOJI.size}`;
    const known = kept.get(typed);
    if (known?.basis === basis) return known;
    const fresh = { search: new MessageSearch(needs, typed, Date.now()), scrolled: 0, basis };
    kept.set(typed, fresh);
    if (kept.size > KEPT_MAX) kept.delete([...kept.keys()][0]);
    return fresh;
  }

  /** @param {Line} line */
  function makeHit(line) {
    const chat = chatOf(line, needs.me);
    const title = needs.groups.title(chat);
    const place = title.startsWith('#') ? `in ${inside(chat)}` : `${title === chat ? 'to' : 'with'} ${inside(needs.groups.title(line.to))}`;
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
      el(
        'button',
        { onclick: () => openHit(chat, line.id) },
        avatar(line.from),
        head,
        ' ',
        excerpt(line.text, search?.query.words ?? [], search?.isLocal),
      ),
    );
  }

  function update() {
    if (!needs.chats.open && needs.tab.get('openedHit')) needs.tab.set('openedHit');
    shown = isShown() ? findSearch() : undefined;
    shown?.search.fetchNext();
  }

  function draw() {
    const wasHidden = $('results').hidden;
    $('results').hidden = !shown;
    document.body.classList.toggle('searching', Boolean(shown));
    const isAnother = shown && shown.search !== search;
    if (shown && isAnother) {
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
      (row, { from }) => drawName(row.getElementsByClassName('who')[0], needs.people.get(from)),
    );
    if (!shown) return;
    put($('found'), summarize(search));
    const notes = search.query.unknownFilters.map((filter) => `“${inside(filter)}” is not a filter, so it counts as a word.`);
    put($('scope'), [...notes, search.isLocal ? STORED_SCOPE : SCOPE].join(' '));
    $('older').hidden = !hasMore || (isLoading && !hits.length);
    $('tips').hidden = hits.length > 0 || isLoading;
    isReturning ||= Boolean(wasHidden || isAnother);
  }

  function measure() {
    if (shown && isReturning) $('hitlist').scrollTop = shown.scrolled;
    isReturning = false;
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
  return { start, update, draw, measure, isShown, returnToResults };
}
