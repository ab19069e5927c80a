// @ts-check
// On-call at a glance: the line above a chat, the count in the sidebar, and the warning during an outage.

import { inside } from '../../connection/wire.js';
import { hasNoTestedPhone } from '../phones/reach.js';
import { $, counting, el, put, sync } from '../../widgets/dom.js';
import { isPagingFailed } from './page-results.js';
import { currentDuty, currentHold } from './shifts.js';
import { describeOnCall, summarise } from './wording.js';
import { describeAge, formatShortTime } from '../../store/dates.js';

/** @import { Needs } from './index.js' */

/** @param {Needs} needs @param {number} now @param {boolean} hasBanner */
function drawLine({ schedule, incidents, chats: { open: chat } }, now, hasBanner) {
  const { open } = incidents;
  const hold = currentHold(schedule.current, now);
  const held =
    hold &&
    `${hold.isForWarnings ? 'Warnings' : 'Pages'} held${hold.until === Infinity ? '' : ` until ${formatShortTime(hold.until, now)}`}`;
  const untested = hasNoTestedPhone(schedule.current?.reach) && 'No phone tested';
  const line = [held, untested, describeOnCall(schedule.current, now)].filter(Boolean).join(' · ');
  $('oncallline').classList.toggle('held', Boolean(hold || untested));
  $('oncall').hidden = !line;
  put($('oncall').lastChild, line);

  // The other failures are on their cards.
  const failed = open.filter((incident) => isPagingFailed(incident) && incident.room !== chat).length;
  // While the banner calls for an answer, a second bar would only take room from the chat.
  $('oncallline').hidden = hasBanner || !(line || failed || open.some(({ room }) => room === chat));
  $('openincidents').hidden = !open.length;
  put(
    $('openincidents').firstChild,
    open.length ? `${counting(open.length, 'incident')}${failed ? `, ${counting(failed, 'failed page')}` : ''}` : '',
  );
  put($('oncallentry').lastChild, `${open.length || ''}`);
  for (const id of ['openincidents', 'oncallentry'])
    $(id).classList.toggle(
      'urgent',
      open.some(({ state }) => state === 'triggered'),
    );
  $('oncallrow').hidden = !chat.startsWith('#');
  put($('openoncall'), line ? 'Show schedule' : 'Set up on-call');
}

/** @param {Needs} needs @param {number} now */
function describeOwnDuty({ schedule, incidents, savedOnCall, me }, now) {
  if (!incidents.isCurrent && savedOnCall.currentAt) return `As of ${describeAge(savedOnCall.currentAt, now)}`;
  const rooms = schedule.inUse.filter(([, one]) => currentDuty(one, now).name === me).map(([room]) => inside(room));
  return rooms.length ? `You are on call in ${rooms.join(', ')}` : '';
}

/** What an outage means for an account that uses on-call. @param {Needs} needs @param {number} now */
function listWarnings({ session: { hasQuorum }, incidents, outbox, schedule, savedOnCall }, now) {
  const pages = outbox.waiting.filter(({ kind }) => kind === 'page');
  if (!incidents.open.length && !schedule.inUse.length && !incidents.pending.size && !pages.length) return [];
  return [
    hasQuorum
      ? 'Paging may have stopped: no server answers.'
      : 'The cluster has no majority. Alerts still ring phones, and only a tap there answers them.',
    ...(savedOnCall.currentAt ? [`Incidents and schedules are as of ${describeAge(savedOnCall.currentAt, now)}.`] : []),
    ...pages.map(({ chat, text }) => `Your page in ${inside(chat)} is waiting to be sent: ${inside(summarise(text))}`),
  ];
}

/** @param {Needs} needs @param {boolean} isOffline whether no replica has answered for a while @param {boolean} hasBanner */
export function drawSummary(needs, isOffline, hasBanner) {
  const now = Date.now();
  drawLine(needs, now, hasBanner);
  put($('ownduty'), describeOwnDuty(needs, now));
  const warnings = isOffline || !needs.session.hasQuorum ? listWarnings(needs, now) : [];
  $('pagingstate').hidden = !warnings.length;
  // Only the first is announced, because the age changes every minute.
  sync(
    $('pagingstate'),
    warnings.map((text, at) => ({ key: `${at} ${text}`, text, at })),
    ({ text, at }) => el('p', { role: at ? null : 'alert' }, text),
  );
}
