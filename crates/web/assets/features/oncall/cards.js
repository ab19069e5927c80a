// @ts-check
// Fetches the title, the links and the details of incidents, and again whenever they may have changed. Pure.

import { PAGER } from '../../connection/wire.js';
import { findIncidents } from '../../store/text/notices.js';

/** @import { Line, Reply } from '../../connection/wire.js' */
/** @import { Incidents } from './incidents.js' */
/** @import { Card, Incident } from './types.js' */

/** One request names at most this many incidents. */
const IDS_MAX = 100;
/** These events can come with a new alert. */
const CHANGING_EVENTS = ['severity', 'escalated', 'expired'];

export class Cards {
  /** The incidents whose card is up to date, or on its way. @type {WeakSet<Incident>} */
  #fresh = new WeakSet();
  /** The incidents on the screen, which are fetched first, even if they are resolved. @type {Set<Incident>} */
  #shown = new Set();
  /** The incidents whose steps are on the screen. @type {Set<Incident>} */
  #unfolded = new Set();
  /** The incidents whose card may have changed, and so is not stored. @type {WeakSet<Incident>} */
  #doubted = new WeakSet();
  /** The incidents of which the cluster has no card. @type {WeakSet<Incident>} */
  #cardless = new WeakSet();
  #isFetching = false;
  #idsMax = IDS_MAX;
  #incidents;
  /** Whether the incidents of the first list have their cards, and so their order. */
  isLoaded = false;

  /** @param {Incidents} incidents */
  constructor(incidents) {
    this.#incidents = incidents;
  }

  /** A card is being drawn. @param {Incident} incident */
  want(incident, needsSteps = false) {
    // One that was resolved while this device was away does not say by whom.
    if (!incident.hasAllSteps && (needsSteps || (incident.state === 'resolved' && !incident.name))) this.#unfolded.add(incident);
    if (!this.#fresh.has(incident)) this.#shown.add(incident);
  }

  /** @param {Incident} [incident] */
  invalidate(incident) {
    if (!incident) return;
    this.#fresh.delete(incident);
    this.doubt(incident);
  }

  /** @param {Incident} incident */
  doubt(incident) {
    this.#doubted.add(incident);
    this.#incidents.needs.copy.touch(incident.room);
  }

  /** @param {Incident} incident */
  isInDoubt(incident) {
    return this.#doubted.has(incident);
  }

  /** Whether the stored copy needs the card of an incident. @param {Incident} incident */
  isLacking(incident) {
    return this.#doubted.has(incident) || (!incident.card && !this.#cardless.has(incident));
  }

  /** @param {Incident[]} incidents */
  fetchAhead(incidents) {
    this.#ask(incidents.slice(0, this.#idsMax));
  }

  invalidateAll() {
    this.#fresh = new WeakSet();
  }

  onDisconnected() {
    this.#isFetching = false;
    this.invalidateAll();
  }

  /** @param {string[]} event */
  onEvent([, room, , what, by, value = '']) {
    const incidents = this.#incidents;
    const [id, rest] = value.split('|');
    const repeated = what === 'replied' && incidents.unresolved.get(Number(rest));
    const incident = incidents.get(Number(id));
    if (CHANGING_EVENTS.includes(what)) this.invalidate(incident);
    if (what === 'paged' || what === 'acknowledged') delete incident?.card?.due;
    // A card that is on its way may have been read before the page.
    if (what === 'paged' && this.#isFetching) this.invalidate(incident);
    // A card can show the words of a reply.
    if (what === 'erased') this.#invalidateRoom(room);
    if (what === 'edited' && rest !== undefined) this.#invalidateRoom(room, by);
    if (!repeated || (repeated.card?.from ?? by) !== by) return;
    this.invalidate(repeated);
    // A new alert can shorten the acknowledgement.
    repeated.expiresAt = undefined;
  }

  /** Only a notice tells of a snooze across flaps. @param {Line} line */
  onMessage({ from, to, text }) {
    if (from === PAGER && findIncidents(text).length) this.#invalidateRoom(to);
  }

  /** @param {string} room @param {string} [sender] */
  #invalidateRoom(room, sender) {
    for (const incident of this.#incidents.inRoom(room)) if (!sender || incident.card?.from === sender) this.invalidate(incident);
  }

  /** Sends the next request, if one is needed. */
  fetch() {
    const incidents = this.#incidents;
    for (const incident of this.#unfolded) if (incident.hasAllSteps) this.#unfolded.delete(incident);
    incidents.fetchSteps([...this.#unfolded]);
    if (this.#isFetching || !incidents.needs.session.isLoggedIn || !incidents.isFresh) return;
    const wanted = new Set([...this.#shown, ...incidents.open]);
    const asked = [...wanted].filter((incident) => !this.#fresh.has(incident)).slice(0, this.#idsMax);
    this.isLoaded ||= !asked.length;
    if (asked.length) this.#ask(asked);
  }

  /** @param {Incident[]} asked */
  #ask(asked) {
    for (const incident of asked) {
      this.#fresh.add(incident);
      this.#shown.delete(incident);
    }
    this.#isFetching = true;
    this.#incidents.needs.session.ask(['incidents', asked.map(({ id }) => id).join(), 'cards'], (reply) => this.#take(asked, reply));
  }

  /** @param {Incident[]} asked @param {Reply} reply */
  #take(asked, { code, data }) {
    const cards = parseCards(data);
    if (code === 'TOO_LONG' && asked.length > 1) {
      this.#idsMax = Math.floor(asked.length / 2);
      this.invalidateAll();
    }
    for (const incident of asked) {
      if (incident.text) Object.assign(incident, cards.get(incident.id) ?? { card: undefined });
      // One that has been invalidated meanwhile is asked for again.
      if (!this.#fresh.has(incident)) continue;
      delete incident.asOf;
      this.#doubted.delete(incident);
      if (!incident.card) this.#cardless.add(incident);
      this.#incidents.needs.copy.touch(incident.room);
    }
    this.#isFetching = false;

    this.fetch();
  }
}

/** Parses the reply to `incidents|ids|cards`. @param {string[][]} data */
export function parseCards(data) {
  /** @type {Map<number, Pick<Incident, 'card' | 'severity'>>} */
  const cards = new Map();
  /** @type {Card | undefined} */
  let card;
  for (const [word, ...fields] of data) {
    const alert = card?.alerts.at(-1);
    const rest = (/** @type {number} */ at) => fields.slice(at).join('|');
    if (word === 'card') {
      const [id, , from, time, severity, rank, firing, traits] = fields;
      card = { from, triggeredAt: Date.parse(time), firing: Number(firing), grown: 0, traits: traits.split(' '), alerts: [] };
      cards.set(Number(id), { card, severity: severity ? { word: severity, rank: Number(rank) } : undefined });
    }
    if (word === 'incident_grown' && card) card.grown = Number(fields[1]);
    if (word === 'card_snooze' && card) card.snooze = { by: fields[0], until: Date.parse(fields[1]) };
    if (word === 'card_due' && card) card.due = { only: fields[0], round: fields[1].split(' ') };
    if (word === 'alert') card?.alerts.push({ state: fields[0], name: fields[2], title: rest(3), description: '', labels: [], links: [] });
    if (word === 'alert_description' && alert) alert.description = rest(0);
    if (word === 'alert_label') alert?.labels.push([fields[0], rest(1)]);
    if (word === 'alert_link' && /^https?:\/\//i.test(rest(1))) alert?.links.push([fields[0], rest(1)]);
  }
  return cards;
}
