// @ts-check
// Reads what a page has stored of its chats.

/** @typedef {import('playwright-core').Page} Page */

/**
 * Returns the records of the stored copy by their keys. It creates no database.
 * @param {Page} page @returns {Promise<Record<string, string>>}
 */
export const readRecords = (page) =>
  page.evaluate(
    () =>
      new Promise((resolve) => {
        const request = indexedDB.open('plainsong.copy');
        request.onupgradeneeded = () => request.transaction?.abort();
        request.onerror = () => resolve({});
        request.onsuccess = () => {
          const records = request.result.transaction('records').objectStore('records');
          const [keys, texts] = [records.getAllKeys(), records.getAll()];
          request.result.close();
          texts.onerror = () => resolve({});
          texts.onsuccess = () =>
            resolve(Object.fromEntries(keys.result.map((key, at) => [`${key}`.replace(/^\S+ /, ''), texts.result[at]])));
        };
      }),
  );

/** @param {Page} page */
export const readCopy = async (page) => Object.values(await readRecords(page)).join('\n');
