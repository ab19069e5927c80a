// @ts-check
// The dialog that edits a room's rotation. It lists the people in today's order, and previews the shifts before they are saved.

import { avatar } from '../../widgets/avatar.js';
import { all, button, el, put, said, sync } from '../../widgets/dom.js';
import { labelControl } from '../../widgets/forms.js';
import { icon } from '../../widgets/icons.js';
import { durationField, pair, showSavingForm, zoneChoice } from './fields.js';
import { fetchCandidates, labelPerson } from './person-choice.js';
import { NO_CONNECTION } from './requests.js';
import { hint, person, row, rowList } from './sections.js';
import { fetchEntries, fetchSchedule, fetchShifts } from './shifts.js';
import { describeEntry, describeHandover, describePeriod, named, splitStart, toLocalInput } from './wording.js';

/** The preview has one round and one more shift, within these limits. */
const PREVIEW_MIN = 4;
const PREVIEW_MAX = 12;

/** A list of people that can be reordered, and a choice of those to add. @param {string[]} names is changed in place @param {string[]} members @param {(name: string) => string} label @param {() => void} changed */
function orderField(names, members, label, changed) {
  const list = el('ol', { className: 'order', ariaLabel: 'On-call order' });
  const add = el('select', { ariaLabel: 'Add a person' });

  /** @param {string} name @param {number} step */
  function move(name, step) {
    const at = names.indexOf(name);
    if (!names[at + step]) return;
    [names[at], names[at + step]] = [names[at + step], name];
    const focused = all(':focus', list);
    draw();
    changed();
    focused[0]?.focus();
  }

  /** @param {string} name */
  function remove(name) {
    names.splice(names.indexOf(name), 1);
    draw();
    changed();
    add.focus();
  }

  /** @param {{ key: string }} person */
  function makeRow({ key }) {
    const tool = (/** @type {string} */ sign, /** @type {string} */ label, /** @type {() => void} */ onclick) =>
      button(icon(sign), { className: 'icon', ariaLabel: label, title: label, onclick });
    const tools = [
      tool('up', `Move ${key} up`, () => move(key, -1)),
      tool('down', `Move ${key} down`, () => move(key, 1)),
      tool('close', `Remove ${key}`, () => remove(key)),
    ];
    return el('li', {}, avatar(key), said('span', 'name', key), ...tools);
  }

  function draw() {
    sync(
      list,
      names.map((key) => ({ key })),
      makeRow,
      (row, { key }) => {
        row.children[2].ariaDisabled = `${key === names[0]}`;
        row.children[3].ariaDisabled = `${key === names.at(-1)}`;
      },
    );
    const others = members.filter((name) => !names.includes(name));
    add.replaceChildren(
      el('option', { value: '' }, others.length ? 'Add a person…' : 'All members are in the rotation'),
      ...others.map((name) => el('option', { value: name }, label(name))),
    );
  }

  add.onchange = () => {
    if (add.value) names.push(add.value);
    draw();
  };
  draw();
  const note = hint(
    'This is today’s order: the first person has the current shift, and then moves to the end. An incident pages them from top to bottom.',
  );
  return el('div', { className: 'field' }, note, list, add);
}

/** Asks what an unsaved rotation would change. Without one, it tells the shifts as they are. @param {Talk} talk @param {string} room @param {string[]} [unsaved] */
async function fetchPreview(talk, room, unsaved) {
  const count = Math.min(Math.max((unsaved?.[0].split(',').length ?? 0) + 1, PREVIEW_MIN), PREVIEW_MAX);
  const [before, after = before] = await Promise.all([
    fetchShifts(talk, room, count),
    unsaved?.[0] ? fetchShifts(talk, room, count, unsaved) : undefined,
  ]);
  const problem = before.problem || after.problem;
  if (problem) return { ...after, problem, verdict: problem, isHandover: false };
  if (unsaved && !unsaved[0]) {
    return {
      problem,
      rotation: unsaved,
      shifts: [],
      verdict: 'Without a rotation, an incident pages everyone in this room, unless somebody has an override.',
      isHandover: before.turns.length > 0,
    };
  }
  return { ...after, ...describeHandover(before.shifts[0], after.shifts[0], Date.now()) };
}

/** The fields for the length and the start of the shifts. @param {RoomSchedule} schedule */
function timingFields(schedule) {
  const before = splitStart(schedule.start);
  const shift = durationField('Shift length', ['12h', '1d', '1w', '2w', ''], schedule.names.length ? schedule.shift : '1w', {
    '': 'No shifts (fixed order)',
  });
  const start = el('input', {
    type: 'datetime-local',
    required: true,
    defaultValue: before.local || toLocalInput(new Date().setHours(9, 0, 0, 0)),
  });
  const zone = zoneChoice(before.zone || undefined);
  const timing = pair(labelControl('First shift starts', start), labelControl('Time zone', zone));
  const showTiming = () => (timing.hidden = start.disabled = !shift.select.value);
  shift.select.addEventListener('change', showTiming);
  showTiming();
  return {
    elements: [shift.element, timing],
    isComplete: () => !shift.select.value || Boolean(shift.read() && start.value),
    read: () => (shift.read() ? [shift.read(), `${start.value}[${zone.value}]`] : []),
  };
}

/** `turns` is today's order. @param {Talk} talk @param {string} room @param {RoomSchedule} schedule @param {{ names: string[], members: string[], reach?: import('../phones/reach.js').Reach, turns: string[] }} people */
function showRotationForm(talk, room, schedule, { names, members, reach, turns }) {
  const timing = timingFields(schedule);
  const escalate = durationField('Page the next person after', ['1m', '2m', '5m', '10m', '15m', '30m'], schedule.escalate);
  const ackTimeout = durationField('An acknowledgement lasts', ['30m', '1h', '4h', '1d', '0'], schedule.ackTimeout, {
    0: 'Until resolved',
  });
  const verdict = el('p', { role: 'status' });
  const shifts = rowList([]);
  const outdated = el('p', { className: 'caution', ariaLive: 'polite' });
  const fieldsOf = (/** @type {string[]} */ order) => [order.join(), ...(order.length ? timing.read() : [])];
  /** Each setting as the form had it when it agreed with the server. @type {Texts} */
  const saved = { rotation: fieldsOf(turns).join('|'), escalate: schedule.escalate, ack_timeout: schedule.ackTimeout };
  const readUnsaved = () => (fieldsOf(names).join('|') === saved.rotation ? undefined : fieldsOf(names));
  let previews = 0;

  async function preview() {
    if (!timing.isComplete()) return undefined;
    const own = ++previews;
    const result = await fetchPreview(talk, room, readUnsaved());
    const entries = (await fetchEntries(talk, room, result.rotation))?.filter(({ isOutdated }) => isOutdated) ?? [];
    if (own !== previews) return result;
    const list = entries.map((entry) => describeEntry(entry, Date.now())).join(', ');
    put(
      outdated,
      list &&
        `Out of date with this rotation: ${list}. Each keeps its times, and so takes another person’s shift. Remove it under Schedule, and enter it again.`,
    );
    put(verdict, result.verdict);
    verdict.classList.toggle('caution', result.isHandover || Boolean(result.problem));
    shifts.replaceChildren(...result.shifts.map((shift) => row(person(talk, shift.name), describePeriod(shift, Date.now()))));
    put(submit, result.isHandover ? 'Save and hand over' : 'Save');
    return result;
  }

  async function saveRotation() {
    const unsaved = readUnsaved();
    if (!unsaved) return '';
    // A shift may have ended while the form was open.
    const shown = verdict.textContent;
    const warned = outdated.textContent;
    const result = await preview();
    if (result?.problem) return result.problem;
    if (result?.isHandover && result.verdict !== shown)
      return 'Not saved yet, because this changes who is on call now. Check the preview, and save again.';
    if (outdated.textContent && outdated.textContent !== warned)
      return 'Not saved yet, because this outdates an entry. Check the preview, and save again.';
    const problem = await talk.schedule.change(['set', room, 'rotation', ...(result?.rotation ?? unsaved)]);
    if (!problem) saved.rotation = unsaved.join('|');
    return problem;
  }

  /** @param {string} setting @param {string} value */
  async function saveSetting(setting, value) {
    const problem = value === saved[setting] ? '' : await talk.schedule.change(['set', room, setting, value]);
    if (!problem) saved[setting] = value;
    return problem;
  }

  const outcome = el(
    'div',
    { className: 'shift-preview', role: 'group', ariaLabel: 'Preview' },
    el('h3', {}, 'Preview'),
    shifts,
    verdict,
    outdated,
  );
  const parts = [
    orderField(names, members, (name) => labelPerson(reach, name), preview),
    ...timing.elements,
    pair(escalate.element, ackTimeout.element),
    outcome,
  ];
  const save = async () =>
    (await saveRotation()) || (await saveSetting('escalate', escalate.read())) || saveSetting('ack_timeout', ackTimeout.read());
  const { form, submit } = showSavingForm(`Rotation of ${room}`, 'Save', parts, save);
  form.onchange = preview;
  preview();
}

/** `proposed` replaces today's order in the form. @param {Talk} talk @param {Acts} acts @param {string} room @param {string[]} proposed */
export async function editRotation(talk, acts, room, proposed = []) {
  const [today, schedule, { members, owner, problem, reach }] = await Promise.all([
    fetchShifts(talk, room, 1),
    fetchSchedule(talk, room, Date.now()),
    fetchCandidates(talk, room),
  ]);
  if (problem || today.problem || !schedule) return acts.fail(problem || today.problem || NO_CONNECTION);
  if (owner !== talk.me) return acts.fail(`Only the owner of the room, ${named(owner)}, can change its rotation.`);
  const { turns } = today;
  const names = [proposed, turns].find(({ length }) => length) ?? [talk.me];
  showRotationForm(talk, room, schedule, { names: [...new Set(names)], members, reach, turns });
}
