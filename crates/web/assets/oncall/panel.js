// @ts-check
// The line that says who is on call in the open room, and the panel that it opens.

import { inside } from '../connection/wire.js';
import { avatar } from '../views/avatar.js';
import { confirmLoss, showDialog } from '../views/dialogs.js';
import { $, button, el, incidentState, put, said, sync } from '../views/dom.js';
import { addOverride, editRotation } from './forms.js';
import { UNSUPPORTED } from './requests.js';
import { describeOnCall, describePeriod, formatDuration, formatShortTime, splitStart } from './wording.js';

/** @param {...(string | Node)} content */
const hint = (...content) => el('p', { className: 'hint' }, ...content);
/** @param {string} text */
const address = (text) => el('code', { className: 'address' }, text);
/** @param {string} name */
const person = (name) => el('span', { className: 'label' }, ...(name ? [avatar(name), said('span', 'name', name)] : ['Nobody']));
/** @param {Node[]} rows */
const rowList = (rows) => el('ul', { className: 'rows' }, ...rows);
/** @param {Node} subject @param {string} detail @param {(Node | string)[]} more */
const row = (subject, detail, ...more) => el('li', {}, el('div', {}, subject, el('small', {}, detail)), ...more);

/** @param {string} title @param {Node | string} action @param {(Node | string)[]} content */
const section = (title, action, ...content) => el('section', {}, el('div', { className: 'setting' }, el('h3', {}, title), action), ...content);

/** @param {Talk} talk @param {Acts} acts */
export function setUpOnCall(talk, { changed, fail, go }) {
  /** @type {{ dialog: HTMLDialogElement, body: HTMLElement, room: string } | undefined} */
  let panel;

  /** Opens the panel of the open room. */
  function show() {
    const body = el('div');
    const dialog = showDialog('oncall', `On call in ${talk.open}`, body);
    panel = { dialog, body, room: talk.open };
    talk.schedule.showPanel(true);
    talk.presence.look();
    changed();
  }

  /** @param {Fields} request */
  async function change(request) {
    const problem = await talk.schedule.change(request);
    if (problem) fail(problem);
  }

  async function sendTestPage() {
    const room = talk.open;
    panel?.dialog.close();
    const { problem, id } = await talk.incidents.trigger(room, talk.me, `Test page for ${talk.me}. No action is needed.`);
    if (problem) fail(problem);
    else if (room === talk.open) go(room, id);
  }

  /** The server removes all overrides of an account at once. @param {string} name */
  async function removeOverrides(name) {
    const { open, schedule } = talk;
    const count = schedule.current?.overrides.filter((override) => override.name === name).length ?? 0;
    const isSure = count < 2 || (await confirmLoss(`Remove all ${count} overrides of ${name}?`, 'Remove', 'The overrides of a person can only be removed together.'));
    if (isSure) change(['override', open, name]);
  }

  /** @param {string} name */
  async function removeHeartbeat(name) {
    const room = talk.open;
    const note = 'Nobody will be paged if this job stops. Its next report creates the heartbeat again.';
    if (await confirmLoss(`Remove the heartbeat ${name}?`, 'Remove', note)) change(['heartbeat', room, name, 0]);
  }

  /** @param {string} label @param {() => void} onclick */
  const removeButton = (label, onclick) => button('Remove', { className: 'bad quiet', ariaLabel: label, onclick });

  /** @param {RoomSchedule['order']} order */
  function makeOrder(order) {
    const rows = order.map(({ name, hasPush }) => row(person(name), '', hasPush ? '' : el('small', { className: 'warning' }, 'No push notifications')));
    const without = order.filter(({ hasPush }) => !hasPush).map(({ name }) => name);
    const advice = without.includes(talk.me) ? 'To turn them on, click your name below the list of chats, on each of your devices.' : 'They can turn them on in their account menu.';
    return section('Paging order', button('Test page', { onclick: sendTestPage }),
      order.length ? el('ol', { className: 'rows' }, ...rows) : hint('Nobody is on call, so an incident pages everyone in this room.'),
      without.length ? hint(`Without push notifications, a page does not reach a person whose browser is closed. ${advice}`) : '');
  }

  /** @param {Omit<RoomSchedule, 'order' | 'overrides' | 'shifts' | 'nextChange'>} settings @param {string} owner */
  function makeSettings({ names, shift, start, escalate, ackTimeout }, owner) {
    const edit = () => talk.schedule.current && editRotation(talk, talk.schedule.current);
    const action = button(names.length ? 'Edit rotation' : 'Set up a rotation', { className: names.length ? '' : 'main', onclick: edit });
    const { local, zone } = splitStart(start);
    const facts = [
      ['Rotation', names.map(inside).join(', ') || 'None'],
      ...(shift ? [['Shift length', formatDuration(shift)], ['First shift', `${local.replace('T', ' ')}, ${zone}`]] : []),
      ['Next page after', formatDuration(escalate)],
      ['Acknowledgement lasts', ackTimeout === '0' ? 'until resolved' : formatDuration(ackTimeout)],
    ];
    return section('Settings', owner === talk.me ? action : '',
      el('dl', {}, ...facts.flatMap(([term, value]) => [el('dt', {}, term), el('dd', {}, value)])),
      owner === talk.me ? '' : hint(`Only the owner of the room${owner && `, ${inside(owner)},`} can change these.`));
  }

  /** @param {{ name: string, period: string }[]} shifts */
  function makeShifts(shifts) {
    const feed = `${location.origin}/rooms/${encodeURIComponent(talk.open.slice(1))}/oncall.ics`;
    return section('Shifts', '', rowList(shifts.map(({ name, period }) => row(person(name), period))),
      hint('To see them in your calendar, subscribe to this address with your name and password:'), address(feed));
  }

  /** @param {{ name: string, period: string }[]} overrides */
  function makeOverrides(overrides) {
    const rows = overrides.map(({ name, period }) => row(person(name), period, removeButton(`Remove the override of ${name}`, () => removeOverrides(name))));
    return section('Overrides', button('Add override', { onclick: () => addOverride(talk) }),
      rows.length ? rowList(rows) : hint('An override puts somebody on call for a while, for example to cover a night.'));
  }

  /** @param {JobHeartbeat[]} heartbeats */
  function makeHeartbeats(heartbeats) {
    const rows = heartbeats.map(({ name, timeout, reportedAt, isDown }) => {
      const state = incidentState(isDown ? { state: 'triggered', label: 'down' } : { state: 'resolved', label: 'up' });
      const report = reportedAt ? `last report ${formatShortTime(reportedAt, Date.now())}` : 'no report yet';
      const subject = el('span', { className: 'label' }, state, said('span', 'name', name));
      return row(subject, `${report}, timeout ${formatDuration(timeout)}`, removeButton(`Remove the heartbeat ${name}`, () => removeHeartbeat(name)));
    });
    return section('Heartbeats', '', rows.length ? rowList(rows) : '',
      hint('A heartbeat opens an incident when a scheduled job stops reporting. To create one, let the job request this address after each run:'),
      address(`${location.origin}/ping/${encodeURIComponent(talk.open.slice(1))}:ACCOUNT:TICKET/JOB?timeout=25h`),
      hint('JOB is a name of your choice, and ', el('code', {}, 'JOB/fail'), ' reports a failure. The operator of this server creates the account and its ticket with ',
        el('code', {}, `plainsong account create ACCOUNT --ticket --join '${talk.open.replaceAll("'", "'\\''")}'`), '.'));
  }

  /** Describes a section that is built again only if its data has changed. @template T @param {string} name @param {T} data @param {(data: T) => HTMLElement} make */
  const part = (name, data, make) => ({ key: `${name} ${JSON.stringify(data)}`, make: () => make(data) });

  /** @param {number} now */
  function listSections(now) {
    const { current, heartbeats } = talk.schedule;
    if (!talk.incidents.isSupported || !current) return [part('notice', talk.incidents.isSupported ? 'Loading…' : UNSUPPORTED, hint)];
    const { order, overrides, shifts, names, shift, start, escalate, ackTimeout } = current;
    const owner = talk.presence.here?.people.find(({ isOwner }) => isOwner)?.name ?? '';
    const withPeriod = (/** @type {Shift} */ one) => ({ name: one.name, period: describePeriod(one, now) });
    const settings = part('settings', { names, shift, start, escalate, ackTimeout, owner }, (data) => makeSettings(data, owner));
    const [first, last] = names.length ? [[], [settings]] : [[settings], []];
    return [
      ...first,
      part('order', order, makeOrder),
      ...(names.length || overrides.length ? [part('shifts', shifts.map(withPeriod), makeShifts)] : []),
      part('overrides', overrides.map(withPeriod), makeOverrides),
      ...last,
      part('heartbeats', heartbeats ?? [], makeHeartbeats),
    ];
  }

  function draw() {
    const { schedule } = talk;
    const now = Date.now();
    if (panel && (!panel.dialog.open || panel.room !== talk.open)) {
      panel.dialog.close();
      panel = undefined;
      schedule.showPanel(false);
    }
    schedule.update(now);
    const line = describeOnCall(schedule.current, now);
    $('oncall').hidden = !line;
    put($('oncall').lastChild, line);
    $('oncallrow').hidden = !talk.open.startsWith('#') || !talk.incidents.isSupported;
    put($('openoncall'), line ? 'Show schedule' : 'Set up on-call');
    if (!panel) return;
    const hadFocus = panel.body.contains(document.activeElement);
    sync(panel.body, listSections(now), ({ make }) => make());
    if (hadFocus && !panel.body.contains(document.activeElement)) panel.dialog.querySelector('button')?.focus({ preventScroll: true });
  }

  $('oncall').onclick = show;
  $('openoncall').onclick = () => {
    $('room').close();
    show();
  };
  return { draw, show };
}
