// @ts-check
// The tab with the unresolved incidents of all rooms, where several can be selected and handled together.

import { inside } from '../../connection/wire.js';
import { button, counting, el, put, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { makeCard } from './card.js';
import { actOnIncidents, makeActionButtons } from './incident-actions.js';
import { makeBadges } from './incident-parts.js';
import { IncidentSelection } from './selection.js';
import { titleOf } from './titles.js';
import { formatAge } from '../../store/dates.js';
import { choice } from '../../widgets/forms.js';
import { hasChanged } from '../../store/inputs.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Incident, OnCallTab } from './types.js' */

/** @type {Texts} */
const ORDERS = { state: 'Most urgent first', severity: 'By severity', newest: 'Newest first', oldest: 'Oldest first' };

/**
 * `links` are further buttons of an unfolded row.
 * @param {Needs} needs @param {Record<string, (incident: Incident) => void>} links @returns {OnCallTab}
 */
export function makeIncidentList(needs, links) {
  const { incidents } = needs;
  const selection = new IncidentSelection(incidents);
  selection.order = needs.keep.get('incidentOrder', selection.order);
  /** The one row that shows its card. */
  let unfoldedId = 0;
  /** @type {ReturnType<typeof makeCard> | undefined} */
  let unfoldedCard;

  /** Whether the rows come from the cluster, and not from the saved copy. */
  let isListed = false;
  /** @type {WeakMap<HTMLElement, () => void>} */
  const rowDrawers = new WeakMap();

  const filter = el('input', {
    type: 'search',
    ariaLabel: 'Filter incidents',
    placeholder: 'Filter',
    autocapitalize: 'none',
    oninput: refresh,
  });
  const order = Object.assign(
    choice(Object.keys(ORDERS), selection.order, (name) => ORDERS[name]),
    { ariaLabel: 'Sort incidents' },
  );
  const selectAll = el('input', { type: 'checkbox', ariaLabel: 'Select all' });
  const count = el('span', { role: 'status' });
  const arrivals = button('', { className: 'arrivals' });
  const buttons = makeActionButtons(actOnSelected, ['acknowledge', 'snooze', 'resolve']);
  buttons[0].classList.add('main');
  const controls = el(
    'div',
    { className: 'list-controls' },
    el('div', { className: 'list-filter' }, filter, order),
    el('div', { className: 'list-count' }, el('label', {}, el('span', { className: 'tick' }, selectAll), count), arrivals),
    el('div', { className: 'buttons', role: 'group', ariaLabel: 'Selected incidents' }, ...buttons),
  );
  const list = el('ul', { id: 'incidentlist' });
  const empty = el('p', { className: 'empty' });
  const more = button('Show more incidents', { id: 'moreincidents' });
  const frame = el('div', { className: 'scroller', tabIndex: -1 }, list, empty, more);

  function redraw() {
    drawRows();
    draw();
  }

  function refresh() {
    Object.assign(selection, { filter: filter.value, order: order.value });
    selection.refresh();
    isListed = incidents.cards.isLoaded;
    frame.scrollTop = 0;
    redraw();
  }

  /** @param {string} action @param {number[]} ids */
  async function act(action, ids) {
    if (!(await actOnIncidents(needs, action, ids))) return;
    // A selection that stayed would be part of the next action, perhaps out of view.
    for (const id of ids) selection.selected.delete(id);
    if (action === 'resolve') selection.dropResolved();
    redraw();
  }

  /** @param {string} action */
  async function actOnSelected(action) {
    const ids = selection.chosenFor(action);
    const answered = [...selection.selected].filter((id) => !ids.includes(id));
    for (const id of answered) selection.selected.delete(id);
    if (answered.length) needs.showNotice(`${counting(answered.length, 'incident')} already had an answer, which stays as it is.`);
    if (ids.length) await act(action, ids);
    else redraw();
  }

  /** @param {Incident} incident */
  function makeDetails(incident) {
    const card = makeCard(needs, incident, { isUnfolded: true, act: (action) => act(action, [incident.id]) });
    const others = Object.entries(links).map(([label, follow]) => button(label, { className: 'quiet', onclick: () => follow(incident) }));
    const element = el('div', { className: 'row-details' }, card.element, el('div', { className: 'links' }, ...others));
    return { element, card };
  }

  /** @param {{ incident: Incident }} item */
  function makeRow({ incident }) {
    const { id, room } = incident;
    const box = el('input', { type: 'checkbox', ariaLabel: `Select incident ${id}` });
    const badges = makeBadges(needs, incident);
    const title = said('span', 'row-title', '');
    const place = el('small');
    const fresh = el('b', { className: 'fresh' }, 'New');
    const head = button(el('span', { className: 'row-subject' }, fresh, ' ', badges.severity, ' ', title), { className: 'row-head' });
    head.append(' ', el('span', { className: 'row-facts' }, badges.state, ' ', place), icon('down'));
    const row = el('li', { className: 'incident-row' }, el('label', { className: 'tick' }, box), head);
    /** @type {ReturnType<typeof makeDetails> | undefined} */
    let details;
    /** What the title was made of. @type {unknown} */
    let source;
    box.onchange = () => {
      selection.selected[box.checked ? 'add' : 'delete'](id);
      redraw();
    };
    head.onclick = () => {
      unfoldedId = unfoldedId === id ? 0 : id;
      redraw();
    };
    rowDrawers.set(row, () => {
      const { card, text } = incident;
      if (source !== (card ?? text)) put(title, titleOf(incident) || 'Deleted');
      source = card ?? text;
      put(place, [card && formatAge(card.triggeredAt, Date.now()), inside(room), id].filter(Boolean).join(' · '));
      row.dataset.state = incident.state;
      badges.draw(id !== unfoldedId);
      fresh.hidden = !selection.arrived.has(id);
      box.checked = selection.selected.has(id);
      box.disabled = incident.state === 'resolved';
      head.ariaExpanded = `${id === unfoldedId}`;
      if (id !== unfoldedId) return details?.element.remove();
      details ??= makeDetails(incident);
      if (!details.element.parentNode) row.append(details.element);
      unfoldedCard = details.card;
    });
    return row;
  }

  function describeEmpty() {
    if (incidents.open.length) return 'No incident matches this filter.';
    return incidents.isCurrent ? 'There are no unresolved incidents.' : 'New incidents cannot be listed until the servers answer.';
  }

  function drawRows() {
    selection.update();
    const { rows, selectable, selected, arrived } = selection;
    const hadFocus = frame.parentElement?.contains(document.activeElement);
    sync(
      list,
      rows.map((incident) => ({ key: `${incident.id}`, incident })),
      makeRow,
      (row) => rowDrawers.get(row)?.(),
    );
    incidents.markSeen(selectable);
    controls.hidden = !rows.length && !filter.value;
    selectAll.disabled = !selectable.length && !selected.size;
    selectAll.checked = selected.size > 0 && selectable.every((id) => selected.has(id));
    selectAll.indeterminate = selected.size > 0 && !selectAll.checked;
    more.hidden = selection.listed.size <= selection.limit;
    put(count, selected.size ? `${selected.size} selected` : `Select all ${selectable.length || ''}${more.hidden ? '' : ' shown'}`);
    arrivals.hidden = !arrived.size;
    put(arrivals, `${arrived.size} new · Refresh`);
    for (const one of buttons) one.ariaDisabled = selected.size ? null : 'true';
    put(empty, rows.length ? '' : describeEmpty());
    if (hadFocus && !(/** @type {HTMLElement} */ (document.activeElement).offsetParent)) frame.focus({ preventScroll: true });
  }

  function draw() {
    if (isListed !== incidents.cards.isLoaded) return refresh();
    const holds = [...needs.schedule.rooms.values()].map(({ hold }) => hold);
    const context = [holds, needs.people.names, incidents.isCurrent, needs.session.hasQuorum, new Date().getMinutes()];
    if (hasChanged(list, [incidents.open, selection.listResolved().map(incidents.get), context])) drawRows();
    if (unfoldedCard?.element.isConnected) unfoldedCard.draw();
  }

  order.onchange = () => {
    needs.keep.set('incidentOrder', order.value);
    refresh();
  };
  arrivals.onclick = refresh;
  selectAll.onchange = () => {
    selection.selected = new Set(selectAll.checked ? [...selection.selected, ...selection.selectable] : []);
    redraw();
  };
  more.onclick = () => {
    selection.showMore();
    redraw();
  };

  return {
    element: el('div', { className: 'incident-tab' }, controls, frame),
    draw,
    open({ room = '', order: wanted = order.value }) {
      [filter.value, order.value, unfoldedId] = [room, wanted, 0];
      selection.selected.clear();
      refresh();
    },
  };
}
