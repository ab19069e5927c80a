// @ts-check
// Who is typing. A *place* is the name of a chat, followed for a thread by a space and its root. Pure.

import { chatOf } from '../connection/wire.js';
import { describePerson } from './names.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from './store.js' */

/** A notice is repeated after this time, and ends after twice as long, as in IRC. */
const REPEAT = 3000;

export class Typing {
  /** @type {{ place: string, name: string, until: number }[]} */
  others = [];
  /** The last notice that this tab has sent. */
  own = { place: '', time: 0 };

  /** @param {Pick<Store, 'changed' | 'keep' | 'me' | 'people' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  get isOn() {
    return !this.store.keep.get('hidesTyping');
  }

  toggle() {
    this.store.keep.set('hidesTyping', this.isOn || undefined);
    if (this.store.session.isLoggedIn) this.subscribe();
  }

  subscribe() {
    this.store.session.ask(['typing', this.isOn ? 'on' : 'off']);
  }

  /** The person has changed a draft. @param {string} place @param {boolean} isActive @param {number} now */
  announce(place, isActive, now) {
    const age = place === this.own.place ? now - this.own.time : Infinity;
    if (!this.isOn || !this.store.session.isLoggedIn || (isActive ? age < REPEAT : age > 2 * REPEAT)) return;
    this.own = { place, time: isActive ? now : 0 };
    this.store.session.ask(['typing', isActive ? 'active' : 'done', ...place.split(' ')], undefined, { isOnce: true, isQuiet: true });
  }

  /** @param {string[]} event */
  onEvent([, chat, , , name, value]) {
    const [state, root] = value.split('|');
    const place = root ? `${chat} ${root}` : chat;
    const known = this.others.find((other) => other.name === name);
    const notice = { place, name, until: state === 'active' ? this.store.session.now + 2 * REPEAT : 0 };
    if (known) Object.assign(known, notice);
    else this.others.push(notice);
  }

  /** @param {Line} line */
  onMessage(line) {
    this.others = this.others.filter(({ place, name }) => name !== line.from || place.split(' ')[0] !== chatOf(line, this.store.me));
  }

  tick() {
    const before = this.others.length;
    this.others = this.others.filter(({ until }) => until > this.store.session.now);
    if (this.others.length < before) this.store.changed();
  }

  /** @param {string} place */
  describe(place) {
    const names = this.others
      .filter((other) => other.place === place && other.until)
      .map(({ name }) => describePerson(name, this.store.people.get(name).displayName));
    if (!names.length || !this.isOn) return '';
    return `${names.length > 2 ? 'Several people' : names.join(' and ')} ${names.length > 1 ? 'are' : 'is'} typing…`;
  }
}
