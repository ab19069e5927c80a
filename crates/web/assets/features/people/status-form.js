// @ts-check
// The dialog that sets a status and, for a holiday, an absence and a pause with it.

import { asText } from '../../connection/wire.js';
import { button, el } from '../../widgets/dom.js';
import { choice, labelControl, pair, showSavingForm, textField } from '../../widgets/forms.js';
import { dayInput, describeCovers } from '../oncall/own-forms.js';
import { hint } from '../../widgets/sections.js';
import { previewAbsence } from '../oncall/shifts.js';
import { readOwnStatus, saveOwnStatus } from './status.js';
import { formatTime, toLocalInput } from '../../store/dates.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

const HOUR = 3_600_000;
/** @type {Texts} */
const ENDS = { never: 'I clear it', hour: 'In 1 hour', hours: 'In 4 hours', today: 'The end of today', day: 'The end of a day…' };
const SUGGESTIONS = [
  { text: '📅 In a meeting', end: 'hour', isAway: false },
  { text: '🏠 Working from home', end: 'today', isAway: false },
  { text: '🤒 Off sick', end: 'today', isAway: true },
  { text: '🌴 On holiday', end: 'day', isAway: true },
];

/** @param {string} label @param {boolean} checked */
function checkbox(label, checked) {
  const input = el('input', { type: 'checkbox', checked });
  return { input, row: el('label', { className: 'check' }, input, label) };
}

/** @param {Needs} needs */
export function askForStatus(needs) {
  const old = readOwnStatus(needs);
  const hasEnd = old.until !== Infinity;
  const text = textField('Status', { value: old.text, required: true, maxLength: 100, placeholder: 'What others should know' });
  const describeEnd = (/** @type {string} */ value) => ENDS[value] ?? formatTime(old.until, Date.now());
  const end = choice([...(hasEnd ? ['kept'] : []), ...Object.keys(ENDS)], hasEnd ? 'kept' : 'never', describeEnd);
  const lastDay = textField('Last day', {
    type: 'date',
    required: true,
    min: dayInput(0),
    max: dayInput(364),
    value: hasEnd ? toLocalInput(old.until - 1).slice(0, 10) : dayInput(7),
  });
  const pause = checkbox('Pause my notifications until then', old.isPaused);
  const absence = checkbox('Let others take my on-call shifts until then', old.isAbsent);
  const covers = el('div', { role: 'status' });
  const preview = el('div', { className: 'shift-preview', role: 'group', ariaLabel: 'Who covers' }, el('b', {}, 'Who covers'), covers);
  /** Counts the previews. Only the last one is shown. */
  let previews = 0;

  function readEnd() {
    const endOf = (/** @type {string} */ day) => new Date(`${day}T24:00`).getTime();
    const now = Date.now();
    const ends = { kept: old.until, hour: now + HOUR, hours: now + 4 * HOUR, today: endOf(dayInput(0)), day: endOf(lastDay.input.value) };
    return ends[/** @type {keyof typeof ends} */ (end.value)] || Infinity;
  }

  async function update() {
    const [until, number] = [readEnd(), ++previews];
    lastDay.row.hidden = lastDay.input.disabled = end.value !== 'day';
    preview.hidden = !absence.input.checked || until === Infinity || (old.isAbsent && until <= old.until);
    if (preview.hidden) return;
    const reply = await previewAbsence(needs.session, ['absence'], ['', new Date(until).toISOString()]);
    if (number === previews)
      covers.replaceChildren(...(reply.problem ? [hint(reply.problem)] : describeCovers(needs, reply.covers, needs.me)));
  }

  const suggestions = SUGGESTIONS.map((suggestion) =>
    button(suggestion.text, {
      onclick() {
        text.input.value = suggestion.text;
        end.value = suggestion.end;
        pause.input.checked = absence.input.checked = suggestion.isAway;
        update();
      },
    }),
  );
  end.onchange = lastDay.input.oninput = absence.input.onchange = update;
  const parts = [
    text.row,
    el('div', { className: 'status-suggestions', role: 'group', ariaLabel: 'Suggestions' }, ...suggestions),
    pair(labelControl('Until', end), lastDay.row),
    pause.row,
    absence.row,
    preview,
  ];
  showSavingForm('Set your status', 'Save', parts, () =>
    saveOwnStatus(needs, {
      text: asText(text.input.value).trim(),
      until: readEnd(),
      isAbsent: absence.input.checked,
      isPaused: pause.input.checked,
    }),
  );
  update();
}
