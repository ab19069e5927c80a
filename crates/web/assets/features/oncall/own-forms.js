// @ts-check
// The dialogs about a person's own duties in all rooms: an absence, and the calendar.

import { copyButton } from '../../widgets/copy-button.js';
import { showDialog } from '../../widgets/dialogs.js';
import { button, el, put, said } from '../../widgets/dom.js';
import { choice, labelControl, pair, showSavingForm, textField } from '../../widgets/forms.js';
import { coverShift } from './override-forms.js';
import { change } from './requests.js';
import { hint, person, row, rowList } from '../../widgets/sections.js';
import { findDoubleShift, listScheduled, previewAbsence } from './shifts.js';
import { describePeriod, named } from './wording.js';
import { toLocalInput } from '../../store/dates.js';
import { query } from '../../store/requests.js';

/** @import { Needs } from './index.js' */
/** @import { Shift } from './types.js' */

const COVERS_SHOWN = 8;

/** Returns the value of a `date` field for the day that is so many after today. @param {number} days */
export const dayInput = (days) => toLocalInput(new Date().setHours(12 + 24 * days, 0, 0, 0)).slice(0, 10);

/** @param {Pick<Needs, 'me' | 'people'>} needs @param {(Shift & { room: string })[]} covers @param {string} absent */
export function describeCovers(needs, covers, absent) {
  if (!covers.length) return [hint(`${absent === needs.me ? 'You have' : `${named(absent)} has`} no shifts on these days.`)];
  const uncovered = covers.filter(({ name }) => name === absent);
  const rows = [...uncovered, ...covers.filter(({ name }) => name !== absent)]
    .slice(0, COVERS_SHOWN)
    .map((cover) =>
      row(
        el('span', { className: 'label' }, said('b', 'name', cover.room), ' ', person(needs, cover.name)),
        describePeriod(cover, Date.now()),
      ),
    );
  return [
    uncovered.length
      ? el(
          'p',
          { className: 'caution' },
          `${absent === needs.me ? 'You stay' : `${named(absent)} stays`} on call where nobody else can cover. Ask somebody to add an override afterwards.`,
        )
      : '',
    rowList(rows),
    covers.length > COVERS_SHOWN ? hint(`And ${covers.length - COVERS_SHOWN} more.`) : '',
  ];
}

/**
 * Warns if a cover gives somebody two shifts in a row, and offers a swap.
 * @param {Needs} needs @param {Shift & { room: string }} cover @param {string} absent @param {() => void} swapped
 */
function warnOfDoubleShift(needs, cover, absent, swapped) {
  const double = cover.name !== absent && findDoubleShift(needs.schedule.rooms.get(cover.room)?.shifts ?? [], cover);
  if (!double) return [];
  const swap = button('Swap instead', {
    onclick: async () => (await coverShift(needs, cover.room, double.covered, double.own))?.addEventListener('close', swapped),
  });
  return el('p', { className: 'caution' }, `${named(cover.name)} gets two shifts in a row in ${named(cover.room)}. `, swap);
}

/** @param {Needs} needs */
export function addAbsence(needs) {
  const who = choice([needs.me, ...needs.schedule.inUse.flatMap(([, schedule]) => listScheduled(schedule)).sort()], needs.me);
  const request = () => ['absence', ...(who.value === needs.me ? [] : ['for', who.value])];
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
    const reply = await previewAbsence(needs.session, request(), period);
    const doubles = reply.covers.slice(0, COVERS_SHOWN).flatMap((cover) => warnOfDoubleShift(needs, cover, who.value, drawPreview));
    if (number === previews)
      covers.replaceChildren(...(reply.problem ? [hint(reply.problem)] : describeCovers(needs, reply.covers, who.value)), ...doubles);
  }

  first.input.oninput = () => {
    if (last.input.value < first.input.value) last.input.value = first.input.value;
    drawPreview();
  };
  last.input.oninput = who.onchange = drawPreview;
  const about = hint(
    'On these days, the absent person comes last in the on-call order of all their rooms. The next person takes their shifts, and is told.',
  );
  showSavingForm(
    'Add an absence',
    'Add',
    [about, ...(needs.profile.isAdmin ? [labelControl('Who is absent', who)] : []), pair(first.row, last.row), preview],
    async () => {
      const period = readPeriod();
      return period ? needs.schedule.change([...request(), ...period]) : 'The last day must not be before the first.';
    },
  );
  drawPreview();
}

/** @param {Needs} needs */
export function showOwnCalendar(needs) {
  const feed = `${location.origin}/users/${encodeURIComponent(needs.me)}/oncall.ics`;
  const link = el('div', { className: 'feed' });
  const status = el('p', { className: 'hint', role: 'status' });
  /** @param {string} address */
  const show = (address) => link.replaceChildren(el('code', { className: 'address' }, address), copyButton(address, 'Copy the address'));

  async function createLink() {
    const { problem, fields = [] } = await query(needs.session, ['schedule', 'key']);
    if (!problem) show(`${feed}?key=${fields[3]}`);
    put(status, problem || 'Copy this link now, because it is shown only once. Whoever has it can see your duties, and nothing else.');
  }

  async function removeLink() {
    const { problem } = await change(needs.session, ['schedule', 'key', 'remove']);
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
