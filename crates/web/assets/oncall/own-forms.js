// @ts-check
// The dialogs about a person's own duties in all rooms: an absence, and the calendar.

import { copyButton } from '../views/copy-button.js';
import { showDialog } from '../views/dialogs.js';
import { button, el, put, said } from '../views/dom.js';
import { textField } from '../views/forms.js';
import { pair, showSavingForm } from './fields.js';
import { change, query } from './requests.js';
import { hint, person, row, rowList } from './sections.js';
import { previewAbsence } from './shifts.js';
import { describePeriod, toLocalInput } from './wording.js';

const COVERS_SHOWN = 8;

/** Returns the value of a `date` field for the day that is so many after today. @param {number} days */
const dayInput = (days) => toLocalInput(new Date().setHours(12 + 24 * days, 0, 0, 0)).slice(0, 10);

/** @param {Talk} talk @param {(Shift & { room: string })[]} covers */
function describeCovers(talk, covers) {
  if (!covers.length) return [hint('You have no shifts on these days.')];
  const uncovered = covers.filter(({ name }) => name === talk.me);
  const rows = [...uncovered, ...covers.filter(({ name }) => name !== talk.me)]
    .slice(0, COVERS_SHOWN)
    .map((cover) =>
      row(
        el('span', { className: 'label' }, said('b', 'name', cover.room), ' ', person(talk, cover.name)),
        describePeriod(cover, Date.now()),
      ),
    );
  return [
    uncovered.length
      ? el('p', { className: 'caution' }, 'You stay on call where nobody else can cover. Ask somebody to add an override afterwards.')
      : '',
    rowList(rows),
    covers.length > COVERS_SHOWN ? hint(`And ${covers.length - COVERS_SHOWN} more.`) : '',
  ];
}

/** @param {Talk} talk */
export function addAbsence(talk) {
  const first = textField('First day', { type: 'date', required: true, min: dayInput(0), value: dayInput(1) });
  const last = textField('Last day', { type: 'date', required: true, min: dayInput(0), value: dayInput(7) });
  const covers = el('div', { role: 'status' });
  const preview = el('div', { className: 'shift-preview', role: 'group', ariaLabel: 'Who covers' }, el('b', {}, 'Who covers'), covers);
  /** Counts the previews. Only the last one is shown. */
  let previews = 0;

  /** Returns the start and the end for the protocol, or nothing if the fields have no period. */
  function readPeriod() {
    const [from, until] = [new Date(`${first.input.value}T00:00`), new Date(`${last.input.value}T24:00`)];
    return from < until ? [from.toISOString(), until.toISOString()] : undefined;
  }

  async function drawPreview() {
    const [period, number] = [readPeriod(), ++previews];
    if (!period) return covers.replaceChildren(hint('Choose the first and the last day.'));
    const reply = await previewAbsence(talk, period);
    if (number === previews) covers.replaceChildren(...(reply.problem ? [hint(reply.problem)] : describeCovers(talk, reply.covers)));
  }

  first.input.oninput = () => {
    if (last.input.value < first.input.value) last.input.value = first.input.value;
    drawPreview();
  };
  last.input.oninput = drawPreview;
  const about = hint(
    'On these days, you come last in the on-call order of all your rooms. The next person takes your shifts, and is told.',
  );
  showSavingForm('Add an absence', 'Add', [about, pair(first.row, last.row), preview], async () => {
    const period = readPeriod();
    return period ? talk.schedule.change(['absence', ...period]) : 'The last day must not be before the first.';
  });
  drawPreview();
}

/** @param {Talk} talk */
export function showOwnCalendar(talk) {
  const feed = `${location.origin}/users/${encodeURIComponent(talk.me)}/oncall.ics`;
  const link = el('div', { className: 'feed' });
  const status = el('p', { className: 'hint', role: 'status' });
  /** @param {string} address */
  const show = (address) => link.replaceChildren(el('code', { className: 'address' }, address), copyButton(address, 'Copy the address'));

  async function createLink() {
    const { problem, fields = [] } = await query(talk, ['schedule', 'key']);
    if (!problem) show(`${feed}?key=${fields[3]}`);
    put(status, problem || 'Copy this link now, because it is shown only once. Whoever has it can see your duties, and nothing else.');
  }

  async function removeLink() {
    const { problem } = await change(talk, ['schedule', 'key', 'remove']);
    if (!problem) show(feed);
    put(status, problem || 'Your link does not work any more.');
  }

  show(feed);
  showDialog(
    'oncall',
    'Your duties in your calendar',
    hint('Subscribe to this address with your name and password. It has your shifts and your times as backup in all rooms.'),
    link,
    hint('A calendar that cannot log in needs a link. A new link replaces the old one, and a new password ends it.'),
    el(
      'section',
      {},
      el(
        'div',
        { className: 'buttons' },
        button('Create a link', { onclick: createLink }),
        button('Remove my link', { onclick: removeLink }),
      ),
      status,
    ),
  );
}
