// @ts-check
// The rooms and accounts of the server that this account can see. No event announces a new one, so they are fetched from time to time. Pure.

import { PAGER } from '../connection/wire.js';
import { EVERYONE } from './text/mentions.js';
import { mayBeGroup } from './groups.js';

/** @import { Store } from './store.js' */

/** A room as the request `rooms` lists it. @typedef {{ name: string, members: number, isPrivate: boolean, topic: string }} RoomInfo */

/** The sidebar lists this many people with whom there is no chat yet. The others are found by typing a name. */
const PEOPLE_SHOWN = 30;

export class Directory {
  /** The public rooms, and the private rooms of this account. @type {Map<string, RoomInfo>} */
  rooms = new Map();
  /** The first page of account names, sorted. It is replaced when it changes. @type {ReadonlySet<string>} */
  people = Object.freeze(new Set());
  /** This account's rooms at the time of the last request for rooms. @type {Set<string>} */
  requested = new Set();
  /** @type {Set<string>} */
  archived = new Set();

  /** @param {Pick<Store, 'alerts' | 'chats' | 'me' | 'people' | 'presence' | 'session' | 'traits'>} store */
  constructor(store) {
    this.store = store;
  }

  /** @param {string} room */
  isPrivate(room) {
    return Boolean(this.rooms.get(room)?.isPrivate);
  }

  /** Whether this account has entered a room that the last request for rooms could not know. */
  get lacksRoom() {
    return [...this.store.chats.all.keys()].some((name) => name.startsWith('#') && !this.rooms.has(name) && !this.requested.has(name));
  }

  /** The public rooms that this account has not joined, the largest first. */
  get joinable() {
    const rooms = [...this.rooms.values()].filter(({ name, isPrivate }) => !isPrivate && !this.store.chats.get(name));
    return rooms.sort((a, b) => b.members - a.members);
  }

  /** The first of the other accounts with which there is no direct chat. */
  get withoutChat() {
    const shown = [];
    for (const name of this.people) {
      if (shown.length === PEOPLE_SHOWN) break;
      if (name !== this.store.me && !this.store.chats.get(name) && this.isReachable(name)) shown.push(name);
    }
    return shown;
  }

  /** Whether an account can read what is written to it, as far as that is known. Lists offer no others. @param {string} name */
  isReachable(name) {
    return name !== PAGER && !this.store.people.get(name).isSuspended && !this.store.traits.has(name, 'program');
  }

  /** Whether an account of this name is known to exist. @param {string} name */
  hasAccount(name) {
    const { me, chats, presence } = this.store;
    return (
      name === me || this.people.has(name) || chats.all.has(name) || Boolean(presence.here?.people.some((member) => member.name === name))
    );
  }

  /** The names that mention all members of the open chat. */
  get everyone() {
    const { presence, traits } = this.store;
    const { open } = this.store.chats;
    if (!open.startsWith('#')) return [];
    // A member with such a name keeps its mentions only if the account is older than the alias.
    const isTaken = (/** @type {string} */ name) =>
      presence.here?.people.some((member) => member.name === name) && !traits.has(name, 'alias');
    return EVERYONE.filter((name) => name === 'all' || !isTaken(name));
  }

  /** Adds accounts that the members of a room have shown to exist. @param {string[]} names */
  addPeople(names) {
    if (names.some((name) => !this.people.has(name))) this.people = Object.freeze(new Set([...this.people, ...names].sort()));
  }

  /** Records that a room is `open` or `closed`. @param {string} name @param {string} access */
  setAccess(name, access) {
    this.rooms.set(name, { name, members: 0, topic: '', ...this.rooms.get(name), isPrivate: access === 'closed' });
    if (mayBeGroup(name) && this.store.session.isLoggedIn) this.store.alerts.fetchLevels();
  }

  /** Fetches all rooms, page by page. @param {() => void} done @param {string[][]} before the lines of the earlier pages */
  fetchRooms(done, before = []) {
    this.requested = new Set(this.store.chats.all.keys());
    const after = before.length ? [`>${before.at(-1)?.[1]}`, ''] : [];
    this.store.session.poll(
      ['rooms', ...after],
      ({ code, data, fields }) => {
        if (code) return;
        const lines = [...before, ...data];
        if (data.length && Number(fields?.[3]) > data.length) return this.fetchRooms(done, lines);
        this.rooms = new Map(
          lines.map(([, name, members, access, topic]) => [
            name,
            { name, members: Number(members), isPrivate: access === 'closed', topic },
          ]),
        );
        done();
      },
      { lost: () => this.requested.clear() },
    );
  }

  /** Fetches the archived rooms, page by page. @param {string[]} before those of the earlier pages */
  fetchArchived(before = []) {
    this.store.session.poll(['archive', ...before.slice(-1).map((name) => `>${name}`)], ({ data, fields }) => {
      const names = [...before, ...data.map(([, name]) => name)];
      if (fields?.[3]) return this.fetchArchived(names);
      this.archived = new Set(names);
    });
  }

  /** Fetches the accounts, and asks which of those in the sidebar are online. @param {() => void} [done] */
  fetchPeople(done) {
    this.store.session.poll(['list', '.'], ({ code, data }) => {
      if (code) return;
      const before = `${this.withoutChat}`;
      const names = data.map(([, name]) => name);
      // Another set has all avatars painted again.
      if (`${names}` !== `${[...this.people]}`) this.people = Object.freeze(new Set(names));
      if (before !== `${this.withoutChat}`) this.store.presence.look();
      done?.();
    });
  }
}
