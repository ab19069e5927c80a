// @ts-check
// The dialogs that add overrides: for one shift, for a swap of two, or for any period.

import { el, put } from '../../widgets/dom.js';
import { labelControl, pair, showSavingForm } from '../../widgets/forms.js';
import { zoneChoice } from './fields.js';
import { fetchCandidates, personChoice, warnAboutAbsence } from './person-choice.js';
import { hint } from '../../widgets/sections.js';
import { coverFields, findAbsence, findDoubleShift, remainingShifts } from './shifts.js';
import { deviceZone } from '../../store/typed-times.js';
import { describePeriod, named } from './wording.js';
import { toLocalInput } from '../../store/dates.js';

/** @import { Needs } from './index.js' */
/** @import { Shift } from './types.js' */

const HOUR = 3_600_000;

/** @param {Needs} needs @param {string} room */
export async function addOverride(needs, room) {
  const candidates = await fetchCandidates(needs, room);
  const { members, problem } = candidates;
  if (problem) return needs.showNotice(problem);
  const from = el('input', { type: 'datetime-local', required: true, value: toLocalInput(Date.now()) });
  const until = el('input', { type: 'datetime-local', required: true, value: toLocalInput(Date.now() + 8 * HOUR) });
  const zone = zoneChoice();
  const readPeriod = () => ({ from: Date.parse(from.value), until: Date.parse(until.value) });
  const { select: who, warning, warn } = personChoice(candidates, members, readPeriod, needs.me);
  from.onchange = until.onchange = warn;
  const now = from.value;
  const parts = [
    labelControl('Who is on call', who),
    warning,
    pair(labelControl('From', from), labelControl('Until', until)),
    labelControl('Time zone', zone),
  ];
  showSavingForm('Add an override', 'Add', [hint('This person is paged first during this period.'), ...parts], async () => {
    if (until.value <= from.value) return 'The override must end after it starts.';
    const isLocal = zone.value === deviceZone();
    const [start, end] = [from, until].map(({ value }) => (isLocal ? new Date(value).toISOString() : `${value}[${zone.value}]`));
    return needs.schedule.change(['override', room, who.value, isLocal && from.value === now ? '' : start, end], who.value);
  });
}

/**
 * Gives a shift to another person, and perhaps takes one of theirs in return. Resolves with its dialog.
 * @param {Needs} needs @param {string} room @param {Shift} shift @param {Shift} [proposed]
 */
export async function coverShift(needs, room, shift, proposed) {
  const schedule = needs.schedule.rooms.get(room);
  if (!schedule || shift.until === Infinity) return void addOverride(needs, room);
  const candidates = await fetchCandidates(needs, room);
  const { members, problem } = candidates;
  const others = [needs.me, ...schedule.names, ...members].filter((name) => name !== shift.name && members.includes(name));
  if (!others.length) return void needs.showNotice(problem || 'Nobody else is in this room.');
  const shifts = remainingShifts(schedule, Date.now());
  const { select: who, warning: phoneWarning } = personChoice(
    candidates,
    others,
    () => ({ from: Math.max(shift.from, Date.now()), until: shift.until }),
    proposed?.name,
  );
  const swap = el('select');
  const swapField = labelControl(`In return, ${named(shift.name)} takes`, swap);
  const warning = el('p', { className: 'caution', role: 'status' });
  const returned = () => (swap.value ? shifts[Number(swap.value)] : undefined);

  const about = hint(`${shift.name ? named(shift.name) : 'Nobody'} in ${named(room)}: ${describePeriod(shift, Date.now())}`);
  const { dialog, submit } = showSavingForm(
    'Cover or swap a shift',
    'Cover shift',
    [about, labelControl('Covered by', who), swapField, warning, phoneWarning],
    async () => {
      const [name, other] = [who.value, returned()];
      const covered = coverFields(name, shift, Date.now());
      return needs.schedule.change(
        other ? ['swap', room, ...covered, ...coverFields(shift.name, other, Date.now())] : ['override', room, ...covered],
        name,
      );
    },
  );

  function drawOutcome() {
    const isNow = (/** @type {Shift | undefined} */ one) => one && one.from <= Date.now();
    const successor = isNow(shift) ? who.value : isNow(returned()) ? shift.name : '';
    const isDouble = findDoubleShift(
      shifts.filter((one) => one !== returned()),
      { ...shift, name: who.value },
    );
    const taken = returned();
    const absence = taken && findAbsence(candidates.absences, { ...taken, name: shift.name });
    put(
      warning,
      [
        successor && `${named(successor)} goes on call at once.`,
        isDouble && `${named(who.value)} gets two shifts in a row.`,
        warnAboutAbsence(absence),
      ]
        .filter(Boolean)
        .join(' '),
    );
    put(submit, returned() ? 'Swap shifts' : 'Cover shift');
  }

  function drawSwaps() {
    const options = shifts.flatMap((one, at) =>
      one.name === who.value && one.until < Infinity
        ? el('option', { value: `${at}`, selected: one.from === proposed?.from }, describePeriod(one, Date.now()))
        : [],
    );
    swap.replaceChildren(el('option', { value: '' }, 'No shift'), ...options);
    swapField.hidden = !options.length || !shift.name;
    drawOutcome();
  }
  who.onchange = drawSwaps;
  swap.onchange = drawOutcome;
  drawSwaps();
  return dialog;
}
