// @ts-check
// A cache of the words with which the request `traits` describes accounts. Like display names, they are looked up after a view has
// asked for them. Pure.

/** One request takes at most this many names. */
const BATCH = 100;
const FRESH_FOR = 600_000;
const CACHED_MAX = 5000;

export class Traits {
  /** The entry that was updated last comes last. @type {Map<string, { words: string[], fetchedAt: number }>} */
  cache = new Map();
  /** @type {Set<string>} */
  wanted = new Set();
  isAsking = false;
  /** This is assumed after each login, until the replica refuses the request. */
  isSupported = true;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** Whether an account is known to have a trait. @param {string} name @param {'bot' | 'program' | 'alias' | 'newcomer' | 'company'} trait */
  has(name, trait) {
    const entry = this.cache.get(name);
    if (!entry || this.talk.now - entry.fetchedAt >= FRESH_FOR) this.refresh([name]);
    return Boolean(entry?.words.includes(trait));
  }

  /** Whether an account is an imported bot, or the name under which a program posts. @param {string} name */
  isBot(name) {
    return this.has(name, 'bot') || this.has(name, 'program');
  }

  /** Schedules a lookup of these accounts. @param {string[]} names */
  refresh(names) {
    for (const name of names) {
      if (/^[^#@]/.test(name) && this.wanted.size < CACHED_MAX) this.wanted.add(name);
    }
  }

  /** Sends the next lookup, once the messages of the open chat have arrived. */
  tick() {
    const { talk } = this;
    if (this.isAsking || !this.wanted.size || !this.isSupported || !talk.chats.isListed || talk.log?.asked) return;
    const names = [...this.wanted].slice(0, BATCH);
    this.isAsking = true;
    talk.ask(
      ['traits', ...names],
      ({ code, data }) => {
        this.isAsking = false;
        this.isSupported = code !== 'BAD_REQUEST';
        if (!this.isSupported) return;
        const found = new Map(data.map(([, name, words]) => [name, words.split(' ')]));
        for (const name of names) {
          this.wanted.delete(name);
          this.cache.delete(name);
          this.cache.set(name, { words: found.get(name) ?? [], fetchedAt: talk.now });
        }
        for (const name of [...this.cache.keys()].slice(0, -CACHED_MAX)) this.cache.delete(name);
      },
      { lost: () => (this.isAsking = false) },
    );
  }
}
