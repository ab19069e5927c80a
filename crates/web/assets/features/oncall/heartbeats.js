// @ts-check
// The list of a room's job heartbeats.

import { formatDuration, formatShortTime } from '../../store/dates.js';
import { confirmLoss } from '../../widgets/dialogs.js';
import { el, said } from '../../widgets/dom.js';
import { removeButton, row, rowList } from '../../widgets/sections.js';

/** @import { Needs } from './index.js' */
/** @import { JobHeartbeat } from './types.js' */

/** @param {Needs} needs @param {string} room @param {JobHeartbeat[]} heartbeats */
export function heartbeatList(needs, room, heartbeats) {
  /** @param {string} name */
  async function remove(name) {
    const note = 'Nobody will be paged if this job stops. Its next report creates the heartbeat again.';
    if (await confirmLoss(`Remove the heartbeat ${name}?`, 'Remove', note))
      needs.showNotice(await needs.schedule.change(['heartbeat', room, name, 0]));
  }
  return rowList(
    heartbeats
      .toSorted((a, b) => Number(b.isDown) - Number(a.isDown))
      .map(({ name, timeout, reportedAt, isDown }) => {
        const state = incidentState(isDown ? { state: 'triggered', label: 'down' } : { state: 'resolved', label: 'up' });
        const report = reportedAt ? `last report ${formatShortTime(reportedAt, Date.now())}` : 'no report yet';
        const subject = el('span', { className: 'label' }, state, ' ', said('span', 'name', name));
        return row(
          subject,
          `${report}, timeout ${formatDuration(timeout)}`,
          removeButton(`Remove the heartbeat ${name}`, () => remove(name)),
        );
      }),
  );
}

/** A coloured label for the state of an incident. @param {{ state: string, label: string }} incident */
function incidentState({ state, label }) {
  const element = el('span', { className: 'incident-state' }, label);
  element.dataset.state = state;
  return element;
}
