// @ts-check
// The records of the stored copy in IndexedDB, which all tabs share. A browser that forbids it has no records, and reports no error.

const NAME = 'plainsong.copy';
const RECORDS = 'records';

/**
 * @typedef {object} Database
 * @property {(done: (keys: string[]) => void) => void} listKeys
 * @property {(keys: string[], done: (texts: (string | undefined)[]) => void) => void} read
 * @property {(changes: Map<string, string | undefined>, onFull: () => void) => void} write stores and deletes records, all or none
 * @property {(key: string, change: (text: string) => string) => void} edit changes a record if it exists, in one step for all tabs
 * @property {() => Promise<unknown>} delete
 * @property {() => void} close
 */

/** Resolves when the database is deleted, or cannot be. Every tab closes it for that. */
export function deleteDatabase() {
  return new Promise((resolve) => {
    const request = indexedDB.deleteDatabase(NAME);
    request.onsuccess = request.onerror = resolve;
  }).catch(() => {});
}

/** @param {() => void} onLost is called when the database is deleted, by any tab or by the browser @returns {Database} */
export function openDatabase(onLost) {
  /** @type {Promise<IDBDatabase> | undefined} */
  let opening;
  /** A page that is being closed runs no further task, so a write must not wait for one. @type {IDBDatabase | undefined} */
  let opened;

  function close() {
    opening?.then(
      (database) => database.close(),
      () => {},
    );
    opening = opened = undefined;
  }

  const open = () =>
    (opening ??= new Promise((resolve, reject) => {
      const request = indexedDB.open(NAME);
      request.onupgradeneeded = () => request.result.createObjectStore(RECORDS);
      request.onerror = () => reject(request.error);
      request.onsuccess = () => {
        opened = request.result;
        opened.onversionchange = opened.onclose = () => {
          close();
          onLost();
        };
        resolve(opened);
      };
    }));

  /**
   * Runs a transaction to its end. A page may close at any moment, so it commits at once, unless `begin` goes on with an answer.
   * @template T @param {IDBTransactionMode} mode @param {(records: IDBObjectStore) => T} begin @returns {Promise<T>}
   */
  async function run(mode, begin, goesOn = false) {
    const transaction = (opened ?? (await open())).transaction(RECORDS, mode, { durability: 'relaxed' });
    const result = begin(transaction.objectStore(RECORDS));
    if (!goesOn) transaction.commit();
    return new Promise((resolve, reject) => {
      transaction.oncomplete = () => resolve(result);
      transaction.onabort = () => reject(transaction.error);
    });
  }

  return {
    listKeys: (done) =>
      run('readonly', (records) => records.getAllKeys())
        .then(
          ({ result }) => result.map(String),
          () => [],
        )
        .then(done),
    read: (keys, done) =>
      run('readonly', (records) => keys.map((key) => records.get(key)))
        .then(
          (requests) => requests.map(({ result }) => result),
          () => [],
        )
        .then(done),
    write: (changes, onFull) =>
      run('readwrite', (records) => changes.forEach((text, key) => (text ? records.put(text, key) : records.delete(key)))).catch(
        async (error) => {
          // The old records may have texts that these changes have removed.
          await deleteDatabase();
          if (error?.name === 'QuotaExceededError') onFull();
        },
      ),
    edit(key, change) {
      /** @param {IDBObjectStore} records */
      const begin = (records) => {
        const request = records.get(key);
        request.onsuccess = () => request.result && records.put(change(request.result), key);
      };
      run('readwrite', begin, true).catch(deleteDatabase);
    },
    delete: deleteDatabase,
    close,
  };
}
