// @ts-check
// The one-line banner for an incident that pages this account, or that the address names and nobody has answered, and the sound of a page.

import { $, put } from '../../widgets/dom.js';
import { Alarm } from './alarm.js';
import { makeCard } from './card.js';
import { compareUrgency, sortByUrgency } from './titles.js';

/** @import { Needs } from './index.js' */
/** @import { Incident } from './types.js' */

/** A connection that catches up gets old pages, too. The sound waits this long for the events that follow them. */
const SOUND_DELAY = 200;

/** `notify` shows a system notification for a page. @param {Needs} needs @param {(pages: Incident[]) => void} notify */
export function setUpPageCard(needs, notify) {
  const alarm = new Alarm();
  /** @type {ReturnType<typeof makeCard> | undefined} */
  let card;
  /** The id that the address names. */
  let linkedId = 0;
  /** Whether the person has followed a link whose incident has not been shown yet. */
  let isSeeking = false;
  let isPagingMe = false;

  /** A card stays for as long as it pages, and no more urgent incident does. @param {Incident[]} pages */
  function choose(pages) {
    const linked = needs.incidents.open.find(({ id }) => id === linkedId);
    const isShown = linked === card?.incident;
    if (linked?.state === 'triggered' && (isSeeking || isShown)) return linked;
    return pages.find((page) => page === card?.incident && compareUrgency(page, pages[0]) <= 0) ?? pages[0];
  }

  /** @param {boolean} isListShown whether the list of all incidents is shown, which a card would push down */
  function draw(isListShown) {
    const { incidents } = needs;
    if (incidents.pages.size) {
      const ids = [...incidents.pages];
      incidents.pages.clear();
      setTimeout(() => ring(ids), SOUND_DELAY);
    }
    const pages = sortByUrgency(incidents.open.filter((incident) => incidents.isDueForMe(incident, Date.now())));
    isPagingMe = pages.length > 0;
    if (!isPagingMe) {
      alarm.stop();
      put($('paged'), '');
    }
    const incident = isListShown ? undefined : choose(pages);
    const hadFocus = $('incidents').contains(document.activeElement);
    $('incidents').hidden = !incident;
    if (incident !== card?.incident) {
      card = incident && makeCard(needs, incident, { isLinked: true, isLocked: !isSeeking || incident.id !== linkedId });
      card?.element.classList.add('incident');
      $('incidentframe').replaceChildren(card?.element ?? '');
      // The focus does not go to the next incident's button, where a repeated key would act on it.
      if (hadFocus && !isListShown) $(card ? 'incidents' : needs.chats.open ? 'log' : 'me').focus({ preventScroll: true });
    }
    if (!card) return;
    if (card.incident.id === linkedId) isSeeking = false;
    card.draw(false);
    const others = pages.filter((page) => page !== incident).length;
    $('morepages').hidden = !others;
    put($('morepages'), `+${others} more`);
  }

  /** Alerts for those of these incidents that still page this account. @param {number[]} ids */
  function ring(ids) {
    const pages = ids.flatMap((id) => needs.incidents.get(id) ?? []).filter((incident) => needs.incidents.isPagingMe(incident));
    if (!pages.length || needs.signal.aborted) return;
    alarm.play();
    notify(sortByUrgency(pages));
    put($('paged'), `You are being paged in ${pages[0].room}.`);
    // Somebody else's incident makes way for the page, and so does a less urgent one.
    const linked = needs.incidents.get(linkedId);
    if (!linked || !needs.incidents.isPagingMe(linked) || pages.some((page) => compareUrgency(page, linked) < 0)) seek();
  }

  /** The address has changed, and may name an incident. */
  function seek(id = 0) {
    linkedId = id;
    isSeeking = id > 0;
    needs.changed();
  }

  for (const type of ['click', 'keydown']) {
    addEventListener(type, () => (needs.schedule.inUse.length || needs.incidents.unresolved.size) && alarm.unlock(), {
      signal: needs.signal,
    });
  }
  needs.signal.addEventListener('abort', () => alarm.stop());

  return {
    draw,
    seek,
    isPagingMe: () => isPagingMe,
    shownId: () => card?.incident.id ?? 0,
  };
}
