// @ts-check
// Where the person was reading, in each chat and at each entry of the browser's history. Pure.

/**
 * The first message in view, and how far its row is below the top of the list. `null` stands for the end.
 * @typedef {{ id: number, offset: number } | null} Place
 */

const REMEMBERED_MAX = 500;

/** @param {Map<string, Place>} places @param {string} key @param {Place} place */
function remember(places, key, place) {
  places.delete(key);
  places.set(key, place);
  if (places.size > REMEMBERED_MAX) places.delete(`${places.keys().next().value}`);
}

export class Places {
  /** @type {Map<string, Place>} */
  #byChat = new Map();
  /** @type {Map<string, Place>} */
  #byEntry = new Map();
  /** The key of the present entry of the history. */
  entry = '';

  /** @param {string} chat @param {Place} place */
  note(chat, place) {
    remember(this.#byChat, chat, place);
    remember(this.#byEntry, this.entry, place);
  }

  /** @param {string} chat */
  ofChat(chat) {
    return this.#byChat.get(chat);
  }

  /** @param {string} entry */
  ofEntry(entry) {
    return this.#byEntry.get(entry);
  }

  /** @param {string} chat */
  forget(chat) {
    this.#byChat.delete(chat);
  }
}
