// @ts-check
// The one row that stands for the incidents of a storm.

import { inside } from '../../connection/wire.js';
import { button, el, put } from '../../widgets/dom.js';
import { isPagingFailed } from './page-results.js';
import { listGroups } from './titles.js';
import { hasChanged } from '../../store/inputs.js';

/** @import { Needs } from './index.js' */

const STATES = ['triggered', 'acknowledged', 'resolved'];

/** `toggle` shows or hides the single cards. @param {Needs} needs @param {() => void} toggle */
export function makeStormCard(needs, toggle) {
  const title = el('b');
  const kinds = el('p', { className: 'card-description' });
  const fold = button('', { onclick: toggle });
  const element = el('div', { className: 'incident-card storm' }, title, kinds, el('div', { className: 'card-actions' }, fold));

  /** @param {number[]} ids @param {boolean} isUnfolded */
  function draw(ids, isUnfolded) {
    const incidents = ids.flatMap((id) => needs.incidents.get(id) ?? []);
    for (const incident of incidents) needs.incidents.cards.want(incident);
    if (!hasChanged(element, [incidents, isUnfolded])) return;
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
