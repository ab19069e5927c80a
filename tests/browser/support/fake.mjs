// @ts-check
// A cluster in memory, written from the protocol alone. It answers when the test lets it, and loses what the test drops.

import { hashOf } from '../../../crates/web/assets/connection/wire.js';
import  assert from 'node:assert/strict';
import { createHash } from 'node:crypto';

import { findMentions } from '../../../crates/web/assets/store/text/mentions.js';
import { FakeOnCall, ONCALL_SETTINGS } from './fake-oncall.mjs';
import { FakePeople, PEOPLE_OPS } from './fake-people.mjs';

/**
 * `reactions` has the accounts of each kind, and `edited` the time of the last edit.
 * @typedef {{
 *   id: number, from: string, to: string, time: string, text: string, original?: number, isBroadcast?: boolean, edited?: string,
 *   mentioned?: string[], reactions?: Map<string, string[]>, file?: { name: string, type: string, body: Buffer },
 * }} Line
 */
/** @typedef {{ name: string, topic: string, members: string[], isClosed?: boolean, level?: string }} Room */
/**
 * `keys` has the requests that were done under a key, and `read` how far each chat was read.
 * @typedef {{
 *   name: string, born: number, password: string, tickets: Set<string>, acked: number,
 *   keys: Map<string, { line: string, answer: string }>, read: Map<string, number>, levels: Map<string, string>, blocked: Set<string>,
 *   seen: Set<number>, marks: Map<string, string>,
 * }} Account
 */
/**
 * Its `queue` holds what the replica has written and the client has not read. `shown`: up to where messages were delivered.
 * `held`: answers that were read from the state, and are not written yet. `waiting`: requests behind them, until `release`.
 * `isBehind`: events do not fit.
 * @typedef {{
 *   door: string, queue: string[], me: string | null, ticket: string, isOpen: boolean, isByTicket?: boolean, shown?: number,
 *   held: string[], waiting: string[], isBehind?: boolean, write: (line: string) => unknown, release: () => void, close: () => void,
 * }} Connection
 */
/** A request of HTTP, and its answer. @typedef {{ door?: string, method: string, url: string, login: string, key: string, body: Buffer }} Asked */
/** @typedef {{ status: number, body: string | Buffer, type?: string }} Answered */
/** Carries out a request, and gives its last line. @typedef {(connection: Connection, args: string[], account: Account) => string} Act */
/** @typedef {Extract<keyof Fake, `do_${string}`>} ActName */

/** Requests that a replica answers from its state, while pushes go on. */
const READ = /^(versions|chats|history|toplevel|thread|members|incidents|pins)\||^(notify|incidents)$/;
const MISSED = 'note|EVENTS_MISSED|ask again';
/** How the files begin that are shown, and their types. */
const PICTURES = Object.entries({ '\x89PNG': 'png', '\xff\xd8\xff': 'jpeg', GIF8: 'gif' });
const STATUS = { WRONG_PASSWORD: 401, NOT_A_MEMBER: 403, FORBIDDEN: 403, NO_SUCH_USER: 404, TOO_LONG: 413, TOO_MANY: 507 };
const CURLY = 'a name cannot contain the curly apostrophe ’';
const DAY = Date.parse('2026-12-20T09:30:00.000Z');

export class Fake {
  id = 100;
  /** @type {Map<string, Account>} */
  accounts = new Map();
  /** @type {Map<string, Room>} */
  rooms = new Map();
  /** @type {Line[]} */
  said = [];
  /** @type {Set<Connection>} */
  connections = new Set();
  doors = ['http://a:1', 'http://b:2'];
  hasQuorum = true;
  /** The addresses whose replicas cannot reach a leader, each with the code that it answers. @type {Map<string, string>} */
  cutOff = new Map();
  /** Pushes can overtake the answer to a read. */
  isLate = false;
  /** So many lines are refused for now. */
  tooFast = 0;
  /** The most bytes of a file. */
  fileBytes = 0;
  pushKey = 'key-1';
  /** The subscription of each ticket. @type {Map<string, string>} */
  subscriptions = new Map();
  oncall = new FakeOnCall(this);
  people = new FakePeople(this);

  /** A replica loses the leader, and tells its connections. @param {string} door @param {string} code */
  cut(door, code) {
    this.cutOff.set(door, code);
    for (const connection of this.connections) if (connection.door === door) connection.queue.push(`note|${code}|cut off`);
  }

  connect(door = '') {
    /** @type {Connection} */
    const connection = {
      door,
      queue: ['hello|1|1|fake|0'],
      me: null,
      ticket: '',
      isOpen: true,
      held: [],
      waiting: [],
      write: (line) => connection.isOpen && this.take(connection, line),
      release: () => {
        connection.queue.push(...connection.held.splice(0));
        connection.waiting.splice(0).forEach(connection.write);
      },
      close: () => {
        connection.isOpen = false;
        this.connections.delete(connection);
      },
    };
    this.connections.add(connection);
    return connection;
  }

  time = (id = this.id) => new Date(DAY + id * 1000).toISOString();

  /** @param {Connection} connection @param {string} line */
  take(connection, line) {
    const { queue, held, waiting } = connection;
    const isLate = this.isLate && READ.test(line);
    if (waiting.length || (held.length && !isLate)) return waiting.push(line);
    const before = queue.length;
    this.serve(connection, line);
    if (isLate) held.push(...queue.splice(before));
  }

  /** @param {Connection} connection @param {string} line */
  serve(connection, line) {
    let key = '';
    if (line.startsWith('@')) [, key, line] = line.match(/^@([^|]+)\|(.*)$/su) ?? assert.fail(line);
    const [op, ...args] = line.split('|');
    const answer = (/** @type {string} */ text) => connection.queue.push((key && `@${key}|`) + text);
    const account = this.accounts.get(connection.me ?? '');
    if (!this.hasQuorum && !['status', 'ack', 'who'].includes(op)) return answer('retry|NO_QUORUM|no majority');
    const refusal = this.cutOff.get(connection.door);
    if (refusal && !['status', 'ack', 'who', 'ping'].includes(op)) return answer(`retry|${refusal}|cut off`);
    if (op === 'send' && this.tooFast > 0) {
      this.tooFast -= 1;
      return answer('retry|SLOW_DOWN|too fast');
    }
    /** @type {Act} */
    const act = PEOPLE_OPS.includes(op) ? (...all) => this.people.serve(op, ...all) : this[/** @type {ActName} */ (`do_${op}`)];
    if (!act) return answer('err|BAD_REQUEST|no such op');
    const isEnd = op === 'ticket' && args.length === 3;
    const isFree = isEnd || ['create', 'login', 'list', 'who', 'status', 'ping', 'link', 'redeem'].includes(op) || (op === 'ack' && args[0] === '0');
    if (!account && !isFree) return answer('err|NOT_LOGGED_IN|log in first');
    const done = key && account?.keys.get(key);
    if (done) return answer(done.line === line ? done.answer : 'err|KEY_REUSED|another request');
    // Those that are free need no account.
    const text = act.call(this, connection, args, /** @type {Account} */ (account));
    if (key && text.startsWith('ok|')) account?.keys.set(key, { line, answer: text });
    return answer(text);
  }

  /**
   * To all connections of these accounts but one.
   * @param {string[]} names
   * @param {string | undefined} line
   * @param {Connection} [but]
   */
  push(names, line, but) {
    if (!line) return;
    for (const connection of this.connections) {
      if (connection === but || !names.includes(connection.me ?? '')) continue;
      if (!connection.isBehind || !line.startsWith('event|')) connection.queue.push(line);
      else if (connection.queue.at(-1) !== MISSED) connection.queue.push(MISSED);
    }
  }

  /** @type {Act} */
  do_create(connection, [name, ...rest]) {
    if (name.includes('’')) return `err|BAD_NAME|${CURLY}`;
    if (this.accounts.has(name)) return 'err|NAME_TAKEN|taken';
    const born = (this.id += 1);
    const nothing = { tickets: new Set(), keys: new Map(), read: new Map(), levels: new Map(), blocked: new Set(), seen: new Set(), marks: new Map() };
    this.accounts.set(name, { name, born, password: rest.join('|'), acked: 0, ...nothing });
    connection.me = name;
    return `ok|create|${name}`;
  }

  /** @type {Act} */
  do_login(connection, [name, ...rest]) {
    const account = this.accounts.get(name.toLowerCase());
    const secret = rest.join('|');
    connection.me = null;
    if (!account) return 'err|NO_SUCH_USER|none';
    if (secret !== account.password && !account.tickets.has(secret)) return 'err|WRONG_PASSWORD|wrong';
    if (this.people.profileOf(account.name).isSuspended) return 'err|FORBIDDEN|suspended';
    const isByTicket = account.tickets.has(secret);
    Object.assign(connection, { me: account.name, ticket: isByTicket ? secret : '', isByTicket });
    return `ok|login|${account.name}|0`;
  }

  /** @type {Act} */
  do_ping = (connection, args) => `ok|ping|${args.join('|')}`;

  /** Ends the other connections of an account. @param {Account} account @param {Connection} [but] */
  logOut(account, but) {
    for (const connection of this.connections) {
      if (connection === but || connection.me !== account.name) continue;
      connection.me = null;
      connection.queue.push('note|LOGGED_OUT|the account has a new password, or was deleted');
    }
  }

  /** @type {Act} */
  do_delete(connection, args, account) {
    this.accounts.delete(account.name);
    this.logOut(account, connection);
    connection.me = null;
    return `ok|delete|${account.name}`;
  }

  /**
   * Where the account began that has this name, if an earlier one had exchanged messages with `me`.
   * @param {string} me
   * @param {string} name
   */
  begun(me, name) {
    const born = this.accounts.get(name)?.born;
    const isEarlier = born && this.seen(me, name).some(({ id }) => id < born);
    return isEarlier ? [`event|${name}|${this.time()}|created|${name}|${born}`] : [];
  }

  /** @type {Act} */
  do_ticket(connection, [what, name, hash], account) {
    if (name) {
      const { tickets } = this.accounts.get(name) ?? { tickets: new Set() };
      tickets.forEach((ticket) => createHash('sha256').update(ticket).digest('hex') === hash && tickets.delete(ticket));
      return 'ok|ticket|';
    }
    if (what === 'end') return account.tickets.delete(connection.ticket) ? 'ok|ticket|' : 'err|BAD_REQUEST|no ticket';
    const ticket = connection.ticket || `ticket-${account.name}-${(this.id += 1)}`;
    connection.ticket = ticket;
    account.tickets.add(ticket);
    return `ok|ticket|${ticket}`;
  }

  /** @type {Act} */
  do_push({ ticket }, args) {
    if (!args.length) return `ok|push|${this.pushKey}`;
    if (!ticket) return 'err|FORBIDDEN|no ticket';
    if (args[0] === 'test') return this.subscriptions.has(ticket) ? 'ok|push|accepted' : 'err|FORBIDDEN|no subscription';
    if (args[0] === 'end') this.subscriptions.delete(ticket);
    else this.subscriptions.set(ticket, args.join('|'));
    return `ok|push|${args[0] === 'end' ? '' : this.pushKey}`;
  }

  /** @type {Act} */
  do_passwd(connection, args, account) {
    if (connection.isByTicket) return 'err|FORBIDDEN|by ticket';
    connection.ticket = '';
    account.password = args.join('|');
    account.tickets.clear();
    this.logOut(account, connection);
    return `ok|passwd|${account.name}`;
  }

  /** @type {Act} */
  do_ack(connection, [id], account) {
    if (account) account.acked = Math.max(account.acked, Math.min(Number(id), connection.shown ?? 0));
    return `ok|ack|${id}`;
  }

  /** @type {Act} */
  do_status(connection) {
    this.doors.forEach((door, at) => connection.queue.push(`door|${at + 1}|web|${door}`));
    return 'ok|status|1|1|1|2';
  }

  /** @type {Act} */
  do_who(connection, args) {
    const names = [...this.connections].map(({ me }) => me).filter((me) => me && new RegExp(args.join('|')).test(me));
    new Set(names).forEach((name) => connection.queue.push(`user|${name}`));
    return `ok|who|${new Set(names).size}`;
  }

  /** @type {Act} */
  do_list(connection, args) {
    const names = [...this.accounts.keys()].filter((name) => new RegExp(args.join('|')).test(name)).sort();
    names.forEach((name) => connection.queue.push(`user|${name}`));
    return `ok|list|${names.length}|${names.length}`;
  }

  /** What an account may see of a chat, or of all its direct messages. @param {string} me @param {string} [name] */
  seen(me, name) {
    const isSeen = (/** @type {Line} */ { from, to }) =>
      (name?.startsWith('#') ? to === name : !to.startsWith('#') && (from === me || to === me));
    const { born } = this.accounts.get(me) ?? assert.fail(`${me} has no account`);
    const isWith = (/** @type {Line} */ { from, to }) =>
      !name || name.startsWith('#') || (from === me && to === name) || (from === name && to === me);
    return this.said.filter((line) => isSeen(line) && isWith(line) && (name?.startsWith('#') || line.id > born));
  }

  /** @type {Act} */
  do_send(connection, [to, ...rest], account) {
    return this.store(connection, to, rest.join('|'), account);
  }

  /**
   * @param {Connection | undefined} connection
   * @param {string} to
   * @param {string} text
   * @param {Account} account
   * @param {Line} [original]
   * @param {Line['file']} [file]
   */
  store(connection, to, text, { name: from }, original, file, isBroadcast = false) {
    const room = this.rooms.get(to);
    if (to.startsWith('#') && !room?.members.includes(from)) return 'err|NOT_A_MEMBER|not a member';
    if (!room && !this.accounts.has(to)) return 'err|NO_SUCH_USER|none';
    if (this.accounts.get(to)?.blocked.has(from)) return 'err|FORBIDDEN|blocked';
    const mentioned = this.mentions(text, room?.members ?? [to], from, original);
    /** @type {Line} */
    const line = { id: (this.id += 3), from, to, time: this.time(), text, original: original?.id, isBroadcast, mentioned, file };
    const isFirst = (/** @type {string} */ me, /** @type {string} */ name) => {
      const born = this.accounts.get(name)?.born ?? 0;
      return !room && !this.seen(me, name).some(({ id }) => id > born);
    };
    if (isFirst(from, to)) this.push([from], this.begun(from, to)[0]);
    if (isFirst(to, from)) this.push([to], this.begun(to, from)[0]);
    this.said.push(line);
    this.everSaid.push(line);
    for (const name of this.readers(line)) {
      this.about(line, name).forEach((event) => this.push([name], event, connection));
      this.push([name], this.print('msg', line), connection);
    }
    return `ok|sent|${to}|${line.id}|${line.time}`;
  }

  /** Uploads and downloads. `login` is that of HTTP Basic. @param {Asked} asked @returns {Answered} */
  answer({ door = '', method, url, login, key, body }) {
    const { pathname, searchParams } = new URL(url, 'http://fake');
    const [, what, id] = pathname.split('/').map(decodeURIComponent);
    if (what === 'files' && !id) return { status: 200, body: `${this.fileBytes}\n` };
    const [, name, secret] = Buffer.from(login.replace('Basic ', ''), 'base64').toString().match(/^(.*?):(.*)$/) ?? [];
    const account = this.accounts.get(name);
    if (!account?.tickets.has(secret)) return { status: 401, body: 'err|WRONG_PASSWORD|wrong' };
    if (method === 'GET') {
      const { file } = this.line(id, name) ?? {};
      return file ? { status: 200, body: file.body, type: file.type } : { status: 404, body: 'err|NO_SUCH_MESSAGE|none' };
    }
    if (!this.hasQuorum) return { status: 503, body: 'retry|NO_QUORUM|no majority' };
    if (this.cutOff.has(door)) return { status: 503, body: `retry|${this.cutOff.get(door)}|cut off` };
    const done = account.keys.get(key);
    if (done) return { status: 200, body: done.line === url ? done.answer : 'err|KEY_REUSED|another request' };
    const line = this.upload(what === 'rooms' ? `#${id}` : id, searchParams, body, account);
    if (line.startsWith('ok')) account.keys.set(key, { line: url, answer: line });
    return { status: STATUS[/** @type {keyof typeof STATUS} */ (line.split('|')[1])] ?? 200, body: line };
  }

  /** @param {string} to @param {URLSearchParams} more @param {Buffer} body @param {Account} account */
  upload(to, more, body, account) {
    const name = more.get('file') ?? '';
    const text = more.get('text') || name;
    if (!name || Buffer.byteLength(name) > 128 || /[/\p{Cc}]/u.test(name)) return 'err|BAD_NAME|not a name';
    if (body.length > this.fileBytes || Buffer.byteLength(text) > 1024) return 'err|TOO_LONG|too long';
    const type = PICTURES.find(([begin]) => body.toString('latin1', 0, 4).startsWith(begin))?.[1];
    return this.store(undefined, to, text, account, undefined, { name, type: type ? `image/${type}` : 'application/octet-stream', body });
  }

  /** The accounts that can read a line. @param {Line} line */
  readers = ({ from, to }) => [...new Set([...(this.rooms.get(to)?.members ?? [to]), from])];

  /**
   * The accounts that a text mentions.
   * @param {string} text
   * @param {string[]} readers
   * @param {string} from
   * @param {Line} [original]
   */
  mentions(text, readers, from, original) {
    const isAll = (/** @type {string} */ name) => this.people.isEveryone(name, readers);
    const called = findMentions(text).flatMap((names) => names.find((name) => isAll(name) || this.accounts.has(name)) ?? []);
    return readers.filter((name) => name !== from && (called.includes(name) || called.some(isAll) || name === original?.from));
  }

  /** What one account calls the chat of a line. @param {Line} line @param {string} me */
  chat = ({ from, to }, me) => (to.startsWith('#') || from === me ? to : from);

  /** All that holds about a line, as events. @param {Line} line @param {string} me */
  about(line, me) {
    const { id, from, time, original, edited, mentioned, file, reactions = new Map() } = line;
    const event = (/** @type {string} */ at, /** @type {unknown[]} */ ...rest) => `event|${this.chat(line, me)}|${at}|${rest.join('|')}`;
    const first = (/** @type {string[]} */ names) => [...names.filter((name) => name === me), ...names.filter((name) => name !== me)].slice(0, 10);
    return [
      ...(file ? [event(time, 'file', from, id, file.body.length, file.type, file.name)] : []),
      ...(original ? [event(time, 'replied', from, id, original)] : []),
      ...(line.isBroadcast ? [event(time, 'broadcast', from, id)] : []),
      ...(mentioned?.includes(me) ? [event(time, 'mentioned', from, id)] : []),
      ...(edited ? [event(edited, 'edited', from, id)] : []),
      ...[...reactions].map(([kind, names]) => event(time, 'reacted', first(names).join(), id, kind, names.length)),
      ...this.oncall.eventsOf(id),
      ...this.people.eventsOf(line),
    ];
  }

  /** The line of this id, if the account can read it. @param {string} id @param {string} me */
  line = (id, me) => this.said.find((line) => line.id === Number(id) && this.readers(line).includes(me));

  /**
   * Tells all who can read a line of a change, but the connection that asked for it.
   * @param {Connection} connection
   * @param {Line} line
   * @param {unknown[]} rest
   */
  change(connection, line, ...rest) {
    for (const name of this.readers(line)) this.push([name], `event|${this.chat(line, name)}|${this.time()}|${rest.join('|')}`, connection);
  }

  /** Whether the cluster knows `versions`. */
  hasVersions = true;

  /** A version follows from the changed messages of a chat, and from the ids that no message has any more. @type {Act} */
  do_versions(connection, [names], { name: me }) {
    if (!this.hasVersions) return 'retry|UPGRADING|not yet';
    const own = names.split(',').filter((name) => !name.startsWith('#') || this.rooms.get(name)?.members.includes(me));
    for (const name of own) {
      const lines = this.seen(me, name);
      const changed = lines.filter((line) => line.edited || line.reactions?.size).map((line) => [line.text, [...(line.reactions ?? [])]]);
      const erased = this.everSaid.filter((line) => this.chat(line, me) === name && !this.said.includes(line));
      const pinned = name.startsWith('#') ? this.people.pinnedIn(name) : [];
      const state = JSON.stringify([changed, [...erased, ...pinned].map(({ id }) => id)]);
      connection.queue.push(`version|${name}|${hashOf(state, 2 ** 31)}|${lines.at(-1)?.id ?? 0}`);
    }
    return `ok|versions|${own.length}`;
  }

  /** Also the messages that were erased. @type {Line[]} */
  everSaid = [];

  /** @type {Act} */
  do_edit(connection, [id, ...rest], { name }) {
    const line = this.line(id, name);
    if (!line) return 'err|NO_SUCH_MESSAGE|none';
    if (line.from !== name) return 'err|FORBIDDEN|not yours';
    Object.assign(line, { text: rest.join('|'), edited: this.time() });
    this.change(connection, line, 'edited', name, id, line.text);
    return `ok|edit|${id}`;
  }

  /** @type {Act} */
  do_react(connection, [id, kind], { name }) {
    const line = this.line(id, name);
    if (!line) return 'err|NO_SUCH_MESSAGE|none';
    line.reactions ??= new Map();
    const names = line.reactions.get(kind) ?? [];
    if (names.includes(name)) return `ok|react|${id}`;
    line.reactions.set(kind, [...names, name]);
    this.change(connection, line, 'reacted', name, id, kind, names.length + 1);
    return `ok|react|${id}`;
  }

  /** @type {Act} */
  do_unreact(connection, [id, kind], { name }) {
    const line = this.line(id, name);
    if (!line) return 'err|NO_SUCH_MESSAGE|none';
    const names = line.reactions?.get(kind) ?? [];
    const left = names.filter((other) => other !== name);
    if (left.length === names.length) return `ok|unreact|${id}`;
    if (left.length) line.reactions?.set(kind, left);
    else line.reactions?.delete(kind);
    this.change(connection, line, 'unreacted', name, id, kind, left.length);
    return `ok|unreact|${id}`;
  }

  /** @type {Act} */
  do_broadcast = (...all) => this.do_reply(...all, true);

  /** @param {Connection} connection @param {string[]} args @param {Account} account */
  do_reply(connection, [id, ...rest], account, isBroadcast = false) {
    const line = this.line(id, account.name);
    if (!line) return 'err|NO_SUCH_MESSAGE|none';
    return this.store(connection, this.chat(line, account.name), rest.join('|'), account, line, undefined, isBroadcast);
  }

  /** Words, `from:`, `in:`, `before:` and `after:`. The words of a phrase may stand anywhere. @type {Act} */
  do_find(connection, args, { name: me }) {
    const termsOf = (/** @type {string} */ text) => [...(text.toLowerCase().match(/[\p{L}\p{N}]+\*?|\p{Extended_Pictographic}/gu) ?? [])];
    const words = args.join('|').split(' ').flatMap((word) => (/^(from|in|before|after):/.test(word) ? word : termsOf(word)));
    if (words.every((word) => /^(before|after):/.test(word))) return 'err|BAD_REQUEST|nothing to search for';
    if (words.some((word) => /^(from|in):@/.test(word))) return 'err|BAD_NAME|not a name';
    const has = (/** @type {Line} */ line, /** @type {string} */ word) => {
      const [, what, value] = word.match(/^(\w+):(.+)/) ?? [];
      if (word === 'in:all') return true;
      if (what === 'from' || what === 'in') return (what === 'from' ? line.from : this.chat(line, me)) === value;
      const later = /^\d+$/.test(value) ? line.id - Number(value) : Date.parse(line.time) - Date.parse(value);
      if (what) return what === 'after' ? later > 0 : later < 0;
      return termsOf(line.text.replaceAll('*', ' ')).some((other) => (word.endsWith('*') ? other.startsWith(word.slice(0, -1)) : other === word));
    };
    const found = this.said.filter((line) => this.readers(line).includes(me) && words.every((word) => has(line, word))).slice(-50);
    connection.queue.push(...found.flatMap((line) => this.about(line, me)), ...found.map((line) => this.print('past', line)));
    return `ok|find|${found.length}`;
  }

  /** @type {Act} */
  do_notify(connection, [chat, level], { name: me, levels, read }) {
    const usual = (/** @type {string} */ name) => (name.startsWith('#') ? 'mentioned' : 'all');
    if (chat) {
      if (!this.rooms.get(chat)?.members.includes(me) && !this.accounts.has(chat)) return 'err|NOT_A_MEMBER|not a member';
      const standard = this.rooms.get(chat)?.level ?? usual(chat);
      if (!level) return `ok|notify|${chat}|${levels.get(chat) ?? standard}|${standard}`;
      if (level === 'default') levels.delete(chat);
      else levels.set(chat, level);
      const now = levels.get(chat) ?? standard;
      this.push([me], `event|${chat}|${this.time()}|notify|${me}|${now}`, connection);
      return `ok|notify|${chat}|${now}`;
    }
    const calls = this.said.filter((line) => line.mentioned?.includes(me) && line.id > (read.get(this.chat(line, me)) ?? 0));
    const rooms = [...this.rooms.values()].filter(({ members }) => members.includes(me)).map(({ name }) => name);
    const names = new Set([...levels.keys(), ...rooms, ...calls.map((line) => this.chat(line, me))]);
    const lines = [...names].flatMap((name) => {
      const own = calls.filter((line) => this.chat(line, me) === name);
      const now = levels.get(name) ?? this.rooms.get(name)?.level ?? usual(name);
      return own.length || now !== usual(name) ? `notify|${name}|${now}|${own.length}|${own.at(-1)?.id ?? 0}` : [];
    });
    connection.queue.push(...lines);
    return `ok|notify|${lines.length}`;
  }

  /** @type {Act} */
  do_block(connection, [name], { blocked }) {
    if (name) blocked.add(name);
    else for (const one of blocked) connection.queue.push(`user|${one}`);
    return `ok|block|${name || blocked.size}`;
  }

  /** @type {Act} */
  do_unblock(connection, [name], { blocked }) {
    blocked.delete(name);
    return `ok|unblock|${name}`;
  }

  /** @param {string} word @param {Line} line */
  print = (word, { id, from, to, time, text }) => `${word}|${id}|${from}|${to}|${time}|${text}`;

  /** @type {Act} */
  do_deliver(connection, [n], { name, acked }) {
    const left = this.seen(name).filter((line) => line.to === name && line.id > acked);
    const shown = left.slice(0, Number(n));
    shown.forEach((line) => connection.queue.push(this.print('msg', line)));
    connection.shown = shown.at(-1)?.id ?? connection.shown;
    return `ok|deliver|${shown.length}|${left.length - shown.length}`;
  }

  /** @type {Act} */
  do_history(connection, [name, at = '', n = '20'], { name: me }) {
    if (name.startsWith('#') && !this.rooms.get(name)?.members.includes(me)) return 'err|NOT_A_MEMBER|not a member';
    return `ok|history|${this.printPage(connection, me, name, this.seen(me, name), at, n).count}`;
  }

  /** The id of the first message of a line's thread, which may have been erased. @param {Line} line @returns {number} */
  rootOf({ id, original }) {
    const earlier = original && this.said.find((line) => line.id === original);
    return earlier ? this.rootOf(earlier) : (original ?? id);
  }

  /** @param {number} root */
  inThread = (root) => this.said.filter((line) => this.rootOf(line) === root);

  /** The lines of a chat without the replies that stay in their threads. @param {string} me @param {string} name */
  topLevel = (me, name) => this.seen(me, name).filter((line) => !line.original || line.isBroadcast || !name.startsWith('#') || this.inThread(this.rootOf(line))[0] === line);

  /** @type {Act} */
  do_toplevel(connection, [name, at = '', n = '20'], { name: me }) {
    if (!this.rooms.get(name)?.members.includes(me)) return 'err|NOT_A_MEMBER|not a member';
    const { count, next } = this.printPage(connection, me, name, this.topLevel(me, name), at, n);
    return `ok|toplevel|${count}|${next}`;
  }

  /** @type {Act} */
  do_thread(connection, [id, at = '', n = '20'], { name: me }) {
    const line = this.line(id, me) ?? this.inThread(Number(id))[0];
    if (!line) return 'err|NO_SUCH_MESSAGE|none';
    const root = this.rootOf(line);
    const { count, next } = this.printPage(connection, me, this.chat(line, me), this.inThread(root), at, n);
    return `ok|thread|${root}|${count}|${next}`;
  }

  /** @type {Act} */
  do_threads({ queue }, [ids, details], { name: me }) {
    const roots = new Set(ids.split(',').map((id) => this.rootOf(this.line(id, me) ?? /** @type {Line} */ ({ id: Number(id) }))));
    for (const root of roots) {
      const replies = this.inThread(root).filter(({ id }) => id !== root).reverse();
      if (!replies.length) continue;
      const names = [...new Set(replies.map(({ from }) => from))].slice(0, 5).join(' ');
      queue.push(`thread|${root}|${replies.length}`, ...(details ? [`thread_details|${root}|-|${replies[0].id}|${replies[0].time}|${names}`] : []));
    }
    return `ok|threads|${roots.size}`;
  }

  /** Lists only the new items, and nobody follows a thread. @type {Act} */
  do_activity({ queue }, [at], { name: me, seen, blocked }) {
    const isNew = (/** @type {Line} */ line) => !seen.has(line.id) && !blocked.has(line.from) && this.rooms.get(line.to)?.members.includes(me);
    const items = this.said.filter((line) => line.mentioned?.includes(me) && isNew(line) && line.id > Number(at.slice(1))).reverse();
    for (const line of items) {
      const { id, to, from, time, text, original } = line;
      queue.push(`activity|${id}|${to}|mention|new`, `activity_message|${id}|${original ? this.rootOf(line) : ''}|${from}|${time}|${text}`);
    }
    return `ok|activity|${items.length}||ready`;
  }

  /** @type {Act} */
  do_seen(connection, [ids], { name: me, seen }) {
    for (const line of ids.split(',').flatMap((id) => this.line(id, me) ?? [])) {
      seen.add(line.id);
      this.push([me], `event|${this.chat(line, me)}|${this.time()}|seen|${me}|${line.id}`, connection);
    }
    return 'ok|seen';
  }

  /** @type {Act} */
  do_unread({ queue }, [chat, id], { marks }) {
    if (!chat) marks.forEach((first, name) => queue.push(`unread|${name}|${first}`));
    else if (id === 'off') marks.delete(chat);
    else marks.set(chat, id);
    return 'ok|unread';
  }

  /** @param {Connection} connection @param {string} me @param {string} name @param {Line[]} all @param {string} at @param {string} n */
  printPage(connection, me, name, all, at, n) {
    const after = at.startsWith('>') && all.filter((line) => line.id > Number(at.slice(1))).slice(0, Number(n));
    const lines = after || all.filter((line) => !at || line.id < Number(at)).slice(-Number(n));
    connection.queue.push(...this.begun(me, name), ...lines.flatMap((line) => this.about(line, me)));
    lines.forEach((line) => connection.queue.push(this.print('past', line)));
    const edge = after ? -1 : 0;
    return { count: lines.length, next: lines.at(edge) === all.at(edge) ? '' : (lines.at(edge)?.id ?? '') };
  }

  /** @type {Act} */
  do_erase(connection, [ids], { name }) {
    const gone = ids.split(',').map(Number);
    const lines = this.said.filter(({ id }) => gone.includes(id));
    if (lines.length < gone.length) return 'err|NO_SUCH_MESSAGE|none';
    this.said = this.said.filter(({ id }) => !gone.includes(id));
    const room = this.rooms.get(lines[0].to);
    if (room) this.push(room.members, `event|${lines[0].to}|${this.time()}|erased|${name}|${ids}`, connection);
    return `ok|erase|${gone.length}`;
  }

  /** @type {Act} */
  do_unsend(connection, [id], { name }) {
    const line = this.line(id, name);
    if (!line) return 'err|NO_SUCH_MESSAGE|none';
    if (line.from !== name) return 'err|FORBIDDEN|not yours';
    this.said = this.said.filter((other) => other !== line);
    this.change(connection, line, 'erased', name, id);
    return `ok|unsend|${id}`;
  }

  /** @type {Act} */
  do_oncall = (...all) => this.oncall.serve('oncall', ...all);
  /** @type {Act} */
  do_shifts = (...all) => this.oncall.serve('shifts', ...all);
  /** @type {Act} */
  do_schedule = (...all) => this.oncall.serve('schedule', ...all);
  /** @type {Act} */
  do_override = (...all) => this.oncall.serve('override', ...all);
  /** @type {Act} */
  do_trigger = (...all) => this.oncall.serve('trigger', ...all);
  /** @type {Act} */
  do_acknowledge = (...all) => this.oncall.serve('acknowledge', ...all);
  /** @type {Act} */
  do_escalate = (...all) => this.oncall.serve('escalate', ...all);
  /** @type {Act} */
  do_resolve = (...all) => this.oncall.serve('resolve', ...all);
  /** @type {Act} */
  do_incidents = (...all) => this.oncall.serve('incidents', ...all);
  /** @type {Act} */
  do_heartbeat = (...all) => this.oncall.serve('heartbeat', ...all);

  /** `topic`, `topic_by`, `access`, `notify` and the on-call settings. @type {Act} */
  do_set(connection, [name, what, ...rest], account) {
    if (ONCALL_SETTINGS.includes(what)) return this.oncall.serve('set', connection, [name, what, ...rest], account);
    const me = account.name;
    const room = this.rooms.get(name);
    const value = rest.join('|');
    const isShared = what === 'topic' && this.people.sharedTopics.has(name) && room?.members.includes(me);
    if (!room || (room.members[0] !== me && !isShared)) return 'err|FORBIDDEN|not the owner';
    if (what === 'topic_by') this.people.sharedTopics[value === 'members' ? 'add' : 'delete'](name);
    if (what === 'topic') room.topic = value;
    if (what === 'access') room.isClosed = value === 'closed';
    if (what === 'notify') room.level = value;
    const told = room.members.filter((member) => what !== 'notify' || !this.accounts.get(member)?.levels.has(name));
    this.push(told, `event|${name}|${this.time()}|${what}|${me}|${value}`, connection);
    return `ok|set|${name}`;
  }

  /** @type {Act} */
  do_join(connection, [name, other = ''], { name: me }) {
    if (name.includes('’')) return `err|BAD_NAME|${CURLY}`;
    const room = this.rooms.get(name) ?? { name, topic: '', members: [] };
    this.rooms.set(name, room);
    if (room.isClosed && !room.members.includes(me)) return 'err|FORBIDDEN|closed';
    const account = this.accounts.get(other || me);
    if (!account) return 'err|NO_SUCH_USER|none';
    if (!room.members.includes(account.name)) {
      room.members.push(account.name);
      account.read.set(name, this.id);
      this.push(room.members, `event|${name}|${this.time()}|joined|${me}|${other}`, connection);
    }
    return `ok|join|${name}|${room.members.length}`;
  }

  /** @type {Act} */
  do_leave(connection, [name, other = ''], { name: me }) {
    const room = this.rooms.get(name);
    if (!room?.members.includes(me)) return 'err|NOT_A_MEMBER|not a member';
    this.push(room.members, `event|${name}|${this.time()}|${other ? 'removed' : 'left'}|${me}|${other}`, connection);
    room.members = room.members.filter((member) => member !== (other || me));
    return `ok|leave|${name}`;
  }

  /** @type {Act} */
  do_members(connection, [name]) {
    const { members, isClosed } = this.rooms.get(name) ?? {};
    if (!members) return 'err|NO_SUCH_ROOM|none';
    if (isClosed && !members.includes(`${connection.me}`)) return 'err|NOT_A_MEMBER|not a member';
    const isHere = (/** @type {string} */ member) => [...this.connections].some(({ me }) => me === member);
    members.forEach((member, at) => {
      connection.queue.push(`member|${member}|${at ? 'member' : 'owner'}|${isHere(member) ? 'online' : 'offline'}`);
    });
    return `ok|members|${name}|${members.length}|${members.length}`;
  }

  /** @type {Act} */
  do_rooms(connection, args) {
    const after = args[0]?.startsWith('>') ? args.shift()?.slice(1) ?? '' : '';
    const listed = [...this.rooms.values()].filter(({ members, isClosed }) => !isClosed || members.includes(`${connection.me}`));
    const all = listed.filter(({ name }) => name > after && new RegExp(args.join('|')).test(name));
    const shown = all.sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, 100);
    shown.forEach(({ name, members, topic, isClosed }) => connection.queue.push(`room|${name}|${members.length}|${isClosed ? 'closed' : 'open'}|${topic}`));
    return `ok|rooms|${shown.length}|${all.length}`;
  }

  /** @type {Act} */
  do_chats(connection, args, { name: me, read }) {
    const after = args[0]?.startsWith('>') ? args.shift()?.slice(1) : '';
    const n = Number(args[0] ?? 100);
    const rooms = [...this.rooms.values()].filter(({ members }) => members.includes(me)).map(({ name }) => name);
    const people = this.seen(me).map(({ from, to }) => (from === me ? to : from));
    const chats = [...rooms, ...new Set(people)].map((name) => {
      const lines = this.seen(me, name);
      const mark = read.get(name) ?? 0;
      const unread = this.topLevel(me, name).filter(({ id, from }) => id > mark && from !== me).length;
      return { name, id: lines.at(-1)?.id ?? 0, time: lines.at(-1)?.time ?? '-', mark, unread };
    });
    chats.sort((a, b) => b.id - a.id);
    const from = after ? chats.findIndex(({ name }) => name === after) + 1 : 0;
    const shown = chats.slice(from, from + n);
    for (const { name, id, time, mark, unread } of shown) {
      connection.queue.push(`chat|${name}|${id}|${time}|${mark}|${unread}|${this.rooms.get(name)?.topic ?? ''}`);
    }
    return `ok|chats|${shown.length}`;
  }

  /** @type {Act} */
  do_read(connection, args, account) {
    for (const { id } of this.seen(account.name, args[0])) if (id <= Number(args[1])) account.seen.add(id);
    return this.do_skim(connection, args, account).replace('skim', 'read');
  }

  /** @type {Act} */
  do_skim(connection, [name, id], { name: me, read }) {
    read.set(name, Math.max(read.get(name) ?? 0, Math.min(Number(id), this.id)));
    this.push([me], `event|${name}|${this.time()}|read|${me}|${read.get(name)}`, connection);
    return `ok|skim|${name}|${read.get(name)}`;
  }
}
