// @ts-check
// The links of a card, and what it shows when it is unfolded. All of it is the sender's text.

import { BREAK, unturned } from '../../connection/wire.js';
import { hasChanged } from '../../store/inputs.js';
import { shape } from '../../store/text/text.js';
import { el, folded, made, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Card, CardAlert, Incident } from './types.js' */

/** @type {Texts} */
const STATE_WORDS = { new: 'New', resolved: 'Recovered' };

/** The host as the browser reads it, because the sender chooses the name of a link. @param {string} href */
const hostOf = (href) => el('a', { href }).host;

/** @param {HTMLElement} parent @param {CardAlert['links']} links */
export function drawLinks(parent, links) {
  sync(
    parent,
    links.map(([name, href]) => ({ key: `${name} ${href}`, name, href })),
    ({ name, href }) =>
      el(
        'a',
        { href, title: href, target: '_blank', rel: 'noopener noreferrer' },
        icon('link'),
        hostOf(href) === name ? '' : said('span', '', unturned(name)),
        ' ',
        el('small', { dir: 'ltr' }, hostOf(href)),
      ),
  );
  return parent;
}

/** @param {string} text */
const makeMessage = (text) => el('div', { className: 'text', dir: 'auto' }, ...shape(text).all().map(made));

/** @param {CardAlert} alert @param {boolean} hasMarkup */
function listParts({ description, labels }, hasMarkup) {
  const pairs = labels.map(([name, value]) => el('li', {}, said('span', '', name), ' ', said('b', '', value)));
  return [
    description && (hasMarkup ? makeMessage(description) : said('p', 'text', description.replaceAll(BREAK, '\n'))),
    pairs.length ? el('ul', { className: 'card-labels', ariaLabel: 'Labels' }, ...pairs) : '',
  ];
}

/** @param {CardAlert} alert */
function makeOtherAlert(alert) {
  const title = [STATE_WORDS[alert.state], alert.title].filter(Boolean).join(': ');
  if (!alert.description && !alert.labels.length && !alert.links.length) return said('p', 'card-other', title);
  return folded(title, () => [...listParts(alert, false), drawLinks(el('p', { className: 'card-links' }), alert.links)]);
}

/** @param {Card} card @param {string} text */
function makeAlerts({ alerts, firing, traits }, text) {
  const [first, ...others] = alerts;
  const hasMarkup = traits.includes('text');
  if (hasMarkup && text && !first.labels.length) return makeMessage(text);
  const unlisted = firing - alerts.filter(({ state }) => state !== 'resolved').length;
  return el(
    'div',
    {},
    ...listParts(first, hasMarkup),
    ...others.map(makeOtherAlert),
    unlisted > 0 ? el('p', { className: 'card-other' }, `and ${unlisted} more`) : '',
    text && folded('Original message', () => [makeMessage(text)]),
  );
}

/** @param {HTMLElement} parent @param {Incident} incident @param {string} text the whole message, or an empty text */
export function drawAlerts(parent, { card, text: beginning }, text) {
  if (hasChanged(parent, [card?.alerts, card?.firing, text]))
    parent.replaceChildren(card ? makeAlerts(card, text) : makeMessage(text || beginning));
}
