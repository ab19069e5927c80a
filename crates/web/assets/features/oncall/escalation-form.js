// @ts-check
// The dialogs of a room's escalation: one edits it, and the next shows the resulting order, and offers to add those who are no members.

import { addPeople } from '../../store/rooms.js';
import { question, showDialog } from '../../widgets/dialogs.js';
import { button, el } from '../../widgets/dom.js';
import { choice, labelControl, showSavingForm } from '../../widgets/forms.js';
import { TARGETS_MAX, describeFirst, describeSkipped, listNames, listNonMembers, setEscalation } from './escalation.js';
import { orderField } from './order-field.js';
import { fetchMembers } from './requests.js';
import { hint, person, row } from '../../widgets/sections.js';
import { fetchSchedule } from './shifts.js';
import { secondsIn } from '../../store/typed-times.js';
import { named } from './wording.js';
import { formatDuration } from '../../store/dates.js';
import { NO_CONNECTION } from '../../store/requests.js';

/** @import { Needs } from './index.js' */
/** @import { RoomSchedule, Skipped } from './types.js' */

/** @param {string} room */
const explainMembership = (room) =>
  `Only members are paged, because they must read the incident. Whoever you add can read all of ${named(room)}.`;

/** Returns why some were not added, if so. @param {Needs} needs @param {string} room @param {string[]} names */
async function addMembers(needs, room, names) {
  const problem = await addPeople(needs, room, names);
  // This connection gets no event for its own request.
  needs.schedule.invalidate(room);
  return problem;
}

/**
 * Warns of the targets that are skipped, with a button that adds those who are no members.
 * @param {Needs} needs @param {string} room @param {Skipped[]} skipped
 */
export function makeSkippedWarning(needs, room, skipped) {
  const outside = listNonMembers(skipped);
  async function add() {
    const isSure = await question(`Add ${listNames(outside)} to ${named(room)}?`, 'Add', [], explainMembership(room));
    if (isSure) needs.showNotice(await addMembers(needs, room, outside));
  }
  const offer = button('Add to the room', { ariaHasPopup: 'dialog', onclick: add });
  return el('p', { className: 'caution skipped' }, el('span', {}, describeSkipped(room, skipped)), outside.length ? offer : '');
}

/** @param {Needs} needs @param {RoomSchedule} schedule */
function makeOrder(needs, { order, escalate }) {
  if (!order.length) return [hint('Nobody is on call, so an incident pages everyone in this room. The escalation needs a rotation.')];
  const seconds = secondsIn(escalate);
  const waitOf = (/** @type {number} */ place) => (seconds % 60 ? `${place * seconds}s` : `${(place * seconds) / 60}m`);
  const rows = order.map(({ name }, place) => row(person(needs, name), place ? `after ${formatDuration(waitOf(place))}` : 'at once'));
  return [hint('If nobody answers, an incident now pages:'), el('ol', { className: 'rows' }, ...rows)];
}

/** Shows the order that the server has made of a new escalation. @param {Needs} needs @param {string} room */
export async function showResultingOrder(needs, room) {
  const schedule = await fetchSchedule(needs.session, room, Date.now());
  if (!schedule) return needs.showNotice(`The escalation of ${named(room)} is saved.`);
  const { order, skipped = [] } = schedule;
  await needs.people.lookUp([...order.map(({ name }) => name), ...listNonMembers(skipped)]);
  const title = `Paging order of ${room}`;
  const parts = [...makeOrder(needs, schedule), el('p', { className: 'caution' }, describeSkipped(room, skipped))];
  const outside = listNonMembers(skipped);
  if (!outside.length) return void showDialog('oncall', title, ...parts);
  const { dialog, cancel } = showSavingForm(title, 'Add to the room', [...parts, hint(explainMembership(room))], async () => {
    const problem = await addMembers(needs, room, outside);
    if (!problem) dialog.addEventListener('close', () => showResultingOrder(needs, room));
    return problem;
  });
  cancel.textContent = 'Not now';
  cancel.focus();
}

/** The people and rooms that can be offered as targets, in groups. @param {Needs} needs @param {string} room @param {string[]} members */
function listCandidates({ callable, directory, groups, schedule }, room, members) {
  const rooms = new Set([...schedule.joined, ...directory.rooms.keys(), ...callable.rooms.map((one) => one.room)]);
  return {
    'Whoever is on call in': [...rooms].filter((name) => name !== room && !groups.has(name) && !directory.archived.has(name)).sort(),
    [`Members of ${room}`]: members.filter((name) => directory.isReachable(name)),
    'Other people': [...directory.people].filter((name) => !members.includes(name) && directory.isReachable(name)),
  };
}

/** @param {Record<string, string[]>} candidates @param {string[]} targets */
function makeTargetOptions(candidates, targets) {
  if (targets.length >= TARGETS_MAX) return [el('option', { value: '' }, `An escalation has at most ${TARGETS_MAX} people or rooms`)];
  const groups = Object.entries(candidates).flatMap(([label, names]) => {
    const options = names.filter((name) => !targets.includes(name)).map((name) => el('option', { value: name }, named(name)));
    return options.length ? el('optgroup', { label }, ...options) : [];
  });
  return [el('option', { value: '' }, 'Add a person or a room…'), ...groups];
}

/** @param {Needs} needs @param {string} room */
export async function editEscalation(needs, room) {
  // Replies keep their order, so a room or an account that has just been created is known before the form opens.
  if (needs.session.isServed) {
    needs.directory.fetchRooms(() => {});
    needs.directory.fetchPeople();
  }
  const [schedule, { members, owner, problem }] = await Promise.all([
    fetchSchedule(needs.session, room, Date.now()),
    fetchMembers(needs, room),
  ]);
  if (problem || !schedule) return needs.showNotice(problem || NO_CONNECTION);
  if (owner !== needs.me) return needs.showNotice(`Only the owner of the room, ${named(owner)}, can change its escalation.`);
  const { names, escalation = { after: 1, targets: [] } } = schedule;
  const targets = [...escalation.targets];
  const counts = [1, ...names.map((_, at) => at + 1), escalation.after].map(String);
  const after = choice(counts, `${escalation.after}`, (count) => describeFirst(Number(count)).replace('the', 'The'));
  const candidates = listCandidates(needs, room, members);
  const choices = { label: 'Then page', addLabel: 'Add a person or a room', makeOptions: () => makeTargetOptions(candidates, targets) };
  const parts = [
    hint(`While nobody answers, an incident pages the next person every ${formatDuration(schedule.escalate).replace(/^1 /, '')}.`),
    labelControl('Page first', after),
    el(
      'div',
      { className: 'field' },
      el('b', {}, 'Then page'),
      ...orderField(targets, choices, () => {}),
      el('small', {}, 'The rest of the rotation follows. Somebody who is absent comes last.'),
    ),
  ];
  const { dialog } = showSavingForm(`Escalation of ${room}`, 'Save', parts, async () => {
    const refusal = await needs.schedule.change(setEscalation(room, { after: Number(after.value), targets }));
    if (!refusal) dialog.addEventListener('close', () => showResultingOrder(needs, room));
    return refusal;
  });
}
