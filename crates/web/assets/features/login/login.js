// @ts-check
// The login of a conversation: with a password or a ticket, as the same account at each next replica, until a person signs out.

import { codeOf } from '../../connection/codes.js';
import { addEndings, clear, ended, endings, isTicket } from './ending.js';
import { labelFor } from '../../store/devices.js';

import { explainRefusal } from '../../store/rooms.js';
import { LOSS, SIGNED_OUT, SIGNED_OUT_SUSPENDED, SUSPENDED, deleteChats, deleteCopy, deleteUnsent, endLoss, markPasswordChange, recordLoss } from './lost-login.js';
import { sha256 } from './sha256.js';
import { sentence } from '../../connection/wire.js';
import { storePass } from './pass.js';
import { isCopyExpired } from '../../store/copy/lifetime.js';

/** @import { Flight, Session } from '../../connection/session.js' */
/** @import { Site } from '../../connection/site.js' */
/** @import { Reply, Texts } from '../../connection/wire.js' */
/** @import { Keep } from '../../store/keep.js' */
/** @import { Store } from '../../store/store.js' */

/**
 * @typedef {object} LoginHost
 * @property {Keep} keep
 * @property {Keep} tab
 * @property {Pick<Site, 'isSignUpClosed'>} site
 * @property {() => Session} getSession
 * @property {() => Pick<Store, 'me' | 'outbox' | 'fetchFirstScreen'> | undefined} getStore
 * @property {(name: string) => void} openStore
 * @property {() => void} reset drops the store, and replaces the session
 * @property {() => void} leave ends the connection
 * @property {(hasFirstScreen: boolean) => void} onAccepted
 * @property {() => void} onTicket
 * @property {(why: string) => void} onEnded
 */
/** @typedef {{ op: string, name: string, secret: string, isNew: boolean, isUnsure: boolean, isKnown: boolean }} Account */

export class Login {
  /** @type {Account | null} */
  account = null;

  /** @param {LoginHost} host */
  constructor(host) {
    this.host = host;
  }

  get session() {
    return this.host.getSession();
  }

  /** The account whose chats are shown, if there is one. */
  get me() {
    return this.host.getStore()?.me ?? '';
  }

  /**
   * With a password or a ticket. `op` is `login` or `create`.
   * @param {string} op @param {string} name @param {string} secret
   */
  sign(op, name, secret) {
    this.host.reset();
    this.account = { op, name, secret, isNew: op === 'create', isUnsure: false, isKnown: false };
  }

  /**
   * What the browser has stored belongs to one account. Another's is removed, also that of a deleted one with the same name.
   * @param {string} name
   */
  speakFor(name) {
    const { host } = this;
    if (this.me === name) return;
    const isOther = (/** @type {Keep} */ storage, /** @type {string} */ key) => this.account?.isNew || storage.get(key) !== name;
    if (isOther(host.tab, 'of')) host.tab.clear();
    if (isOther(host.keep, 'name')) {
      deleteChats(host.keep);
      host.keep.set('seenReset');
    }
    if (this.account?.isNew) deleteUnsent(host.keep);
    host.tab.set('of', name);
    host.keep.set('name', name);
    host.openStore(name);
  }

  /** With a ticket, what this browser has stored can be read before a replica has accepted the login. */
  readStored() {
    const { host } = this;
    const login = this.account;
    if (!login || this.me || !isTicket(login.secret) || host.keep.get('name') !== login.name) return;
    if (isCopyExpired(host.keep)) deleteCopy(host.keep);
    login.isKnown = true;
    this.speakFor(login.name);
    }

  /** The answer to `create` was lost, so the account may exist. A login finds out. */
  doubtCreation() {
    if (this.account) Object.assign(this.account, { op: 'login', isUnsure: true });
  }

  /** @param {Flight} flight @param {string} code */
  onRefusedForNow(flight, code) {
    if (code === 'UNKNOWN' && flight.fields[0] === 'create' && this.account) {
      this.doubtCreation();
      flight.fields = ['login', this.account.name, this.account.secret];
    }
    if (code === 'NOT_LOGGED_IN' && this.session.isLoggedIn) this.enter();
  }

  /** With `asksForChats`, the first reads follow at once, which saves a round trip. */
  enter(asksForChats = false) {
    const { op, name, secret } = /** @type {Account} */ (this.account);
    this.session.isLoggedIn = false;
    this.session.ask([op, name, secret], (reply) => this.entered(reply, asksForChats), { isEntry: true });
    if (asksForChats) this.host.getStore()?.fetchFirstScreen();
  }

  /** @param {Reply} reply @param {boolean} hasAskedForChats */
  entered({ fields, code, reason }, hasAskedForChats) {
    const { host } = this;
    const login = /** @type {Account} */ (this.account);
    // The account was not created, or has another password. The answer to `create` tells which.
    if (login.isUnsure && (code === 'NO_SUCH_USER' || code === 'WRONG_PASSWORD')) {
      Object.assign(login, { op: 'create', isUnsure: false });
      return this.enter();
    }
    if (code === 'WRONG_PASSWORD' && this.renew()) return;
    if (code) {
      // Another account may have this name one day.
      if (code === 'NO_SUCH_USER' && host.tab.get('of') === login.name) host.tab.clear();
      if (code === 'NO_SUCH_USER' && host.keep.get('name') === login.name) deleteUnsent(host.keep);
      const isNew = login.op === 'create';
      const closed = 'Sign-up is closed here. Ask an admin for an invitation link, or the operator of this server for an account (see accounts.signup).';
      /** @type {Texts} */
      const own = { FORBIDDEN: isNew ? closed : login.isKnown ? SIGNED_OUT_SUSPENDED : SUSPENDED };
      if (!isNew && !isTicket(login.secret) && !host.site.isSignUpClosed) own.NO_SUCH_USER = 'No account has this name. Sign up creates it.';
      if (isTicket(login.secret)) own.WRONG_PASSWORD = SIGNED_OUT;
      own.BAD_NAME = explainRefusal(code, reason);
      return this.lose(sentence(code, own), code === 'FORBIDDEN');
    }
    Object.assign(login, { op: 'login', isUnsure: false, isKnown: true, name: fields?.[2] });
    endLoss(host.keep, login.secret);
    this.speakFor(login.name);
    if (login.secret.startsWith('ticket-pass-')) storePass(host.tab, login.secret);
    // The replica has greeted before it knew its cluster. The next greeting has the id.
    if (!this.session.greetedCluster) return host.leave();
    if (this.session.cluster && this.session.cluster !== this.session.greetedCluster) return this.startOver();
    host.keep.set('cluster', (this.session.cluster = this.session.greetedCluster));
    this.session.isLoggedIn = this.session.hasQuorum = true;
    host.onAccepted(hasAskedForChats);
  }

  /** The cluster was restored, and uses ids again. All that is known of its chats goes, and the login begins anew. */
  startOver() {
    const { keep } = this.host;
    const { greetedCluster } = this.session;
    // Another tab may have done this already.
    if (keep.get('cluster') !== greetedCluster) deleteCopy(keep);
    keep.set('cluster', greetedCluster);
    this.beginAnew('The server was restored from a backup.');
  }

  /** No replica has answered for so long that the device may be lost. Only what the person has written stays. */
  expire() {
    deleteCopy(this.host.keep);
    this.beginAnew('No server has answered for a long time.');
  }

  /** Drops all that is known, and keeps the login. @param {string} why */
  beginAnew(why) {
    const { account } = this;
    this.out(why);
    this.account = account && { ...account, isNew: false };
    this.speakFor(`${account?.name}`);
  }

  /** One that logged in with a ticket is given the same again. */
  fetchTicket() {
    this.session.ask(['ticket'], ({ fields }) => {
      if (!this.account || !fields?.[2]) return;
      this.account.secret = fields[2];
      this.host.keep.set('ticket', fields[2]);
      markPasswordChange(this.host.keep, false);
      this.session.ask(['device', 'suggest', labelFor(globalThis.navigator?.userAgent)]);
      this.host.onTicket();
    });
  }

  /** Handles `note|LOGGED_OUT`. @param {string} reason */
  onLoggedOut(reason) {
    if (this.renew()) return;
    const { keep, tab } = this.host;
    const code = codeOf(reason);
    /** @type {Texts} */
    const reasons = {
      ACCOUNT_CHANGED: 'You were signed out: the account has a new password, or was suspended or deleted.',
      TICKET_REVOKED: 'This device was signed out. Sign in again.',
    };
    // *Sign out* in another tab revokes the ticket, too.
    if (keep.get('name') !== tab.get('of')) return this.out('');
    this.lose(reasons[`${code}`] ?? `You were signed out: ${reason}.`, code !== 'TICKET_REVOKED');
  }

  /**
   * The cluster has ended or refused this login, in whatever way. If the browser's copy of the chats is that login's, it is deleted, and
   * the other tabs and addresses follow. A mistyped password deletes nothing.
   * @param {string} why @param {boolean} [mayReturn] whether the ticket may work again
   */
  lose(why, mayReturn = false) {
    const { keep } = this.host;
    const { name, secret, isKnown } = this.account ?? {};
    if (name && keep.get('name') === name && (isKnown || keep.get('ticket') === secret)) recordLoss(keep, why, mayReturn);
    this.out(why);
  }

  /** Another tab of this browser may have a newer ticket: it has set a new password. */
  renew() {
    if (!this.account) return false;
    const { name, secret, isKnown } = this.account;
    const ticket = this.host.keep.get('ticket');
    if (!ticket || ticket === secret || this.host.keep.get('name') !== name || !(isKnown || isTicket(secret))) return false;
    this.account.secret = ticket;
    this.enter();
    return true;
  }

  /**
   * This account is logged in no more. What was typed for it and not sent stays in the storage of this tab.
   * @param {string} why
   */
  out(why) {
    deleteChats(this.host.tab);
    this.account = null;
    this.host.reset();
    this.host.onEnded(why);
  }

  /** Removes all that the browser has stored for all tabs. They then leave, too. */
  signOut() {
    endLoss(this.host.keep, '');
    clear(this.host.keep);
    this.leave();
  }

  /** Signed out, here or in another tab. What is stored for all tabs may belong to another account by now. */
  leave() {
    const { host } = this;
    // At once, while the connection is still there.
    if (this.session.isLoggedIn) this.session.ask(['ticket', 'end']);
    const { name = '', secret = '' } = this.account ?? {};
    if (isTicket(secret)) addEndings(host.keep, [[name, sha256(secret)]]);
    host.tab.clear();
    // This tab may have heard of the revocation first.
    if (!host.keep.get('name')) host.keep.set(LOSS);
    // It may also have stored an action before it heard of the sign-out.
    if (!host.keep.get('name')) deleteUnsent(host.keep);
    this.out('');
  }

  /** Revokes the tickets of logins that ended while no replica answered. */
  endTickets() {
    const { host } = this;
    const [next] = endings(host.keep);
    if (!next) return this.account || host.leave();
    const [name, hash] = next;
    this.session.ask(['ticket', 'end', name, hash], () => {
      ended(host.keep, next);
      this.endTickets();
    }, { isEntry: true });
  }

  /**
   * `done(problem)`. A ticket may not set a password, so this logs in with the old one, and then fetches a new ticket. The server
   * logs out all other connections of the account.
   * @param {string} old @param {string} fresh @param {(problem: string) => void} done
   */
  setPassword(old, fresh, done) {
    const { host } = this;
    const login = this.account;
    this.session.isLoggedIn = false;
    const lost = () => {
      markPasswordChange(host.keep, false);
      done('The connection was lost. Try the new password, or change it again.');
    };
    this.session.ask(['login', this.me, old], ({ code }) => {
      if (code) {
        this.enter();
        return done(code === 'WRONG_PASSWORD' ? 'The old password is wrong.' : sentence(code));
      }
      markPasswordChange(host.keep, true);
      this.session.ask(['passwd', fresh], (reply) => {
        if (reply.code) markPasswordChange(host.keep, false);
        if (login && !reply.code) login.secret = fresh;
        this.session.isLoggedIn = true;
        if (!reply.code) this.fetchTicket();
        // Only a login with its ticket ends when this device is signed out.
        else this.enter();
        host.getStore()?.outbox.pump();
        done(reply.code ? sentence(reply.code) : '');
      }, { isEntry: true, lost });
    }, { isEntry: true, lost });
  }
}
