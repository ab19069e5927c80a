// @ts-check
// The card of an incident, which the banner, the room, the thread and the on-call view share.

import { BREAK, addressOf, inside } from '../../connection/wire.js';
import { button, el, put, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { gravityOf, hasWorsened } from './answers.js';
import { drawAlerts, drawLinks } from './card-details.js';
import { actOnIncidents, makeActionButtons } from './incident-actions.js';
import { drawActionButtons, makeBadges, makeSteps, stepRow } from './incident-parts.js';
import { titleOf } from './titles.js';
import { describePages, named, summarise } from './wording.js';
import { formatAge, formatShortTime } from '../../store/dates.js';
import { currentHold } from './shifts.js';
import { hasChanged } from '../../store/inputs.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Incident, PageLabel } from './types.js' */

/** A card that has just appeared or worsened ignores its buttons this long, because a tap was meant for whatever was there before. */
const LOCKED_FOR = 1000;

/** The one action that a card offers in each state. The others are under *More*. @type {Texts} */
const NEXT_ACTIONS = { triggered: 'acknowledge', acknowledged: 'resolve' };

/** Counts the cards, for the ids of their titles. */
let cardCount = 0;

/** @param {Needs} needs @param {PageLabel} page */
function makePageRow(needs, page) {
  const row = stepRow(page);
  if (page.remedy) row.append('. ', el('span', { className: 'remedy' }, page.remedy));
  if (page.offersGuide) row.append(' ', button('Set up your phone', { onclick: () => needs.phones.openGuide() }));
  return row;
}

/** @param {Incident} incident */
function describeFirstAlert({ card, text }) {
  // The card has a button for the runbook.
  const runbook = card?.alerts[0].links.find(([name]) => name === 'Runbook')?.[1];
  const lines = card?.alerts[0].description.split(BREAK) ?? text.split(BREAK).slice(1);
  const shown = lines.filter((line) => line !== `Runbook: ${runbook}`);
  return card && !card.traits.includes('text') ? shown.join('\n') : summarise(shown.join(BREAK));
}

/**
 * `act` carries out the action of a button.
 * @param {Needs} needs @param {Incident} incident
 * @param {{ isLinked?: boolean, isLocked?: boolean, isUnfolded?: boolean, act?: (action: string) => unknown }} options
 */
export function makeCard(
  needs,
  incident,
  { isLinked = false, isLocked = false, isUnfolded = false, act = (action) => actOnIncidents(needs, action, [incident.id]) } = {},
) {
  const { id, room } = incident;
  const badges = makeBadges(needs, incident);
  const title = Object.assign(
    said(isLinked ? 'a' : 'b', 'cause', ''),
    { id: `card-${++cardCount}` },
    isLinked && { href: addressOf(room, id) },
  );
  const description = said('p', 'card-description', '');
  const age = el('span', { className: 'card-fact' });
  const address = el('span', { className: 'card-fact' }, `Incident ${id} in ${inside(room)}`);
  const staleness = el('span', { className: 'card-age' });
  const pages = el('ol', { className: 'incident-pages', ariaLabel: 'Pages' });
  const snooze = el('p', { className: 'card-snooze' });
  const answers = makeActionButtons(act, ['acknowledge', 'resolve']);
  const others = makeActionButtons(act, ['acknowledge', 'resolve', 'snooze', 'unsnooze', 'escalate', 'handover']);
  for (const one of [...answers, ...others]) one.setAttribute('aria-describedby', title.id);
  const links = el('span', { className: 'card-links' });
  const fold = el('button', { type: 'button', className: 'card-fold' }, 'More', icon('down'));
  const otherLinks = el('p', { className: 'card-links' });
  const alerts = el('div');
  const steps = makeSteps(incident);
  const details = el(
    'div',
    { className: 'card-details' },
    el('div', { className: 'card-more', role: 'group', ariaLabel: 'More actions' }, ...others),
    otherLinks,
    alerts,
    steps.element,
  );
  const element = el(
    'div',
    { className: 'incident-card', tabIndex: -1 },
    el('p', { className: 'card-title' }, badges.severity, ' ', title),
    description,
    el('p', { className: 'card-facts' }, badges.state, ' ', age, ' ', address, ' ', staleness),
    snooze,
    pages,
    el('div', { className: 'card-actions' }, ...answers, links, fold),
  );

  let gravity = gravityOf(incident);

  fold.onclick = () => {
    isUnfolded = !isUnfolded;
    needs.changed();
  };
  function lock() {
    isLocked = true;
    setTimeout(() => {
      isLocked = false;
      needs.changed();
    }, LOCKED_FOR);
  }
  if (isLocked) lock();

  /** @param {number} now */
  function drawButtons(now) {
    const { card, state } = incident;
    const snoozed = Number(card?.snooze?.until) > now ? card?.snooze : undefined;
    put(
      snooze,
      snoozed ? `${named(snoozed.by)} has snoozed this alert until ${formatShortTime(snoozed.until, now)}, even if it fires again.` : '',
    );
    const focused = [...answers, ...others].find((one) => one === document.activeElement);
    for (const one of [...answers, ...others]) {
      if (one.name === 'unsnooze') one.hidden = !snoozed;
      else if (one.name === 'snooze') one.hidden = Boolean(snoozed) || (state === 'resolved' && !card?.traits.includes('recurs'));
      else if (answers.includes(one)) one.hidden = one.name !== NEXT_ACTIONS[state];
      else one.hidden = state === 'resolved' || one.name === NEXT_ACTIONS[state];
    }
    if (focused?.hidden) element.focus({ preventScroll: true });
    drawActionButtons([...answers, ...others], incident, isLocked);
    const all = card?.alerts[0].links ?? [];
    const runbook = all.filter(([name]) => /runbook/i.test(name) && state !== 'resolved').slice(0, 1);
    drawLinks(links, runbook);
    drawLinks(
      otherLinks,
      all.filter((link) => link !== runbook[0]),
    );
  }

  /** Only one card on the screen `showsPages`, so that a failure is said once. `text` is the whole message, if that is at hand. */
  function draw(showsPages = true, text = '') {
    const { incidents, schedule, me } = needs;
    const { hasQuorum } = needs.session;
    const { card, state, severity } = incident;
    const now = Date.now();
    incidents.cards.want(incident, isUnfolded);
    // A second tap on *Acknowledge* must not hit *Resolve*, which takes its place.
    if (element.dataset.state === 'triggered' && state === 'acknowledged') lock();
    if (hasWorsened(gravity, gravityOf(incident))) lock();
    gravity = gravityOf(incident);
    const context = [
      currentHold(schedule.rooms.get(room), now),
      needs.people.names,
      incidents.isCurrent,
      hasQuorum,
      Math.floor(now / 60_000),
    ];
    // A moment without a connection does not make a card old.
    const asOf = incident.asOf ?? (needs.isOffline() || !hasQuorum ? needs.savedOnCall.currentAt : 0);
    if (!hasChanged(element, [incident, context, asOf, isLocked, isUnfolded, showsPages])) return;
    Object.assign(element.dataset, { state, rank: severity?.rank ?? 0 });
    put(title, titleOf(incident));
    put(description, isUnfolded || state === 'resolved' ? '' : describeFirstAlert(incident));
    badges.draw(false);
    put(staleness, asOf ? `Checked ${formatAge(asOf, now)}` : '');
    const triggeredAt = card?.triggeredAt ?? incident.steps[0]?.time;
    put(age, triggeredAt ? formatAge(triggeredAt, now) : '');
    const labels =
      showsPages && state !== 'resolved' ? describePages(incident, me, now).filter(({ isFailure }) => isFailure || !isUnfolded) : [];
    sync(
      pages,
      labels.map((page) => ({ ...page, key: `${page.label} ${page.remedy}` })),
      (page) => makePageRow(needs, page),
    );
    drawButtons(now);
    fold.ariaExpanded = `${isUnfolded}`;
    if (!isUnfolded) return details.remove();
    if (!details.parentNode) element.append(details);
    drawAlerts(alerts, incident, text);
    steps.draw(labels.map(({ result }) => result));
  }
  return { incident, element, draw };
}
