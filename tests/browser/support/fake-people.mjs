// @ts-check
// The requests about people, pins, admins and links of the cluster in memory (fake.mjs). Every time zone is taken for UTC.

import { randomBytes } from 'node:crypto';

import { findMentions } from '../../../crates/web/assets/store/text/mentions.js';

/** @typedef {import('./fake.mjs').Act} Act */
/** @typedef {import('./fake.mjs').Connection} Connection */
/** @typedef {{ displayName: string, isAdmin: boolean, isSuspended: boolean, pausedUntil: number, quiet: string, resets: string[] }} Profile */
/** @typedef {{ id: number, kind: string, by: string, expires: number, uses: number, target: string[], isRevoked: boolean }} FakeLink */

export const PEOPLE_OPS = ['people', 'whois', 'profile', 'pin', 'unpin', 'pins', 'mentions', 'admin', 'link', 'redeem'];
const EVERYONE = ['all', 'here', 'channel', 'everyone'];
/** @type {Record<string, number>} */
const UNITS = { m: 60_000, h: 3_600_000, d: 86_400_000 };
const PINS_MAX = 50;
const FORBIDDEN = 'err|FORBIDDEN|not allowed';
const BAD_REQUEST = 'err|BAD_REQUEST|wrong arguments';
const NO_SUCH_MESSAGE = 'err|NO_SUCH_MESSAGE|none';

/** Returns the milliseconds of a duration, or `NaN`. @param {string} text */
const parseDuration = (text) => Number(text.slice(0, -1) || NaN) * UNITS[text.slice(-1)];
/** @param {number} time */
const printTime = (time) => new Date(time).toISOString();
/** @param {string} text */
const fold = (text) => text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase();

export class FakePeople {
  /** One reply to `people` looks at this many accounts. */
  pageSize = 100;
  /** @type {Map<string, Profile>} */
  profiles = new Map();
  /** The account that pinned each message, by its id. @type {Map<number, string>} */
  pins = new Map();
  /** The rooms whose members may set the topic. @type {Set<string>} */
  sharedTopics = new Set();
  /** By their tokens. @type {Map<string, FakeLink>} */
  links = new Map();
  /** The requests that were served. @type {string[]} */
  served = [];

  /** @param {import('./fake.mjs').Fake} fake */
  constructor(fake) {
    this.fake = fake;
  }

  /** @param {string} op @param {Parameters<Act>} all */
  serve(op, ...all) {
    this.served.push([op, ...all[1]].join('|'));
    return this[/** @type {Extract<keyof FakePeople, `do_${string}`>} */ (`do_${op}`)](...all);
  }

  /** @param {string} name */
  profileOf(name) {
    const profile = this.profiles.get(name) ?? {
      displayName: '',
      isAdmin: false,
      isSuspended: false,
      pausedUntil: 0,
      quiet: '',
      resets: [],
    };
    this.profiles.set(name, profile);
    return profile;
  }

  /** The operator gives an account the role of an admin, or takes it away. @param {string} name */
  setAdmin(name, isAdmin = true) {
    this.profileOf(name).isAdmin = isAdmin;
    this.fake.push([name], `event|${name}|${this.fake.time()}|profile|@operator|role`);
  }

  /** Whether a name means all members of a chat. @param {string} name @param {string[]} members */
  isEveryone = (name, members) => EVERYONE.includes(name) && !members.includes(name);

  /** The event that describes a pinned message. @param {import('./fake.mjs').Line} line */
  eventsOf = ({ id, to, time }) => (this.pins.has(id) ? [`event|${to}|${time}|pinned|${this.pins.get(id)}|${id}`] : []);

  /** @param {string} name */
  printPerson(name) {
    const { displayName, isAdmin, isSuspended, pausedUntil } = this.profileOf(name);
    const pause = pausedUntil > Date.now() ? printTime(pausedUntil) : '-';
    return `person|${name}|${isAdmin ? 'admin' : 'member'}|${isSuspended ? 'suspended' : 'active'}|${pause}|${displayName}`;
  }

  /** @type {Act} */
  do_people(connection, args) {
    const after = args[0]?.startsWith('>') ? `${args.shift()}`.slice(1) : '';
    const text = fold(args.join('|'));
    const rest = [...this.fake.accounts.keys()].filter((name) => name > after).sort();
    const page = rest.slice(0, this.pageSize);
    const found = page.filter((name) => fold(name).includes(text) || fold(this.profileOf(name).displayName).includes(text));
    connection.queue.push(...found.map((name) => this.printPerson(name)));
    return `ok|people|${found.length}|${rest.length > page.length ? page.at(-1) : ''}`;
  }

  /** @type {Act} */
  do_whois(connection, names) {
    if (!names.length || names.length > 100) return BAD_REQUEST;
    if (names.some((name) => !/^[^#@]/.test(name))) return 'err|BAD_NAME|not an account';
    const found = names.filter((name) => this.fake.accounts.has(name));
    connection.queue.push(...found.map((name) => this.printPerson(name)));
    return `ok|whois|${found.length}`;
  }

  /** @type {Act} */
  do_profile(connection, [what, ...rest], { name }) {
    const profile = this.profileOf(name);
    const value = rest.join('|');
    if (!what) {
      const pause = profile.pausedUntil > Date.now() ? printTime(profile.pausedUntil) : '';
      const settings = { name: profile.displayName, role: profile.isAdmin ? 'admin' : 'member', pause, quiet: profile.quiet };
      connection.queue.push(...Object.entries(settings).map((pair) => `profile|${pair.join('|')}`), ...profile.resets);
      return `ok|profile|${4 + profile.resets.length}`;
    }
    const until = value ? Date.now() + parseDuration(value) || Date.parse(value) : 0;
    if (what === 'name' && Buffer.byteLength(value) <= 128 && !/[@\u2028\u202a-\u202e\u2066-\u2069]/.test(value))
      profile.displayName = value;
    else if (what === 'pause' && until <= Date.now() + 366 * UNITS.d) profile.pausedUntil = until;
    else if (what === 'quiet' && /^(\d\d:\d\d-\d\d:\d\d\[.+\])?$/.test(value)) profile.quiet = value;
    else return BAD_REQUEST;
    this.fake.push([name], `event|${name}|${this.fake.time()}|profile|${name}|${what}`, connection);
    return `ok|profile|${what}`;
  }

  /** @param {string} room */
  pinnedIn = (room) => this.fake.said.filter(({ id, to }) => to === room && this.pins.has(id));

  /** @type {Act} */
  do_pin(connection, [id], { name }) {
    const line = this.fake.line(id, name);
    if (!line) return NO_SUCH_MESSAGE;
    if (!line.to.startsWith('#')) return FORBIDDEN;
    if (this.pins.has(line.id)) return `ok|pin|${id}`;
    if (this.pinnedIn(line.to).length >= PINS_MAX) return 'err|TOO_MANY|too many pins';
    this.pins.set(line.id, name);
    this.fake.change(connection, line, 'pinned', name, id);
    return `ok|pin|${id}`;
  }

  /** @type {Act} */
  do_unpin(connection, [id], { name }) {
    const line = this.fake.line(id, name);
    if (!line) return NO_SUCH_MESSAGE;
    if (this.pins.delete(line.id)) this.fake.change(connection, line, 'unpinned', name, id);
    return `ok|unpin|${id}`;
  }

  /** @type {Act} */
  do_pins(connection, [room], { name }) {
    if (!this.fake.rooms.get(room)?.members.includes(name)) return 'err|NOT_A_MEMBER|not a member';
    const lines = this.pinnedIn(room);
    connection.queue.push(...lines.flatMap((line) => this.fake.about(line, name)), ...lines.map((line) => this.fake.print('past', line)));
    return `ok|pins|${room}|${lines.length}|${this.sharedTopics.has(room) ? 'members' : 'owner'}`;
  }

  /** @type {Act} */
  do_mentions(connection, [id], { name: me }) {
    const line = this.fake.line(id, me);
    if (!line) return NO_SUCH_MESSAGE;
    const readers = this.fake.readers(line);
    const unmatched = findMentions(line.text).flatMap((names) => {
      const name = names.find((one) => this.isEveryone(one, readers) || this.fake.accounts.has(one));
      if (!name) return names.length ? `unmatched|${names.at(-1)}|unknown` : [];
      return readers.includes(name) || this.isEveryone(name, readers) ? [] : `unmatched|${name}|outside`;
    });
    connection.queue.push(...unmatched);
    return `ok|mentions|${unmatched.length}`;
  }

  /** @param {FakeLink} link */
  stateOf = ({ isRevoked, uses, expires }) => (isRevoked ? 'revoked' : !uses ? 'used' : expires <= Date.now() ? 'expired' : 'valid');

  /** Returns a room if it is open, or the admin is in it. @param {string} name @param {string} admin */
  visibleRoom(name, admin) {
    const room = this.fake.rooms.get(name);
    return room && (!room.isClosed || room.members.includes(admin)) ? room : undefined;
  }

  /** @param {string} kind @param {string} by @param {number} lifetime @param {number} uses @param {string[]} target */
  addLink(kind, by, lifetime, uses, target) {
    const token = `link-${randomBytes(16).toString('hex')}`;
    const id = (this.fake.id += 1);
    this.links.set(token, { id, kind, by, expires: Date.now() + lifetime, uses, target, isRevoked: false });
    return `ok|admin|${kind}|${id}|${token}`;
  }

  /** @type {Act} */
  do_admin(connection, [action, ...args], { name: me }) {
    if (!this.profileOf(me).isAdmin || (connection.isByTicket && ['invite', 'reset'].includes(action))) return FORBIDDEN;
    if (action === 'setup') return 'err|BAD_REQUEST|this cluster in memory has no hosts';
    if (['reset', 'suspend', 'resume'].includes(action)) return this.changeAccount(action, args[0], me);
    if (action === 'erase' || action === 'owner') return this.changeRoom(connection, action, args, me);
    const valid = [...this.links.values()].filter((link) => this.stateOf(link) === 'valid');
    if (action === 'links') {
      connection.queue.push(
        ...valid.map(
          ({ id, kind, by, expires, uses, target }) => `link|${id}|${kind}|${by}|${printTime(expires)}|${uses}|${target.join(' ')}`,
        ),
      );
      return `ok|admin|links|${valid.length}`;
    }
    if (action === 'revoke') {
      for (const link of valid) link.isRevoked ||= link.id === Number(args[0]);
      return `ok|admin|revoke|${args[0]}`;
    }
    const [lifetime, uses, rooms] = [parseDuration(args[0]), Number(args[1]), args.slice(2)];
    if (action !== 'invite' || !(lifetime <= 30 * UNITS.d && uses >= 1 && uses <= 1000 && rooms.length <= 20)) return BAD_REQUEST;
    return rooms.every((room) => this.visibleRoom(room, me)) ? this.addLink('invite', me, lifetime, uses, rooms) : 'err|NO_SUCH_ROOM|none';
  }

  /** @param {string} action @param {string} name @param {string} admin */
  changeAccount(action, name, admin) {
    const account = this.fake.accounts.get(name);
    if (!account) return 'err|NO_SUCH_USER|none';
    const profile = this.profileOf(name);
    if (profile.isAdmin || (action === 'reset' && profile.isSuspended)) return FORBIDDEN;
    if (action === 'reset') {
      for (const link of this.links.values()) link.isRevoked ||= link.kind === 'reset' && link.uses > 0 && link.target[0] === name;
      return this.addLink('reset', admin, UNITS.d, 1, [name]);
    }
    profile.isSuspended = action === 'suspend';
    if (profile.isSuspended) this.fake.logOut(account);
    return `ok|admin|${action}|${name}`;
  }

  /** @param {Connection} connection @param {string} action @param {string[]} args @param {string} admin */
  changeRoom(connection, action, [subject, owner], admin) {
    const { fake } = this;
    const line = fake.said.find(({ id }) => id === Number(subject));
    const room = this.visibleRoom(line?.to ?? subject, admin);
    if (!room) return action === 'erase' ? NO_SUCH_MESSAGE : 'err|NO_SUCH_ROOM|none';
    if (action === 'erase') fake.said = fake.said.filter((other) => other !== line);
    else if (room.members.includes(owner)) room.members = [...new Set([owner, ...room.members])];
    else return 'err|NOT_A_MEMBER|not a member';
    fake.push(room.members, `event|${room.name}|${fake.time()}|${line ? 'erased' : 'owner'}|${admin}|${line?.id ?? owner}`, connection);
    return `ok|admin|${action}|${subject}`;
  }

  /** @type {Act} */
  do_link(connection, [token]) {
    const link = this.links.get(token);
    if (!link) return FORBIDDEN;
    const state = this.stateOf(link);
    return `ok|link|${link.kind}|${state}|${link.by}|${printTime(link.expires)}|${state === 'valid' ? link.target.join(' ') : ''}`;
  }

  /** @type {Act} */
  do_redeem(connection, [token, name, ...rest], before) {
    const { fake } = this;
    const link = this.links.get(token);
    connection.me = null;
    if (!link || this.stateOf(link) !== 'valid' || !rest.join('') || (link.kind === 'reset' && link.target[0] !== name)) return FORBIDDEN;
    const created = link.kind === 'invite' ? fake.do_create(connection, [name, ...rest], before) : '';
    const account = fake.accounts.get(name);
    if (!account || created.startsWith('err')) return created;
    link.uses -= 1;
    if (created) {
      for (const room of link.target) fake.do_join(connection, [room, name], { ...account, name: link.by });
      return created;
    }
    account.password = rest.join('|');
    account.tickets.clear();
    fake.logOut(account);
    this.profileOf(name).resets.push(`reset|${link.by}|${printTime(Date.now())}`);
    return fake.do_login(connection, [name, ...rest], account);
  }
}
