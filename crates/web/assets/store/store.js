// @ts-check
// All that is known in one login. A store is created when the login begins, and dropped when it ends. Its parts know neither the page nor
// sockets nor features, and the type of each one's constructor lists the other parts that it may use. Pure.

import { Activity } from './activity.js';
import { Alerts } from './alert-levels.js';
import { Blocks } from './blocked-accounts.js';
import { listChatKinds } from './chat-actions.js';
import { Chats } from './chats.js';
import { Delivery } from './delivery.js';
import { Directory } from './directory.js';
import { takeDrafts } from './drafts.js';
import { About } from './edits-and-reactions.js';
import { Groups } from './groups.js';
import { Logs } from './history.js';
import { Messages } from './messages.js';
import { Outbox } from './outbox.js';
import { People } from './people/people.js';
import { Profile } from './people/profile.js';
import { Traits } from './people/traits.js';
import { Places } from './places.js';
import { Presence } from './presence.js';
import { Quotes } from './quotes.js';
import { Marks } from './read-marks.js';
import { Search } from './search.js';
import { Stars } from './stars.js';
import { Threads } from './threads.js';
import { Typing } from './typing.js';
import { warnAboutMentions } from './unmatched-mentions.js';
import { UnreadMarks } from './unread-marks.js';
import { Copy } from './copy/copy.js';
import { Upkeep } from './copy/upkeep.js';
import { Versions } from './copy/versions.js';

/** @import { Session } from '../connection/session.js' */
/** @import { Line } from '../connection/wire.js' */
/** @import { Database } from './copy/database.js' */
/** @import { Keep } from './keep.js' */
/** @import { Log } from './log.js' */

/**
 * What the store tells the features.
 * @typedef {object} StoreHooks
 * @property {(line: Line) => void} onSent a message from this page is stored
 * @property {(line: Line) => void} onAlert a message deserves a notification
 * @property {(ids: number[], text?: string) => void} onAmended these messages have a new text, or are erased
 * @property {(log: Log) => void} onLogFetched all its lines have been fetched, for the first time or because they may have changed
 * @property {(name: string) => void} onChatGone the account cannot read this chat any more
 * @property {(list: { isComplete: boolean, hasNewRoom: boolean }) => void} onChatsListed
 */
/**
 * @typedef {object} StoreHost
 * @property {string} me
 * @property {Session} session
 * @property {Keep} keep the storage that all tabs share
 * @property {Keep} tab
 * @property {(onLost: () => void) => Database} openDatabase
 * @property {() => void} changed asks for a draw
 * @property {(text: string) => void} showNotice
 * @property {<K extends keyof StoreHooks>(hook: K, ...args: Parameters<StoreHooks[K]>) => void} notify
 */

export class Store {
  chats = new Chats(this);
  logs = new Logs(this);
  versions = new Versions(this);
  upkeep = new Upkeep(this);
  threads = new Threads(this);
  activity = new Activity(this);
  marks = new Marks(this);
  unreadMarks = new UnreadMarks(this);
  places = new Places();
  presence = new Presence(this);
  typing = new Typing(this);
  alerts = new Alerts(this);
  blocks = new Blocks(this);
  about = new About(this);
  search = new Search(this);
  directory = new Directory(this);
  people = new People(this);
  traits = new Traits(this);
  groups = new Groups(this);
  profile = new Profile(this);
  stars = new Stars(this);
  quotes = new Quotes(this);

  /** @param {StoreHost} host */
  constructor({ me, session, keep, tab, openDatabase, changed, showNotice, notify }) {
    this.me = me;
    this.session = session;
    this.keep = keep;
    this.tab = tab;
    this.changed = changed;
    this.showNotice = showNotice;
    this.notify = notify;
    const { chats, logs, marks, threads } = this;
    /** @type {Copy} */
    this.copy = new Copy(this, openDatabase);
    this.delivery = new Delivery(session);
    /** @type {Outbox} */
    this.outbox = new Outbox({ session, onChanged: changed, showNotice, recheck: (chat) => logs.get(chat) && logs.checkNext(chat) });
    /** @type {Messages} */
    this.messages = new Messages({
      outbox: this.outbox,
      logs,
      chats,
      marks,
      threads,
      getPlace: () => ({ open: chats.open, me }),
      showNotice,
      wasEdited: (id) => this.about.lastEdited === id,
      onSent: (line) => {
        warnAboutMentions(this, line);
        notify('onSent', line);
      },
      onEdited: (before, after) => this.search.checkEdit(before, after),
    });
    this.outbox.define({ ...this.messages.kinds, ...threads.kinds, ...listChatKinds(this), ...this.profile.kinds, ...this.stars.kinds });
  }

  /** Loads what the browser has stored. The outbox must know all kinds of actions by now. */
  open() {
    const { keep, tab, me } = this;
    this.outbox.open(keep, tab, me);
    takeDrafts(keep, tab, me);
    this.alerts.levels = new Map(keep.get('muted', []).map((/** @type {string} */ name) => [name, 'nothing']));
    this.copy.open();
  }

  close() {
    this.outbox.close();
    this.copy.close();
  }

  /** Opens a chat, or none. @param {string} name */
  show(name) {
    if (this.marks.toRead) this.marks.tellRead();
    this.logs.close();
    this.chats.open = name;
    this.presence.here = null;
    this.marks.open();
    this.threads.onChatOpened();
    if (name) {
      if (!name.startsWith('#')) this.chats.meet(name);
      const log = this.logs.open(name);
      // Only a history tells that a name has gone to a new account.
      if (log.isChecked && !name.startsWith('#')) log.lacks ||= 'newer';
      this.copy.load(name);
      this.people.refresh([name]);
      this.logs.refresh();
      this.presence.look();
    }
    this.changed();
  }

  /**
   * Asks for what the first screen shows. A replica serves requests in order, so these may follow a login without waiting for its answer.
   * If it is refused for now, they are repeated after it.
   */
  fetchFirstScreen() {
    this.unreadMarks.fetch();
    this.directory.fetchArchived();
    this.marks.resume();
    this.logs.refresh();
    this.stars.fetch();
  }

  /** @param {boolean} hasFirstScreen whether `fetchFirstScreen` has followed the request */
  onLoggedIn(hasFirstScreen) {
    this.outbox.sync();
    this.copy.onServed();
    // On the same connection, events may have been missed before this login.
    if (!hasFirstScreen) this.#checkLogs();
    if (!hasFirstScreen) this.fetchFirstScreen();
    else this.logs.refresh();
    this.activity.sendSeen();
    this.#fetchRest();
    this.typing.subscribe();
    this.search.askForPeople?.();
    this.delivery.fetch();
  }

  onEventsMissed() {
    this.unreadMarks.fetch();
    this.directory.fetchArchived();
    this.stars.fetch();
    this.chats.list();
    this.#checkLogs();
    this.#fetchRest();
  }

  #checkLogs() {
    this.versions.forget();
    this.logs.check();
  }

  #fetchRest() {
    this.upkeep.restart();
    this.quotes.expire();
    this.activity.check();
    this.alerts.fetchLevels();
    this.profile.fetch();
  }

  /** What was asked may have been done. */
  onDisconnected() {
    this.versions.forget();
    this.logs.down();
    this.activity.down();
    this.delivery.onDisconnected();
    this.outbox.onOutage();
    this.chats.isListing = this.chats.isStale = false;
  }

  /** Does what is due. */
  tick() {
    this.typing.tick();
    this.outbox.tick();
    this.copy.tick();
    if (!this.session.isLoggedIn) return;
    const { delivery, marks, presence, alerts, groups, traits, people, quotes } = this;
    for (const part of [delivery, marks, presence, alerts, groups, traits, people, quotes]) part.tick();
    this.activity.findTopLevelReplies();
    this.upkeep.tick();
  }

  /** Whether the next tick should come soon. */
  get isBusy() {
    return Boolean(
      this.marks.toRead ||
      this.typing.others.length ||
      !this.copy.isLoaded ||
      (this.session.isServed && this.upkeep.isBusy) ||
      this.delivery.isBusy ||
      this.outbox.isBusy,
    );
  }
}
