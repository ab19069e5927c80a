// @ts-check
// The incidents of all the account's rooms, and the requests that change them. Pure.
//
// Three sources tell the state of an incident: the reply to `incidents`, events, and the replies to this connection's own requests,
// which cause no event here. When their order is in doubt, the incidents are listed again.

import { asText, message, sentence } from '../../connection/wire.js';
import { pieces } from '../../store/text/pieces.js';
import { listAnswered } from './actions.js';
import { gravityOf } from './answers.js';
import { Cards } from './cards.js';
import { sumUp } from './requests.js';
import { isHeld } from './shifts.js';

/** @import { Line, Reply, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Incident, Step } from './types.js' */
/** @import { Action, ActionReply, Seen } from '../../store/action-types.js' */
/** @import { Log } from '../../store/log.js' */

const EVENTS = ['triggered', 'paged', 'page_result', 'acknowledged', 'escalated', 'resolved', 'expired'];
/** The replies to these requests contain past events, in the same form as live ones. */
const REPLAYING = ['history', 'find', 'thread', 'toplevel'];
/** The reply to `incidents` has at most this many, and the overflow incidents of full rooms. */
const LISTED_MAX = 1000;
/** The client keeps the first step of an incident and this many of its newest. A page and its result are two. */
const STEPS_MAX = 40;
/** Beyond this many resolved incidents, those are forgotten whose messages no log has. */
const RESOLVED_MAX = 2000;
/** One request names at most this many incidents. */
const IDS_MAX = 100;
/** Stands for all rooms where a room's name is expected. */
const ALL_ROOMS = '';
/** A second test page within this time comes from a double click. */
const DOUBLE_CLICK = 2000;
/** The step that each request adds. @type {Texts} */
const STEP_OF = { acknowledge: 'acknowledged', escalate: 'escalated', resolve: 'resolved' };

export class Incidents {
  /** @type {Map<number, Incident>} */
  unresolved = new Map();
  /** @type {Map<number, Incident>} */
  resolved = new Map();
  #resolvedMax = RESOLVED_MAX;
  isListed = false;
  /** Whether this connection has listed the incidents. */
  isFresh = false;
  /** The request that waits in the outbox for each incident. @type {Map<number, string>} */
  pending = new Map();
  /** The rooms to list again. @type {Set<string>} */
  stale = new Set();
  /** While a list is on its way, the incidents that have changed since it was asked for. @type {Set<number> | null} */
  overtaken = null;
  /** Events that came while a reply with past events was due. @type {string[][]} */
  held = [];
  isFetchingSteps = false;
  isFetchingExpiries = false;
  /** The incidents that have paged this account, for the view to take. @type {Set<number>} */
  pages = new Set();
  /** @type {{ room: string, until: number, result: Promise<{ problem: string, id: number }> } | undefined} */
  lastTest;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
    this.cards = new Cards(this);
  }

  get = (/** @type {number} */ id) => this.unresolved.get(id) ?? this.resolved.get(id);

  /** The unresolved incidents whose message is known. */
  get open() {
    return [...this.unresolved.values()].filter(({ text }) => text);
  }

  /** The known incidents of a room, resolved or not. @param {string} name */
  inRoom(name) {
    return [...this.unresolved.values(), ...this.resolved.values()].filter(({ room }) => room === name);
  }

  /** The incidents among these messages. @param {{ id: number }[]} lines */
  among(lines) {
    return lines.flatMap(({ id }) => this.get(id) ?? []);
  }

  /**
   * Takes an incident of the stored copy. If the list lacks it, it has been resolved since.
   * @param {Pick<Incident, 'id' | 'room' | 'state' | 'name' | 'text'>} stored
   */
  restore(stored) {
    const incident = Object.assign(this.meet(stored.id, stored.room), stored);
    if (stored.state !== 'resolved' && !this.isListed) return;
    incident.hasAllSteps = stored.state === 'resolved';
    if (stored.state !== 'resolved') Object.assign(incident, { state: 'resolved', name: '' });
    this.unresolved.delete(stored.id);
    this.resolved.set(stored.id, incident);
  }

  /** A message or a reply may have been edited or erased without an event, and a card shows their words. @param {Log} log */
  onLogFetched(log) {
    for (const incident of this.among(log.lines)) {
      incident.text = `${log.find(incident.id)?.text}`;
      if (incident.card) this.cards.doubt(incident);
    }
  }

  #forgetResolved() {
    if (this.resolved.size <= this.#resolvedMax) return;
    const needed = new Set(this.needs.logs.list().flatMap(({ lines }) => lines.map(({ id }) => id)));
    for (const id of this.resolved.keys()) if (this.resolved.size > RESOLVED_MAX && !needed.has(id)) this.resolved.delete(id);
    this.#resolvedMax = this.resolved.size + RESOLVED_MAX / 10;
  }

  /** Whether the incidents are known to be those of the cluster. */
  get isCurrent() {
    return this.isFresh && this.needs.session.isServed;
  }

  /** These messages were shown to the person. @param {number[]} ids */
  markSeen(ids) {
    for (const id of ids) {
      const incident = this.unresolved.get(id);
      if (incident) incident.seen = gravityOf(incident);
    }
  }

  /** How bad these incidents are now, or with `wereMarked`, when they were last marked as seen. @param {number[]} ids @returns {Seen} */
  gravities(ids, wereMarked = false) {
    const known = ids.flatMap((id) => this.get(id) ?? []);
    return Object.fromEntries(known.map((incident) => [incident.id, (wereMarked && incident.seen) || gravityOf(incident)]));
  }

  /** Whether the last page of a triggered incident went to this account. @param {Incident} [incident] */
  isPagingMe(incident) {
    return incident?.state === 'triggered' && [this.needs.me, '@all'].includes(incident.name);
  }

  /** Whether an incident pages this account, or will as soon as a bundling pause ends. @param {Incident} incident @param {number} now */
  isDueForMe(incident, now) {
    if (this.isPagingMe(incident)) return true;
    const { me, schedule } = this.needs;
    const due = incident.state === 'triggered' && incident.card?.due;
    const room = schedule.rooms.get(incident.room);
    if (!due || !room || (!due.only && isHeld(room, incident, now))) return false;
    const order = room.order.map(({ name }) => name);
    return me === (due.only || order.find((name) => !due.round.includes(name)) || order[0] || me);
  }

  /** Events may have been missed, so all incidents are listed again. */
  refresh() {
    for (const incident of this.unresolved.values()) incident.hasAllSteps = false;
    this.cards.invalidateAll();
    this.list();
  }

  /** Lists the incidents of a room, or of all. One list is on its way at a time. */
  list(room = ALL_ROOMS) {
    this.stale.add(room);
    this.tick();
  }

  tick() {
    this.#forgetResolved();
    if (!this.stale.size || this.overtaken || !this.needs.session.isLoggedIn) return;
    const [room] = this.stale.has(ALL_ROOMS) ? [ALL_ROOMS] : this.stale;
    if (room) this.stale.delete(room);
    else this.stale.clear();
    const overtaken = (this.overtaken = new Set());
    this.needs.session.ask(['incidents', room, 'details'], ({ code, data }) => {
      this.overtaken = null;
      if (!code) this.takeList(room, data, overtaken);
      this.tick();
    });
  }

  /** The connection is gone, and no reply will come. */
  down() {
    Object.assign(this, { overtaken: null, held: [], isFetchingSteps: false, isFetchingExpiries: false, isFresh: false });
    this.cards.onDisconnected();
  }

  /** @param {string} scope @param {string[][]} data @param {Set<number>} overtaken */
  takeList(scope, data, overtaken) {
    const lines = data.filter(([word]) => word === 'incident');
    const details = readDetails(data);
    const listed = new Set(lines.map(([, id]) => Number(id)));
    const last = !scope && lines.length >= LISTED_MAX ? [...listed].sort((a, b) => a - b)[LISTED_MAX - 1] : Infinity;
    for (const incident of this.unresolved.values()) {
      const { id, room } = incident;
      const isCovered = scope ? room === scope : id <= last;
      if (isCovered && !listed.has(id) && !overtaken.has(id)) this.setState(incident, 'resolved', '');
    }
    for (const [, id, room, state, name, text] of lines) {
      const incident = this.meet(Number(id), room);
      if (incident.state === 'resolved' && overtaken.has(incident.id)) continue;
      incident.text = text;
      if (overtaken.has(incident.id)) continue;
      this.setState(incident, state, name);
      const { result, expiresAt } = details.get(incident.id) ?? {};
      Object.assign(incident, { result, expiresAt });
    }
    for (const [word, ...fields] of data) if (word === 'incident_severity') this.setSeverity(fields);
    // The list was cut off, so rooms with newer messages may have more incidents.
    for (const { name, newest } of this.needs.chats.all.values()) if (name.startsWith('#') && newest > last) this.stale.add(name);
    this.isListed = this.isFresh = true;
  }

  /** @param {string[]} fields */
  setSeverity([id, word, rank]) {
    const incident = this.get(Number(id));
    if (incident) incident.severity = word ? { word, rank: Number(rank) } : undefined;
  }

  /** Returns the incident with this id, which may be new. @param {number} id @param {string} room */
  meet(id, room) {
    const known = this.get(id);
    if (known) return known;
    /** @type {Incident} */
    const incident = {
      id,
      room,
      state: 'triggered',
      name: '',
      text: '',
      steps: [],
      hasAllSteps: false,
      pending: this.pending.get(id) ?? '',
    };
    this.unresolved.set(id, incident);
    return incident;
  }

  /** @param {Incident} incident @param {string} state @param {string} name */
  setState(incident, state, name) {
    const wasPagingMe = this.isPagingMe(incident);
    Object.assign(incident, { state, name });
    // Whoever has just opened the web client is looking at it, and needs no sound for an earlier page.
    if (this.isListed && !wasPagingMe && this.isPagingMe(incident)) this.pages.add(incident.id);
    const [from, to] = state === 'resolved' ? [this.unresolved, this.resolved] : [this.resolved, this.unresolved];
    from.delete(incident.id);
    to.set(incident.id, incident);
    this.needs.copy.touch(incident.room);
  }

  /** Takes an event if it is about an incident, and returns whether it was. @param {string[]} event */
  onEvent(event) {
    if (event[3] === 'severity') {
      // That of a new incident comes before the incident itself.
      this.lastSeverity = event[5].split('|');
      this.setSeverity(this.lastSeverity);
      return true;
    }
    if (!EVENTS.includes(event[3])) return false;
    if (REPLAYING.includes(`${this.needs.session.flights[0]?.fields[0]}`)) this.held.push(event);
    else this.takeLiveEvent(event);
    return true;
  }

  /** A message was pushed. If it is that of an incident, the event `triggered` came before it. @param {Line} line */
  onMessage({ id, text }) {
    const own = this.held.filter((event) => parseInt(event[5]) === id);
    this.held = this.held.filter((event) => !own.includes(event));
    own.forEach((event) => this.takeLiveEvent(event));
    const incident = this.get(id);
    if (!incident) return;
    incident.text = text;
    if (this.lastSeverity?.[0] === `${id}`) this.setSeverity(this.lastSeverity);
  }

  /** A reply is complete. The held events about its messages are past ones, and the others are live. @param {string[][]} data */
  onReply(data) {
    if (!this.held.length) return;
    const texts = new Map(
      data
        .filter(([word]) => word === 'past')
        .map(message)
        .map(({ id, text }) => [id, text]),
    );
    /** @type {Map<Incident, Step[]>} */
    const histories = new Map();
    for (const event of this.held.splice(0)) {
      const id = parseInt(event[5]);
      if (!texts.has(id)) {
        this.takeLiveEvent(event);
      } else if (this.needs.chats.get(event[1]) && !this.needs.logs.erased.includes(id)) {
        const incident = this.meet(id, event[1]);
        histories.set(incident, [...(histories.get(incident) ?? []), stepOf(event)]);
      }
    }
    for (const [incident, steps] of histories) {
      incident.text ||= `${texts.get(incident.id)}`;
      incident.hasAllSteps = true;
      // The history has this connection's own steps, with their true times.
      incident.steps = incident.steps.filter(({ doneAt }) => !doneAt);
      // The newest step may be a live one, which has overtaken the list that is on its way.
      if (this.addSteps(incident, steps) && this.overtaken) this.stale.add(incident.room);
    }
  }

  /** @param {string[]} event */
  takeLiveEvent(event) {
    const incident = this.meet(parseInt(event[5]), event[1]);
    const step = stepOf(event);
    const isPage = step.what === 'paged';
    // The server pages for no incident that is acknowledged, so this state was wrong or the event is late.
    if (isPage && incident.state === 'acknowledged') this.stale.add(incident.room);
    if (step.what === 'triggered') incident.hasAllSteps = true;
    else if (!incident.text && !incident.hasAllSteps && step.what !== 'resolved') this.stale.add(incident.room);
    // A result tells nothing about the state, so a list that is on its way still counts. But that list may have an older result.
    if (!step.result) this.overtaken?.add(incident.id);
    else if (this.overtaken && !this.overtaken.has(incident.id)) this.stale.add(incident.room);
    const isNewest = this.addSteps(incident, [step]);
    if (isNewest && isPage && this.isPagingMe(incident)) this.pages.add(incident.id);
  }

  /** Adds the steps that are not known yet. Returns whether one of them is the newest, and so decides the state. @param {Incident} incident @param {Step[]} steps */
  addSteps(incident, steps) {
    const before = incident.steps;
    // An event that happens while its history is asked for comes twice.
    const isKnown = (/** @type {Step} */ step, /** @type {number} */ at) =>
      !step.doneAt &&
      [...before, ...steps.slice(0, at)].some(({ time, what, name }) => time === step.time && what === step.what && name === step.name);
    const [first, ...later] = [...before, ...steps.filter((step, at) => !isKnown(step, at))].sort((a, b) => a.time - b.time);
    incident.steps = [first, ...later.slice(-STEPS_MAX)];
    this.needs.copy.touch(incident.room);
    const lastPage = incident.steps.findLast(({ what, result }) => result || what === 'paged');
    if (lastPage && !before.includes(lastPage)) incident.result = lastPage.result;
    const newest = [first, ...later].findLast(({ result }) => !result);
    if (!newest || before.includes(newest) || (incident.state === 'resolved' && newest.what !== 'resolved')) return false;
    // The first history of an incident only explains the acknowledgement that was listed.
    const isFirstHistory = !before.length && steps.length > 1;
    if (!isFirstHistory || newest.what !== incident.state) incident.expiresAt = undefined;
    if (newest.what === 'acknowledged' || newest.what === 'resolved') this.setState(incident, newest.what, newest.name);
    // After an escalation or an expiry, nobody is being paged until the next step.
    else this.setState(incident, 'triggered', newest.what === 'paged' ? newest.name : '');
    return true;
  }

  /** Fetches the steps of the first of these incidents that lacks some. @param {Incident[]} shown */
  fetchSteps(shown) {
    const incident = shown.find(({ hasAllSteps }) => !hasAllSteps);
    if (!incident || this.isFetchingSteps || !this.needs.session.isLoggedIn) return;
    this.isFetchingSteps = true;
    this.needs.session.ask(['history', incident.room, incident.id + 1, 1], () => {
      this.isFetchingSteps = false;
      incident.hasAllSteps = true;
    });
  }

  /** Asks when the acknowledgements expire, which no event tells. */
  fetchExpiries() {
    if (!this.needs.session.isLoggedIn || this.overtaken) return;
    const unknown = this.open.filter(({ state, expiresAt }) => state === 'acknowledged' && expiresAt === undefined);
    if (this.isFetchingExpiries || !unknown.length) return;
    const asked = unknown.filter(({ room }) => room === unknown[0].room);
    for (const incident of asked) incident.expiresAt = 0;
    this.isFetchingExpiries = true;
    this.needs.session.ask(['incidents', asked.length > 1 ? asked[0].room : asked[0].id, 'details'], ({ data }) => {
      const details = readDetails(data);
      // After a newer acknowledgement, it has to be asked for again.
      for (const incident of asked) if (incident.expiresAt !== undefined) incident.expiresAt = details.get(incident.id)?.expiresAt ?? 0;
      this.isFetchingExpiries = false;
    });
  }

  /** These messages have a new text, or were removed, which resolves their incidents. @param {number[]} ids @param {string} [text] */
  amend(ids, text = '') {
    for (const id of ids) {
      const incident = this.get(id);
      if (!incident) continue;
      Object.assign(incident, { text, card: undefined });
      this.cards.invalidate(incident);
      if (text) continue;
      this.overtaken?.add(id);
      this.setState(incident, 'resolved', '');
    }
  }

  /** The account has left a room. @param {string} room */
  drop(room) {
    for (const incidents of [this.unresolved, this.resolved]) {
      for (const incident of incidents.values()) if (incident.room === room) incidents.delete(incident.id);
    }
    this.held = this.held.filter((event) => event[1] !== room);
    // A list that is on its way may still have them.
    if (this.overtaken) this.stale.add(ALL_ROOMS);
  }

  /** Opens an incident that pages the account `name`, or else the on-call order. @param {string} room @param {string} name @param {string} typed */
  async trigger(room, name, typed, typedAt = Date.now()) {
    const text = asText(typed);
    if (pieces(text).length > 1) return { problem: sentence('TOO_LONG'), id: 0 };
    const { problem, fields = [] } = await this.needs.outbox.submit({ kind: 'page', chat: room, value: name, text, typedAt });
    return { problem, id: problem ? 0 : Number(fields[2]) };
  }

  /** Opens an incident that pages only this account, unless that is being done, or has just been. @param {string} room */
  sendTestPage(room) {
    const { me } = this.needs;
    if (this.lastTest?.room === room && Date.now() < this.lastTest.until) return this.lastTest.result;
    const until = Date.now() + DOUBLE_CLICK;
    const test = { room, until: Infinity, result: this.trigger(room, me, `Test page for ${me}. No action is needed.`) };
    this.lastTest = test;
    return test.result.finally(() => (test.until = until));
  }

  /** The person's page has opened an incident. @param {Action} action @param {Reply} reply */
  onTriggered({ chat: room, text }, { fields = [] }) {
    const { needs } = this;
    // A caller cannot read the incident. If the account's rooms are merely not listed yet, the list of incidents has it.
    if (!needs.chats.get(room)) return this.list();
    const line = { id: Number(fields[2]), from: needs.me, to: room, time: Date.parse(fields[4]), text };
    needs.logs.add(room, line);
    needs.chats.count(line);
    const incident = this.meet(line.id, room);
    Object.assign(incident, { text, seen: {} });
    this.overtaken?.add(line.id);
    this.addSteps(incident, [{ time: line.time, what: 'triggered', name: needs.me }]);
  }

  /**
   * Acknowledges, escalates or resolves incidents. `more` has the fields after the ids, such as a duration. An incident that is worse than
   * it was `seen` is neither acknowledged nor resolved.
   * @param {string} op @param {number | number[]} target @param {number} now the wall clock, which the new step shows @param {(string | undefined)[]} more
   */
  async act(op, target, now, more = [], seen = this.gravities([target].flat())) {
    const ids = [...new Set([target].flat())];
    const results = [];
    while (ids.length) {
      const part = ids.splice(0, IDS_MAX);
      const fields = [op, part.join(), ...more.flatMap((field) => field || [])];
      const compared = Object.fromEntries(op === 'escalate' ? [] : part.map((id) => [id, seen[id]]));
      results.push(this.needs.outbox.submit({ kind: 'answer', chat: '', target: part[0], fields, time: now, seen: compared }));
    }
    return sumUp(await Promise.all(results));
  }

  /** Shows which incidents these answers wait for. @param {Action[]} actions */
  markPending(actions) {
    if (!actions.length && !this.pending.size) return;
    const before = this.pending;
    this.pending = new Map(actions.flatMap((action) => listAnswered(action).map((id) => [id, `${action.fields?.[0]}`])));
    for (const id of [...before.keys(), ...this.pending.keys()]) Object.assign(this.get(id) ?? {}, { pending: this.pending.get(id) ?? '' });
  }

  /** Returns a text that changes when somebody acts on one of these incidents. @param {number[]} ids */
  describeStates(ids) {
    return ids
      .flatMap((id) => this.get(id) ?? [])
      .map(({ state, name, steps }) => `${state} ${name} ${steps.at(-1)?.time}`)
      .join();
  }

  /** The person's answer has taken effect. If it `isInDoubt`, somebody else may have acted before or after. @param {Action} action @param {ActionReply} reply */
  onAnswered(action, { count = 0, leftOut = [], isInDoubt }) {
    const op = `${action.fields?.[0]}`;
    const matched = listAnswered(action).flatMap((id) => this.unresolved.get(id) ?? []);
    const needsList = isInDoubt || count !== matched.length;
    for (const incident of matched) {
      if (op === 'escalate') this.cards.invalidate(incident);
      if (!count || leftOut.includes(incident.id)) continue;
      this.overtaken?.add(incident.id);
      this.addSteps(incident, [{ time: incident.steps.at(-1)?.time ?? 0, doneAt: action.time, what: STEP_OF[op], name: this.needs.me }]);
      if (needsList) incident.hasAllSteps = false;
    }
    if (needsList) this.list();
  }
}

/** @param {string[]} event @returns {Step} */
function stepOf([, , time, what, name, value]) {
  const [, outcome = '', ...reason] = value.split('|');
  const result = what === 'page_result' ? { name, outcome, reason: reason.join('|') } : undefined;
  return { time: Date.parse(time), what, name, result };
}

/** Parses the `incident_details` lines of a reply, by the ids of their incidents. @param {string[][]} data */
function readDetails(data) {
  const lines = data.filter(([word]) => word === 'incident_details');
  return new Map(
    lines.map(([, id, until, name, outcome, reason]) => {
      const expiresAt = until === '-' ? Infinity : Date.parse(until) || 0;
      return [Number(id), { expiresAt, result: outcome ? { name, outcome, reason } : undefined }];
    }),
  );
}
