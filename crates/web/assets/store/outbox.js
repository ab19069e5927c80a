// @ts-check
// The one place where a person's actions wait for a replica's answer. An *action* is plain data, and the row of its *kind*
// (`ActionKind`) says how it is sent and shown. Pure.
//
// Promises
// - An action is stored before it is sent, for all tabs. Any tab may send it, always under the same idempotency key, so it takes effect
//   once.
// - An action is sent only after the earlier ones of its *lanes* have their answers. Its lane is its chat, unless its kind names others.
//   The exception is a bulky action that is merely slow: it lets small ones pass.
// - A refused action stays, with its reason, until the person retries or discards it. It holds up nothing.
// - An action is not sent after the limit of its kind. It is then like a refused one, and a retry confirms it. If the cluster has it
//   already, it needs no confirmation.
// - An action that names a message is sent only to the cluster in which it was made, because a restore uses ids again.

import { sentence } from '../connection/wire.js';
import { MAY_HAVE_ARRIVED, explainOverdue, needsChecks } from './action-limits.js';
import { ActionStorage } from './action-storage.js';

/** @import { Session } from '../connection/session.js' */
/** @import { Reply } from '../connection/wire.js' */
/** @import { Action, ActionKind, ActionReply, ActionResult, Attempt, NewAction } from './action-types.js' */
/** @import { Item } from './item-types.js' */
/** @import { Keep } from './keep.js' */

/** The cluster remembers 1,024 keys of an account, which must cover all actions that another tab may repeat. */
const ACTIONS_MAX = 1000;
/** The pause after a refusal for now. */
const RETRY_AFTER = 1000;
/** An action that another tab has just touched is left to that tab for this long. */
const TAKE_OVER_AFTER = 3000;
/** A tab touches an action this often while it sends a bulky one, or has one that needs its tab. */
const TOUCH_EVERY = 1000;
/** On a working connection, small actions wait at most this long for a bulky one. */
const PASS_AFTER = 2000;
/** A tab that has had no tick for this long has slept. */
const SLEEP = 40_000;

/** No message has this id, so the request has no effect. Under a key that the cluster knows, it is refused with `KEY_REUSED`. */
const PROBE = ['edit', Number.MAX_SAFE_INTEGER, '-'];

const RESTORED = 'The server was restored from a backup, so this might affect a different message.';

/**
 * `recheck` fetches a chat's messages again.
 * @typedef {{ session: Session, onChanged(): void, recheck(chat: string): void, showNotice(text: string): void }} OutboxHost
 */
/**
 * An action, and what only this tab knows about it.
 * @typedef {object} Entry
 * @property {Action} action
 * @property {boolean} isStored
 * @property {boolean} isDelayed whether an outage, a reload or a failed attempt has held it up
 * @property {number} due the earliest time of its next attempt
 * @property {number} [addedAt]
 * @property {number} [touchedAt]
 * @property {number} [seenAt] the date at which this tab saw another one add or retry it. A tab of 0.10.0 stores no such dates.
 * @property {AbortController} [attempt] exists while this tab is sending it, or asking whether the cluster has it
 * @property {(result: ActionResult) => void} [resolve] tells a caller that awaits the result
 */

export class Outbox {
  /** @type {Record<string, ActionKind>} */
  #kinds = {};
  /** By their keys. @type {Map<string, Entry>} */
  #entries = new Map();
  /** Exists while the outbox is open for an account. @type {ActionStorage | undefined} */
  #storage;
  /** The date of the last tick. What appears in the storage is not older, even if this tab has slept. */
  #tickedAt = Date.now();
  /** The entries in their order, until that changes. @type {Entry[] | undefined} */
  #sorted;
  /** Their actions, until one changes. @type {Action[] | undefined} */
  #actions;
  #host;

  /** @param {OutboxHost} host */
  constructor(host) {
    this.#host = host;
  }

  /** Adds rows to the table of kinds, or replaces them. @param {Record<string, ActionKind>} kinds */
  define(kinds) {
    for (const [name, { limit }] of Object.entries(kinds)) if (!limit) throw new TypeError(`the action ${name} has no limit`);
    Object.assign(this.#kinds, kinds);
  }

  /** @param {Action} action */
  kindOf(action) {
    return this.#kinds[action.kind];
  }

  /** All actions, in the order in which they were made. */
  get actions() {
    return (this.#actions ??= this.#sortEntries().map(({ action }) => action));
  }

  get waiting() {
    return this.actions.filter(({ error }) => !error);
  }

  get refused() {
    return this.actions.filter(({ error }) => error);
  }

  /** Whether the browser has failed to store an action, so that it would be lost with this page. */
  get hasUnstored() {
    return [...this.#entries.values()].some(({ isStored }) => !isStored);
  }

  /** Whether the next tick should come soon. */
  get isBusy() {
    return this.waiting.some((action) => this.#host.session.isLoggedIn || this.#limitOf(action).needsItsTab);
  }

  /** Whether an action names a message of another cluster, and so can never be sent. @param {Action} action */
  isOutdated({ target, cluster }) {
    return Boolean(target && cluster) && cluster !== this.#host.session.cluster;
  }

  /** Changes copies of messages to show the waiting actions that name them. @param {Item[]} items */
  preview(items) {
    for (const action of this.waiting) {
      const item = action.target && !this.isOutdated(action) && items.find(({ id }) => id && id === action.target);
      if (item) this.kindOf(action).preview?.(item, action);
    }
  }

  /** Loads an account's actions, and deletes those of all others. @param {Keep} keep @param {Keep} tab @param {string} account */
  open(keep, tab, account) {
    this.#storage = new ActionStorage(keep, tab, account, this.#host.session.createKey);
    for (const action of this.#storage.adopt()) {
      if (this.kindOf(action)) this.#entries.set(action.key, { action, isStored: this.#storage.has(action.key), isDelayed: true, due: 0 });
    }
    this.#announce();
  }

  /** The login has ended. The actions stay stored for the next one. */
  close() {
    for (const { attempt } of this.#entries.values()) attempt?.abort();
    this.#entries.clear();
    this.#storage = undefined;
    this.#announce();
  }

  /** Follows what other tabs have stored. */
  sync() {
    this.#readStorage();
    this.pump();
  }

  /** Follows what another tab has stored for one action. @param {string} key */
  syncAction(key) {
    this.#readStorage(key);
    this.pump();
  }

  /** @param {string} [only] a key */
  #readStorage(only) {
    if (!this.#storage?.isOwn) return;
    const stored = new Map(this.#storage.load(only).map((action) => [action.key, action]));
    for (const [key, entry] of this.#entries) if (entry.isStored && (only ?? key) === key && !stored.has(key)) this.#onGone(entry);
    for (const action of stored.values()) {
      const known = this.#entries.get(action.key);
      if (!this.kindOf(action) || (known && (!known.isStored || JSON.stringify(known.action) === JSON.stringify(action)))) continue;
      const entry = known ?? { action, isStored: true, isDelayed: !this.#host.session.isServed, due: 0 };
      const isRenewed = known ? known.action.error && !action.error : !(action.typedAt ?? action.time);
      if (isRenewed) entry.seenAt = this.#tickedAt;
      if (action.isOverdue || entry.action.isOverdue) this.#abort(entry);
      Object.assign(entry, { action, due: this.#host.session.now + TAKE_OVER_AFTER });
      this.#entries.set(action.key, entry);
      this.#sorted = this.#actions = undefined;
      if (action.error) this.#resolve(entry, { data: [], problem: action.error });
    }
    this.#announce();
  }

  /** Adds actions: all of them, or none if there is no room. Returns whether it has. @param {NewAction[]} actions */
  add(...actions) {
    const problem = this.#enqueue(actions);
    if (problem) this.#host.showNotice(problem);
    return !problem;
  }

  /**
   * Adds an action for a caller that shows the result. A refusal stays in the outbox only if it comes late, when the person may be
   * elsewhere.
   * @param {NewAction} action @returns {Promise<ActionResult>}
   */
  submit(action) {
    return new Promise((resolve) => {
      const problem = this.#enqueue([action], resolve);
      if (problem) resolve({ data: [], problem });
    });
  }

  /**
   * Sends a refused or overdue action after the others, and restarts its time limit. It keeps its key, in case an earlier attempt has taken
   * effect.
   * @param {string} key
   */
  retry(key) {
    const entry = this.#entries.get(key);
    if (!entry?.action.error) return;
    this.#abort(entry);
    Object.assign(entry, { due: 0, isDelayed: true });
    const cleared = { error: undefined, isOverdue: undefined, isFinal: undefined };
    this.update(key, { ...cleared, order: this.#nextOrder(), confirmedAt: Date.now(), tab: this.#claim(entry.action) });
    this.pump();
  }

  /** Removes an action. If it `isBegun`, it may still take effect. @param {string} key */
  discard(key) {
    this.#remove(key);
    this.pump();
  }

  /** @param {string} key @param {Partial<Action>} changes must not alter its request */
  update(key, changes) {
    const entry = this.#entries.get(key);
    if (!entry) return;
    entry.action = { ...entry.action, ...changes };
    // What another tab has removed must not come back.
    if (entry.isStored && this.#storage?.has(key)) entry.isStored = this.#save(entry.action);
    if (changes.order !== undefined) this.#sorted = undefined;
    this.#announce(entry.action.kind);
  }

  /** The connection or the majority is lost. */
  onOutage() {
    for (const entry of this.#entries.values()) entry.isDelayed = true;
  }

  /** Does what is due, also without a connection. */
  tick() {
    const now = this.#host.session.now;
    // After a sleep, the news of other tabs may come later than this tick.
    if (Date.now() - this.#tickedAt > SLEEP) this.#readStorage();
    this.#tickedAt = Date.now();
    this.#holdOverdue();
    for (const [key, entry] of this.#entries) {
      const { action, attempt, touchedAt = 0 } = entry;
      entry.addedAt ??= now;
      const isOwn = this.#limitOf(action).needsItsTab ? !this.#isForeign(action) : attempt && this.kindOf(action).isBulky;
      if (!isOwn || action.error || now - touchedAt < TOUCH_EVERY) continue;
      entry.touchedAt = now;
      this.update(key, { touches: (entry.action.touches ?? 0) + 1 });
    }
    this.pump();
  }

  /** Sends the actions whose turn it is. @returns {void} */
  pump() {
    if (!this.#host.session.isLoggedIn) return this.#holdOverdue();
    const now = this.#host.session.now;
    /** The lanes that have an earlier action, and those in which it cannot be passed. @type {Set<string>[]} */
    const [used, closed] = [new Set(), new Set()];
    /** @type {Entry[][]} */
    const [urgent, others] = [[], []];
    for (const entry of this.#sortEntries()) {
      const { action, isDelayed, addedAt = now } = entry;
      if (action.error) continue;
      if (!action.cluster) this.update(action.key, { cluster: this.#host.session.cluster });
      const { isBulky, isUrgent, listLanes } = this.kindOf(action);
      const lanes = listLanes?.(action) ?? [action.chat];
      const isBehind = lanes.some((lane) => (isBulky ? used : closed).has(lane));
      if (!isBehind && entry.due <= now && !this.#isForeign(action)) (isUrgent ? urgent : others).push(entry);
      const canBePassed = isBulky && !isDelayed && now - addedAt >= PASS_AFTER;
      for (const lane of lanes) {
        used.add(lane);
        if (!canBePassed) closed.add(lane);
      }
    }
    const due = [...urgent, ...others];
    // Each tick looks at all. Here, that would make a long outbox slow to drain.
    if (due.some((entry) => this.#explainOverdue(entry))) {
      this.#holdOverdue();
      return this.pump();
    }
    for (const entry of due) this.#send(entry);
    for (const entry of this.#entries.values()) if (entry.action.isOverdue && entry.action.error) this.#reviewOverdue(entry);
  }

  /** @param {Action} action */
  #limitOf(action) {
    const { limit } = this.kindOf(action);
    return typeof limit === 'function' ? limit(action) : limit;
  }

  /** Returns the id of this tab if an action needs its tab. @param {Action} action */
  #claim(action) {
    return this.#limitOf(action).needsItsTab ? this.#storage?.tabId : undefined;
  }

  /** Whether only another tab may send an action. @param {Action} action */
  #isForeign(action) {
    const id = this.#claim(action);
    return id !== undefined && id !== action.tab;
  }

  /** @param {Action} action */
  #save(action) {
    return Boolean(this.#storage?.save(action, needsChecks(action, this.#limitOf(action))));
  }

  /** Says why a waiting action must be confirmed now, or returns an empty string. @param {Entry} entry */
  #explainOverdue({ action, due, seenAt, addedAt = Infinity }) {
    const now = this.#host.session.now;
    if (action.error || due > now) return '';
    const date = Math.max(action.confirmedAt ?? action.typedAt ?? action.time ?? -Infinity, seenAt ?? -Infinity);
    const age = date > -Infinity ? Date.now() - date : undefined;
    // An open tab would have touched it.
    return explainOverdue(this.#limitOf(action), age, this.#isForeign(action) && now - addedAt >= TAKE_OVER_AFTER);
  }

  /** Stops the actions that have become overdue, in all tabs. */
  #holdOverdue() {
    if (![...this.#entries.values()].some((entry) => this.#explainOverdue(entry))) return;
    // Another tab may have confirmed or finished them.
    this.#readStorage();
    for (const [key, entry] of this.#entries) {
      const reason = this.#explainOverdue(entry);
      if (!reason) continue;
      const { action } = entry;
      const kind = this.kindOf(action);
      const problem = reason + (action.isBegun ? MAY_HAVE_ARRIVED : '');
      this.#abort(entry);
      // A login fetches everything anyway.
      if (this.#host.session.isLoggedIn) kind.onRefused?.(action);
      this.#resolve(entry, { data: [], problem });
      if (kind.isHarmless?.('OVERDUE', action)) this.#remove(key);
      else this.update(key, { error: problem, isOverdue: true });
    }
  }

  /** Finds out whether a confirmation could still change anything. @param {Entry} entry */
  #reviewOverdue(entry) {
    const { key, isBegun, error = '' } = entry.action;
    if (this.isOutdated(entry.action)) return this.#refuse(entry, { data: [], problem: RESTORED });
    if (!isBegun || entry.attempt || entry.due > this.#host.session.now || !this.#host.session.isServed) return undefined;
    const { ask, signal } = this.#begin(entry);
    return ask(PROBE, ({ code }) => {
      if (signal.aborted) return;
      entry.attempt = undefined;
      // A repeat fetches the answer, and has no other effect.
      if (code === 'KEY_REUSED') this.retry(key);
      else this.update(key, { isBegun: false, error: error.replace(MAY_HAVE_ARRIVED, '') });
    });
  }

  /** @param {Entry} entry */
  #abort(entry) {
    entry.attempt?.abort();
    entry.attempt = undefined;
  }

  /** @param {string} key */
  #remove(key) {
    const entry = this.#entries.get(key);
    entry?.attempt?.abort();
    this.#entries.delete(key);
    this.#storage?.remove(key);
    this.#sorted = this.#sorted?.filter((other) => other !== entry);
    this.#announce(entry?.action.kind);
  }

  #sortEntries() {
    return (this.#sorted ??= [...this.#entries.values()].sort(
      ({ action: a }, { action: b }) => a.order - b.order || (a.key < b.key ? -1 : 1),
    ));
  }

  #nextOrder() {
    return Math.floor(this.actions.at(-1)?.order ?? 0) + 1;
  }

  /** Returns why the actions were not added, if they were not. @param {NewAction[]} actions @param {Entry['resolve']} [resolve] */
  #enqueue(actions, resolve) {
    const storage = this.#storage;
    if (!storage) return 'You are not signed in.';
    const isFull = this.#entries.size + actions.length > ACTIONS_MAX;
    if (isFull && !this.#kinds[actions[0].kind].isUrgent) return 'Too much is waiting to be sent. Try again when the servers are back.';
    for (const fields of actions) {
      // The time also orders it after an action of another tab that this one has not heard of yet.
      const { key = this.#host.session.createKey(), order = Math.max(this.#nextOrder(), fields.time ?? 0) } = fields;
      if (this.#entries.has(key)) continue;
      const action = { text: '', ...fields, key, order, account: storage.account, cluster: this.#host.session.cluster };
      Object.assign(action, { typedAt: fields.typedAt ?? Date.now(), tab: this.#claim(action) });
      this.#entries.set(key, { action, isStored: this.#save(action), isDelayed: !this.#host.session.isServed, due: 0, resolve });
      this.#sorted = this.#actions = undefined;
    }
    this.#announce();
    this.pump();
    return '';
  }

  /** Begins an attempt. Once that is aborted, it sends nothing more. @param {Entry} entry @returns {Pick<Attempt, 'ask' | 'signal'>} */
  #begin(entry) {
    entry.attempt = new AbortController();
    const { signal } = entry.attempt;
    const postpone = (/** @type {number} */ due) => signal.aborted || Object.assign(entry, { attempt: undefined, isDelayed: true, due });
    return {
      signal,
      ask: (fields, done, key = entry.action.key) => {
        const onReply = (/** @type {Reply} */ reply) => (reply.isForNow ? postpone(this.#host.session.now + RETRY_AFTER) : done(reply));
        if (!signal.aborted) this.#host.session.ask(fields, onReply, { key, isOnce: true, lost: () => postpone(0) });
      },
    };
  }

  /** Makes one attempt, unless an earlier step of `pump` has changed the entry. @param {Entry} entry */
  #send(entry) {
    const { key, isBegun = false, error, typedAt, time, confirmedAt } = entry.action;
    if (entry.attempt || error || this.#entries.get(key) !== entry) return undefined;
    // A tab that has slept may not have heard yet.
    if (entry.isStored && this.#storage?.isOwn && !this.#storage.has(key)) return this.sync();
    if (this.isOutdated(entry.action)) return this.#refuse(entry, { data: [], problem: RESTORED });

    const { ask, signal } = this.#begin(entry);
    if (!isBegun) this.update(key, { isBegun: true });
    const storage = this.#storage;
    const finish = (/** @type {ActionReply} */ reply) => storage === this.#storage && this.#finish(entry, reply, isBegun);
    /** @type {Attempt} */
    const attempt = {
      hasWaited: isBegun || entry.isDelayed,
      age: Date.now() - (typedAt ?? time ?? entry.seenAt ?? confirmedAt ?? Date.now()),
      signal,
      ask,
      onSetback: () => (entry.isDelayed = true),
      finish(reply) {
        // The kind has given up by itself, but an earlier attempt may have been in time.
        if (reply.isFinal && isBegun) ask(PROBE, ({ code }) => finish(code === 'KEY_REUSED' ? { data: [] } : reply));
        else finish(reply);
      },
    };
    const kind = this.kindOf(entry.action);
    try {
      if ('send' in kind) kind.send(entry.action, attempt);
      else ask(kind.toRequest(entry.action), attempt.finish);
    } catch (thrown) {
      // Fields that make no request would otherwise block their lane for ever.
      if (!(thrown instanceof RangeError)) throw thrown;
      attempt.finish({ code: 'BAD_REQUEST', reason: 'it has a character that is not allowed', data: [] });
    }
    return undefined;
  }

  /** @param {Entry} entry @param {ActionReply} reply @param {boolean} wasBegun whether there was an earlier attempt */
  #finish(entry, reply, wasBegun) {
    const { action } = entry;
    const kind = this.kindOf(action);
    const { code } = reply;
    if (code && !kind.isHarmless?.(code, action)) {
      const problem = reply.problem ?? kind.explain?.(reply, action) ?? sentence(code, kind.refusals);
      this.#refuse(entry, { ...reply, problem });
      return;
    }
    // The reply to a repeat may be an old one, and the message may have changed since.
    const isRepeat = wasBegun || this.#entries.get(action.key) !== entry;
    // The entry still holds its lanes, so that the kind can add actions that follow it.
    kind.onDone?.(action, reply, { isRepeat, isAwaited: Boolean(entry.resolve) });
    if (isRepeat && action.chat) this.#host.recheck(action.chat);
    this.#resolve(entry, { ...reply, problem: '' });
    this.discard(action.key);
  }

  /** @param {Entry} entry @param {ActionResult} result */
  #refuse(entry, result) {
    const { action } = entry;
    const isShownByCaller = entry.resolve && !entry.isDelayed;
    this.#abort(entry);
    this.kindOf(action).onRefused?.(action);
    this.#resolve(entry, result);
    if (isShownByCaller) this.discard(action.key);
    else this.update(action.key, { error: result.problem, isOverdue: undefined, isFinal: result.isFinal });
    this.pump();
  }

  /** @param {Entry} entry @param {ActionResult} result */
  #resolve(entry, result) {
    entry.resolve?.(result);
    entry.resolve = undefined;
  }

  /** Another tab has finished or discarded an action. A caller that awaits it gets the result by a repeat. @param {Entry} entry */
  #onGone(entry) {
    if (entry.resolve) {
      Object.assign(entry, { isStored: false, action: { ...entry.action, isBegun: true } });
      return;
    }
    entry.attempt?.abort();
    this.#entries.delete(entry.action.key);
    this.#sorted = this.#actions = undefined;
  }

  /** @param {string} [changed] the only kind that has changed, which leaves the order as it is */
  #announce(changed) {
    this.#actions = undefined;
    if (!changed) this.#sorted = undefined;
    for (const name of changed ? [changed] : Object.keys(this.#kinds))
      this.#kinds[name].onChanged?.(this.actions.filter(({ kind }) => kind === name));
    this.#host.onChanged();
  }
}
