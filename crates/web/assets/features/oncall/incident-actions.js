// @ts-check
// The buttons that act on incidents, with the questions that some of them ask first.

import { confirmLoss, showForm } from '../../widgets/dialogs.js';
import { button, counting, el } from '../../widgets/dom.js';
import { labelControl } from '../../widgets/forms.js';
import { describeLeftOut } from './answers.js';
import { durationField } from './fields.js';
import { fetchCandidates, personChoice } from './person-choice.js';
import { secondsIn } from '../../store/typed-times.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Incident } from './types.js' */

/** The longest snooze across flaps. */
const FLAPS_SECONDS_MAX = 86_400;

/** @type {Texts} */
const LABELS = {
  acknowledge: 'Acknowledge',
  snooze: 'Snooze',
  unsnooze: 'End snooze',
  escalate: 'Escalate',
  handover: 'Hand over',
  resolve: 'Resolve',
};

/** @param {(action: string) => unknown} run @param {string[]} actions */
export function makeActionButtons(run, actions) {
  return actions.map((name) => {
    const one = button(LABELS[name], { name, onclick: () => one.ariaDisabled || run(name) });
    return one;
  });
}

/** Shows a form, and resolves with what `read` returns, or with nothing after *Cancel*. @template T @param {string} title @param {string} action @param {Node[]} parts @param {() => T} read @returns {Promise<T | undefined>} */
const ask = (title, action, parts, read) =>
  new Promise((resolve) => {
    const { dialog, form } = showForm(title, action, parts);
    form.onsubmit = (event) => {
      event.preventDefault();
      resolve(read());
      dialog.close();
    };
    dialog.addEventListener('close', () => resolve(undefined));
  });

/** Resolves with the fields that follow the ids. @param {Incident[]} incidents */
function askForSnooze(incidents) {
  const duration = durationField('Snooze for', ['15m', '30m', '1h', '4h', '8h', '1d'], '4h');
  const note = el(
    'p',
    { className: 'hint' },
    'Paging stops, and starts again after this time for whatever is still unresolved. A new alert or a higher severity pages earlier.',
  );
  const isResolved = incidents.every(({ state }) => state === 'resolved');
  const flaps = el('input', { type: 'checkbox', checked: isResolved, required: isResolved });
  const hidden = !incidents.some(({ card }) => !card || card.traits.includes('recurs'));
  const option = el('label', { className: 'check', hidden }, flaps, 'Also if it resolves and fires again. The room is told.');
  flaps.onchange = duration.element.oninput = () => {
    flaps.setCustomValidity(flaps.checked && secondsIn(duration.read()) > FLAPS_SECONDS_MAX ? 'This works for at most 24 hours.' : '');
  };
  return ask(`Snooze ${counting(incidents.length, 'incident')}`, 'Snooze', [note, duration.element, option], () => [
    duration.read(),
    flaps.checked ? 'flaps' : '',
  ]);
}

/** @param {Needs} needs @param {Incident} incident */
async function askForPerson(needs, { room }) {
  const candidates = await fetchCandidates(needs, room);
  const { members, problem } = candidates;
  const names = members.filter((name) => name !== needs.me && !needs.traits.isBot(name));
  if (problem || !names.length) return needs.showNotice(problem || 'Nobody else is in this room.');
  const { select: person, warning } = personChoice(candidates, names, () => ({ from: Date.now(), until: Date.now() + 1 }));
  const note = el(
    'p',
    { className: 'hint' },
    'This person is paged now. An alert that they do not answer goes back to whoever is on call.',
  );
  return ask('Hand over this incident', 'Hand over', [note, labelControl('Hand to', person), warning], () => [person.value]);
}

/**
 * Resolves with the op of an action and the fields after its ids, or with nothing.
 * @param {Needs} needs @param {string} action @param {Incident[]} incidents
 */
async function prepare(needs, action, incidents) {
  if (action === 'snooze') return askForSnooze(incidents).then((more) => more && ['acknowledge', ...more]);
  if (action === 'handover') return askForPerson(needs, incidents[0]).then((more) => more && ['escalate', ...more]);
  if (action !== 'resolve' || incidents.length < 2) return [action];
  const note = 'This cannot be undone. Incidents that you have not selected stay open.';
  return (await confirmLoss(`Resolve ${counting(incidents.length, 'incident')}?`, 'Resolve', note)) && [action];
}

/** Ends a snooze across flaps. Resolves with the problem, if any. @param {Needs} needs @param {number[]} ids */
export async function endSnooze(needs, ids) {
  const fields = ['acknowledge', ids.join(), 0, 'flaps'];
  return (await needs.outbox.submit({ kind: 'endSnooze', chat: '', target: ids[0], fields })).problem;
}

/**
 * Acts on these incidents as they are now, whatever arrives or worsens while a question is open. Resolves with whether it was done.
 * @param {Needs} needs @param {string} action @param {number[]} ids
 */
export async function actOnIncidents(needs, action, ids) {
  const seen = needs.incidents.gravities(ids);
  const [op, ...more] =
    (await prepare(
      needs,
      action,
      ids.flatMap((id) => needs.incidents.get(id) ?? []),
    )) || [];
  if (!op) return false;
  const { problem, count, leftOut } =
    op === 'unsnooze'
      ? { problem: await endSnooze(needs, ids), count: 0, leftOut: [] }
      : await needs.incidents.act(op, ids, Date.now(), more, seen);
  if (problem || leftOut.length) needs.showNotice(problem || describeLeftOut(leftOut));
  else if (more[1] && !count) needs.showNotice('Nothing was snoozed. Use the newest incident of this alert.');
  return !problem;
}
