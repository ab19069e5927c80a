// @ts-check
// The one row that stands for the incidents of a storm.

import { inside } from '../../connection/wire.js';
import { button, el, put } from '../../widgets/dom.js';
import { isPagingFailed } from './page-results.js';
import { listGroups } from './titles.js';

const STATES = ['triggered', 'acknowledged', 'resolved'];

/** `toggle` shows or hides the single cards. @param {Talk} talk @param {() => void} toggle */
export function makeStormCard(talk, toggle) {
  const title = el('b');
  const kinds = el('p', { className: 'card-description' });
  const fold = button('', { onclick: toggle });
  const element = el('div', { className: 'incident-card storm' }, title, kinds, el('div', { className: 'card-actions' }, fold));
  let drawn = '';

  /** @param {number[]} ids @param {boolean} isUnfolded */
  function draw(ids, isUnfolded) {
    const sign = [talk.incidents.version, ids.length, isUnfolded].join();
    if (sign === drawn) return;
    drawn = sign;
    const incidents = ids.flatMap((id) => talk.incidents.get(id) ?? []);
    for (const incident of incidents) talk.incidents.cards.want(incident);
    const states = STATES.map((state) => ({ state, count: incidents.filter((one) => one.state === state).length })).filter(
      ({ count }) => count,
    );
    const failure = incidents.some(isPagingFailed) ? '. A page has failed' : '';
    element.dataset.state = states[0]?.state;
    const counts = states.map(({ state, count }) => `${count} ${state}`).join(', ');
    put(title, `${states.length > 1 ? `${incidents.length} incidents: ${counts}` : `${counts} incidents`}${failure}`);
    put(kinds, listGroups(incidents).map(inside).join(' · '));
    put(fold, isUnfolded ? 'Hide them' : 'Show them');
    fold.ariaExpanded = `${isUnfolded}`;
  }
  return { element, draw };
}
