// @ts-check
// Which people are online, and the members of the open room. Pure.

import { exactly, hashOf } from '../connection/wire.js';

/** @import { Store } from './store.js' */

/** No event says that a member is online. After an event in a room, all its members would ask at the same moment: they ask later. */
const LOOK_EVERY = 30_000;
const LOOK_SOON = 2000;
/** After a reconnect, pages ask at different moments. */
const LOOK_SPREAD = 10_000;
/** Letters of the names in one question about presence: a regex has at most 1 KiB. */
const NAMES_MAX = 300;

export class Presence {
  /** @type {{ people: { name: string, isOwner: boolean, isHere: boolean }[], all: number } | null} */
  here = null;
  /** @type {Set<string>} */
  online = new Set();
  lookAt = 0;

  /** @param {Pick<Store, 'changed' | 'chats' | 'directory' | 'groups' | 'me' | 'session' | 'stars'>} store */
  constructor(store) {
    this.store = store;
  }

  tick() {
    if (this.store.session.now - this.lookAt >= LOOK_EVERY) this.look();
  }

  /** Something has happened in the open room. */
  lookSoon() {
    this.lookAt = Math.min(this.lookAt, this.store.session.now - LOOK_EVERY + LOOK_SOON);
  }

  /** The chats were listed. */
  lookAgain() {
    if (this.here) this.lookAt = this.store.session.now - LOOK_EVERY + hashOf(this.store.me, LOOK_SPREAD);
    else this.look();
  }

  look() {
    const { store } = this;
    const name = store.chats.open;
    this.lookAt = store.session.now;
    if (!store.session.isLoggedIn) return;
    const people = [...new Set([name, ...store.chats.all.keys(), ...store.stars.all, ...store.directory.withoutChat])].filter(
      (chat) => chat && !chat.startsWith('#'),
    );
    const online = new Set();
    while (people.length) {
      const asked = people.splice(0, 1);
      while (people.length && [...asked, people[0]].join('').length <= NAMES_MAX) asked.push(...people.splice(0, 1));
      store.session.poll(['who', exactly(...asked)], ({ data }) => {
        data.forEach(([, person]) => online.add(person));
        this.online = online;
      });
    }
    if (!name.startsWith('#')) return;
    store.session.poll(['members', name], ({ code, fields, data }) => {
      if (code || name !== store.chats.open) return;
      // Opening a room forgets its members.
      if (!this.here) store.changed();
      const members = data.map(([, person, rank, state]) => ({ name: person, isOwner: rank === 'owner', isHere: state === 'online' }));
      this.here = { people: members, all: Number(fields?.[4]) };
      store.groups.onMembers(name, this.here.all);
      store.directory.addPeople(members.map((member) => member.name));
      for (const member of members) this.online[member.isHere ? 'add' : 'delete'](member.name);
    });
  }
}
