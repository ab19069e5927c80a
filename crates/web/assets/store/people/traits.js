// @ts-check
// A cache of the words with which the request `traits` describes accounts. Like display names, they are looked up after a view has
// asked for them. Pure.

import { inside } from '../../connection/wire.js';

/** @import { Store } from '../store.js' */

/** One request takes at most this many names. */
const BATCH = 100;
const FRESH_FOR = 600_000;
const CACHED_MAX = 5000;

/** What a linked account is linked to. @typedef {{ name: string, issuer: string, isFormer: boolean }} CompanyLabel */

/** @param {CompanyLabel} label */
export const describeLabel = ({ name, issuer, isFormer }) =>
  isFormer ? `${inside(name)} at ${issuer}, which is no longer the company login` : inside(name);

export class Traits {
  /** The entry that was updated last comes last. @type {Map<string, { words: string[], label?: CompanyLabel, fetchedAt: number }>} */
  cache = new Map();
  /** @type {Set<string>} */
  wanted = new Set();
  isAsking = false;

  /** @param {Pick<Store, 'chats' | 'logs' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** Whether an account is known to have a trait. @param {string} name @param {'bot' | 'program' | 'alias' | 'newcomer' | 'company'} trait */
  has(name, trait) {
    const entry = this.cache.get(name);
    if (!entry || this.store.session.now - entry.fetchedAt >= FRESH_FOR) this.refresh([name]);
    return Boolean(entry?.words.includes(trait));
  }

  /** Only the account itself and admins get this. @param {string} name */
  labelOf(name) {
    return this.has(name, 'company') ? this.cache.get(name)?.label : undefined;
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
    const { store } = this;
    if (this.isAsking || !this.wanted.size || !store.chats.isListed || store.logs.shown?.asked) return;
    const names = [...this.wanted].slice(0, BATCH);
    this.isAsking = true;
    store.session.ask(
      ['traits', ...names],
      ({ data }) => {
        this.isAsking = false;
        const linesOf = (/** @type {string} */ kind) => data.filter(([word]) => word === kind);
        const found = new Map(linesOf('traits').map(([, name, words]) => [name, words.split(' ')]));
        const labels = new Map(
          linesOf('company').map(([, account, state, issuer, name]) => [account, { name, issuer, isFormer: state === 'former' }]),
        );
        for (const name of names) {
          this.wanted.delete(name);
          this.cache.delete(name);
          this.cache.set(name, { words: found.get(name) ?? [], label: labels.get(name), fetchedAt: store.session.now });
        }
        for (const name of [...this.cache.keys()].slice(0, -CACHED_MAX)) this.cache.delete(name);
      },
      { lost: () => (this.isAsking = false) },
    );
  }
}
