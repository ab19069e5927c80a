// @ts-check
// What can be asked of the cluster without a login.

import { fetchHeaders } from './addresses.js';

/** @import { Exchange } from './exchange.js' */
/** @import { Fields } from './wire.js' */

export class Site {
  /** The name of the company login, if there is one. @type {string | undefined} */
  provider;
  /** Whether the server has said that people cannot create accounts by themselves. */
  isSignUpClosed = false;

  /**
   * @param {Exchange} exchange @param {(doors: string[]) => void} learnDoors takes the addresses of the replicas
   * @param {() => void} changed
   */
  constructor(exchange, learnDoors, changed) {
    this.exchange = (/** @type {Fields[]} */ requests) => exchange(requests).finally(changed);
    this.learnDoors = learnDoors;
    this.changed = changed;
  }

  /** Asks how people get into this cluster. */
  async learnWaysIn() {
    let headers = await fetchHeaders();
    // The stored page remembers what a host that is down has last said.
    if (!headers.has('plainsong-files')) headers = (await globalThis.caches?.match('./').catch(() => undefined))?.headers ?? headers;
    this.isSignUpClosed = headers.get('plainsong-signup') === 'closed';
    this.provider = decodeURIComponent(headers.get('plainsong-login') ?? '') || this.provider;
    this.changed();
  }
}
