// @ts-check
// The client without its page: the login, and for each login a session, a store and the features. It passes on what happens to the
// connection. The end of a login drops all three. Pure.

import { learnCodes } from '../connection/codes.js';
import { Session } from '../connection/session.js';
import { createTransfer } from '../connection/transfer.js';
import { webAddressesIn } from '../connection/wire.js';
import { Features } from '../features/feature.js';
import '../features/index.js';
import { endings } from '../features/login/ending.js';
import { Login } from '../features/login/login.js';
import { takeEvent, takeMessage } from '../store/events.js';
import { Store } from '../store/store.js';
import { isCopyExpired } from '../store/copy/lifetime.js';

/** @import { Link } from '../connection/link.js' */
/** @import { SessionHost } from '../connection/session.js' */
/** @import { Site } from '../connection/site.js' */
/** @import { Keep } from '../store/keep.js' */
/** @import { StoreHost } from '../store/store.js' */

/**
 * @typedef {Pick<SessionHost, 'write' | 'createKey' | 'leave' | 'moveOn' | 'changed'> & Pick<StoreHost, 'openDatabase'> & {
 *   keep: Keep, tab: Keep, link: Link, site: Site, showNotice(text: string): void, onServed(): void, onEnded(why: string): void,
 * }} ClientHost
 */
/**
 * What exists while an account is signed in. `signal` aborts at the end of that.
 * @typedef {{ store: Store, features: Features, signal: AbortSignal }} SignedIn
 */

/** The time between two ticks, with something to do and without. */
const TICK_BUSY = 200;
const TICK_IDLE = 30_000;

export class Client {
  /** @type {SignedIn | undefined} */
  signedIn;
  #host;
  #ending = new AbortController();

  /** @param {ClientHost} host */
  constructor(host) {
    this.#host = host;
    const { keep, tab, site, leave, onEnded } = host;
    this.session = this.#createSession();
    /** @type {Login} */
    this.login = new Login({
      keep,
      tab,
      site,
      leave,
      onEnded,
      getSession: () => this.session,
      getStore: () => this.signedIn?.store,
      openStore: (name) => this.#open(name),
      reset: () => this.#reset(),
      onAccepted: (hasFirstScreen) => this.#onLoggedIn(hasFirstScreen),
      onTicket: () => this.signedIn?.features.call('onTicket'),
    });
  }

  /** Whether a replica is needed. */
  get isWaiting() {
    return Boolean(this.login.account) || endings(this.#host.keep).length > 0;
  }

  /** @param {number} now */
  onConnected(now) {
    this.session.onConnected(now);
    this.login.endTickets();
    // An account that is on screen is likely to be accepted.
    if (this.login.account) this.login.enter(Boolean(this.signedIn) && this.session.hasQuorum);
  }

  onDisconnected() {
    if (this.session.flights.some(({ fields }) => fields[0] === 'create')) this.login.doubtCreation();
    this.signedIn?.store.copy.save();
    this.session.onDisconnected();
    this.signedIn?.store.onDisconnected();
    this.signedIn?.features.call('onDisconnected');
  }

  /** Does what is due, and returns how long there is nothing to do. @param {number} now */
  tick(now) {
    this.session.tick(now);
    if (this.signedIn && !this.session.isServed && isCopyExpired(this.#host.keep)) this.login.expire();
    const { session, signedIn } = this;
    signedIn?.store.tick();
    if (session.isLoggedIn) signedIn?.features.call('tick');
    const isBusy = session.isBusy || signedIn?.store.isBusy || (session.isLoggedIn && signedIn?.features.some('isBusy'));
    return isBusy ? TICK_BUSY : TICK_IDLE;
  }

  #createSession() {
    const { write, createKey, leave, moveOn, changed, keep } = this.#host;
    /** @type {SessionHost} */
    const host = {
      write,
      createKey,
      leave,
      moveOn,
      changed,
      onMessage: (line) => {
        if (this.signedIn) takeMessage(this.signedIn.store, line);
        this.signedIn?.features.call('onMessage', line);
      },
      onEvent: (event) => this.signedIn && !this.signedIn.features.some('onEvent', event) && takeEvent(this.signedIn.store, event),
      onNote: (code, reason) => this.#onNote(code, reason),
      onReply: (data) => this.signedIn?.features.call('onReply', data),
      onRefusedForNow: (flight, code) => this.login.onRefusedForNow(flight, code),
      onCutOff: () => {
        this.signedIn?.store.copy.save();
        this.login.readStored();
        this.signedIn?.store.outbox.onOutage();
      },
    };
    return new Session(host, keep.get('cluster', ''));
  }

  /** @param {string} me */
  #open(me) {
    const { session, login } = this;
    const { keep, tab, link, site, changed, showNotice, moveOn, openDatabase } = this.#host;
    const { signal } = this.#ending;
    const features = new Features();
    const store = new Store({
      me,
      session,
      keep,
      tab,
      openDatabase,
      changed,
      showNotice,
      notify: (hook, ...args) => features.call(hook, .../** @type {any} */ (args)),
    });
    const transfer = createTransfer(session, link, { ended: signal, getCredentials: () => `${me}:${login.account?.secret}`, moveOn });
    this.signedIn = { store, features, signal };
    features.start({ ...store, signal, link, site, transfer });
    store.outbox.define(features.actions);
    store.open();
  }

  #reset() {
    this.signedIn?.store.close();
    this.signedIn = undefined;
    this.session.close();
    this.session = this.#createSession();
    this.#ending.abort();
    this.#ending = new AbortController();
  }

  /** @param {boolean} hasFirstScreen */
  #onLoggedIn(hasFirstScreen) {
    const { session } = this;
    this.#host.onServed();
    session.ask(['ack', 0]);
    session.ask(['codes'], learnCodes);
    session.ask(['status'], ({ data }) => this.#host.site.learnDoors(webAddressesIn(data)));
    this.login.fetchTicket();
    this.signedIn?.store.onLoggedIn(hasFirstScreen);
    this.signedIn?.features.call('onEventsMissed');
  }

  /** @param {string} code @param {string} reason */
  #onNote(code, reason) {
    if (code === 'LOGGED_OUT') this.login.onLoggedOut(reason);
    if (code !== 'EVENTS_MISSED') return;
    this.signedIn?.store.onEventsMissed();
    this.signedIn?.features.call('onEventsMissed');
  }
}
