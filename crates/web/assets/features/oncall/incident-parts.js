// @ts-check
// The parts of an incident that its card and its row have in common.

import { button, el, put, sync } from '../../widgets/dom.js';
import { isFailure, isPagingFailed, mergeResults } from './page-results.js';
import { describeIncident, describeStep } from './wording.js';
import { formatShortTime } from '../../store/dates.js';
import { icon } from '../../widgets/icons.js';

/** @import { Needs } from './index.js' */
/** @import { Incident, PageResult, Step, StepLabel } from './types.js' */

/** An incident shows its first step and this many of its newest, until all are asked for. */
const STEPS_SHOWN = 3;

/** Puts steps into words. Unless all are wanted, a gap stands for those in the middle. @param {Step[]} steps @param {boolean} wantsAll */
function listSteps(steps, wantsAll) {
  const now = Date.now();
  const hidden = wantsAll || steps.length <= STEPS_SHOWN + 2 ? 0 : steps.length - 1 - STEPS_SHOWN;
  const kept = steps.toSpliced(1, hidden);
  const times = kept.map(({ time, doneAt }) => doneAt ?? time);
  const rows = kept.map((step, at) => ({
    label: `${formatShortTime(times[at], now, times[at - 1])} ${describeStep(step)}`,
    isFailure: isFailure(step.result),
  }));
  if (hidden) rows.splice(1, 0, { label: `${hidden} more steps`, isFailure: false });
  return rows.map((row, at) => ({ ...row, key: `${at} ${row.label}`, isGap: hidden > 0 && at === 1 }));
}

/** @param {Incident} incident */
export function makeSteps(incident) {
  const element = el('ol', { className: 'steps', ariaLabel: 'Steps', tabIndex: -1 });
  let wantsAll = false;
  /** The results that the card shows elsewhere. @type {(PageResult | undefined)[]} */
  let omitted = [];
  function showAll() {
    wantsAll = true;
    element.focus({ preventScroll: true });
    draw();
  }
  function draw(results = omitted) {
    omitted = results;
    const steps = incident.steps.filter(({ result }) => !omitted.includes(result));
    sync(element, listSteps(mergeResults(steps), wantsAll), (row) =>
      row.isGap ? el('li', {}, button(row.label, { onclick: showAll })) : stepRow(row),
    );
  }
  return { element, draw };
}

/** The labels for the state of an incident and for the severity that its sender gave it. @param {Needs} needs @param {Incident} incident */
export function makeBadges(needs, incident) {
  const state = el('span', { className: 'incident-state' });
  const severity = el('bdi', { className: 'severity', title: 'Severity' });
  /** A card has a line of its own for a failed page. */
  function draw(namesFailure = true) {
    const shown = namesFailure || !isPagingFailed(incident) ? incident : { ...incident, name: '', result: undefined };
    const described = describeIncident(needs, shown, Date.now());
    state.dataset.state = described.state;
    put(state, described.label);
    severity.hidden = !incident.severity;
    severity.dataset.rank = `${incident.severity?.rank ?? 0}`;
    put(severity, incident.severity?.word ?? '');
  }
  return { state, severity, draw };
}

/** @param {HTMLButtonElement[]} buttons @param {Incident} incident */
export function drawActionButtons(buttons, { state, pending }, isLocked = false) {
  for (const one of buttons) {
    one.ariaDisabled = isLocked || one.name === pending ? 'true' : null;
    one.classList.toggle('main', one.name === 'acknowledge' && state === 'triggered');
  }
}

/** A step of an incident as an item of a list. @param {StepLabel} step */
export const stepRow = ({ label, isFailure }) =>
  isFailure ? el('li', { className: 'failure' }, icon('warning'), label) : el('li', {}, label);
