// @ts-check
// One room's card on the tab *Schedule*: who is on call, the timeline, and the overrides and absences.

import { sentence } from '../../connection/wire.js';
import { warnAboutPeople, warnAboutRoom } from '../phones/reach.js';
import { button, el } from '../../widgets/dom.js';
import { entriesPart } from './entries.js';
import { makeSkippedWarning } from './escalation-form.js';
import { addOverride } from './override-forms.js';
import { fetchMembers } from './requests.js';
import { editRotation } from './rotation-form.js';
import { drawParts, hint, part } from '../../widgets/sections.js';
import { hasShifts, isOnDutySoon } from './shifts.js';
import { setUpTimeline } from './timeline.js';
import { describeHold, describeOnCall, named } from './wording.js';
import { describeAge } from '../../store/dates.js';
import { NO_CONNECTION } from '../../store/requests.js';

/** @import { Needs } from './index.js' */
/** @import { RoomSchedule } from './types.js' */

/** Says why a room's schedule is not known. @param {Needs} needs @param {string} room */
function describeMissing({ chats, session }, room) {
  if (chats.isListed && !chats.get(room)) return sentence('NOT_A_MEMBER');
  return session.isServed ? 'Loading…' : NO_CONNECTION;
}

/** @param {Needs} needs @param {string} room @param {() => void} openSettings */
export function makeRoomSchedule(needs, room, openSettings) {
  const settings = button('Settings', { ariaLabel: `Settings of ${room}`, ariaHasPopup: 'dialog', onclick: openSettings });
  const body = el('div');
  const head = el('div', { className: 'setting' }, el('h3', { dir: 'auto' }, room), settings);
  const element = el('section', { className: 'room-schedule', ariaLabel: `On call in ${room}` }, head, body);
  const timelinePart = setUpTimeline(needs, room);
  /** It is asked for only in a room without a rotation. @type {string | undefined} */
  let owner;

  async function fetchOwner() {
    owner = '';
    ({ owner } = await fetchMembers(needs, room));
    needs.changed();
  }

  /** @param {boolean} hasTimeline */
  function makeOffer(hasTimeline) {
    const rotation = owner === needs.me ? button('Set up a rotation', { className: 'main', onclick: () => editRotation(needs, room) }) : '';
    const override = hasTimeline ? '' : button('Add override', { onclick: () => addOverride(needs, room) });
    const note = owner && !rotation ? hint(`Only the owner of the room, ${named(owner)}, can set up a rotation.`) : '';
    return el('div', {}, note, el('div', { className: 'buttons' }, rotation, override));
  }

  /** @param {RoomSchedule} schedule @param {number} now */
  function listParts(schedule, now) {
    const duty = describeOnCall(schedule, now) || 'Nobody is on call, so an incident pages everyone in this room.';
    const cautions = [
      needs.incidents.isCurrent ? '' : `This is the schedule as of ${describeAge(needs.savedOnCall.currentAt, now)}.`,
      describeHold(schedule, now),
      warnAboutRoom(schedule.reach),
      warnAboutPeople(schedule.reach, (name) => isOnDutySoon(schedule, name, now)),
    ];

    const { escalation, order, skipped = [] } = schedule;
    const paged = escalation && order.length > 2 ? `Paging order: ${order.map(({ name }) => named(name)).join(', ')}` : '';
    return [
      part('duty', duty, () => hint(duty)),
      ...(paged ? [part('order', paged, () => hint(paged))] : []),
      ...(skipped.length ? [part('skipped', [skipped, needs.people.names], () => makeSkippedWarning(needs, room, skipped))] : []),
      ...cautions.filter(Boolean).map((text) => part('caution', text, () => el('p', { className: 'caution' }, text))),
      ...(schedule.names.length ? [] : [part('offer', [owner, hasShifts(schedule)], () => makeOffer(hasShifts(schedule)))]),
      ...(hasShifts(schedule) ? [timelinePart(schedule, now)] : []),
      entriesPart(needs, room, schedule),
    ];
  }

  function update() {
    if (needs.schedule.rooms.get(room)?.names.length === 0 && owner === undefined && needs.session.isServed) fetchOwner();
  }

  function draw() {
    const schedule = needs.schedule.rooms.get(room);
    const missing = describeMissing(needs, room);
    settings.hidden = !schedule;
    drawParts(body, schedule ? listParts(schedule, Date.now()) : [part('notice', missing, () => hint(missing))]);
  }
  return { element, update, draw };
}
