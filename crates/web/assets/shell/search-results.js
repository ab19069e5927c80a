// @ts-check
// The search field, and its results in the main pane. The results have an entry in the browser's history, so *Back* returns to them.

import { addressOf, chatOf, inside } from '../connection/wire.js';
import { drawName } from '../widgets/person-name.js';
import { clock, shortDay } from '../store/log.js';
import { MessageSearch } from '../store/message-search.js';
import { directionOf } from '../store/text/direction.js';
import { flat } from '../store/text/text.js';
import { avatar } from '../widgets/avatar.js';
import { $, all, around, counting, el, isTouch, put, said, sync, visible } from '../widgets/dom.js';

/** An excerpt begins this many characters before the first word that was found. */
const BEFORE = 60;
const SCOPE = 'Search covers your direct messages, and only the rooms that you have joined.';

/** Shows the part of a text that has the first of the words, with all of them marked. @param {string} text @param {string[]} words */
function excerpt(text, words) {
  const line = flat(text, Infinity);
  const patterns = words.map((word) => (/^[\p{L}\p{N}]/u.test(word) ? `(?<![a-z\\d])${word}` : `${word}\ufe0f?`));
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

/** @param {Talk} talk @param {Acts} acts */
export function setUpSearch(talk, { changed, go }) {
  const field = $('query');
  /** @type {MessageSearch | undefined} */
  let search;
  /** Where the results were scrolled to. A hidden element forgets that. */
  let scrolled = 0;

  const isShown = () => Boolean(search && !talk.open && history.state?.isSearch);

  /** @param {string} typed */
  function start(typed) {
    field.value = typed;
    // The keyboard of a phone would cover the results.
    if (typed && isTouch()) field.blur();
    else field.focus();
    if (!typed) return;
    search = new MessageSearch(talk, typed, Date.now());
    $('hits').replaceChildren();
    scrolled = 0;
    if (!history.state?.isSearch) history.pushState({ of: talk.me, isSearch: true }, '', addressOf(''));
    talk.show('');
  }

  function close() {
    field.value = '';
    if (!isShown()) return;
    forget();
    history.back();
    changed();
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
      el('button', { onclick: () => go(chat, line.id) }, avatar(line.from), head, ' ', excerpt(line.text, search?.query.words ?? [])),
    );
  }

  function draw() {
    const wasHidden = $('results').hidden;
    $('results').hidden = !isShown();
    if (!search) return;
    const { hits, isLoading, hasMore } = search;
    sync(
      $('hits'),
      hits.map((line) => ({ key: `${line.id}`, ...line })),
      makeHit,
      (row, { from }) => drawName(row.getElementsByClassName('who')[0], talk.people.get(from)),
    );
    if (!isShown()) return;
    search.fetchNext();
    put($('found'), summarize(search));
    const notes = search.query.unknownFilters.map((filter) => `“${inside(filter)}” is not a filter, so it counts as a word.`);
    put($('scope'), [...notes, SCOPE].join(' '));
    $('older').hidden = !hasMore || (isLoading && !hits.length);
    $('tips').hidden = hits.length > 0 || isLoading;
    if (wasHidden) $('hitlist').scrollTop = scrolled;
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
  $('hitlist').onscroll = () => isShown() && (scrolled = $('hitlist').scrollTop);
  field.onkeydown = $('results').onkeydown = (event) => {
    if (event.key === 'Escape') return close();
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const places = visible('#query, #hitlist button');
    places[places.findIndex((place) => place === around(event, 'input, button')) + step]?.focus();
  };

  /** Drops the search and its results. */
  function forget() {
    search = undefined;
    $('hits').replaceChildren();
  }
  return { start, draw, isShown, forget };
}
