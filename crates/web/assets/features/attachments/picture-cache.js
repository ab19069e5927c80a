// @ts-check
// Keeps the pictures that were shown, so that returning to a chat downloads nothing. They are only in memory, and end with the login. Pure.

/** @import { Logs } from '../../store/history.js' */

const CACHED_BYTES_MAX = 32 * 1024 * 1024;
/** A picture counts as at least this large, which limits their number. */
const ENTRY_BYTES_MIN = 16 * 1024;

/** @param {Blob} blob */
const costOf = (blob) => Math.max(blob.size, ENTRY_BYTES_MIN);

export class PictureCache {
  /** The preview or the whole file, by the id of its message. The one that was used last comes last. @type {Map<number, Blob>} */
  #blobs = new Map();
  #bytes = 0;
  /** The messages whose erasure this page may have missed. @type {number[]} */
  #doubted = [];

  /** @param {number} id */
  get(id) {
    const blob = this.#blobs.get(id);
    if (blob) this.set(id, blob);
    return blob;
  }

  /** @param {number} id @param {Blob} blob */
  set(id, blob) {
    this.drop([id]);
    if (blob.size > CACHED_BYTES_MAX) return;
    this.#blobs.set(id, blob);
    this.#bytes += costOf(blob);
    for (const oldest of this.#blobs.keys()) {
      if (this.#bytes <= CACHED_BYTES_MAX) break;
      this.drop([oldest]);
    }
  }

  /** @param {number[]} ids */
  drop(ids) {
    for (const id of ids) {
      const blob = this.#blobs.get(id);
      if (blob) this.#bytes -= costOf(blob);
      this.#blobs.delete(id);
    }
  }

  /** Any of the messages may be gone without an event of its own. */
  doubt() {
    this.#doubted = [...this.#blobs.keys()];
  }

  /** Once the chats have been fetched again, drops the doubted pictures whose messages they do not have. @param {Logs} logs */
  settle(logs) {
    if (!this.#doubted.length || logs.list().some((log) => log.asked || (log.hasLines && log.isInDoubt))) return;
    this.drop(this.#doubted.filter((id) => !logs.list().some((log) => log.find(id))));
    this.#doubted = [];
  }
}
