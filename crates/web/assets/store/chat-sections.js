// @ts-check
// Divides the chats into the sections of the sidebar. Pure.

import { arrange } from './order.js';

/** @import { Counted, Named } from './order.js' */
/** @import { Store } from './store.js' */

/**
 * Lists each chat in the first section that it fits, in the order of the sidebar. Archived rooms are left out, unless something waits there.
 * @param {Pick<Store, 'alerts' | 'chats' | 'directory' | 'groups' | 'stars' | 'unreadMarks'>} parts
 * @param {Set<string>} raised the chats that stand above all others, because of their red counts
 */
export function arrangeSections({ alerts, chats, directory, groups, stars, unreadMarks }, raised) {
  const starred = stars.all;
  const marked = unreadMarks.all;
  // The list of chats lacks a direct chat without recent messages.
  const quiet = [...starred].filter((name) => !name.startsWith('#') && !chats.get(name)).map((name) => ({ name, unread: 0 }));
  const isListed = (/** @type {Named} */ { name }) => !directory.archived.has(name) || raised.has(name) || marked.has(name);
  const { rooms, people } = arrange([...chats.all.values(), ...quiet].filter(isListed), groups);

  /** @type {Record<'foryou' | 'starred' | 'rooms' | 'muted' | 'people', Counted[]>} */
  const sections = { foryou: [], starred: [], rooms: [], muted: [], people: [] };
  for (const chat of [...rooms, ...people]) if (starred.has(chat.name)) sections[raised.has(chat.name) ? 'foryou' : 'starred'].push(chat);
  for (const chat of people) if (!starred.has(chat.name)) sections[raised.has(chat.name) ? 'foryou' : 'people'].push(chat);
  for (const chat of rooms) {
    if (starred.has(chat.name)) continue;
    if (raised.has(chat.name)) sections.foryou.push(chat);
    else sections[alerts.level(chat.name) === 'nothing' ? 'muted' : 'rooms'].push(chat);
  }
  return sections;
}

/**
 * Returns the chats to raise: those with a red count. The open chat stays where it was, so that neither reading it nor a message in it
 * moves the list.
 * @param {Iterable<string>} counted @param {Set<string>} before @param {string} open
 */
export function chooseRaised(counted, before, open) {
  const raised = new Set(counted);
  raised[before.has(open) ? 'add' : 'delete'](open);
  return raised;
}
