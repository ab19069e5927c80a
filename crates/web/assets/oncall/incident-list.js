// @ts-check
// The unresolved incidents above the chats, and the sound for the account that is paged.

import { addressOf, inside } from '../connection/wire.js';
import { $, all, around, button, counting, el, put, said, stepRow, sync } from '../views/dom.js';
import { Alarm } from './alarm.js';
import { isFailure, isPagingFailed, mergeResults } from './page-results.js';
import { describeState, describeStep, formatShortTime, summarise } from './wording.js';

/** At first this many incidents are drawn, and each *Show more* adds that many. */
const SHOWN_FIRST = 10;
const SHOWN_MORE = 50;
/** An incident shows its first step and this many of its newest, until all are asked for. */
const STEPS_SHOWN = 3;
/** A connection that catches up gets old pages, too. The sound waits this long for the events that follow them. */
const SOUND_DELAY = 200;
const ACTIONS = { acknowledge: 'Acknowledge', escalate: 'Escalate', resolve: 'Resolve' };

/** Puts steps into words. Unless all are wanted, a gap stands for those in the middle. @param {Step[]} steps @param {boolean} wantsAll */
function listSteps(steps, wantsAll) {
  const now = Date.now();
  const hidden = wantsAll || steps.length <= STEPS_SHOWN + 2 ? 0 : steps.length - 1 - STEPS_SHOWN;
  const kept = steps.toSpliced(1, hidden);
  const times = kept.map(({ time, doneAt }) => doneAt ?? time);
  const rows = kept.map((step, at) => ({ label: `${formatShortTime(times[at], now, times[at - 1])} ${describeStep(step)}`, isFailure: isFailure(step.result) }));
  if (hidden) rows.splice(1, 0, { label: `${hidden} more steps`, isFailure: false });
  return rows.map((row, at) => ({ ...row, key: `${at} ${row.label}`, isGap: hidden > 0 && at === 1 }));
}

/** `notify` shows a system notification for a page. @param {Talk} talk @param {Acts} acts @param {(pages: Incident[]) => void} notify */
export function setUpIncidents(talk, { changed, fail, go }, notify) {
  const alarm = new Alarm();
  const list = $('incidentlist');
  let isFolded = false;
  let limit = SHOWN_FIRST;
  /** The incident that the address names. It comes first. @type {number | undefined} */
  let linked;
  /** Whether the list is to be unfolded and scrolled to its top as soon as it has the linked incident. */
  let isSeeking = false;
  /** The best rank that each incident has had. One that is acknowledged stays in its place, so that a second tap hits no other. @type {Map<number, number>} */
  const ranks = new Map();
  /** The incidents that show all their steps. @type {Set<number>} */
  const detailed = new Set();
  /** @type {Incident[]} */
  let shown = [];
  /** What the last drawing depended on. */
  let drawn = '';
  let isPagingMe = false;
  let lastClicked = 0;

  /** @param {Incident} incident */
  function updateRank(incident) {
    const now = incident.id === linked ? 0 : talk.incidents.isPagingMe(incident) ? 1 : incident.state === 'triggered' ? 2 : 3;
    ranks.set(incident.id, Math.min(now, ranks.get(incident.id) ?? now));
  }

  /** @param {{ incident: Incident }} item */
  function makeCard({ incident: { id, room } }) {
    const link = el('a', { href: addressOf(room, id), id: `incident-${id}` }, `Incident ${id} in ${inside(room)}`);
    const head = el('p', { className: 'summary' }, el('span', { className: 'incident-state' }), ' ', link);
    const buttons = Object.entries(ACTIONS).map(([name, label]) => button(label, { name }));
    for (const one of buttons) one.setAttribute('aria-describedby', link.id);
    const steps = el('ol', { className: 'steps', ariaLabel: 'Steps' });
    return el('li', { className: 'incident' }, head, said('p', 'cause', ''), steps, el('div', { className: 'buttons' }, ...buttons));
  }

  /** @param {Row} card @param {{ incident: Incident }} item */
  function updateCard(card, { incident }) {
    const { id, state, text, steps, pending } = incident;
    const [head, cause, stepList, buttons] = card.children;
    const badge = describeState(incident, talk.me, Date.now());
    card.dataset.state = state;
    head.firstChild.dataset.state = badge.state;
    card.classList.toggle('linked', id === linked);
    put(head.firstChild, pending ? 'Sending…' : badge.label);
    if (card.sign !== text) put(cause, summarise(text));
    card.sign = text;
    buttons.firstChild.classList.toggle('main', state === 'triggered');
    for (const one of buttons.children) one.ariaDisabled = /** @type {HTMLButtonElement & Row} */ (one).name === pending ? 'true' : null;

    const rows = listSteps(mergeResults(steps), detailed.has(id));
    sync(stepList, rows, (row) => (row.isGap ? el('li', {}, button(row.label, { name: 'steps' })) : stepRow(row)));
  }

  function draw() {
    const { incidents } = talk;
    if (incidents.pages.size) {
      const ids = [...incidents.pages];
      incidents.pages.clear();
      setTimeout(() => ring(ids), SOUND_DELAY);
    }
    if (isSeeking && incidents.unresolved.get(Number(linked))?.text) {
      isSeeking = false;
      unfold();
    }
    const sign = `${talk.me} ${incidents.version} ${isFolded} ${limit} ${linked} ${detailed.size} ${new Date().getDate()}`;
    if (sign !== drawn) drawList();
    drawn = sign;
    incidents.fetchSteps(shown);
    incidents.fetchExpiries(shown);
  }

  function drawList() {
    const { open, unresolved } = talk.incidents;
    const hadFocus = list.contains(document.activeElement);
    for (const id of ranks.keys()) if (!unresolved.has(id)) ranks.delete(id);
    open.forEach(updateRank);
    open.sort((a, b) => Number(ranks.get(a.id)) - Number(ranks.get(b.id)) || a.id - b.id);
    shown = isFolded ? [] : open.slice(0, limit);
    const triggered = open.filter(({ state }) => state === 'triggered').length;
    isPagingMe = open.some((incident) => talk.incidents.isPagingMe(incident));
    if (!isPagingMe) {
      alarm.stop();
      put($('paged'), '');
    }

    $('incidents').hidden = !open.length;
    $('incidents').classList.toggle('urgent', triggered > 0);
    $('foldincidents').ariaExpanded = `${!isFolded}`;
    const failed = open.filter(isPagingFailed).length;
    const counts = [counting(open.length, 'incident')];
    if (triggered && triggered < open.length) counts.push(`${triggered} triggered`);
    if (failed) counts.push(counting(failed, 'failed page'));
    put($('foldincidents').lastChild, open.length ? counts.join(', ') : '');
    $('ackall').hidden = triggered < 2;
    $('incidentframe').hidden = isFolded;
    sync(list, shown.map((incident) => ({ key: `${incident.id}`, incident })), makeCard, updateCard);
    $('moreincidents').hidden = open.length <= limit;
    // The focus does not go to the next incident's button, where a repeated key would act on it.
    if (hadFocus && !list.contains(document.activeElement)) $(open.length ? 'foldincidents' : talk.open ? 'log' : 'me').focus({ preventScroll: true });
  }

  function unfold() {
    isFolded = false;
    $('incidentframe').scrollTop = 0;
    changed();
  }

  /** Alerts for those of these incidents that still page this account. @param {number[]} ids */
  function ring(ids) {
    const pages = ids.flatMap((id) => talk.incidents.get(id) ?? []).filter((incident) => talk.incidents.isPagingMe(incident));
    if (!pages.length) return;
    alarm.play();
    notify(pages);
    put($('paged'), `You are being paged in ${pages[0].room}.`);
    // What has been dealt with makes way for the new page.
    if (talk.incidents.get(Number(linked))?.state !== 'triggered') linked = undefined;
    ranks.clear();
    drawn = '';
    unfold();
  }

  /** @param {string} op @param {number | string} target */
  async function act(op, target) {
    const { problem } = await talk.incidents.act(op, target, Date.now());
    if (problem) fail(problem);
  }

  list.onclick = (event) => {
    const incident = talk.incidents.get(Number(around(event, '.incident')?.key));
    const name = around(event, 'button')?.name ?? '';
    if (!incident) return;
    if (name === 'steps') {
      detailed.add(incident.id);
      all('a', around(event, '.incident') ?? list)[0].focus({ preventScroll: true });
      changed();
    } else if (name) {
      // The second half of a double click could hit the incident that has moved into this place.
      const isRepeat = name === 'resolve' && event.detail > 1 && incident.id !== lastClicked;
      if (name !== incident.pending && !isRepeat) act(name, incident.id);
    } else if (around(event, 'a, .cause') && !event.ctrlKey && !event.metaKey && getSelection()?.isCollapsed) {
      event.preventDefault();
      go(incident.room, incident.id);
    }
    lastClicked = incident.id;
  };
  $('ackall').onclick = () => {
    const rooms = new Set(talk.incidents.open.filter(({ state }) => state === 'triggered').map(({ room }) => room));
    for (const room of rooms) act('acknowledge', room);
    $('foldincidents').focus();
  };
  $('foldincidents').onclick = () => {
    isFolded = !isFolded;
    limit = SHOWN_FIRST;
    ranks.clear();
    changed();
  };
  $('moreincidents').onclick = () => {
    limit += SHOWN_MORE;
    changed();
  };
  for (const type of ['click', 'keydown']) {
    addEventListener(type, () => (talk.schedule.current?.order.length || talk.incidents.unresolved.size) && alarm.unlock());
  }

  return {
    draw,
    isPagingMe: () => isPagingMe,
    /** The address has changed, and may name an incident. @param {number} [id] */
    seek(id) {
      linked = id;
      isSeeking = Boolean(id);
      ranks.clear();
      drawn = '';
    },
    /** Unfolds the list, and moves the focus to it. */
    show() {
      unfold();
      $('foldincidents').focus();
    },
    /** Nothing of it is for the next account. */
    forget() {
      [isFolded, isPagingMe, limit, shown, drawn] = [false, false, SHOWN_FIRST, [], ''];
      alarm.stop();
    },
  };
}
