// @ts-check
// A cache of other accounts' display names, pictures and states. Pure.
//
// No event reports a change of these. Views read the cache while they draw, and whatever they find missing or old is looked up
// afterwards, in batches.

import { asText, inside } from '../../connection/wire.js';
import { matchesPerson } from '../names.js';
import { submit } from '../requests.js';

/** @import { Reply, Texts } from '../../connection/wire.js' */
/** @import { Store } from '../store.js' */

/**
 * An account as `people` and `whois` describe it.
 * @typedef {object} Person
 * @property {string} name
 * @property {string} displayName
 * @property {boolean} isAdmin
 * @property {boolean} isSuspended
 * @property {number} pausedUntil It is 0 unless its notifications are paused.
 * @property {string} [picture] The hash of its picture. It is empty if there is none, and missing until that is known.
 * @property {{ text: string, until: number }} [status] `until` is `Infinity` if it has no end.
 */

/** One `whois` takes at most this many names. */
const BATCH = 100;
/** A person who is shown is looked up again after this time. */
const FRESH_FOR = 60_000;
const CACHED_MAX = 5000;
/** A stored person counts as looked up this long ago. */
const LONG_AGO = -Number.MAX_SAFE_INTEGER;
/** A search for suggestions reads at most this many pages of `people`. */
const SEARCH_PAGES_MAX = 3;

/** Parses the reply to `whois` or `people`. @param {string[][]} data */
function parsePeople(data) {
  /** @type {Map<string, Person>} */
  const people = new Map();
  for (const [word, name, ...fields] of data) {
    const person = people.get(name);
    if (word === 'person') people.set(name, parsePerson(name, fields));
    if (word === 'picture' && person) person.picture = fields[0];
    if (word === 'status' && person) person.status = { until: Date.parse(fields[0]) || Infinity, text: fields[1] };
  }
  return people;
}

/** @param {string} name @param {string[]} fields @returns {Person} */
function parsePerson(name, [role, state, until, displayName = '']) {
  const pausedUntil = Date.parse(until) || 0;
  return { name, displayName, isAdmin: role === 'admin', isSuspended: state === 'suspended', pausedUntil, picture: '' };
}

/** @param {string} name @returns {Person} */
const unknownPerson = (name, displayName = '') => ({ name, displayName, isAdmin: false, isSuspended: false, pausedUntil: 0 });

export class People {
  /** The entry that was updated last comes last. @type {Map<string, { person: Person, fetchedAt: number }>} */
  cache = new Map();
  /** The names for the next lookups. @type {Set<string>} */
  wanted = new Set();
  /** The names that a view has shown since their last lookup. No draw may come when they get old. @type {Set<string>} */
  shown = new Set();
  isAsking = false;
  /**
   * The display names that are known. It is replaced when one changes, so a view that shows names can take it as an input.
   * @type {Readonly<Texts>}
   */
  names = Object.freeze({});
  /** The same for the hashes of pictures. @type {Readonly<Texts>} */
  pictures = Object.freeze({});

  /** @param {Pick<Store, 'chats' | 'logs' | 'session' | 'traits'>} store */
  constructor(store) {
    this.store = store;
  }

  /** Takes the people of the stored copy. @param {Person[]} stored */
  restore(stored) {
    this.update(
      stored.filter(({ name }) => !this.cache.has(name)),
      LONG_AGO,
    );
  }

  /** Schedules a lookup of those accounts that are not known. @param {string[]} names */
  meet(names) {
    const unknown = [...new Set(names)].filter((name) => !this.isKnown(name));
    this.refresh(unknown);
    this.store.traits.refresh(unknown);
  }

  /** Returns what is known of an account, and schedules a lookup if that is missing or old. @param {string} name */
  get(name) {
    if (this.#isOld(name)) this.refresh([name]);
    else this.shown.add(name);
    return this.cache.get(name)?.person ?? unknownPerson(name);
  }

  /** @param {string} name */
  #isOld(name) {
    return this.store.session.now - (this.cache.get(name)?.fetchedAt ?? -Infinity) >= FRESH_FOR;
  }

  /** Whether an account has been looked up. @param {string} name */
  isKnown(name) {
    return Number.isFinite(this.cache.get(name)?.fetchedAt);
  }

  /** Returns the cached display name of an account, without a lookup. @param {string} name */
  peek(name) {
    return this.cache.get(name)?.person.displayName ?? '';
  }

  /** Names a person in plain text. The account name comes first, so a text that is cut off still has it. @param {string} name */
  label(name) {
    const { displayName } = this.get(name);
    return displayName ? `${inside(name)} (${inside(displayName)})` : name;
  }

  /** Whether typed text matches either name of an account. @param {string} name @param {string} typed */
  matches(name, typed) {
    return matchesPerson(name, this.peek(name), typed);
  }

  /** Schedules a lookup of these accounts, however fresh their entries are. @param {string[]} names */
  refresh(names) {
    for (const name of names) {
      if (/^[^#@]/.test(name) && this.wanted.size < CACHED_MAX) this.wanted.add(name);
    }
  }

  /** Sends the next lookup. Replies come in order, so it waits until the messages of the open chat have arrived. */
  tick() {
    const { store } = this;
    for (const name of this.shown) if (this.#isOld(name) && this.shown.delete(name)) this.refresh([name]);
    if (this.isAsking || !this.wanted.size || !store.chats.isListed || store.logs.shown?.asked) return;
    const names = [...this.wanted].slice(0, BATCH);
    this.isAsking = true;
    store.session.poll(
      ['whois', ...names],
      (reply) => {
        this.isAsking = false;
        this.onLookup(names, reply);
      },
      { lost: () => (this.isAsking = false) },
    );
  }

  /** Looks up those of these accounts that are not known yet. @param {(string | undefined)[]} names */
  learnNames(names) {
    return this.lookUp([...new Set(names)].flatMap((name) => (name && /^[^#@]/.test(name) && !this.isKnown(name) ? name : [])));
  }

  /** Looks up these accounts now, and resolves when they are in the cache. @param {string[]} names */
  async lookUp(names) {
    for (let at = 0; at < names.length; at += BATCH) {
      const batch = names.slice(at, at + BATCH);
      this.onLookup(batch, await submit(this.store.session, ['whois', ...batch]));
    }
  }

  /** Stores the reply to a `whois`. Names without an answer count as fresh too, so they are not asked for in a loop. @param {string[]} names @param {Reply} reply */
  onLookup(names, { code, data }) {
    const found = parsePeople(data);
    const makeMissing = (/** @type {string} */ name) =>
      code ? (this.cache.get(name)?.person ?? unknownPerson(name)) : { ...unknownPerson(name), picture: '' };
    for (const name of names) this.wanted.delete(name);
    this.update(names.map((name) => found.get(name) ?? makeMissing(name)));
  }

  /** Stores the reply to `people`, which has no statuses, and returns its people. @param {string[][]} data */
  learn(data) {
    const people = [...parsePeople(data).values()].map((person) => ({ ...person, status: this.cache.get(person.name)?.person.status }));
    this.update(people);
    return people;
  }

  /** @param {Person[]} people */
  update(people, fetchedAt = this.store.session.now) {
    const hasNewName = people.some(({ name, displayName }) => displayName !== this.peek(name));
    const hasNewPicture = people.some(({ name, picture }) => picture !== this.cache.get(name)?.person.picture);
    for (const person of people) {
      this.cache.delete(person.name);
      this.cache.set(person.name, { person, fetchedAt });
    }
    for (const name of [...this.cache.keys()].slice(0, -CACHED_MAX)) this.cache.delete(name);
    if (hasNewPicture) this.pictures = this.#tabulate('picture');
    if (hasNewName) this.names = this.#tabulate('displayName');
  }

  /** @param {'displayName' | 'picture'} field */
  #tabulate(field) {
    return Object.freeze(Object.fromEntries(Array.from(this.cache, ([name, { person }]) => [name, person[field] ?? ''])));
  }

  /** Asks the server for accounts whose names contain a text. `found` gets the names of each page. @param {string} typed @param {(names: string[]) => void} found */
  search(typed, found) {
    const { store } = this;
    const text = asText(typed);
    if (!text || text.startsWith('>')) return;
    const askFrom = (/** @type {string} */ after, /** @type {number} */ pagesLeft) => {
      store.session.ask(
        ['people', ...(after ? [`>${after}`] : []), text],
        ({ data, fields }) => {
          const names = this.learn(data).map(({ name }) => name);
          if (names.length) found(names);
          if (fields?.[3] && names.length < BATCH && pagesLeft > 1) askFrom(fields[3], pagesLeft - 1);
        },
        { isOnce: true },
      );
    };
    askFrom('', SEARCH_PAGES_MAX);
  }
}
