// @ts-check
// The incidents among the messages of the stored copy, with their cards. Pure.

/** @import { Line } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Incident } from './types.js' */
/** @import { Log } from '../../store/log.js' */

/** @typedef {Omit<Incident, 'text' | 'room' | 'pending' | 'hasAllSteps' | 'seen'>} StoredIncident */

/** Has incidents stored with their logs, and their cards fetched ahead. @param {Pick<Needs, 'copy' | 'incidents' | 'upkeep'>} needs */
export function storeCards({ copy, incidents, upkeep }) {
  const { cards } = incidents;

  /** @param {Log} log @param {Line[]} lines @returns {StoredIncident[] | undefined} */
  function describe(log, lines) {
    const stored = incidents.among(lines).map((incident) => {
      const { id, state, name, steps, result, severity, card, asOf = Date.now() } = incident;
      return { id, state, name, steps, result, severity, card: cards.isInDoubt(incident) ? undefined : card, asOf };
    });
    return stored.length ? stored : undefined;
  }

  /** @param {Log} log @param {StoredIncident[]} stored */
  function restore(log, stored) {
    for (const one of stored) {
      const text = log.find(one.id)?.text;
      const known = incidents.get(one.id);
      if (text && !known) incidents.restore({ ...one, room: log.chat, text });
      // The copy of the unresolved incidents has only the title of a card.
      else if (known?.asOf && one.card) Object.assign(known, { card: one.card, steps: known.steps.length ? known.steps : one.steps });
    }
  }

  copy.addAnnex('incidents', { describe, restore });
  upkeep.addSource((log) => {
    const lacking = incidents.among(log.lines).filter((incident) => cards.isLacking(incident));
    return lacking.length ? () => cards.fetchAhead(lacking) : undefined;
  });
}
