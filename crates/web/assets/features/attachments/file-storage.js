// @ts-check
// The bytes of the files in the outbox, by the keys of their actions. They are in IndexedDB, which all tabs share. The database exists
// only while a file waits.

const DATABASE = 'plainsong.outbox';
const FILES = 'files';

/** @type {Promise<IDBDatabase> | undefined} */
let opened;

/** Opens the database. Doing that early shortens the moment in which a file is sent and not yet stored. */
export function openFileStorage() {
  opened ??= new Promise((resolve, reject) => {
    const request = indexedDB.open(DATABASE);
    request.onupgradeneeded = () => request.result.createObjectStore(FILES);
    request.onerror = () => reject(request.error);
    request.onsuccess = () => {
      const database = request.result;
      // Another tab is deleting it, or the browser has closed it.
      database.onversionchange = database.onclose = () => {
        database.close();
        opened = undefined;
      };
      resolve(database);
    };
  });
  opened.catch(() => (opened = undefined));
  return opened;
}

/**
 * Runs one request to its end. Resolves with nothing if the browser has no room, or forbids it.
 * @template T @param {IDBTransactionMode} mode @param {(files: IDBObjectStore) => IDBRequest<T>} begin @returns {Promise<T | undefined>}
 */
async function run(mode, begin) {
  try {
    const transaction = (await openFileStorage()).transaction(FILES, mode);
    const request = begin(transaction.objectStore(FILES));
    transaction.commit();
    return await new Promise((resolve) => {
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => resolve(undefined);
    });
  } catch {
    return undefined;
  }
}

/** @typedef {Blob | { bytes: ArrayBuffer, type: string }} StoredFile */

/**
 * Resolves with whether the file is stored. A private window of Safari takes no `Blob`, so it gets the bytes. Other browsers must not wait
 * for those, because the tab may be closed at once.
 * @param {string} key @param {Blob} file
 */
export async function storeFile(key, file) {
  const store = async (/** @type {StoredFile} */ value) => Boolean(await run('readwrite', (files) => files.put(value, key)));
  if (await store(file)) return true;
  return file.arrayBuffer().then(
    (bytes) => store({ bytes, type: file.type }),
    () => false,
  );
}

/** @param {string} key */
export async function loadFile(key) {
  /** @type {StoredFile | undefined} */
  const stored = await run('readonly', (files) => files.get(key));
  return !stored || stored instanceof Blob ? stored : new Blob([stored.bytes], { type: stored.type });
}

/** Resolves when all files are deleted, or cannot be. */
export function deleteAllFiles() {
  return new Promise((resolve) => {
    const request = indexedDB.deleteDatabase(DATABASE);
    request.onsuccess = request.onerror = resolve;
  }).catch(() => {});
}

/** Deletes the files that no action needs. @param {() => string[]} listNeeded is asked late, because another tab may add one */
export async function deleteUnneededFiles(listNeeded) {
  if (!listNeeded().length) {
    await deleteAllFiles();
    return;
  }
  const stored = (await run('readonly', (files) => files.getAllKeys())) ?? [];
  for (const key of stored) if (!listNeeded().includes(`${key}`)) await run('readwrite', (files) => files.delete(key));
}
