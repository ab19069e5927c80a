// @ts-check
// The HTTP requests for files. Each goes to the replica that the chat is connected to, and follows the chat when that one fails.

import { CUT_OFF } from './session.js';

/** @import { Link } from './link.js' */
/** @import { Session } from './session.js' */

/** After so long without progress, the next replica is tried; sooner if the page is connected to another one by then. */
const SILENCE = 30_000;
const SILENCE_LEFT = 3000;
/** Buffers may hold so many bytes that count as sent, and pass on only so many in a millisecond. */
const BUFFERED = 4_000_000;
const SLOWEST = 8;
const RETRY_AFTER = 1000;
/** How often a request checks whether the chat has moved to another replica. */
const WATCH = 100;
/** A request is repeated for so long after the first try that failed. For an upload, an outage of the chat does not count. */
const PATIENCE = 60_000;

/**
 * @typedef {object} Options
 * @property {{ key: string, body: Blob, method?: string }} [upload] makes it a `POST`, or another change, under an idempotency key
 * @property {AbortSignal} [signal]
 * @property {(part: number) => void} [onProgress] gets a number from 0 to 1
 * @property {() => void} [onSetback] is called after each try that has failed
 */

/** @typedef {ReturnType<typeof createTransfer>} Transfer */

/**
 * @param {Session} session @param {Link} link
 * @param {{ ended: AbortSignal, getCredentials(): string, moveOn(): void }} login its credentials are `name:secret`
 */
export function createTransfer(session, link, { ended, getCredentials, moveOn }) {
  /** The size limit that a replica gave last. */
  let knownLimit = Infinity;

  /**
   * One try at one replica. The status is 0 if it does not answer.
   * @param {string} path @param {() => unknown} isOver @param {Options} options @returns {Promise<XMLHttpRequest>}
   */
  const attempt = (path, isOver, { upload, signal, onProgress }) =>
    new Promise((resolve) => {
      const { door: site, dials } = link;
      const http = new XMLHttpRequest();
      let movedAt = Date.now();
      let buffered = 0;
      const watch = setInterval(() => {
        // While the chat keeps its connection, the replica is there, and itself ends an upload that has stopped.
        const patience = site === link.door ? SILENCE + (dials === link.dials ? buffered / SLOWEST : 0) : SILENCE_LEFT;
        // A replica without a leader may still take bytes, but cannot store them.
        const isInVain = session.isLoggedIn && link.cutOff.has(site);
        if (isOver() || isInVain || Date.now() - movedAt > patience) http.abort();
      }, WATCH);
      if (signal) signal.onabort = () => http.abort();
      http.open(upload ? (upload.method ?? 'POST') : 'GET', site + path);
      http.responseType = 'blob';
      const login = new TextEncoder().encode(getCredentials());
      http.setRequestHeader('Authorization', `Basic ${btoa(String.fromCharCode(...login))}`);
      if (upload) {
        http.setRequestHeader('Idempotency-Key', upload.key);
        link.upload = site;
      }
      (upload ? http.upload : http).onprogress = ({ loaded: moved, total }) => {
        movedAt = Date.now();
        link.moved(site, performance.now());
        if (upload) buffered = Math.min(moved, BUFFERED);
        if (total) onProgress?.(moved / total);
      };
      http.onloadend = () => {
        clearInterval(watch);
        if (upload) link.upload = '';
        // The question of the chat may be right behind it.
        if (http.status || isOver()) link.moved(site, performance.now());
        resolve(http);
      };
      http.send(upload?.body);
    });

  /**
   * Repeats a request until a replica answers it. Gives nothing if none does, or if the answer is not wanted any more.
   * @param {string} path @param {Options} [options]
   */
  async function request(path, options = {}) {
    let end = Infinity;
    const isOver = () => ended.aborted || options.signal?.aborted;
    while (!isOver() && Date.now() < end) {
      const site = session.isLoggedIn ? link.door : '';
      if (site) {
        const http = await attempt(path, isOver, options);
        if (!/^(0|408|429|50[0-4])$/.test(`${http.status}`)) return http;
        const [, code] = (await http.response?.text())?.split('|') ?? [];
        if (CUT_OFF.includes(code) && session.isLoggedIn && site === link.door) moveOn();
      }
      options.onSetback?.();
      end = options.upload && !session.isServed ? Infinity : Math.min(end, Date.now() + PATIENCE);
      // The pause ends early when another replica serves.
      const due = Date.now() + RETRY_AFTER;
      while (Date.now() < due && !(session.isLoggedIn && link.door !== site)) await new Promise((next) => setTimeout(next, WATCH));
    }
    return undefined;
  }

  /**
   * The bytes of a message's file, or why there are none. With `wantsPreview`, those of its preview if it has one.
   * @param {number} id @param {Pick<Options, 'signal' | 'onProgress'> & { wantsPreview?: boolean }} options @returns {Promise<Blob | string>}
   */
  async function download(id, { wantsPreview, ...options }) {
    const http = await request(`/files/${id}${wantsPreview ? '?preview' : ''}`, options);
    if (http?.status === 200) return http.response;
    return http ? 'This file does not exist any more.' : 'No server answers.';
  }

  /** The size limit of files. It does not wait for an outage to end, because the upload itself finds out. */
  async function fetchLimit() {
    const giveUp = new AbortController();
    const onSetback = () => session.isServed || giveUp.abort();
    const http = session.isServed ? await request('/files', { signal: giveUp.signal, onSetback }) : undefined;
    if (http) knownLimit = http.status === 200 ? Number(await http.response.text()) : 0;
    return knownLimit;
  }

  return { request, download, fetchLimit };
}
