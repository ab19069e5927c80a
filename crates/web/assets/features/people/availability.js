// @ts-check
// A person's *availability* is their status, their absence and their pause, each with its end. Pure, except that it reads the date.

import { inside } from '../../connection/wire.js';
import { findMentions } from '../../store/text/mentions.js';
import { formatShortTime } from '../../store/dates.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Person } from '../../store/people/people.js' */

/** While somebody types a name, a person is looked up at most this often. */
const FRESH_FOR = 10_000;
/** So many people of a list, or of those whom a message mentions, are looked up. */
const NAMES_MAX = 6;

/**
 * Words an availability. An end that several parts share is named once.
 * @param {Pick<Person, 'status' | 'pausedUntil'>} person @param {number} absentUntil @param {number} now
 */
export function describeAvailability({ status, pausedUntil }, absentUntil, now) {
  const parts = [
    { text: inside(status?.text ?? ''), until: status?.until ?? 0 },
    { text: 'Absent', until: absentUntil },
    { text: 'Notifications paused', until: pausedUntil },
  ].filter(({ until }) => until > now);
  const describeEnd = (/** @type {number} */ until) => ` until ${formatShortTime(until, now).replace(/ 00:00$/, '')}`;
  const groups = [...new Set(parts.map(({ until }) => until))].map((end) => {
    const texts = parts.filter(({ until }) => until === end).map(({ text }, at) => (at ? text.toLowerCase() : text));
    return texts.join(', ') + (end === Infinity ? '' : describeEnd(end));
  });
  return groups.join(' · ');
}

export class Availability {
  /** When each name was last looked up. @type {Map<string, number>} */
  #askedAt = new Map();
  #showList = () => {};

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** Words what is known of an account, and schedules a lookup if that is old. @param {string} name */
  describe(name) {
    return describeAvailability(this.needs.people.get(name), this.needs.oncall.absences.endOf(name), Date.now());
  }

  /** Shows a list of suggested people now, and the newest such list again when a lookup has ended. @param {string[]} names @param {(names: string[]) => void} show */
  follow(names, show) {
    const { now, isLoggedIn } = this.needs.session;
    this.#showList = () => show(names);
    this.#showList();
    for (const [name, askedAt] of this.#askedAt) if (now - askedAt >= FRESH_FOR) this.#askedAt.delete(name);
    const due = names.slice(0, NAMES_MAX).filter((name) => !this.#askedAt.has(name));
    if (!due.length || !isLoggedIn) return;
    for (const name of due) this.#askedAt.set(name, now);
    this.#lookUp(due).then(() => this.#showList());
  }

  /** @param {string[]} names */
  #lookUp(names) {
    return Promise.all([this.needs.people.lookUp(names), this.needs.oncall.absences.lookUp(names)]);
  }

  /** Tells the writer of a message, in a note below it, about those whom it mentions. A direct chat shows that anyway. @param {Line} line */
  onSent({ id, to, text }) {
    const { needs } = this;
    const mentions = to.startsWith('#') ? findMentions(text) : [];
    if (!mentions.length) return;
    needs.search.resolveMentions(mentions, async (pick) => {
      const isOther = (/** @type {string} */ name) => name !== needs.me && name !== 'all' && !needs.directory.everyone.includes(name);
      const names = pick(mentions).filter(isOther).slice(0, NAMES_MAX);
      if (!names.length) return;
      await this.#lookUp(names);
      const notes = names
        .filter((name) => this.describe(name))
        .map((name) => `${needs.people.label(name)}: ${this.describe(name)}. Only you see this.`);
      for (const log of needs.logs.list(to).filter((one) => one.isLive && one.find(id))) {
        for (const note of notes) log.note(note, Date.now());
      }
      needs.changed();
    });
  }
}
