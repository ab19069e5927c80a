// @ts-check
// One account's conversation with a replica. Lines in, lines out: it hands each line to the part that it concerns. Pure, and so are
// its parts: they know neither the page nor sockets, and are told the time.
//
// The store knows no feature. It calls the hooks at the end of its class, and shell/talk.js passes those on to the features.

import { Typing } from './typing.js';
import { UnreadMarks } from './unread-marks.js';
import { learnCodes } from '../connection/codes.js';
import { About } from './edits-and-reactions.js';
import { Activity } from './activity.js';
import { Alerts } from './alert-levels.js';
import { Blocks } from './blocked-accounts.js';
import { Chats } from './chats.js';
import { Directory } from './directory.js';
import { Groups } from './groups.js';
import { Logs } from './history.js';
import { Messages } from './messages.js';
import { listChatKinds } from './chat-actions.js';
import { warnAboutMentions } from './unmatched-mentions.js';
import { Marks } from './read-marks.js';
import { Outbox } from './outbox.js';
import { People } from './people/people.js';
import { Presence } from './presence.js';
import { Profile } from './people/profile.js';
import { CUT_OFF, Requests } from '../connection/requests.js';
import { Quotes } from './quotes.js';
import { Search } from './search.js';
import { Stars } from './stars.js';
import { Threads } from './threads.js';
import { Traits } from './people/traits.js';
import { chatOf, inside, message, read, webAddressesIn } from '../connection/wire.js';

/** After all addresses were tried in vain, the page stays this long with each. Behind a proxy, one address leads to other replicas. */
const QUORUM_WAIT = 10_000;
/** The time between two ticks, with something to do and without. */
const TICK_BUSY = 200;
const TICK_IDLE = 30_000;

export class Store {
  requests = new Requests(this);
  chats = new Chats(this);
  logs = new Logs(this);
  threads = new Threads(this);
  activity = new Activity(this);
  marks = new Marks(this);
unreadMarks = new UnreadMarks(this);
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
  /** @type {Attachment[]} */
  attachments = [];

  /** The account, and its open chat. */
  me = '';
  open = '';
  /** For the page to take: a sentence to show, and a room to offer. */
  problem = '';
  outside = '';

  now = 0;
  isUp = false;
  /** The id of the replica that has greeted last. */
  replica = 0;
  /** The id of that replica's cluster, if it knows it yet. */
  greetedCluster = '';
  isIn = false;
  hasQuorum = true;
  /** Since when there is no majority. */
  lostAt = 0;
  /** The newest direct message that came, and the newest that was confirmed. */
  toAck = 0;
  acked = 0;

  /** @param {Keep} keep @param {Keep} tab @param {Shell} shell */
  constructor(keep, tab, shell) {
    this.keep = keep;
    this.tab = tab;
    this.shell = shell;
    /** The id of the cluster to which the ids of all known messages belong. A restore changes it. @type {string} */
    this.cluster = keep.get('cluster', '');
    this.outbox = new Outbox({
      ask: (...all) => this.ask(...all),
      createKey: shell.key,
      getCluster: () => this.cluster,
      isLoggedIn: () => this.isIn,
      isServed: () => this.isServed,
      now: () => this.now,
      onChanged: shell.changed,
      recheck: (chat) => this.logs.get(chat) && this.logs.checkNext(chat),
      showNotice: (text) => this.showNotice(text),
    });
    this.messages = this.defineActions();
  }

  /** Fills the outbox's table with the rows of the present parts. Returns the part that acts on messages. */
  defineActions() {
    const { outbox, alerts, chats, directory, logs, marks, search, threads, unreadMarks } = this;
    const messages = new Messages({
      outbox,
      logs,
      chats,
      marks,
      threads,
      getPlace: () => ({ open: this.open, me: this.me }),
      showNotice: (text) => this.showNotice(text),
      wasEdited: (id) => this.about.lastEdited === id,
      onSent: (line) => {
        warnAboutMentions(this, line);
        this.onSent(line);
      },
      onEdited: (before, after) => search.checkEdit(before, after),
    });
    outbox.define({ ...messages.kinds, ...threads.kinds, ...listChatKinds({ alerts, chats, directory, unreadMarks }) });
    outbox.define({ ...this.profile.kinds, ...this.stars.kinds });
    return messages;
  }

  /** Nothing is known of any account or chat: all parts but the outbox are replaced by those of a new conversation. */
  forget() {
    const { outbox } = this;
    outbox.close();
    const fresh = new /** @type {typeof Store} */ (this.constructor)(this.keep, this.tab, this.shell);
    for (const part of Object.values(fresh)) if (part.talk === fresh) part.talk = this;
    Object.assign(this, fresh, { outbox });
    this.messages = this.defineActions();
  }

  /** @type {Requests['ask']} */
  ask(...all) {
    this.requests.ask(...all);
  }

  /** @type {Requests['poll']} */
  poll(...all) {
    this.requests.poll(...all);
  }

  /** @type {Requests['act']} */
  act(...all) {
    this.requests.act(...all);
  }

  /** There is a connection. @param {number} now */
  up(now) {
    Object.assign(this, { now, lostAt: now, isUp: true });
    // Before the login: not one message may count as delivered because a kernel or a proxy has it.
    this.ask(['ack', 0]);
    this.onConnected();
  }

  /** There is none. What was asked may have been done. */
  down() {
    this.onDisconnected();
    this.requests.down();
    this.logs.down();
    this.activity.down();
    this.outbox.onOutage();
    this.chats.isListing = this.chats.isStale = false;
    Object.assign(this, { isUp: false, isIn: false, toAck: 0, acked: 0 });
  }

  /**
   * Asks for what the first screen shows. A replica serves requests in order, so these may follow a login without waiting for its answer.
   * If it is refused for now, they are repeated after it.
   */
  fetchChats() {
    this.unreadMarks.fetch();
    this.directory.fetchArchived();
    this.marks.resume();
    this.logs.refresh(this.open);
    this.stars.fetch();
  }

  /** What a login is followed by, without waiting for answers. @param {boolean} hasAskedForChats whether `fetchChats` has followed its request */
  catchUp(hasAskedForChats) {
    this.ask(['ack', 0]);
    this.ask(['codes'], learnCodes);
    this.ask(['status'], ({ data }) => {
      this.shell.learned(webAddressesIn(data));
    });
    this.onLoggedIn();
    this.outbox.sync();
    this.outbox.pump();
    if (!hasAskedForChats) this.fetchChats();
    this.logs.check(true);
    this.quotes.expire();
    this.activity.sendSeen();
    this.activity.check();
    this.onEventsMissed();
    this.alerts.fetchLevels();
    this.profile.fetch();
    this.typing.subscribe();
    this.search.askForPeople?.();
    this.deliver();
  }

  /** @param {string} line @param {number} now */
  heard(line, now) {
    this.now = now;
    const { word, fields } = read(line);
    if (word === 'msg') this.came(message(fields));
    else if (word === 'event') this.happened(fields);
    else if (word === 'note') this.noted(fields[1], fields[2]);
    else if (word === 'bye') this.shell.leave();
    else if (['ok', 'err', 'retry'].includes(word)) return this.requests.answered(word, fields);
    else if (word === 'hello') Object.assign(this, { replica: Number(fields[2]), greetedCluster: fields[4] === '-' ? '' : fields[4] });
    else return void this.requests.data.push(fields);
    // A page of messages has hundreds of events.
    if (!this.requests.isReceiving) this.shell.changed();
  }

  /** @param {string} code */
  noted(code, reason = '') {
    if (CUT_OFF.includes(code)) this.cutOff(code);
    if (code === 'QUORUM_BACK') this.hasQuorum = true;
    if (code === 'LOGGED_OUT') this.onLoggedOut(reason);
    if (code === 'EVENTS_MISSED') {
this.unreadMarks.fetch();
this.directory.fetchArchived();
      this.stars.fetch();
      this.quotes.expire();
      this.chats.list();
      this.activity.check();
      this.onEventsMissed();
      this.alerts.fetchLevels();
      this.logs.check();
      this.profile.fetch();
    }
  }

  /** The replica cannot reach a leader. Another one may. @param {string} code */
  cutOff(code) {
    const hasMoved = this.shell.moveOn();
    // Most replicas are up, so there is no outage to report.
    if (hasMoved && code === 'NO_LEADER') return;
    this.onCutOff();
    this.outbox.onOutage();
    if (this.hasQuorum) Object.assign(this, { hasQuorum: false, lostAt: this.now });
  }

  /** @param {number} now */
  tick(now) {
    this.now = now;
    this.requests.tick();
this.typing.tick();
    this.logs.remember();
    this.outbox.tick();
    if (this.isUp && !this.hasQuorum && now - this.lostAt >= QUORUM_WAIT) return this.shell.leave();
    if (!this.isIn) return;
    if (this.toAck > this.acked) this.ask(['ack', (this.acked = this.toAck)], undefined, { isQuiet: true });
    this.marks.tick();
    this.presence.tick();
    this.logs.tick();
    this.alerts.tick();
    this.activity.findTopLevelReplies();
    this.groups.tick();
    this.traits.tick();
    this.people.tick();
    this.quotes.tick();
    this.onTick();
  }

  /** Another tab has changed the outbox. @param {number} now */
  onOutboxStored(now) {
    this.now = now;
    this.outbox.sync();
  }

  /** How long `tick` has nothing to do. */
  wait() {
    const isBusy = this.requests.later.length || this.marks.toRead || this.typing.others.length || this.logs.unchecked.size || this.toAck > this.acked || !this.hasQuorum;
    return isBusy || this.outbox.isBusy || (this.isIn && this.hasWork()) ? TICK_BUSY : TICK_IDLE;
  }

  /** @param {string} problem */
  fail(problem) {
    this.showNotice(problem);
  }

  /** The page shows it in the same place as a problem. @param {string} text */
  showNotice(text) {
    this.problem = text;
    this.shell.changed();
  }

  /** @param {Line} line */
  came(line) {
    if (line.id === this.threads.lastReply && this.threads.folds(line.to)) line.isFolded = true;
    if (this.chats.isListing) this.chats.since.push(line);
    this.logs.add(chatOf(line, this.me), line);
    this.chats.count(line);
    this.typing.onMessage(line);
    this.onMessage(line);
    if (line.to === this.me) this.toAck = Math.max(this.toAck, line.id);
    this.alerts.call(line);
  }

  /** @param {string[]} event */
  happened(event) {
    const [, name, time, what, by, value] = event;
    if (what === 'typing') return this.typing.onEvent(event);
    if (this.onEvent(event)) return;
    this.threads.onEvent(event);
    if (this.activity.onEvent(event)) return;
    if (this.about.learned(event)) return;
    if (what === 'star') return this.stars.learn(name, value === 'on');
    if (what === 'unread') return this.unreadMarks.learn(name, Number(value));
if (what === 'profile') return this.profile.fetch();
    const chat = this.chats.get(name);
    const logs = this.logs.list(name).filter((log) => !log.root);
    // The event may overtake a list of chats that does not know it.
    if (['erased', 'read', 'topic'].includes(what)) this.chats.doubt();
    if (what === 'erased') {
      const ids = value.split(',').map(Number);
      this.threads.onErased(name, ids);
      this.logs.amend(ids);
      // It may have counted as unread.
      return chat?.unread && this.chats.list();
    }
    if (what === 'read') return chat && this.chats.wasRead(chat, Number(value));
    if (what === 'created') return logs.forEach((log) => log.begin(Number(value)));
    if (['joined', 'left', 'removed', 'ended'].includes(what)) this.groups.onMembers(name);
    const isMe = (value || by) === this.me;
    if (what === 'joined' && isMe) return this.chats.list();
    if (what === 'ended' || (isMe && (what === 'left' || what === 'removed'))) {
      const why = { ended: `${by} has deleted ${name}.`, removed: `${by} has removed you from ${name}.`, left: '' };
      return this.chats.gone(name, why[what]);
    }
    if (what === 'topic' && chat) chat.topic = value;
    if (what === 'archived') this.directory.archived.add(name);
if (what === 'unarchived') this.directory.archived.delete(name);
if (what === 'access') this.directory.setAccess(name, value);
    const [who, whom] = [inside(by), inside(value)];
    /** @type {Texts} */
    const said = {
      left: `${who} left`,
      removed: `${who} removed ${whom}`,
      topic: value ? `${who} set the topic: ${whom}` : `${who} removed the topic`,
      access: `${who} made the room ${value === 'closed' ? 'private' : 'public'}`,
      archived: `${who} archived the room`,
unarchived: `${who} reopened the room`,
owner: `${whom} owns the room now`,
    };
    for (const log of logs.filter(({ isLive }) => isLive)) {
      if (what === 'joined') log.joined(value || by, value && by, Date.parse(time));
      if (said[what]) log.note(said[what], Date.parse(time));
    }
    if (name === this.open) this.presence.lookSoon();
  }

  /** Fetches the direct messages that came meanwhile, until there are no more. They wait in the histories, too. */
  deliver() {
    this.ask(['deliver', 200], ({ fields }) => {
      if (!fields || fields[2] === '0') return;
      // Again, also when a newer one was acked: an `ack` counts only for what was shown before it.
      this.acked = this.toAck;
      this.ask(['ack', this.toAck], () => this.deliver());
    });
  }

  /** Shows a chat, or none. @param {string} name */
  show(name) {
    if (this.marks.toRead) this.marks.tellRead();
    this.logs.close();
    this.open = name;
    this.presence.here = null;
    this.marks.open();
    this.threads.onChatOpened();
    if (name) {
      if (!name.startsWith('#')) this.chats.meet(name);
      this.logs.open(name);
      this.people.refresh([name]);
      if (this.isIn) {
        this.logs.refresh(name);
        this.presence.look();
      }
    }
    this.shell.changed();
  }

  /** The log that the open chat shows. */
  get log() {
    return this.logs.window ?? this.logs.get(this.open);
  }

  /** Whether a request can be expected to get its answer. */
  get isServed() {
    return this.isIn && this.hasQuorum;
  }

  /** `connected`, `connecting`, or why not. */
  get state() {
    if (!this.hasQuorum) return 'Too many servers are down. You can read; what you write is sent when they are back.';
    return this.isIn ? 'connected' : 'connecting';
  }

  // ---- hooks for the features

  onConnected() {}
  /** The requests without an answer are still there. */
  onDisconnected() {}
  onLoggedIn() {}
  /** @type {(reason: string) => void} */
  onLoggedOut() {}
  /** The replica cannot reach a leader, and no other one serves. */
  onCutOff() {}
  /** This also follows each login. */
  onEventsMissed() {}
  /** Time has passed, and the account is logged in. */
  onTick() {}
  /** Whether the next tick should come soon. */
  hasWork() {
    return false;
  }
  /** @type {(line: Line) => void} */
  onMessage() {}
  /** A message from this page is stored. @type {(line: Line) => void} */
  onSent() {}
  /** Returns whether the event concerns only a feature. @type {(event: string[]) => boolean} */
  onEvent() {
    return false;
  }
  /** Gets the data lines of each reply. @type {(data: string[][]) => void} */
  onReply() {}
  /** A request was refused for now. It is repeated with the `fields` that it has afterwards. @type {(flight: Flight, code: string) => void} */
  onRefusedForNow() {}
  /** These messages have a new text, or are erased. @type {(ids: number[], text?: string) => void} */
  onAmended() {}
  /** The account cannot read this chat any more. @type {(name: string) => void} */
  onChatGone() {}
  /** @type {(list: { isComplete: boolean, hasNewRoom: boolean }) => void} */
  onChatsListed() {}
}
