// @ts-check
// The copy of the unresolved incidents, the schedules and the rooms that take callers in the browser's storage, which is shown until a
// replica answers. Pure.

import { hasChanged } from '../../store/inputs.js';

/** @import { Needs } from './index.js' */
/** @import { Card } from './types.js' */

export const SAVED_ON_CALL = 'oncall';
/** A change is saved after this time at the latest. Without a change, the copy's time is renewed at the longer interval. */
const SAVE_EVERY = 1000;
const STAMP_EVERY = 60_000;
/** These limits leave room in the storage for the login and unsent messages. */
const INCIDENTS_MAX = 1100;
const LETTERS_MAX = 300;
const ROOMS_MAX = 50;

/** JSON has `null` in place of `Infinity`, and the copy has no other `null`. @param {string} _ @param {unknown} value */
const reviveInfinity = (_, value) => value ?? Infinity;

/** Marks a text that is cut, also one that 0.10.0 has cut without a mark. @param {string} text */
const shorten = (text) => (text.length < LETTERS_MAX ? text : `${text.slice(0, LETTERS_MAX)}…`);

/** Keeps what is needed during an outage: the title and the runbook. @param {Card} card @returns {Card} */
function abridge(card) {
  const [first] = card.alerts;
  const links = first.links.filter(([name, url]) => name === 'Runbook' && url.length <= LETTERS_MAX);
  return { ...card, alerts: [{ ...first, description: '', labels: [], links }] };
}

export class SavedOnCall {
  /** The last time at which the incidents were known to be those of the cluster, or 0. */
  currentAt = 0;
  savedAt = 0;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** Loads the copy. */
  restore() {
    const { keep, incidents, schedule, callable } = this.needs;
    const copy = JSON.parse(JSON.stringify(keep.get(SAVED_ON_CALL, {})), reviveInfinity);
    this.currentAt = this.savedAt = copy.currentAt ?? 0;
    for (const saved of copy.incidents ?? [])
      Object.assign(incidents.meet(saved.id, saved.room), saved, { text: shorten(saved.text), asOf: this.currentAt });
    schedule.rooms = new Map(copy.rooms);
    callable.rooms = copy.callable ?? [];
    for (const room of [...schedule.rooms.keys(), ...incidents.open.map((incident) => incident.room)]) this.needs.chats.meet(room);
  }

  /** Saves the copy if that is due. @param {number} now the wall clock */
  update(now) {
    const { incidents, schedule, callable } = this.needs;
    if (incidents.isCurrent) this.currentAt = now;
    const age = Math.abs(now - this.savedAt);
    if (age < SAVE_EVERY || !incidents.isListed) return;
    if (hasChanged(this, [incidents.open, schedule.rooms, callable.rooms]) || age >= STAMP_EVERY) this.save(now);
  }

  /** @param {number} now */
  save(now) {
    const { keep, me, incidents, schedule, callable } = this.needs;
    if (!incidents.isListed || keep.get('name') !== me) return;
    this.savedAt = now;

    // Another tab may still have a connection.
    if (!incidents.isCurrent && keep.get(SAVED_ON_CALL)?.currentAt > this.currentAt) return;
    const open = incidents.open.slice(-INCIDENTS_MAX).map(({ id, room, state, name, text, severity, result, expiresAt, card }) => ({
      id,
      room,
      state,
      name,
      text: shorten(text),
      severity,
      result,
      expiresAt,
      card: card && abridge(card),
    }));
    const rooms = schedule.inUse.slice(0, ROOMS_MAX);
    // If the new copy does not fit, the old one must not stay: it may have an erased text.
    keep.set(SAVED_ON_CALL);
    const copy = { currentAt: this.currentAt, incidents: open, rooms, callable: callable.rooms.slice(0, ROOMS_MAX) };
    if (open.length || rooms.length || copy.callable.length) keep.set(SAVED_ON_CALL, copy);
  }
}
