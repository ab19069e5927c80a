// @ts-check
// One search for messages, whose results are fetched page by page. Pure.
//
// A search can consist of several series of `find` requests: one for each spelling of its emoji. Their results are merged, the newest
// first.

import { exactly, inside, message, sentence } from '../../connection/wire.js';
import { flat } from '../../store/text/text.js';
import { plain } from '../../store/log.js';
import { request } from '../../store/rooms.js';
import { translateQuery } from './query.js';
import { searchStored } from './stored-search.js';
import { hasChanged } from '../../store/inputs.js';

/** @import { Line, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** One answer to `find` has at most this many messages. A page of results has as many. */
const PAGE = 50;
/** A page that is not full after this many requests is shown as it is. */
const REQUESTS_MAX = 30;

/** @type {Texts} */
const REFUSALS = {
  BAD_REQUEST: 'The server could not run this search. Try fewer or less common words.',
  BAD_NAME: 'The name after from: or in: is not valid.',
};

export class MessageSearch {
  /** @type {Map<number, Line>} */
  found = new Map();
  /** How many results are to be shown. */
  wanted = PAGE;
  requestsLeft = REQUESTS_MAX;
  isAsking = false;
  /** The results on this device. @type {Line[]} */
  #stored = [];

  /** @param {Needs} needs @param {string} typed @param {number} now */
  constructor(needs, typed, now) {
    this.needs = needs;
    this.typed = typed;
    this.query = translateQuery(needs, typed, now);
    this.problem = this.query.problem;
    this.joined = new Set(needs.chats.all.keys());
    /** The series that may have more results. All of those have ids below `before`. The first spelling has the emoji themselves. */
    this.series = this.query.spellings.map((words, at) => ({ words, before: Infinity, hasNames: at > 0, isBegun: false }));
  }

  /** The results between which no further one can appear, the newest first. */
  get settled() {
    const oldest = Math.max(...this.series.map(({ before }) => before));
    const isLost = (/** @type {string} */ chat) => chat.startsWith('#') && this.joined.has(chat) && !this.needs.chats.get(chat);
    const lines = [...this.found.values()].filter(({ id, to }) => id >= oldest && !isLost(to) && !this.needs.logs.erased.includes(id));
    return lines.sort((a, b) => b.id - a.id);
  }

  /** Whether the results come from this device, because no replica can give more. */
  get isLocal() {
    return !this.needs.session.isServed && this.isLoading && !this.settled.length;
  }

  get hits() {
    return (this.isLocal ? this.#stored : this.settled).slice(0, this.wanted);
  }

  get hasMore() {
    if (this.isLocal) return this.#stored.length > this.wanted;
    return !this.problem && (this.series.length > 0 || this.settled.length > this.wanted);
  }

  /** It looks for one result more than is shown, to know whether there is another page. */
  get isLoading() {
    return !this.problem && this.series.length > 0 && this.requestsLeft > 0 && this.settled.length <= this.wanted;
  }

  /** Asks for the next page. */
  showMore() {
    this.wanted = this.hits.length + PAGE;
    this.requestsLeft = REQUESTS_MAX;
    this.fetchNext();
  }

  /** Sends the next request, if one is needed. Call it again after a lost connection. */
  fetchNext() {
    const { logs, me } = this.needs;
    const isDue =
      this.isLocal && hasChanged(this, [logs.erased.length, logs.list().map((log) => [log.lines.length, log.newest, log.version])]);
    if (isDue) this.#stored = searchStored(logs.list(), this.query, me);
    if (this.isAsking || !this.isLoading || !this.needs.session.isLoggedIn) return;
    const series = this.series.reduce((newest, one) => (one.before > newest.before ? one : newest));
    // Of two `before:`, the server takes the last.
    const words = [this.query.scope, ...this.query.filters, series.words, series.isBegun ? `before:${series.before}` : ''].join(' ').trim();
    this.isAsking = true;
    this.needs.session.ask(
      ['find', words],
      ({ code, data }) => {
        this.isAsking = false;
        this.requestsLeft--;
        if (code) this.problem = this.explain(code, words);
        const lines = data.map(message);
        for (const line of lines) {
          if (!series.hasNames || this.showsEmoji(line)) this.found.set(line.id, line);
        }
        series.isBegun = true;
        if (lines.length < PAGE) this.series = this.series.filter((one) => one !== series);
        else series.before = lines[0].id;
        if (!code && !this.series.length && !this.found.size) this.checkPeople();
        this.fetchNext();
      },
      { lost: () => (this.isAsking = false) },
    );
  }

  /** Explains why the server has refused these words. @param {string} code @param {string} words */
  explain(code, words) {
    const chat = inside(
      words
        .split(' ')
        .findLast((word) => word.startsWith('in:'))
        ?.slice(3) ?? '',
    );
    return sentence(code, {
      ...REFUSALS,
      NOT_A_MEMBER: `${chat} is private. Only its members can search it.`,
      NO_SUCH_ROOM: `There is no room called ${chat}.`,
      NO_SUCH_USER: `No account is called ${chat}.`,
    });
  }

  /** Names a person in the filters who has no account. This follows the search, which also finds the messages of deleted accounts. */
  async checkPeople() {
    const { needs } = this;
    for (const name of this.query.filters.flatMap((filter) => filter.match(/^(?:from|in):([^#@].*)/)?.[1] ?? [])) {
      const { code, data } = await request(needs.session, ['list', exactly(name)]);
      if (code || data.length) continue;
      const unknown = `No account is called ${inside(name)}.`;
      this.problem = unknown;
      needs.people.search(name, ([similar]) => (this.problem = `${unknown} Did you mean ${needs.people.label(similar)}?`));
      return;
    }
  }

  /** Whether a message shows the emoji of the query. The server also finds the word *fire* for `:fire:`. @param {Line} line */
  showsEmoji({ text }) {
    const shown = plain(flat(text, Infinity));
    return this.query.emoji.every((emoji) => shown.includes(emoji));
  }
}
