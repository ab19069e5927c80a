// @ts-check
// A range of the lines of one chat or thread, in the order of their ids, and what a person sees of them. Pure.

import { inside, unturned } from '../connection/wire.js';
import { dayName, dayOf } from './dates.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Action } from './action-types.js' */
/** @import { Stamp } from './copy/versions.js' */
/** @import { Attached, Item, Known, Reaction } from './item-types.js' */

/** Lines that one person wrote within this time stand together, under one name. */
const TOGETHER = 5 * 60_000;
const FOLDED_MAX = 200;
/** So many messages are kept of a chat that is not open. */
export const KEPT = 200;

/** Reads the value of the event `file`. @param {string} value @returns {Attached} */
export function readFileEvent(value) {
  const [, bytes, type, ...name] = value.split('|');
  return { bytes: Number(bytes), type, name: unturned(name.join('|')) };
}

export class Log {
  /** @type {Item[]} */
  lines = [];
  /**
   * From this id on no line is missing. Unknown until a history came: a push alone says nothing about what was before it.
   * @type {number | undefined}
   */
  from;
  /** Up to this id no line is missing. A log without such an end is *live*: it takes new lines as they come. */
  to = Infinity;
  /** There is nothing older. */
  isWhole = false;
  /** Histories that were asked for and have not come. */
  asked = 0;
  /** Events about messages that came meanwhile: those of an answer are part of it. @type {string[][]} */
  events = [];
  /** Lines that were pushed meanwhile. Only the answer shows whether they belong here. @type {Item[]} */
  overtaking = [];
  /** Whether this connection has confirmed its lines, and has followed them since. */
  isChecked = false;
  /** The version of its chat at which its lines were right, if that is known (copy/versions.js). */
  version = '';
  /** Up to this id, it has had all messages of its chat. One's own message proves nothing, because its reply can overtake a push. */
  upTo = 0;
  /** What has to be fetched: the messages after `upTo`, or all again. @type {'' | 'newer' | 'all'} */
  lacks = '';
  /** Counts the reasons to doubt it. A fetch during which this grows does not check it. */
  doubts = 0;
  /** The messages whose replies have to be counted again. @type {Set<number>} */
  uncounted = new Set();
  /** Whether the stored copy has it as it is. */
  isSaved = false;
  /** When its thread was last opened, by the wall clock. */
  openedAt = 0;
  /** Ids at which an account of this name began: smaller ones were exchanged with an earlier account. @type {number[]} */
  accounts = [];
  /** By the ids of lines, which may come later. @type {Map<number, Known>} */
  about = new Map();
  /** Lines before `from` that were replied to. `null`: it is gone. @type {Map<number, Line | null | undefined>} */
  originals = new Map();
  /** Recent replies that stay in their threads. They are kept for reading those during an outage. @type {Item[]} */
  folded = [];
  /** Whether a line was shown under the name of the one before it. Older lines must not regroup those in view. @type {WeakMap<Item, boolean>} */
  grouped = new WeakMap();

  /**
   * @param {string} chat
   * @param {number} [anchor] the id around which the first lines are fetched, instead of the newest ones
   * @param {number} root that of its thread, or 0 for the whole chat
   */
  constructor(chat = '', anchor = undefined, root = 0) {
    this.chat = chat;
    this.anchor = anchor;
    this.root = root;
  }

  get hasLines() {
    return this.from !== undefined || this.lines.length > 0;
  }

  /** Whether it may have a text that the cluster has not. */
  get isInDoubt() {
    return this.lacks === 'all' || (!this.isChecked && !this.lacks);
  }

  /** Its lines without the notes. */
  get messages() {
    return this.lines.filter((line) => line.from);
  }

  /** Events may have been missed. With `isWrong`, not even its version can prove it right. */
  doubt(isWrong = false) {
    this.doubts++;
    this.isChecked = false;
    if (isWrong) [this.version, this.lacks] = ['', 'all'];
    else if (this.lacks === 'newer') this.lacks = '';
  }

  /**
   * Finds out what it lacks. Without a stamp, only events tell of changes.
   * @param {Stamp} [stamp] of its chat, read after it began to get events
   */
  compare(stamp) {
    if (stamp ? stamp.version !== this.version : !this.isChecked) this.lacks = 'all';
    else if (stamp && this.isLive && stamp.newest > this.upTo) this.lacks ||= 'newer';
    else if (!this.lacks) this.isChecked = true;
  }

  get isLive() {
    return this.to === Infinity;
  }

  /** Whether a line with this id would be here. @param {number} id */
  covers(id) {
    return (this.isWhole || Number(this.from) <= id) && id <= this.to;
  }

  /** @param {number} id */
  find(id) {
    return this.lines.findLast((line) => line.id === id);
  }

  /** Whether the original of a reply may exist without being here: it is older, or it may be folded. @param {number} reply */
  mayLack(reply) {
    const { original = 0, isBroadcast } = this.about.get(reply) ?? {};
    return !(original >= Number(this.from)) || Boolean(isBroadcast && !this.root && !this.find(original));
  }

  /** Follows the known replies back from a line. Each step leads to a smaller id. @param {number} id */
  findRoot(id) {
    for (let original; (original = this.about.get(id)?.original); ) id = original;
    return id;
  }

  /** No line is missing from this id on, or none at all for 0. @param {number} id */
  startAt(id) {
    this.isWhole = !id;
    this.from = id || 1;
  }

  /** Adds a line of the chat if it belongs here. @param {Item} line */
  offer(line) {
    const original = Number(this.about.get(line.id)?.original);
    const belongs = !this.root || line.id === this.root || original === this.root || this.find(original);
    if (belongs && (!this.from || this.covers(line.id))) this.add(line);
  }

  /** Keeps replies that stay in their threads. @param {Item[]} replies */
  fold(replies) {
    const byId = new Map([...this.folded, ...replies].map((line) => [line.id, line]));
    this.folded = [...byId.values()].slice(-FOLDED_MAX);
  }

  /** The lines and the folded replies, in order. */
  get unfolded() {
    return this.folded.length ? [...this.lines, ...this.folded.filter(({ id }) => !this.find(id))].sort((a, b) => a.id - b.id) : this.lines;
  }

  get newest() {
    return this.lines.at(-1)?.id ?? 0;
  }

  /** Adds a line, or what is new of one that is there. @param {Item} line */
  add(line) {
    let at = this.lines.length;
    while (at > 0 && this.lines[at - 1].id > line.id) at--;
    const same = this.lines[at - 1];
    if (same?.id === line.id && !line.isCut) delete same.isCut;
    if (same?.id === line.id) Object.assign(same, line);
    else this.lines.splice(at, 0, line);
  }

  /** Something that happened now, between the lines. @param {string} text @param {number} time @param {Partial<Item>} [more] */
  note(text, time, more) {
    this.add(/** @type {Item} */ ({ id: this.newest + 0.001, note: text, time, ...more }));
  }

  /** An account has joined, or was brought in `by` another. Several in a row are one note. @param {string} name @param {string} by @param {number} time */
  joined(name, by, time) {
    const last = this.lines.at(-1);
    const names = last?.by === by && dayOf(last.time) === dayOf(time) ? [...new Set([...(this.lines.pop()?.names ?? []), name])] : [name];
    const [first, second, ...others] = names.map(named);
    const some = others.length ? `${first}, ${second} and ${others[1] ? `${others.length} others` : others}` : second ? `${first} and ${second}` : first;
    this.note(by ? `${named(by)} added ${some}` : `${some} joined`, time, { by, names, key: `${this.newest} ${some}` });
  }

  /** A new account has this name. @param {number} id */
  begin(id) {
    if (!this.accounts.includes(id)) this.accounts = [...this.accounts, id].sort((a, b) => a - b);
  }

  /** The accounts that began where no line is missing. */
  get begun() {
    return this.accounts.filter((id) => !this.root && this.covers(id));
  }

  /**
   * Whether `me` has not yet written to the new account. Many lines of its own may have moved the separator out of view.
   * @param {string} me
   */
  isUnmet(me) {
    const begun = this.accounts.at(-1);
    return begun !== undefined && !this.lines.some(({ id, from }) => id > begun && from === me);
  }

  /** An event about a line, whose `value` begins with the id. @param {string} what @param {string} by @param {string} value */
  learn(what, by, value) {
    const [id, ...rest] = value.split('|');
    const about = this.know(Number(id));
    if (what === 'replied') about.original = Number(rest[0]);
    else if (what === 'broadcast') about.isBroadcast = true;
    else if (what === 'mentioned') about.isCall = true;
    else if (what === 'oncall_mention') about.onCall = [...new Map(about.onCall).set(rest[0], rest[1])];
    else if (what === 'file') about.file = readFileEvent(value);
    else if (what === 'edited') about.isEdited = true;
    else this.count(about, what === 'reacted', by.split(','), rest);
  }

  /** @param {Known} about @param {boolean} isMore @param {string[]} by @param {string[]} rest */
  count(about, isMore, by, [kind, all]) {
    const old = about.reactions.find((one) => one.kind === kind);
    const before = old?.names ?? [];
    const names = isMore ? [...new Set([...before, ...by])] : before.filter((name) => !by.includes(name));
    // Only the first event says how many others there are: later counts may not know of one's own reaction, which has no count.
    const isOther = !isMore && all && names.length === before.length;
    const others = old ? old.others - Number(Boolean(isOther)) : Number(all ?? names.length) - names.length;
    const next = { kind, names, others: Math.max(0, others) };
    about.reactions = old ? about.reactions.map((one) => (one === old ? next : one)) : [...about.reactions, next];
  }

  /** What is known about a line. @param {number} id */
  know(id) {
    const about = this.about.get(id) ?? { reactions: [] };
    this.about.set(id, about);
    return about;
  }

  /**
   * All that holds about these lines is in the events that came with them. Gives whether that is so: a change may have overtaken them.
   * @param {Item[]} lines
   */
  renew(lines) {
    const ids = new Set(lines.map(({ id }) => id));
    ids.forEach((id) => this.about.delete(id));
    const own = this.events.splice(0).filter((event) => ids.has(parseInt(event[5])));
    for (const [, , , what, by, value] of own) this.learn(what, by, value);
    // An answer has no `unreacted`, no text in `edited`, and each kind of reaction to a line once.
    const signs = own.map(([, , , what, , value]) => `${what} ${value.split('|', 2)}`);
    return new Set(signs).size === signs.length && !signs.some((sign) => /^(unreacted|edited \d+,)/.test(sign));
  }

  /**
   * These lines have a new text, or are erased. So are their quotes. Returns whether it has any.
   * @param {number[]} ids @param {string} [text]
   */
  amend(ids, text) {
    const all = new Set(ids);
    let hasAny = false;
    for (const line of [...this.lines, ...this.overtaking, ...this.folded, ...this.originals.values()]) {
      if (!line || !all.has(line.id)) continue;
      hasAny = true;
      delete line.isCut;
      if (text) line.text = text;
      else if (this.originals.has(line.id)) this.originals.set(line.id, null);
    }
    if (text || !hasAny) return hasAny;
    this.lines = this.lines.filter((line) => !all.has(line.id));
    this.folded = this.folded.filter((line) => !all.has(line.id));
    this.overtaking = this.overtaking.filter((line) => !all.has(line.id));
    return true;
  }

  /**
   * All that was said from `from` to `to` is this: what else was known there was erased.
   * @param {Item[]} lines @param {number} from @param {number} to
   */
  fill(lines, from, to) {
    const ids = new Set(lines.map((line) => line.id));
    this.lines = this.lines.filter((line) => line.note || ids.has(line.id) || line.id < from || line.id > to);
    lines.forEach((line) => this.add(line));
  }

  /** Forgets all but the newest messages, unless some are being fetched. @param {number} most */
  trim(most) {
    if (this.lines.length <= most || this.from === undefined || this.asked) return;
    const { messages } = this;
    if (messages.length > most) this.crop(this.lines.indexOf(messages[messages.length - most]), Infinity);
  }

  /** Keeps only the lines at the positions from `start` to before `end`. @param {number} start @param {number} end */
  crop(start, end) {
    if (start > 0) this.startAt(Math.ceil(this.lines[start].id));
    if (end < this.lines.length) this.to = Math.floor(this.lines[end - 1].id);
    this.lines = this.lines.slice(Math.max(0, start), end);
  }

  /** Forgets what is known about lines that are not here. The events of a line newer than `newest` come before it. @param {number} newest */
  prune(newest) {
    const needed = new Set([...this.lines, ...this.folded].flatMap(({ id }) => [id, this.about.get(id)?.original]));
    for (const known of [this.about, this.originals]) {
      for (const id of known.keys()) if (id <= newest && !needed.has(id)) known.delete(id);
    }
  }

  /** Returns a log with the same lines. */
  copy() {
    const { from, to, isWhole, accounts, grouped, isChecked, version, upTo, lacks } = this;
    const originals = new Map([...this.originals].filter(([, line]) => line !== undefined));
    return Object.assign(new Log(this.chat), { from, to, isWhole, accounts, grouped, isChecked, version, upTo, lacks, originals, lines: [...this.lines], about: structuredClone(this.about) });
  }

  /** Returns the numbers of the replies that are here, by the roots of their threads. */
  countReplies() {
    /** @type {Map<number, number>[]} */
    const [roots, counts] = [new Map(), new Map()];
    for (const { id } of this.unfolded) {
      const original = this.about.get(id)?.original;
      if (!original) continue;
      const root = roots.get(original) ?? original;
      roots.set(id, root);
      counts.set(root, (counts.get(root) ?? 0) + 1);
    }
    return counts;
  }
}

/** Keyboards differ in whether an emoji ends with a variation selector. @param {string} kind */
export const plain = (kind) => kind.replace(/[\ufe0e\ufe0f]/g, '');

/** One for each reaction that a person can tell from the others, in its longest spelling. @param {Reaction[]} reactions */
function merged(reactions) {
  /** @type {Map<string, Reaction>} */
  const all = new Map();
  for (const next of reactions.filter(({ names, others }) => names.length + others)) {
    const { kind = '', names = [], others = 0 } = all.get(plain(next.kind)) ?? {};
    all.set(plain(next.kind), { kind: kind.length > next.kind.length ? kind : next.kind, names: [...new Set([...names, ...next.names])], others: others + next.others });
  }
  return [...all.values()];
}

/** Only a name beyond ASCII can turn its neighbours around. @param {string} name */
const named = (name) => (/[^ -~]/.test(name) ? inside(name) : name);

/**
 * What a chat shows, from top to bottom. `waiting`: its lines without an answer. `mark`: up to where it was read when it was
 * opened.
 *
 * While a line has no answer, a newer one of one's own with the same text may be this very line: it is not shown.
 * @param {Log} log @param {Action[]} waiting @param {string} me @param {number | undefined} mark @param {number} now
 */
export function view(log, waiting, me, mark, now) {
  const isTwin = (/** @type {Item} */ line) =>
    line.from === me && !line.key && waiting.some((own) => !own.error && own.text === line.text && line.id > Number(own.after));
  /** @type {Partial<Item>[]} */
  const items = [];
  // The day of the last line, from its first moment to that of the next.
  let [dawn, night] = [0, 0];
  const byId = new Map(log.lines.map((line) => [line.id, line]));
  const replies = log.root ? undefined : log.countReplies();
  /** @type {Partial<Item>} */
  let last = {};
  // If older lines are missing, the first unread one may be among them.
  let isRead = mark === undefined || !(log.isWhole || Number(log.from) <= mark);
  const begun = log.begun;
  const begin = (/** @type {number} */ id) => {
    while (begun[0] < id) {
      items.push({ key: `account ${begun[0]}`, begun: begun.shift() });
      last = {};
    }
  };
  const add = (/** @type {Item} */ line, /** @type {Partial<Item>} */ more) => {
    if (line.time < dawn || line.time >= night) {
      [dawn, night] = [0, 24].map((hour) => new Date(line.time).setHours(hour, 0, 0, 0));
      const name = dayName(line.time, now);
      // A page may be open for a week.
      items.push({ key: `${dawn} ${name}`, day: name });
      last = {};
    }
    if (!isRead && line.from && line.from !== me && line.id > Number(mark)) {
      isRead = true;
      items.push({ key: `new ${mark}`, isNew: true });
      last = {};
    }
    const canFollow = line.from !== undefined && line.from === last.from && last.id !== log.root && line.time - Number(items.at(-1)?.time) < TOGETHER;
    const isNext = canFollow && (log.grouped.get(line) ?? line.time - Number(last.time) < TOGETHER);
    if (log.from && (canFollow || line === log.lines[0])) log.grouped.set(line, isNext);
    const item = Object.assign({ isNext, isMine: line.from === me }, line, log.about.get(line.id), more);
    if (item.reactions) item.reactions = merged(item.reactions);
    if (replies?.get(line.id)) item.replies = replies.get(line.id);
    if (line.id === log.root) item.isRoot = true;
    // In a thread, only a reply to another reply needs its quote.
    if (item.original === log.root) delete item.original;
    const { original } = item;
    // One that should be among the lines was erased.
    if (original) item.quoted = byId.get(original) ?? (line.id && !log.mayLack(line.id) ? null : log.originals.get(original));
    items.push(item);
    if (!isNext) last = line;
  };
  for (const line of log.lines.filter((one) => !isTwin(one))) {
    begin(line.id);
    add(line, { key: line.key ?? `${line.id}` });
  }
  begin(Infinity);
  for (const { key, text, time = now, error, isOverdue, target: original } of log.isLive ? waiting : []) {
    // A clock that is behind must not put it under yesterday.
    add(/** @type {Item} */ ({ key, text, original, time: Math.max(time, last.time ?? 0), from: me }), { state: error ? 'failed' : 'sending', error, isOverdue });
  }
  return /** @type {Item[]} */ (items);
}
