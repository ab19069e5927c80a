// @ts-check
// Adds to the items of a list all else that their rows show. Pure.

import { markMentions } from '../../store/team-mentions.js';
import { mayMention } from '../../store/text/mentions.js';

/** @import { Item } from '../../store/item-types.js' */
/** @import { Log } from '../../store/log.js' */
/** @import { Store } from '../../store/store.js' */

/**
 * @param {Pick<Store, 'alerts' | 'chats' | 'directory' | 'me' | 'people' | 'threads' | 'traits'>} store @param {Log} log
 * @param {Item[]} items
 */
export function annotateItems(store, log, items) {
  const { alerts, me, people, traits } = store;
  const { everyone } = store.directory;
  if (!log.root) store.threads.annotate(log, items);
  for (const item of items) {
    if (!item.text) continue;
    // Until a replica says which messages mention this person, the text decides.
    if (!alerts.isKnown) item.isCall ||= !item.isMine && mayMention(item.text, me);
    item.displayName = people.get(item.from).displayName;
    item.isBot = traits.isBot(item.from);
    markMentions(store, item, everyone);
    // The server also counts a reply as a mention of the original's author.
    if (log.about.get(item.id)?.original) item.isCall &&= item.mentioned?.some((name) => name === me || item.everyone?.includes(name));
  }
}
