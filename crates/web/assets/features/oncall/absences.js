// @ts-check
// A cache of who is absent now, for the names that a view shows. Pure, except that it reads the date.

/** @import { Reply } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** One request takes at most this many names. */
const BATCH = 100;
const FRESH_FOR = 60_000;
const CACHED_MAX = 2000;

export class Absences {
  /** The entry that was updated last comes last. @type {Map<string, { id: string, until: number, fetchedAt: number }>} */
  #cache = new Map();
  /** @type {Set<string>} */
  #wanted = new Set();
  #isAsking = false;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** Returns when an account's present absence ends, or 0 if it is not known to be absent. @param {string} name */
  endOf(name) {
    const entry = this.#cache.get(name);
    const isStale = !entry || this.needs.session.now - entry.fetchedAt >= FRESH_FOR;
    if (isStale && /^[^#@]/.test(name) && this.#wanted.size < CACHED_MAX) this.#wanted.add(name);
    return entry && entry.until > Date.now() ? entry.until : 0;
  }

  /** Returns the id of an account's present absence. @param {string} name */
  idOf(name) {
    return this.#cache.get(name)?.id ?? '';
  }

  /** Has all accounts looked up again when they are next shown. */
  expire() {
    for (const entry of this.#cache.values()) entry.fetchedAt = -Infinity;
  }

  /** Sends the next lookup, once the messages of the open chat have arrived. */
  tick() {
    const needs = this.needs;
    if (this.#isAsking || !this.#wanted.size || !needs.chats.isListed || needs.logs.shown?.asked) return;
    this.#isAsking = true;
    this.lookUp([...this.#wanted].slice(0, BATCH), () => (this.#isAsking = false));
  }

  /** Looks up these accounts now, and resolves when that has ended. @param {string[]} names @param {() => void} [onEnd] is called first */
  lookUp(names, onEnd) {
    return new Promise((resolve) => {
      const end = () => resolve(onEnd?.());
      const store = (/** @type {Reply} */ { data }) => {
        const found = data.map(([, id, name, , until]) => ({ id, name, until: Date.parse(until) })).sort((a, b) => b.until - a.until);
        for (const name of names) {
          const { id = '', until = 0 } = found.find((absence) => absence.name === name) ?? {};
          this.#wanted.delete(name);
          this.#cache.delete(name);
          this.#cache.set(name, { id, until, fetchedAt: this.needs.session.now });
        }
        for (const name of [...this.#cache.keys()].slice(0, -CACHED_MAX)) this.#cache.delete(name);
        end();
      };
      this.needs.session.ask(['absence', 'of', ...names], store, { lost: end });
    });
  }
}
