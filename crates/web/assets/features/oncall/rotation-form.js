// @ts-check
// The dialog that edits a room's rotation. It lists the people in today's order, and previews the shifts before they are saved.

import { el, put } from '../../widgets/dom.js';
import { labelControl, pair, showSavingForm } from '../../widgets/forms.js';
import { describeEscalation } from './escalation.js';
import { daysField, durationField, zoneChoice } from './fields.js';
import { orderField } from './order-field.js';
import { fetchCandidates, labelPerson } from './person-choice.js';
import { hint, person, row, rowList } from '../../widgets/sections.js';
import { fetchEntries, fetchSchedule, fetchShifts } from './shifts.js';
import { describeEntry, describeHandover, describePeriod, named, splitStart } from './wording.js';
import { WORKING_DAYS, printDailyShift, splitShift, warnAboutWeekend } from './working-days.js';
import { toLocalInput } from '../../store/dates.js';
import { NO_CONNECTION } from '../../store/requests.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { RoomSchedule, Timing } from './types.js' */

/** The preview has one round and one more shift, within these limits. */
const PREVIEW_MIN = 4;
const PREVIEW_MAX = 12;
/** Stands for daily shifts on chosen days in the choice of a shift's length. */
const SOME_DAYS = 'days';

/** @param {string[]} names is changed in place @param {string[]} members @param {(name: string) => string} label @param {RoomSchedule} schedule @param {() => void} changed */
function peopleField(names, members, label, { escalation }, changed) {
  function makeOptions() {
    const others = members.filter((name) => !names.includes(name));
    return [
      el('option', { value: '' }, others.length ? 'Add a person…' : 'All members are in the rotation'),
      ...others.map((name) => el('option', { value: name }, label(name))),
    ];
  }
  const paging = escalation ? describeEscalation(escalation) : 'An incident pages them from top to bottom.';
  return el(
    'div',
    { className: 'field' },
    hint(`This is today’s order: the first person has the current shift, and then moves to the end. ${paging}`),
    ...orderField(names, { label: 'On-call order', addLabel: 'Add a person', makeOptions }, changed),
  );
}

/**
 * Asks what an unsaved rotation would change. Without one, it tells the shifts as they are.
 * @param {Needs} needs @param {string} room @param {string[]} [unsaved]
 */
async function fetchPreview(needs, room, unsaved) {
  const count = Math.min(Math.max((unsaved?.[0].split(',').length ?? 0) + 1, PREVIEW_MIN), PREVIEW_MAX);
  const [before, after = before] = await Promise.all([
    fetchShifts(needs.session, room, count),
    unsaved?.[0] ? fetchShifts(needs.session, room, count, unsaved) : undefined,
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

/** The fields for the length and the start of the shifts. @param {Timing} initial */
function timingFields(initial) {
  const before = splitStart(initial.start);
  const saved = splitShift(initial.shift);
  const shift = durationField('Shift length', ['12h', '1d', SOME_DAYS, '1w', '2w', ''], saved.days.length ? SOME_DAYS : saved.length, {
    [SOME_DAYS]: '1 day, on working days',
    '': 'No shifts (fixed order)',
  });
  const days = daysField('Hand off on', saved.days.length ? saved.days : WORKING_DAYS);
  days.element.append(el('small', {}, 'A shift lasts until the next handoff, also over a weekend. Paging hours can hold pages then.'));
  const start = el('input', {
    type: 'datetime-local',
    required: true,
    defaultValue: before.local || toLocalInput(new Date().setHours(9, 0, 0, 0)),
  });
  const zone = zoneChoice(before.zone || undefined);
  const timing = pair(labelControl('First shift starts', start), labelControl('Time zone', zone));
  const hasDays = () => shift.select.value === SOME_DAYS;
  function showTiming() {
    timing.hidden = start.disabled = !shift.select.value;
    days.element.hidden = days.element.disabled = !hasDays();
  }
  shift.select.addEventListener('change', showTiming);
  showTiming();
  const readShift = () => (hasDays() ? printDailyShift(days.read()) : shift.read());
  return {
    shiftFields: [shift.element, days.element],
    startFields: timing,
    isComplete: () => !shift.select.value || Boolean(shift.read() && start.value && (!hasDays() || days.read().length)),
    readShift,
    read: () => (readShift() ? [readShift(), `${start.value}[${zone.value}]`] : []),
  };
}

/**
 * `turns` is today's order.
 * @param {Needs} needs @param {string} room @param {RoomSchedule} schedule
 * @param {{ names: string[], members: string[], reach?: import('../phones/reach.js').Reach, turns: string[] }} people
 * @param {Timing} [proposed]
 */
function showRotationForm(needs, room, schedule, { names, members, reach, turns }, proposed) {
  const current = timingFields({ shift: schedule.names.length ? schedule.shift : '1w', start: schedule.start });
  const timing = proposed ? timingFields({ shift: proposed.shift, start: proposed.start || schedule.start }) : current;
  const escalate = durationField('Page the next person after', ['1m', '2m', '5m', '10m', '15m', '30m'], schedule.escalate);
  const ackTimeout = durationField('An acknowledgement lasts', ['30m', '1h', '4h', '1d', '0'], schedule.ackTimeout, {
    0: 'Until resolved',
  });
  const verdict = el('p', { role: 'status' });
  const shifts = rowList([]);
  const outdated = el('p', { className: 'caution', ariaLive: 'polite' });
  const weekend = el('p', { className: 'caution', ariaLive: 'polite' });
  const fieldsOf = (/** @type {string[]} */ order, { read } = timing) => [order.join(), ...(order.length ? read() : [])];
  /** Each setting as the form had it when it agreed with the server. @type {Texts} */
  const saved = { rotation: fieldsOf(turns, current).join('|'), escalate: schedule.escalate, ack_timeout: schedule.ackTimeout };
  const readUnsaved = () => (fieldsOf(names).join('|') === saved.rotation ? undefined : fieldsOf(names));
  let previews = 0;

  async function preview() {
    if (!timing.isComplete()) return undefined;
    put(weekend, warnAboutWeekend(timing.readShift(), names.length));
    const own = ++previews;
    const result = await fetchPreview(needs, room, readUnsaved());
    const entries = (await fetchEntries(needs.session, room, result.rotation))?.filter(({ isOutdated }) => isOutdated) ?? [];
    if (own !== previews) return result;
    const list = entries.map((entry) => describeEntry(entry, Date.now())).join(', ');
    put(
      outdated,
      list &&
        `Out of date with this rotation: ${list}. Each keeps its times, and so takes another person’s shift. Remove it under Schedule, and enter it again.`,
    );
    put(verdict, result.verdict);
    verdict.classList.toggle('caution', result.isHandover || Boolean(result.problem));
    shifts.replaceChildren(...result.shifts.map((shift) => row(person(needs, shift.name), describePeriod(shift, Date.now()))));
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
    const problem = await needs.schedule.change(['set', room, 'rotation', ...(result?.rotation ?? unsaved)]);
    if (!problem) saved.rotation = unsaved.join('|');
    return problem;
  }

  /** @param {string} setting @param {string} value */
  async function saveSetting(setting, value) {
    const problem = value === saved[setting] ? '' : await needs.schedule.change(['set', room, setting, value]);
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
    peopleField(names, members, (name) => labelPerson(reach, name), schedule, preview),
    ...timing.shiftFields,
    weekend,
    timing.startFields,
    pair(escalate.element, ackTimeout.element),
    outcome,
  ];
  const save = async () =>
    (await saveRotation()) || (await saveSetting('escalate', escalate.read())) || saveSetting('ack_timeout', ackTimeout.read());
  const { form, submit } = showSavingForm(`Rotation of ${room}`, 'Save', parts, save);
  form.onchange = preview;
  preview();
}

/**
 * `proposed` replaces today's order in the form, and `timing` the room's.
 * @param {Needs} needs @param {string} room @param {string[]} proposed @param {Timing} [timing]
 */
export async function editRotation(needs, room, proposed = [], timing = undefined) {
  const [today, schedule, { members, owner, problem, reach }] = await Promise.all([
    fetchShifts(needs.session, room, 1),
    fetchSchedule(needs.session, room, Date.now()),
    fetchCandidates(needs, room),
  ]);
  if (problem || today.problem || !schedule) return needs.showNotice(problem || today.problem || NO_CONNECTION);
  if (owner !== needs.me) return needs.showNotice(`Only the owner of the room, ${named(owner)}, can change its rotation.`);
  const { turns } = today;
  const names = [proposed, turns].find(({ length }) => length) ?? [needs.me];
  showRotationForm(needs, room, schedule, { names: [...new Set(names)], members, reach, turns }, timing);
}
