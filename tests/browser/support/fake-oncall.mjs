// @ts-check
// The on-call requests of the cluster in memory (fake.mjs). It has no timers: a test pages with `page`, and ends an acknowledgement
// with `expire`. Every time zone is taken for UTC.

/** @typedef {import('./fake.mjs').Act} Act */
/** @typedef {import('./fake.mjs').Connection} Connection */
/** @typedef {{ id: number, room: string, state: string, acknowledger: string, paged: string, events: string[] }} Incident */
/**
 * @typedef {{
 *   rotation: string[], escalate: string, ack_timeout: string, overrides: { name: string, from: number, until: number }[],
 *   heartbeats: Map<string, { timeout: string, time: string, incident?: Incident }>,
 * }} Settings
 */

/** @type {Record<string, number>} */
const UNITS = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 };
const BAD_DURATION = 'err|BAD_REQUEST|a duration must be between 60s and 366d';
const NOT_A_MEMBER = 'err|NOT_A_MEMBER|not a member';
export const ONCALL_SETTINGS = ['rotation', 'escalate', 'ack_timeout'];

/** Returns the milliseconds of a valid duration, or 0. @param {string} text */
function parseDuration(text) {
  const [, count, unit] = text.match(/^(\d+)([smhdw])$/) ?? [];
  const millis = Number(count) * UNITS[unit];
  return millis >= UNITS.m && millis <= 366 * UNITS.d ? millis : 0;
}

/** @param {number} time */
const printTime = (time) => new Date(time).toISOString();

export class FakeOnCall {
  /** The time by which handoffs and overrides are decided. */
  now = () => Date.now();
  /** @type {Map<number, Incident>} */
  incidents = new Map();
  /** @type {Map<string, Settings>} */
  rooms = new Map();

  /** @param {import('./fake.mjs').Fake} fake */
  constructor(fake) {
    this.fake = fake;
  }

  /** Carries out a request, and gives its last line. @param {string} op @param {Parameters<Act>} all */
  serve(op, ...all) {
    const [, args, { name }] = all;
    if (op === 'incidents' && args[1] === 'cards') return 'ok|incidents|0';
    const room = args[0]?.startsWith('#') ? args[0] : this.incidents.get(Number(args[0]))?.room;
    if (room && !this.isMember(room, name)) return NOT_A_MEMBER;
    if (op === 'acknowledge' || op === 'escalate' || op === 'resolve') return this.act(op, ...all);
    return this[
      /** @type {'set' | 'oncall' | 'shifts' | 'schedule' | 'override' | 'trigger' | 'heartbeat' | 'list'} */ (
        op === 'incidents' ? 'list' : op
      )
    ](...all);
  }

  isMember = (/** @type {string} */ room, /** @type {string} */ name) => Boolean(this.fake.rooms.get(room)?.members.includes(name));

  /** Returns the refusal for an account that a request names, if any. @param {string} room @param {string} name */
  checkAccount(room, name) {
    if (!this.fake.accounts.has(name)) return 'err|NO_SUCH_USER|none';
    return this.isMember(room, name) ? '' : NOT_A_MEMBER;
  }

  /** @param {string} room */
  settings(room) {
    /** @type {Settings} */
    const settings = this.rooms.get(room) ?? { rotation: [], escalate: '5m', ack_timeout: '1h', overrides: [], heartbeats: new Map() };
    this.rooms.set(room, settings);
    return settings;
  }

  /** Sends an event to the members of a room, and returns it. @param {string} room @param {Connection | undefined} but @param {unknown[]} rest */
  announce(room, but, ...rest) {
    this.fake.id += 1;
    const event = `event|${room}|${this.fake.time()}|${rest.join('|')}`;
    this.fake.push(this.fake.rooms.get(room)?.members ?? [], event, but);
    return event;
  }

  /** @type {Act} */
  set(connection, [room, what, ...values], { name: me }) {
    if (this.fake.rooms.get(room)?.members[0] !== me) return 'err|FORBIDDEN|not the owner';
    const [value, shift, start] = values;
    if (what === 'rotation') {
      if (values.length !== 1 && !/^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d)?\[[\w/+-]+\]$/.test(start)) return 'err|BAD_REQUEST|not a start';
      if (values.length !== 1 && !parseDuration(shift)) return BAD_DURATION;
      const refusal =
        value &&
        value
          .split(',')
          .map((name) => this.checkAccount(room, name))
          .find(Boolean);
      if (refusal) return refusal;
      this.settings(room).rotation = values;
    } else {
      if (!parseDuration(value) && !(what === 'ack_timeout' && value === '0')) return BAD_DURATION;
      this.settings(room)[what === 'escalate' ? what : 'ack_timeout'] = value;
    }
    this.announce(room, connection, 'oncall', me, '');
    return `ok|set|${room}`;
  }

  /** @type {Act} */
  override(connection, [room, name, start, end], { name: me }) {
    const settings = this.settings(room);
    const refusal = this.checkAccount(room, name);
    if (refusal) return refusal;
    if (end) {
      const from = start ? Date.parse(start) : this.now();
      const until = end.includes('-') ? Date.parse(end) : from + parseDuration(end);
      if (!(until > Math.max(from, this.now()))) return BAD_DURATION;
      settings.overrides.push({ name, from, until });
    } else {
      settings.overrides = settings.overrides.filter((override) => override.name !== name);
    }
    this.announce(room, connection, 'oncall', me, '');
    return `ok|override|${room}`;
  }

  /** The on-call order at a time, and when it may change next. @param {string} room @param {number} time */
  orderAt(room, time, [list = '', shift = '', start = ''] = this.settings(room).rotation) {
    const { overrides } = this.settings(room);
    const names = list ? list.split(',') : [];
    const [first, length] = [Date.parse(start.replace(/\[.*/, 'Z')), parseDuration(shift)];
    const handoffs = length ? Math.max(0, Math.floor((time - first) / length)) : 0;
    let order = names.map((_, place) => names[(place + handoffs) % names.length]).filter((name) => this.isMember(room, name));
    const coming = overrides.filter(({ until }) => until > time);
    const cover = coming.findLast(({ from }) => from <= time)?.name;
    if (cover) order = [cover, ...[...order.slice(1), ...order.slice(0, 1)].filter((name) => name !== cover)];
    const changes = [length ? first + (handoffs + 1) * length : Infinity, ...coming.map(({ from, until }) => (from > time ? from : until))];
    return { order, next: Math.min(...changes), coming };
  }

  /** An unsaved rotation is taken as it is, so it must not have begun. @type {Act} */
  shifts({ queue }, [room, count, ...unsaved]) {
    const rotation = unsaved.length ? unsaved : this.settings(room).rotation;
    queue.push(`rotation|${rotation.join('|')}`, `turns|${rotation[0] ?? ''}`);
    for (let from = this.now(), left = Number(count); left && from < Infinity; left--) {
      const { order, next } = this.orderAt(room, from, rotation);
      queue.push(`shift|${order[0] ?? ''}|${printTime(from)}|${next === Infinity ? '-' : printTime(next)}`);
      from = next;
    }
    return `ok|shifts|${room}|${count}`;
  }

  /** The only entries are overrides, whose ids are their ends. @type {Act} */
  schedule({ queue }, [room, what, id]) {
    if (room === 'rooms') return 'err|BAD_REQUEST|this is not simulated';
    const settings = this.settings(room);
    if (what === 'remove') settings.overrides = settings.overrides.filter(({ until }) => until !== Number(id));
    for (const { name, from, until } of what === 'entries' ? settings.overrides : []) {
      queue.push(`entry|${until}|override|${name}|${printTime(from)}|${printTime(until)}|||current`);
    }
    return `ok|schedule|${room}`;
  }

  /** @type {Act} */
  oncall({ queue }, [room]) {
    const { rotation, escalate, ack_timeout } = this.settings(room);
    const [list = '', shift = '', start = ''] = rotation;
    const { order, next, coming } = this.orderAt(room, this.now());
    queue.push(
      `rotation|${list}|${shift}|${start}|${escalate}|${ack_timeout}`,
      ...coming.map(({ name, from, until }) => `override|${name}|${printTime(from)}|${printTime(until)}`),
      ...order.map((name) => `oncall|${name}|0`),
    );
    return `ok|oncall|${room}|${next === Infinity ? '-' : printTime(next)}`;
  }

  /** The web client sends no `dedup`. @param {Connection | undefined} connection @param {string[]} args @param {import('./fake.mjs').Account} account */
  trigger(connection, [room, name, , ...text], account) {
    const refusal = name && this.checkAccount(room, name);
    if (refusal) return refusal;
    const id = this.fake.id + 3;
    const triggered = `event|${room}|${this.fake.time(id)}|triggered|${account.name}|${id}`;
    this.incidents.set(id, { id, room, state: 'triggered', acknowledger: '', paged: '', events: [triggered] });
    this.fake.store(connection, room, text.join('|'), account);
    return `ok|trigger|${id}|new|${this.fake.time()}`;
  }

  /** The incidents whose messages exist. */
  get stored() {
    const ids = new Set(this.fake.said.map(({ id }) => id));
    return [...this.incidents.values()].filter(({ id }) => ids.has(id));
  }

  /** The events that `history` prints for a message. @param {number} id */
  eventsOf(id) {
    const [first, ...later] = this.incidents.get(id)?.events ?? [];
    return first ? [first, ...later.slice(-20)] : [];
  }

  /** @param {Incident | undefined} incident @param {string} what @param {string} name @param {Connection} [connection] */
  log(incident, what, name, connection) {
    if (!incident) throw new Error('no such incident');
    if (what === 'paged') incident.paged = name;
    if (what === 'acknowledged') incident.acknowledger = name;
    incident.state = what === 'acknowledged' || what === 'resolved' ? what : 'triggered';
    incident.events.push(this.announce(incident.room, connection, what, name, incident.id));
  }

  page = (/** @type {number} */ id, /** @type {string} */ name) => this.log(this.incidents.get(id), 'paged', name);

  expire = (/** @type {number} */ id) => this.log(this.incidents.get(id), 'expired', `${this.incidents.get(id)?.acknowledger}`);

  /** @param {'acknowledge' | 'escalate' | 'resolve'} op @param {Parameters<Act>} all */
  act(op, ...[connection, [target], { name }]) {
    const isRoom = target.startsWith('#');
    if (isRoom && op !== 'acknowledge') return 'err|BAD_REQUEST|an id is needed';
    const ids = target.split(',').map(Number);
    const found = this.stored.filter(({ id, room, state }) => (isRoom ? room === target && state === 'triggered' : ids.includes(id)));
    if (!isRoom && ids.length === 1 && !found.length) return 'err|NO_SUCH_MESSAGE|not an incident';
    const matched = found.filter(({ state }) => state !== 'resolved');
    matched.forEach((incident) => this.log(incident, `${op}d`, name, connection));
    return `ok|${op}|${matched.length}`;
  }

  /** @type {Act} */
  list({ queue }, [only], { name: me }) {
    const texts = new Map(this.fake.said.map(({ id, text }) => [id, text]));
    const listed = this.stored
      .filter(({ id, room, state }) => state !== 'resolved' && (only ? [room, `${id}`].includes(only) : this.isMember(room, me)))
      .slice(0, 1000);
    for (const { id, room, state, acknowledger, paged } of listed) {
      queue.push(`incident|${id}|${room}|${state}|${state === 'triggered' ? paged : acknowledger}|${texts.get(id)?.slice(0, 300)}`);
    }
    return `ok|incidents|${listed.length}`;
  }

  /** @type {Act} */
  heartbeat(connection, [room, name, value], account) {
    const { heartbeats } = this.settings(room);
    const known = heartbeats.get(name) ?? { timeout: '25h', time: printTime(this.now()) };
    const isDown = (/** @type {typeof known} */ { incident }) => Boolean(incident) && incident?.state !== 'resolved';
    if (!name) {
      heartbeats.forEach((one, key) => connection.queue.push(`heartbeat|${key}|${one.timeout}|${one.time}|${isDown(one) ? 'down' : 'up'}`));
    } else if (value === 'fail') {
      const id = this.trigger(connection, [room, '', '', `heartbeat ${name} failed`], account).split('|')[2];
      heartbeats.set(name, { ...known, incident: this.incidents.get(Number(id)) });
    } else {
      if (isDown(known)) this.log(known.incident, 'resolved', account.name, connection);
      if (value === '0') heartbeats.delete(name);
      else heartbeats.set(name, { timeout: value ?? known.timeout, time: printTime(this.now()) });
    }
    return `ok|heartbeat|${room}|${heartbeats.size}`;
  }
}
