// @ts-check
// Links in messages that lead to a room or a message of this cluster. They open in the page.

import { asName, chatOf, messageIn, nameIn } from '../connection/wire.js';
import { readMessageLink } from '../store/text/message-links.js';
import { question } from '../widgets/dialogs.js';
import { $, around } from '../widgets/dom.js';

/** @import { Router } from './router.js' */
/** @import { Store } from '../store/store.js' */

/**
 * @param {Pick<Store, 'chats' | 'me' | 'quotes' | 'search' | 'showNotice'>} store @param {Pick<Router, 'go'>} router
 * @param {() => string[]} listSites gives the cluster's addresses
 */
export function setUpLinks({ chats, me, quotes, search, showNotice }, { go }, listSites) {
  /** A room is joined only after a question. @param {string} room @param {number} [id] the message to which the link leads */
  function offerToJoin(room, id) {
    search.canJoin(room, async (refusal) => {
      if (refusal) showNotice(refusal);
      else if (await question(`Join ${room}?`, 'Join', [], 'It is a public room. Its members will see that you have joined.'))
        search.find(room, (name, problem) => (name ? go(name, id) : showNotice(`${problem}`)));
    });
  }

  /** @param {Event} event */
  function follow(event) {
    const { href = '' } = /** @type {Partial<HTMLAnchorElement>} */ (around(event, '[href]') ?? {});
    const [page, chat] = href.split('#');
    if (chat?.includes('/') && listSites().includes(page.replace(/\/$/, ''))) {
      event.preventDefault();
      if (chat.startsWith('/')) return location.assign(`#${chat}`);
      // The link to a direct message names the chat as its writer sees it.
      const target = readMessageLink(href, listSites);
      const line = target && quotes.find(target);
      if (line && line.to.startsWith('#') && !chats.get(line.to)) return location.assign(quotes.addressOf(line));
      return go(line ? chatOf(line, me) : nameIn(`#${chat}`), messageIn(chat));
    }
    const target = around(event, '[href^="#"]:not([href^="#/"])');
    const room = asName(`${target?.textContent}`);
    if (!target || chats.all.has(room)) return;
    event.preventDefault();
    offerToJoin(room);
  }

  for (const id of ['talk', 'thread', 'preview']) $(id).addEventListener('click', follow);
  return { offerToJoin };
}
