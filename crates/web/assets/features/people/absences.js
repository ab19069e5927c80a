// @ts-check
// A cache of who is absent now, for the names that a view shows. Pure, except that it reads the date.

/** One request takes at most this many names. */
const BATCH = 100;
const FRESH_FOR = 60_000;
const CACHED_MAX = 2000;

export class Absences {
  /** The entry that was updated last comes last. @type {Map<string, { until: number, fetchedAt: number }>} */
  #cache = new Map();
  /** @type {Set<string>} */
  #wanted = new Set();
  #isAsking = false;
  #talk;

  /** @param {Talk} talk */
  constructor(talk) {
    this.#talk = talk;
  }

  /** Returns when an account's present absence ends, or 0 if it is not known to be absent. @param {string} name */
  endOf(name) {
    const entry = this.#cache.get(name);
    const isStale = !entry || this.#talk.now - entry.fetchedAt >= FRESH_FOR;
    if (isStale && /^[^#@]/.test(name) && this.#wanted.size < CACHED_MAX) this.#wanted.add(name);
    return entry && entry.until > Date.now() ? entry.until : 0;
  }

  /** Has all accounts looked up again when they are next shown. */
  expire() {
    for (const entry of this.#cache.values()) entry.fetchedAt = -Infinity;
  }

  /** Sends the next lookup, once the messages of the open chat have arrived. */
  tick() {
    const talk = this.#talk;
    if (this.#isAsking || !this.#wanted.size || !talk.chats.isListed || talk.log?.asked) return;
    const names = [...this.#wanted].slice(0, BATCH);
    this.#isAsking = true;
    talk.ask(
      ['absence', 'of', ...names],
      ({ data }) => {
        this.#isAsking = false;
        const ends = new Map(data.map(([, , name, , until]) => [name, Date.parse(until)]));
        for (const name of names) {
          this.#wanted.delete(name);
          this.#cache.delete(name);
          this.#cache.set(name, { until: ends.get(name) ?? 0, fetchedAt: talk.now });
        }
        for (const name of [...this.#cache.keys()].slice(0, -CACHED_MAX)) this.#cache.delete(name);
      },
      { lost: () => (this.#isAsking = false) },
    );
  }
}
