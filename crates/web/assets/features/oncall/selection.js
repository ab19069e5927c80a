// @ts-check
// The rows of the incident list, and which of them are selected. Pure.
//
// Rows move only when the person asks for it. An incident that arrives is added at the end as *new*, and *Select all* leaves it out
// until the list is refreshed. One that worsens is new again, in its place. One that somebody else resolves keeps its row.

import { gravityOf, hasWorsened } from './answers.js';
import { compareUrgency } from './titles.js';

/** @import { Incidents } from './incidents.js' */
/** @import { Incident } from './types.js' */
/** @import { Seen } from '../../store/action-types.js' */

/** At first this many rows are drawn, and each *Show more* adds that many. */
const SHOWN_FIRST = 100;
const SHOWN_MORE = 1000;
/** A list that is left open drops its resolved rows when it has more than this many. */
const RESOLVED_MAX = 100;

/** @param {Incident} incident */
const isOpen = ({ state }) => state !== 'resolved';

export class IncidentSelection {
  /** In the order of the rows. @type {Set<number>} */
  listed = new Set();
  /** @type {Set<number>} */
  arrived = new Set();
  /** @type {Set<number>} */
  selected = new Set();
  /** `state`, `severity`, `newest` or `oldest`. */
  order = 'state';
  filter = '';
  limit = SHOWN_FIRST;
  /** How bad the incidents were at the last update. @type {Seen} */
  #seen = {};

  /** @param {Incidents} incidents */
  constructor(incidents) {
    this.incidents = incidents;
  }

  get matching() {
    const words = this.filter.toLowerCase().split(/\s+/).filter(Boolean);
    return this.incidents.open.filter(({ id, room, state, severity, text, card }) =>
      words.every((word) =>
        `${id} ${room} ${state} ${severity?.word ?? ''} ${text} ${card?.alerts[0].title ?? ''}`.toLowerCase().includes(word),
      ),
    );
  }

  /** The incidents that are drawn. */
  get rows() {
    return [...this.listed].slice(0, this.limit).flatMap((id) => this.incidents.get(id) ?? []);
  }

  /** The ids that *Select all* takes. */
  get selectable() {
    return this.rows
      .filter(isOpen)
      .map(({ id }) => id)
      .filter((id) => !this.arrived.has(id));
  }

  /** The ids that an action takes. To acknowledge an incident again could shorten a snooze. @param {string} action */
  chosenFor(action) {
    return [...this.selected].filter((id) => action !== 'acknowledge' || this.incidents.get(id)?.state === 'triggered');
  }

  /** @param {Incident} a @param {Incident} b */
  compare(a, b) {
    const first = (/** @type {(incident: Incident) => number | boolean} */ score) => Number(score(b)) - Number(score(a));
    if (this.order === 'severity') return compareUrgency(a, b) || b.id - a.id;
    if (this.order !== 'state') return this.order === 'oldest' ? a.id - b.id : b.id - a.id;
    return (
      first(({ state }) => state === 'triggered') || compareUrgency(a, b) || first((one) => this.incidents.isPagingMe(one)) || a.id - b.id
    );
  }

  /** Sorts all matching incidents into the list. Whatever is no longer drawn is no longer selected. */
  refresh() {
    this.#noteWorsened();
    this.listed = new Set(this.matching.sort((a, b) => this.compare(a, b)).map(({ id }) => id));
    this.arrived.clear();
    this.selected = new Set(this.selectable.filter((id) => this.selected.has(id)));
  }

  /** Follows the incidents without moving a row. */
  update() {
    this.#noteWorsened();
    for (const { id } of this.matching) {
      if (!this.listed.has(id)) this.arrived.add(id);
      this.listed.add(id);
    }
    const resolved = this.listResolved();
    for (const id of resolved) {
      this.selected.delete(id);
      this.arrived.delete(id);
    }
    if (resolved.length > RESOLVED_MAX || resolved.length === this.listed.size) this.dropResolved();
  }

  #noteWorsened() {
    for (const incident of this.incidents.open) {
      const before = this.#seen[incident.id];
      if (!before || !this.listed.has(incident.id) || !hasWorsened(before, gravityOf(incident))) continue;
      this.arrived.add(incident.id);
      this.selected.delete(incident.id);
    }
    this.#seen = this.incidents.gravities([...this.incidents.unresolved.keys()]);
  }

  listResolved() {
    return [...this.listed].filter((id) => !this.incidents.unresolved.has(id));
  }

  dropResolved() {
    for (const id of this.listResolved()) [this.listed, this.selected, this.arrived].forEach((ids) => ids.delete(id));
  }

  showMore() {
    this.limit += SHOWN_MORE;
  }
}
