// @ts-check
// The system notifications for pages that no push brings.

import { hasChanged } from '../../store/inputs.js';
import { canNotify } from '../notifications/browser-push.js';
import { listGroups, titleOf } from './titles.js';
import { summarise } from './wording.js';

/** @import { Needs } from './index.js' */
/** @import { Incident } from './types.js' */

/** @param {Pick<Needs, 'incidents' | 'keep' | 'notifications'>} needs */
export function setUpPageNotifications({ incidents, keep, notifications }) {
  /** @param {Incident[]} pages the most urgent first */
  function show(pages) {
    if (!canNotify(keep)) return;
    const [{ room, id, text }] = pages;
    const paged = pages.filter((incident) => incident.room === room);
    const ids = paged.map((incident) => incident.id);
    const body = [...listGroups(paged), `in ${room}`].join('\n');
    notifications.showPage({ chat: room, id, from: '', text: summarise(text), count: ids.length, ids, title: titleOf(paged[0]), body });
  }

  /** @param {News} news */
  function isOver({ chat, id, count }) {
    const isHandled = (incidents.get(id)?.state ?? 'triggered') !== 'triggered';
    return isHandled && (count < 2 || !incidents.open.some(({ room, state }) => room === chat && state === 'triggered'));
  }

  /** Closes those whose incidents are known to be acknowledged or resolved. */
  function closeHandled() {
    if (!incidents.isCurrent || !(incidents.unresolved.size + incidents.resolved.size)) return;
    const states = incidents.open.map(({ id, state }) => `${id} ${state}`);
    if (hasChanged(closeHandled, [states, incidents.resolved.size])) notifications.closePages(isOver);
  }

  return { show, closeHandled };
}
