// @ts-check
// The database of the stored copy, in memory. It answers at once.

/** @typedef {import('../../../crates/web/assets/store/copy/database.js').Database} Database */

export class MemoryDatabase {
  /** @type {Map<string, string>} */
  records = new Map();
  /** The characters that fit. */
  quota = Infinity;
  /** @type {Set<() => void>} */
  #watchers = new Set();

  get text() {
    return [...this.records.values()].join('\n');
  }

  /** Returns a record by its key without the copy's id. @param {string} name */
  get(name) {
    return JSON.parse([...this.records].find(([key]) => key.endsWith(` ${name}`))?.[1] ?? 'null');
  }

  delete() {
    const hadRecords = this.records.size > 0;
    this.records.clear();
    if (hadRecords) for (const onLost of this.#watchers) onLost();
  }

  /** @param {() => void} onLost @returns {Database} */
  open = (onLost) => {
    this.#watchers.add(onLost);
    return {
      listKeys: (done) => done([...this.records.keys()]),
      read: (keys, done) => done(keys.map((key) => this.records.get(key))),
      write: (changes, onFull) => {
        changes.forEach((text, key) => (text ? this.records.set(key, text) : this.records.delete(key)));
        if (this.quota === Infinity || this.text.length <= this.quota) return;
        this.delete();
        onFull();
      },
      edit: (key, change) => this.records.has(key) && this.records.set(key, change(`${this.records.get(key)}`)),
      delete: async () => this.delete(),
      close: () => this.#watchers.delete(onLost),
    };
  };
}
