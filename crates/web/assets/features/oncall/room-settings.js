// @ts-check
// The dialog with a room's on-call settings: its rotation, escalation, paging order, holds, callers, monitors and calendar.

import { describeGap, describeTested } from '../phones/reach.js';
import { showDialog } from '../../widgets/dialogs.js';
import { button, el } from '../../widgets/dom.js';
import { makeCallersSetting } from './callers.js';
import { editEscalation, makeSkippedWarning } from './escalation-form.js';
import { describeEscalation } from './escalation.js';
import { editHours, editMaintenance, planMaintenance } from './hold-forms.js';
import { fetchMembers } from './requests.js';
import { editRotation } from './rotation-form.js';
import { drawParts, hint, part, person, removeButton, row, rowList, section } from '../../widgets/sections.js';
import { hasShifts } from './shifts.js';
import { describeAbsence, describeHours, describePeriod, describeShift, named, splitStart } from './wording.js';
import { formatDuration, formatShortTime } from '../../store/dates.js';

/** @import { Fields } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { RoomSchedule } from './types.js' */

/** @param {string} text */
const address = (text) => el('code', { className: 'address' }, text);
/** @param {(Node | string)[]} buttons */
const group = (...buttons) => el('div', { className: 'buttons' }, ...buttons);

/** Opens the dialog, and returns it with the function that draws it. @param {Needs} needs @param {string} room */
export function openRoomSettings(needs, room) {
  const body = el('div');
  const dialog = showDialog('oncall room-schedule', `On-call settings of ${room}`, body);
  let owner = '';
  let isOwnerAsked = false;

  /** @param {Fields} request */
  const change = async (request) => needs.showNotice(await needs.schedule.change(request));
  const mayAddKeys = () => owner === needs.me || needs.profile.isAdmin;

  async function fetchOwner() {
    isOwnerAsked = true;
    ({ owner } = await fetchMembers(needs, room));
    needs.changed();
  }

  async function sendTestPage() {
    const { problem, id } = await needs.incidents.sendTestPage(room);
    if (problem) return needs.showNotice(problem);
    if (!dialog.open) return;
    dialog.close();
    needs.go(room, id);
  }

  /** @param {RoomSchedule} schedule */
  function makeOrder({ order, reach, outlook }) {
    const now = Date.now();
    const rows = order.map(({ name }, place) => {
      const tested = reach ? describeTested(reach, name) : '';
      const absence = outlook?.absences.find((one) => one.name === name && one.from <= now);
      const warnings = [describeAbsence(absence?.until ?? 0, now), reach && describeGap(reach, name)];
      const detail = [['On call', 'Backup'][place], tested && `Tested: ${tested}`].filter(Boolean).join(' · ');
      return row(
        person(needs, name),
        detail,
        ...warnings.map((warning) => (warning ? el('small', { className: 'warning' }, warning) : '')),
      );
    });
    return section(
      'Paging order',
      '',
      order.length ? el('ol', { className: 'rows' }, ...rows) : hint('Nobody is on call, so an incident pages everyone in this room.'),
      reach?.isListed && reach.services.includes('command')
        ? hint('Pages also run the operator’s command, which may reach people in other ways.')
        : '',
      group(button('Set up your phone', { onclick: () => needs.phones.openGuide() }), button('Test page', { onclick: sendTestPage })),
    );
  }

  /** @param {RoomSchedule} schedule */
  function makeSettings({ names, shift, start, escalate, ackTimeout }) {
    const action = button(names.length ? 'Edit rotation' : 'Set up a rotation', {
      className: names.length ? '' : 'main',
      onclick: () => editRotation(needs, room),
    });
    const { local, zone } = splitStart(start);
    const facts = [
      ...(shift
        ? [
            ['Shift length', describeShift(shift)],
            ['First shift', `${local.replace('T', ' ')}, ${zone}`],
          ]
        : []),
      ['Next page after', formatDuration(escalate)],
      ['Acknowledgement lasts', ackTimeout === '0' ? 'until resolved' : formatDuration(ackTimeout)],
    ];
    return section(
      'Rotation',
      owner === needs.me ? action : '',
      el('dl', {}, ...facts.flatMap(([term, value]) => [el('dt', {}, term), el('dd', {}, value)])),
      owner && owner !== needs.me
        ? hint(`Only the owner of the room, ${named(owner)}, can change these, the escalation, the paging hours and who may page.`)
        : '',
    );
  }

  /** @param {RoomSchedule} schedule */
  function makeEscalation({ escalation, skipped = [] }) {
    const label = escalation ? 'Edit' : 'Set';
    const edit = button(label, { ariaLabel: `${label} escalation`, onclick: () => editEscalation(needs, room) });
    const offer = owner === needs.me && !escalation ? ' A lead, a manager or another team can come in between.' : '';
    return section(
      'Escalation',
      owner === needs.me ? edit : '',
      hint(`${describeEscalation(escalation)}${offer}`),
      skipped.length ? makeSkippedWarning(needs, room, skipped) : '',
    );
  }

  /** @param {RoomSchedule} schedule */
  function makeMaintenance({ maintenance, outlook }) {
    const onclick = () => editMaintenance(needs, room, Boolean(maintenance));
    const end = button('End', { ariaLabel: 'End maintenance', onclick: () => change(['maintenance', room, 0]) });
    const actions = maintenance
      ? [button('Change', { ariaLabel: 'Change maintenance', onclick }), end]
      : [button('Start', { ariaLabel: 'Start maintenance', onclick })];
    const plan = group(button('Plan maintenance', { onclick: () => planMaintenance(needs, room) }));
    const rows = (outlook?.planned ?? []).map((one) => {
      const period = describePeriod(one, Date.now());
      const cancel = () => change(['maintenance', room, new Date(one.from).toISOString(), 0]);
      return row(el('span', {}, period), `by ${named(one.name)}`, removeButton(`Remove the maintenance ${period}`, cancel));
    });
    const about = maintenance
      ? `Set by ${named(maintenance.by)}, until ${formatShortTime(maintenance.until, Date.now())}.`
      : 'Holds pages back during planned work.';
    return section('Maintenance', group(...actions), hint(about), rowList(rows), plan);
  }

  /** @param {RoomSchedule} schedule */
  function makeHours({ hours, holdsOnlyWarnings }) {
    const edit = button(hours ? 'Edit' : 'Set', {
      ariaLabel: `${hours ? 'Edit' : 'Set'} paging hours`,
      onclick: () => editHours(needs, room, hours, holdsOnlyWarnings),
    });
    const remove = hours && button('Remove', { ariaLabel: 'Remove paging hours', onclick: () => change(['set', room, 'hours', '']) });
    return section(
      'Paging hours',
      owner === needs.me ? group(edit, remove) : '',
      hint(hours ? describeHours(hours) : 'Incidents page around the clock.'),
      hours && holdsOnlyWarnings ? hint('Only warnings wait for these hours.') : '',
    );
  }

  /** @param {string} label @param {string} [kind] */
  const integrationButton = (label, kind) => (mayAddKeys() ? button(label, { onclick: () => needs.integrations.openAdd(room, kind) }) : '');

  function makeMonitors() {
    const about = 'Alertmanager, Grafana, Uptime Kuma or a script can page this room.';
    if (!mayAddKeys()) return section('Monitors', '', hint(`${about} Its owner or an admin connects them.`));
    return section(
      'Monitors',
      '',
      hint(about),
      group(
        integrationButton('Add an integration'),
        integrationButton('Watch a job', 'cron'),
        button('Show keys', { onclick: () => needs.integrations.openList(room) }),
      ),
    );
  }

  function makeCalendar() {
    const feed = `${location.origin}/rooms/${encodeURIComponent(room.slice(1))}/oncall.ics`;
    return section(
      'Calendar',
      integrationButton('Create a link', 'calendar'),
      hint('Subscribe to this address with your name and password. A calendar that cannot log in needs a link from the room’s owner.'),
      address(feed),
    );
  }

  /** @param {RoomSchedule} schedule */
  function listParts(schedule) {
    const { order, names, shift, start, escalate, ackTimeout, escalation, skipped, takesCallers = false } = schedule;
    const { names: displayNames } = needs.people;
    const callers = { takesCallers, isOwner: owner === needs.me };
    return [
      part('settings', [names, shift, start, escalate, ackTimeout, owner, displayNames], () => makeSettings(schedule)),
      ...(hasShifts(schedule) || escalation
        ? [part('escalation', [escalation, skipped, owner, displayNames], () => makeEscalation(schedule))]
        : []),
      part('order', [order, displayNames, schedule.reach, schedule.outlook?.absences], () => makeOrder(schedule)),
      part('maintenance', [schedule.maintenance, schedule.outlook?.planned, displayNames], () => makeMaintenance(schedule)),
      part('hours', [schedule.hours, schedule.holdsOnlyWarnings, owner], () => makeHours(schedule)),
      part('callers', callers, () => makeCallersSetting(needs, room, callers)),
      part('monitors', mayAddKeys(), makeMonitors),
      ...(hasShifts(schedule) ? [part('calendar', mayAddKeys(), makeCalendar)] : []),
    ];
  }

  function update() {
    if (!needs.session.isServed) isOwnerAsked = false;
    else if (!isOwnerAsked) fetchOwner();
  }

  function draw() {
    const schedule = needs.schedule.rooms.get(room);
    drawParts(body, schedule ? listParts(schedule) : [part('notice', '', () => hint('Loading…'))]);
  }
  update();
  draw();
  return { dialog, update, draw };
}
