// @ts-check
// The schedules and job heartbeats of the account's rooms, and when each is fetched. Pure.

import { PAGER } from '../../connection/wire.js';
import { fetchReach, hasNoTestedPhone, lacksPhone } from '../phones/reach.js';
import { change } from './requests.js';
import { fetchAbsences, fetchEntries, fetchHeartbeats, fetchOutlook, fetchSchedule, hasShifts, isInUse, listScheduled } from './shifts.js';

/** @import { Fields, Line, Reply } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Absence, RoomSchedule } from './types.js' */

/** If this device's clock is ahead, the next change is asked for again, less often the longer it seems overdue. */
const ASK_AGAIN_MIN = 2000;
const ASK_AGAIN_MAX = 60_000;
/** No event tells of a report or a new push subscription, so what is shown is renewed at this interval. */
const SHOWN_FRESH = 10_000;
/** The pause before a fetch for which nobody waits. */
const BACKGROUND_PAUSE = 2000;
/** While a view shows all rooms, this many are fetched at a time. */
const ROOMS_AT_ONCE = 25;
/** These events can change the on-call order. */
const MEMBER_EVENTS = ['joined', 'left', 'removed'];

export class Schedule {
  /** @type {Map<string, RoomSchedule>} */
  rooms = new Map();
  /** When each room was asked for, by the wall clock. A room that may have changed since is missing. @type {Map<string, number>} */
  checked = new Map();
  /** The room that the tab *Schedule* shows first. */
  shownRoom = '';
  /** The names of the open views that show all rooms. @type {Set<string>} */
  views = new Set();
  /** The account's own absences, if the replica has listed them. @type {Absence[] | undefined} */
  absences;
  /** When they were asked for, or 0 if they may have changed. */
  absencesCheckedAt = 0;
  /** The rooms that have or had anything to do with paging, as far as they are known. @type {Set<string>} */
  #paging = new Set();
  /** The request for those rooms, unless they may have changed since. @type {Promise<void> | undefined} */
  #listing;
  #isListing = false;
  #isListed = false;
  isFetching = false;
  /** When the last fetch began. */
  fetchedAt = 0;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** What is known about the open room. */
  get current() {
    return this.rooms.get(this.needs.chats.open);
  }

  /** The rooms that use on-call, by name. */
  get inUse() {
    return [...this.rooms].filter(([, schedule]) => isInUse(schedule)).sort(([a], [b]) => a.localeCompare(b));
  }

  /** All rooms of the account. */
  get joined() {
    return [...this.needs.chats.listed].filter((name) => name.startsWith('#'));
  }

  /** The account's rooms that may use on-call. */
  get candidates() {
    return this.joined.filter((room) => this.#mayPage(room));
  }

  /** Until the server has listed the rooms that do, any may. @param {string} room */
  #mayPage(room) {
    return !this.#isListed || this.#paging.has(room);
  }

  /** Resolves with those of these rooms that use on-call, or ever did. @param {string[]} rooms */
  async filterPaging(rooms) {
    await this.#list();
    return rooms.filter((room) => this.#mayPage(room));
  }

  /** Asks for the rooms that page, unless they are known. */
  #list() {
    this.#listing ??= new Promise((resolve) => {
      const done = (/** @type {Reply} */ { fields, data }) => {
        this.#isListing = false;
        this.#isListed = Boolean(fields);
        for (const [, room] of data) this.#paging.add(room);
        resolve();
      };
      this.#isListing = this.needs.session.isLoggedIn;
      if (this.needs.session.isLoggedIn) this.needs.session.ask(['schedule', 'rooms'], done, { isOnce: true, lost: resolve });
      else resolve();
    });
    return this.#listing;
  }

  /** The account may be in other rooms. */
  onRoomsChanged() {
    this.#listing = undefined;
  }

  /** Has a room fetched again. @param {string} room */
  invalidate(room) {
    this.checked.delete(room);
    this.#paging.add(room);
  }

  /** Events may have been missed, so all rooms are fetched again. */
  refresh() {
    this.onRoomsChanged();
    this.checked.clear();
    this.absencesCheckedAt = 0;
  }

  /** @param {string[]} event */
  onEvent([, room, , what]) {
    // Members of a room without a rotation do not all ask whenever somebody joins.
    if (what === 'oncall' || (MEMBER_EVENTS.includes(what) && hasShifts(this.rooms.get(room)))) this.invalidate(room);
    if (what === 'triggered') this.#paging.add(room);
  }

  /** Only a notice tells of some changes, such as the suspension of the person on call. @param {Line} line */
  onMessage({ from, to }) {
    if (from !== PAGER) return;
    this.invalidate(to);
    this.needs.absences.expire();
  }

  /** Whether an account is in the open room's schedule. @param {string} name */
  includes(name) {
    return Boolean(this.current && listScheduled(this.current).includes(name));
  }

  /** @param {string} room is empty unless the address names one */
  showRoom(room) {
    if (room === this.shownRoom) return;
    this.shownRoom = room;
    this.checked.delete(room);
  }

  get isViewOpen() {
    return this.views.size > 0;
  }

  /** @param {string} view @param {boolean} isOpen */
  showAll(view, isOpen) {
    if (isOpen && !this.isViewOpen) this.refresh();
    if (isOpen) this.views.add(view);
    else this.views.delete(view);
  }

  /** Drops the rooms that the account has left, and fetches the next ones that may have changed. @param {number} now the wall clock */
  update(now) {
    const { chats } = this.needs;
    const { isLoggedIn } = this.needs.session;
    if (!isLoggedIn || !chats.isListed || this.isFetching) return;
    for (const room of this.rooms.keys()) {
      if (chats.get(room)) continue;
      this.rooms.delete(room);
      this.checked.delete(room);
    }
    this.fetchedAt ||= now;
    const isRested = Math.abs(now - this.fetchedAt) >= BACKGROUND_PAUSE;
    if (this.isViewOpen || isRested) this.#list();
    const rooms = this.chooseRooms(now, isRested).slice(0, this.isViewOpen ? ROOMS_AT_ONCE : 1);
    if (rooms.length) this.#fetchAll(rooms, now);
    if (this.views.has('on call') && Math.abs(now - this.absencesCheckedAt) >= SHOWN_FRESH) this.fetchAbsences(now);
  }

  /** @param {string[]} rooms @param {number} now */
  async #fetchAll(rooms, now) {
    Object.assign(this, { isFetching: true, fetchedAt: now });
    await Promise.all(rooms.map((room) => this.fetch(room, now)));
    this.isFetching = false;
    this.needs.changed();
  }

  /** @param {number} now */
  async fetchAbsences(now) {
    this.absencesCheckedAt = now;
    this.absences = (await fetchAbsences(this.needs.session)) ?? this.absences;
    this.needs.changed();
  }

  /** Lists the rooms that are due, the most urgent first. @param {number} now @param {boolean} isRested */
  chooseRooms(now, isRested) {
    const { needs, shownRoom, isViewOpen } = this;
    const ageOf = (/** @type {string} */ room) => Math.abs(now - (this.checked.get(room) ?? Infinity));
    const isDue = (/** @type {string} */ room) => {
      const overdue = now - (this.rooms.get(room)?.nextChange ?? Infinity);
      return !this.checked.has(room) || (overdue >= 0 && ageOf(room) >= Math.min(Math.max(overdue / 2, ASK_AGAIN_MIN), ASK_AGAIN_MAX));
    };
    const inUse = this.inUse.map(([room]) => room);
    const others = (isViewOpen || isRested) && !this.#isListing ? this.candidates : [];
    const wanted = new Set([shownRoom, needs.chats.open, ...inUse, ...others]);
    const due = [...wanted].filter((room) => room.startsWith('#') && needs.chats.get(room) && isDue(room));
    if (due.length || !isRested) return due;
    const listed = [...this.rooms].filter(([, { reach }]) => reach?.isListed).map(([room]) => room);
    const shown = isViewOpen
      ? [shownRoom, ...inUse, ...listed].filter((room) => needs.chats.get(room))
      : hasNoTestedPhone(this.current?.reach)
        ? [needs.chats.open]
        : [];
    shown.push(...inUse.filter((room) => lacksPhone(this.rooms.get(room)?.reach, needs.me)));
    return [...new Set(shown)].sort((a, b) => ageOf(b) - ageOf(a)).filter((room) => ageOf(room) >= SHOWN_FRESH);
  }

  /** @param {string} room @param {number} now */
  async fetch(room, now) {
    const { needs } = this;
    this.checked.set(room, now);
    const isShown = this.isViewOpen;
    const [schedule, heartbeats, reach, outlook, entries] = await Promise.all([
      fetchSchedule(needs.session, room, now, isShown),
      isShown ? fetchHeartbeats(needs.session, room) : undefined,
      isShown ? fetchReach(needs.session, room) : undefined,
      isShown ? fetchOutlook(needs.session, room) : undefined,
      isShown ? fetchEntries(needs.session, room) : undefined,
    ]);
    const known = this.rooms.get(room);
    if (schedule)
      this.rooms.set(room, {
        ...schedule,
        heartbeats: heartbeats ?? known?.heartbeats ?? [],
        reach: reach ?? known?.reach,
        outlook: outlook ?? known?.outlook,
        entries: entries ?? known?.entries,
      });
    needs.changed();
    if (!isShown && schedule?.order.some(({ name }) => room === needs.chats.open || name === needs.me)) this.updateReach(room);
  }

  /** The bar above the open room warns of untested phones, but its schedule must not wait for that. @param {string} room */
  async updateReach(room) {
    const reach = await fetchReach(this.needs.session, room);
    const known = this.rooms.get(room);
    if (!reach || !known) return;
    this.rooms.set(room, { ...known, reach });
    this.needs.changed();
  }

  /** Sends a change of the schedule or of a heartbeat. Returns why it was refused, if it was. @param {Fields} request @param {string} [account] */
  async change(request, account) {
    const { problem } = await change(this.needs.session, request, account);
    this.invalidate(`${request[1]}`);
    if (request[0] === 'absence') {
      this.refresh();
      this.needs.absences.expire();
    }
    // Removing a heartbeat resolves its incident, and this connection gets no event for that.
    if (request[0] === 'heartbeat') this.needs.incidents.list(`${request[1]}`);
    this.needs.changed();
    return problem;
  }
}
