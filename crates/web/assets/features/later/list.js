// @ts-check
// The saved messages, as the filter *Later* of *Activity* lists them: the last saved first.

import { PAGER, inside } from '../../connection/wire.js';
import { directionOf } from '../../store/text/direction.js';
import { withLocalTimes } from '../../store/text/notices.js';
import { flat } from '../../store/text/text.js';
import { avatar } from '../../widgets/avatar.js';
import { $, all, button, el, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { drawName } from '../../widgets/person-name.js';
import { offerReminder } from './menu.js';
import { describeSaved } from './times.js';
import { clock, shortDay } from '../../store/dates.js';
import { hasChanged } from '../../store/inputs.js';

/** @import { Filter } from '../activity/index.js' */
/** @import { Needs } from './index.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** @typedef {import('./saved-messages.js').SavedItem} SavedItem */

/** @param {string} name @param {string} label */
const iconButton = (name, label) => button(icon(name), { className: 'icon', title: label, ariaLabel: label });

/** @param {Needs} needs @returns {Filter} */
export function createSavedFilter(needs) {
  /** @param {Row} node @param {SavedItem} item */
  function updateRow(node, item) {
    const { id, chat, due } = item;
    const line = needs.saved.getLine(item);
    const person = line && needs.people.get(line.from);
    const where = chat.startsWith('#')
      ? inside(needs.groups.title(chat))
      : `your chat with ${chat === needs.me ? 'yourself' : inside(chat)}`;
    const reminder = due ? describeSaved(due, Date.now()) : '';
    if (!hasChanged(node, [line, person?.displayName, where, due, reminder])) return;
    const [open, change, done] = all('button', node);
    const { from = '', text = 'Loading…', time } = line ?? {};
    const place = el('small', { className: 'place' }, `in ${where}${time ? ` · ${shortDay(time)}, ${clock(time)}` : ''}`);
    const excerpt = said('span', 'excerpt', flat(from === PAGER ? withLocalTimes(text) : text, Infinity));
    excerpt.dir = directionOf(text);
    open.replaceChildren(
      line ? avatar(from) : el('span'),
      el('span', { className: 'head' }, person ? drawName(said('b', 'who', ''), person) : '', ' ', place),
      ' ',
      excerpt,
      ...(reminder ? [' ', el('span', { className: 'rowmark savedmark' }, icon('clock'), reminder)] : []),
    );
    open.onclick = () => needs.go(chat, id);
    change.onclick = () => offerReminder(needs, item, change);
    done.onclick = () => {
      const neighbour = node.nextElementSibling ?? node.previousElementSibling;
      (neighbour ? all('button', neighbour)[2] : all('#filters [aria-pressed=true]')[0]).focus();
      needs.saved.remove(chat, id);
    };
  }

  const makeRow = () => el('li', {}, button('', { className: 'item' }), iconButton('clock', 'Remind me…'), iconButton('check', 'Done'));

  return {
    name: 'Later',
    makeList: () => el('ul', { id: 'saveditems', ariaLabel: 'Saved for later' }),
    count: () => needs.saved.items.size,
    describeEmpty: () => (needs.saved.isKnown ? 'Nothing is saved. Choose Save for later in the menu of a message.' : 'Loading…'),
    draw(count) {
      const items = count ? [...needs.saved.items.values()].slice(-count).reverse() : [];
      const rows = items.map((item) => ({ ...item, key: `${item.id}` }));
      sync($('saveditems'), rows, makeRow, updateRow);
    },
  };
}
