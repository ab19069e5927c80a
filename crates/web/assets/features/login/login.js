// @ts-check
// The login of a conversation: with a password or a ticket, as the same account at each next replica, until a person signs out.

import { codeOf } from '../../connection/codes.js';
import { addEndings, clear, ended, endings, isTicket } from './ending.js';
import { labelFor } from '../devices/devices.js';
import { saved } from '../../store/recent-messages.js';
import { takeDrafts } from '../../store/drafts.js';
import { explainRefusal } from '../../store/rooms.js';
import { LOSS, SIGNED_OUT, SIGNED_OUT_SUSPENDED, SUSPENDED, deleteChats, deleteUnsent, endLoss, markPasswordChange, recordLoss } from './lost-login.js';
import { sha256 } from './sha256.js';
import { storePass } from './with-password.js';
import { sentence } from '../../connection/wire.js';

export class Login {
  /** @type {Account | null} */
  account = null;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /**
   * With a password or a ticket. `op` is `login` or `create`.
   * @param {string} op @param {string} name @param {string} secret
   */
  sign(op, name, secret) {
    this.talk.forget();
    this.talk.login.account = { op, name, secret, isNew: op === 'create', isUnsure: false, isKnown: false };
  }

  /**
   * What the browser has stored belongs to one account. Another's is removed, also that of a deleted one with the same name.
   * @param {string} name
   */
  speakFor(name) {
    const { talk } = this;
    if (talk.me === name) return;
    const isOther = (/** @type {Keep} */ storage, /** @type {string} */ key) => this.account?.isNew || storage.get(key) !== name;
    if (isOther(talk.tab, 'of')) talk.tab.clear();
    if (isOther(talk.keep, 'name')) {
      deleteChats(talk.keep);
      talk.keep.set('seenReset');
    }
    if (this.account?.isNew) deleteUnsent(talk.keep);
    talk.tab.set('of', name);
    talk.keep.set('name', name);
    talk.me = name;
    talk.outbox.open(talk.keep, talk.tab, name);
    takeDrafts(talk.keep, talk.tab, name);
    talk.people.restore();
    talk.groups.restore();
    talk.pins.restore();
    talk.savedOnCall.restore();
    talk.alerts.levels = new Map(talk.keep.get('muted', []).map((/** @type {string} */ other) => [other, 'nothing']));
  }

  /** With a ticket, what this browser has stored can be read before a replica has accepted the login. */
  readStored() {
    const { talk } = this;
    const login = this.account;
    if (!login || talk.me || !isTicket(login.secret) || talk.keep.get('name') !== login.name) return;
    login.isKnown = true;
    this.speakFor(login.name);
    Object.keys(saved(talk.keep)).forEach((name) => talk.chats.meet(name));
    for (const [room, { lines }] of talk.pins.rooms) if (lines.length) talk.chats.meet(room);
    for (const room of [...talk.schedule.rooms.keys(), ...talk.incidents.open.map((incident) => incident.room)]) talk.chats.meet(room);
  }

  /** The answer to `create` was lost, so the account may exist. A login finds out. */
  doubtCreation() {
    if (this.account) Object.assign(this.account, { op: 'login', isUnsure: true });
  }

  /** With `asksForChats`, the first reads follow at once, which saves a round trip. */
  enter(asksForChats = false) {
    const { op, name, secret } = /** @type {Account} */ (this.account);
    this.talk.isIn = false;
    this.talk.ask([op, name, secret], (reply) => this.entered(reply, asksForChats), { isEntry: true });
    if (asksForChats) this.talk.fetchChats();
  }

  /** @param {Reply} reply @param {boolean} hasAskedForChats */
  entered({ fields, code, reason }, hasAskedForChats) {
    const { talk } = this;
    const login = /** @type {Account} */ (this.account);
    // The account was not created, or has another password. The answer to `create` tells which.
    if (login.isUnsure && (code === 'NO_SUCH_USER' || code === 'WRONG_PASSWORD')) {
      Object.assign(login, { op: 'create', isUnsure: false });
      return this.enter();
    }
    if (code === 'WRONG_PASSWORD' && this.renew()) return;
    if (code) {
      // Another account may have this name one day.
      if (code === 'NO_SUCH_USER' && talk.tab.get('of') === login.name) talk.tab.clear();
      if (code === 'NO_SUCH_USER' && talk.keep.get('name') === login.name) deleteUnsent(talk.keep);
      const isNew = login.op === 'create';
      const closed = 'Sign-up is closed here. Ask an admin for an invitation link, or the operator of this server for an account (see accounts.signup).';
      /** @type {Texts} */
      const own = { FORBIDDEN: isNew ? closed : login.isKnown ? SIGNED_OUT_SUSPENDED : SUSPENDED };
      if (!isNew && !isTicket(login.secret) && !talk.shell.isSignUpClosed) own.NO_SUCH_USER = 'No account has this name. Sign up creates it.';
      if (isTicket(login.secret)) own.WRONG_PASSWORD = SIGNED_OUT;
      own.BAD_NAME = explainRefusal(code, reason);
      return this.lose(sentence(code, own), code === 'FORBIDDEN');
    }
    Object.assign(login, { op: 'login', isUnsure: false, isKnown: true, name: fields?.[2] });
    endLoss(talk.keep, login.secret);
    this.speakFor(login.name);
    if (login.secret.startsWith('ticket-pass-')) storePass(talk, login.secret);
    // The replica has greeted before it knew its cluster. The next greeting has the id.
    if (!talk.greetedCluster) return talk.shell.leave();
    if (talk.cluster && talk.cluster !== talk.greetedCluster) return this.startOver();
    talk.keep.set('cluster', (talk.cluster = talk.greetedCluster));
    talk.isIn = talk.hasQuorum = true;
    talk.shell.served();
    talk.catchUp(hasAskedForChats);
  }

  /** The cluster was restored, and uses ids again. All that is known of its chats goes, and the login begins anew. */
  startOver() {
    const { talk, account } = this;
    const { keep, greetedCluster } = talk;
    const ticket = keep.get('ticket');
    // Another tab may have done this already.
    if (keep.get('cluster') !== greetedCluster) deleteChats(keep);
    keep.set('ticket', ticket);
    keep.set('cluster', greetedCluster);
    this.out('The server was restored from a backup.');
    talk.cluster = greetedCluster;
    talk.login.account = account && { ...account, isNew: false };
    talk.login.speakFor(`${account?.name}`);
  }

  /** One that logged in with a ticket is given the same again. */
  fetchTicket() {
    this.talk.ask(['ticket'], ({ fields }) => {
      if (!this.account || !fields?.[2]) return;
      this.account.secret = fields[2];
      this.talk.keep.set('ticket', fields[2]);
      markPasswordChange(this.talk.keep, false);
      this.talk.ask(['device', 'suggest', labelFor(globalThis.navigator?.userAgent)]);
      // A subscription belongs to the ticket.
      this.talk.push.sync();
    });
  }

  /** Handles `note|LOGGED_OUT`. @param {string} reason */
  onLoggedOut(reason) {
    if (this.renew()) return;
    const { keep, tab } = this.talk;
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
    const { keep } = this.talk;
    const { name, secret, isKnown } = this.account ?? {};
    if (name && keep.get('name') === name && (isKnown || keep.get('ticket') === secret)) recordLoss(keep, why, mayReturn);
    this.out(why);
  }

  /** Another tab of this browser may have a newer ticket: it has set a new password. */
  renew() {
    if (!this.account) return false;
    const { name, secret, isKnown } = this.account;
    const ticket = this.talk.keep.get('ticket');
    if (!ticket || ticket === secret || this.talk.keep.get('name') !== name || !(isKnown || isTicket(secret))) return false;
    this.account.secret = ticket;
    this.enter();
    return true;
  }

  /**
   * This account is logged in no more. What was typed for it and not sent stays in the storage of this tab.
   * @param {string} why
   */
  out(why) {
    deleteChats(this.talk.tab);
    this.talk.forget();
    this.talk.shell.ended(why);
  }

  /** Removes all that the browser has stored for all tabs. They then leave, too. */
  signOut() {
    endLoss(this.talk.keep, '');
    clear(this.talk.keep);
    this.leave();
  }

  /** Signed out, here or in another tab. What is stored for all tabs may belong to another account by now. */
  leave() {
    const { talk } = this;
    // At once, while the connection is still there.
    if (talk.isIn) talk.ask(['ticket', 'end']);
    const { name = '', secret = '' } = this.account ?? {};
    if (isTicket(secret)) addEndings(talk.keep, [[name, sha256(secret)]]);
    talk.tab.clear();
    // This tab may have heard of the revocation first.
    if (!talk.keep.get('name')) talk.keep.set(LOSS);
    // It may also have stored an action before it heard of the sign-out.
    if (!talk.keep.get('name')) deleteUnsent(talk.keep);
    this.out('');
  }

  /** Revokes the tickets of logins that ended while no replica answered. */
  endTickets() {
    const { talk } = this;
    const [next] = endings(talk.keep);
    if (!next) return this.account || talk.shell.leave();
    const [name, hash] = next;
    talk.ask(['ticket', 'end', name, hash], () => {
      ended(talk.keep, next);
      this.endTickets();
    }, { isEntry: true });
  }

  /**
   * `done(problem)`. A ticket may not set a password, so this logs in with the old one, and then fetches a new ticket. The server
   * logs out all other connections of the account.
   * @param {string} old @param {string} fresh @param {(problem: string) => void} done
   */
  setPassword(old, fresh, done) {
    const { talk } = this;
    const login = this.account;
    talk.isIn = false;
    const lost = () => {
      markPasswordChange(talk.keep, false);
      done('The connection was lost. Try the new password, or change it again.');
    };
    talk.ask(['login', talk.me, old], ({ code }) => {
      if (code) {
        this.enter();
        return done(code === 'WRONG_PASSWORD' ? 'The old password is wrong.' : sentence(code));
      }
      markPasswordChange(talk.keep, true);
      talk.ask(['passwd', fresh], (reply) => {
        if (reply.code) markPasswordChange(talk.keep, false);
        if (login && !reply.code) login.secret = fresh;
        talk.isIn = true;
        if (!reply.code) this.fetchTicket();
        // Only a login with its ticket ends when this device is signed out.
        else this.enter();
        talk.outbox.pump();
        done(reply.code ? sentence(reply.code) : '');
      }, { isEntry: true, lost });
    }, { isEntry: true, lost });
  }
}
