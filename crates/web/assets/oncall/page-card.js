// @ts-check
// The card above the chats for an incident that pages this account or that the address names, and the sound of a page.

import { addressOf, inside } from '../connection/wire.js';
import { $, counting, el, put, said } from '../views/dom.js';
import { Alarm } from './alarm.js';
import { actOnIncidents, makeActionButtons } from './incident-actions.js';
import { drawActionButtons, makeBadges, makeSteps } from './incident-parts.js';
import { summarise } from './wording.js';

/** A connection that catches up gets old pages, too. The sound waits this long for the events that follow them. */
const SOUND_DELAY = 200;
/** A card that has just appeared ignores its buttons this long, because a tap was meant for whatever was there before. */
const LOCKED_FOR = 1000;

/** @param {Talk} talk @param {Acts} acts @param {Incident} incident @param {boolean} isLocked */
function makeCard(talk, acts, incident, isLocked) {
  const { id, room } = incident;
  const badges = makeBadges(talk, incident);
  const steps = makeSteps(incident);
  const link = el('a', { href: addressOf(room, id), id: `incident-${id}` }, `Incident ${id} in ${inside(room)}`);
  const cause = said('p', 'cause', '');
  cause.onclick = () => getSelection()?.isCollapsed && acts.go(room, id);
  const buttons = makeActionButtons((action) => actOnIncidents(talk, acts, action, [id]));
  for (const one of buttons) one.setAttribute('aria-describedby', link.id);
  const head = el('p', { className: 'summary' }, badges.state, ' ', badges.severity, ' ', link);
  const element = el('div', { className: 'incident' }, head, cause, steps.element, el('div', { className: 'buttons' }, ...buttons));
  setTimeout(() => {
    isLocked = false;
    acts.changed();
  }, LOCKED_FOR);

  function draw() {
    element.dataset.state = incident.state;
    put(cause, summarise(incident.text));
    badges.draw();
    steps.draw();
    drawActionButtons(buttons, incident, isLocked);
    talk.incidents.fetchSteps([incident]);
  }
  return { incident, element, draw };
}

/** `notify` shows a system notification for a page. @param {Talk} talk @param {Acts} acts @param {(pages: Incident[]) => void} notify */
export function setUpPageCard(talk, acts, notify) {
  const alarm = new Alarm();
  /** @type {ReturnType<typeof makeCard> | undefined} */
  let card;
  /** The id that the address names. */
  let linkedId = 0;
  /** Whether the person has followed a link whose incident has not been shown yet. */
  let isSeeking = false;
  let isPagingMe = false;

  /** A card stays for as long as it pages. @param {Incident[]} pages */
  function choose(pages) {
    const linked = talk.incidents.open.find(({ id }) => id === linkedId);
    const isShown = linked === card?.incident;
    if (linked?.state === 'triggered' && (isSeeking || isShown)) return linked;
    return pages.find((page) => page === card?.incident) ?? pages[0] ?? linked;
  }

  /** @param {boolean} isListShown whether the list of all incidents is shown, which a card would push down */
  function draw(isListShown) {
    const { incidents } = talk;
    if (incidents.pages.size) {
      const ids = [...incidents.pages];
      incidents.pages.clear();
      setTimeout(() => ring(ids), SOUND_DELAY);
    }
    const pages = incidents.open.filter((incident) => incidents.isPagingMe(incident));
    isPagingMe = pages.length > 0;
    if (!isPagingMe) {
      alarm.stop();
      put($('paged'), '');
    }
    const incident = isListShown ? undefined : choose(pages);
    const hadFocus = $('incidents').contains(document.activeElement);
    $('incidents').hidden = !incident;
    if (incident !== card?.incident) {
      card = incident && makeCard(talk, acts, incident, !isSeeking || incident.id !== linkedId);
      $('incidentframe').replaceChildren(card?.element ?? '');
      // The focus does not go to the next incident's button, where a repeated key would act on it.
      if (hadFocus && !isListShown) $(card ? 'allincidents' : talk.open ? 'log' : 'me').focus({ preventScroll: true });
    }
    if (!card) return;
    if (card.incident.id === linkedId) isSeeking = false;
    card.draw();
    $('incidents').classList.toggle('urgent', isPagingMe);
    put($('incidentcount').lastChild, isPagingMe ? `${counting(pages.length, 'incident needs', 'incidents need')} you` : 'Incident');
    $('closeincident').hidden = pages.includes(card.incident);
  }

  /** Alerts for those of these incidents that still page this account. @param {number[]} ids */
  function ring(ids) {
    const pages = ids.flatMap((id) => talk.incidents.get(id) ?? []).filter((incident) => talk.incidents.isPagingMe(incident));
    if (!pages.length) return;
    alarm.play();
    notify(pages);
    put($('paged'), `You are being paged in ${pages[0].room}.`);
    // Somebody else's incident makes way for the page.
    if (!talk.incidents.isPagingMe(talk.incidents.get(linkedId))) seek();
  }

  /** The address has changed, and may name an incident. */
  function seek(id = 0) {
    linkedId = id;
    isSeeking = id > 0;
    acts.changed();
  }

  $('allincidents').onclick = () => acts.showOnCallView('Incidents');
  $('closeincident').onclick = () => seek();
  for (const type of ['click', 'keydown']) {
    addEventListener(type, () => (talk.schedule.inUse.length || talk.incidents.unresolved.size) && alarm.unlock());
  }

  return {
    draw,
    seek,
    isPagingMe: () => isPagingMe,
    shownId: () => card?.incident.id ?? 0,
    /** Nothing of it is for the next account. */
    forget() {
      [card, isPagingMe, linkedId] = [undefined, false, 0];
      alarm.stop();
    },
  };
}
