// @ts-check
// The quotes below a text that links to messages. Any view can create them, and all are filled here when their messages arrive.
//
// A quote has a fixed height, and takes its room from the start if the reader has access to its chat. So the list does not move when the
// message arrives, changes or is erased.

import { PAGER, chatOf, inside } from '../connection/wire.js';
import { directionOf } from '../store/text/direction.js';
import { listMessageLinks } from '../store/text/message-links.js';
import { toPlainText } from '../store/text/text.js';
import { avatar } from './avatar.js';
import { drawName } from './person-name.js';
import { clock, shortDay } from '../store/dates.js';
import { hasChanged } from '../store/inputs.js';

/** @import { Line } from '../connection/wire.js' */
/** @import { Store } from '../store/store.js' */

/** @typedef {import('../store/text/message-links.js').MessageLink} MessageLink */

/** More of a text does not fit into a quote. */
const LETTERS_MAX = 400;

/** @type {{ store: Parameters<typeof fill>[1], listSites: () => string[], observer: IntersectionObserver } | undefined} */
let page;
/** What each quote is for: a link, and who has written that.  @type {WeakMap<Element, MessageLink & { by: string }>} */
const links = new WeakMap();

/** @param {string} tag @param {string} className @param {string} [textContent] */
const make = (tag, className, textContent = '') => Object.assign(document.createElement(tag), { className, textContent });

/** Creates the element with the quotes of a message, if it has any. @param {Pick<Line, 'from' | 'text'>} line */
export function makeQuotes({ from, text }) {
  const found = page ? listMessageLinks(text, page.listSites) : [];
  if (!page || !found.length) return [];
  const group = make('div', 'linked-messages');
  for (const link of found) {
    // The link in the text is the stop of the Tab key.
    const element = Object.assign(make('a', 'linked-message'), { tabIndex: -1 });
    links.set(element, { ...link, by: from });
    fill(element, page.store);
    group.append(element);
  }
  page.observer.observe(group);
  return [group];
}

/**
 * Whether the reader has access to the chat of a link, as far as the page knows.
 * @param {Pick<Store, 'chats' | 'directory' | 'me'>} store @param {{ chat: string, by: string }} link
 */
function hasAccess({ chats, directory, me }, { chat, by }) {
  if (!chat.startsWith('#')) return chat === me || by === me || by === PAGER;
  return chats.all.has(chat) || directory.rooms.get(chat)?.isPrivate === false;
}

/** @param {HTMLElement} element @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'me' | 'people' | 'quotes'>} store */
function fill(element, store) {
  const link = links.get(element);
  if (!link) return;
  const line = store.quotes.find(link);
  if (!line) {
    const note = hasAccess(store, link) ? (line === null ? 'This message does not exist any more.' : '…') : '';
    if (!hasChanged(element, note)) return;
    element.hidden = !note;
    element.removeAttribute('href');
    element.replaceChildren(note);
    return;
  }
  const person = store.people.get(line.from);
  const address = store.quotes.addressOf(line);
  const title = store.groups.title(chatOf(line, store.me));
  const day = shortDay(line.time);
  const text = line.text.slice(0, LETTERS_MAX);
  if (!hasChanged(element, [text, person.displayName, address, title, day])) return;
  const place = line.to.startsWith('#') ? `in ${inside(title)}` : `to ${inside(line.to)}`;
  const head = make('span', 'linked-head');
  head.append(avatar(line.from), drawName(make('b', ''), person), ' ', make('small', '', `${place} · ${day}, ${clock(line.time)}`));
  const excerpt = Object.assign(make('span', 'linked-text', toPlainText({ ...line, text })), { dir: directionOf(text) });
  element.hidden = false;
  element.setAttribute('href', address);
  element.replaceChildren(head, ' ', excerpt);
}

/**
 * Returns the function that updates all quotes of the page.
 * @param {Pick<Store, 'changed' | 'chats' | 'directory' | 'groups' | 'me' | 'people' | 'quotes'>} store
 * @param {() => string[]} listSites gives the cluster's addresses @param {AbortSignal} signal
 */
export function setUpQuotes(store, listSites, signal) {
  const quotes = /** @type {HTMLCollectionOf<HTMLElement>} */ (document.getElementsByClassName('linked-message'));
  /** @type {Set<Element>} */
  const groupsInView = new Set();
  const observer = new IntersectionObserver((entries) => {
    for (const { target, isIntersecting } of entries) groupsInView[isIntersecting ? 'add' : 'delete'](target);
    store.changed();
  });
  page = { store, listSites, observer };

  signal.addEventListener('abort', () => {
    observer.disconnect();
    page = undefined;
  });

  return function draw() {
    const groups = document.hidden ? [] : [...groupsInView].filter((group) => group.isConnected);
    store.quotes.inView = groups.flatMap((group) => [...group.children].flatMap((element) => links.get(element)?.id ?? []));
    for (const element of quotes) fill(element, store);
  };
}
