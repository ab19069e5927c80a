// @ts-check
// Links to this cluster's own messages: `https://SITE/#ops/61` as people copy them, and `/#ops/61` as `@pager` writes them. Pure.

import { addressOf, messageIn, nameIn } from '../../connection/wire.js';
import { shape } from './text.js';

/** @import { Part } from './text.js' */

/** So many links of one message get a quote. */
const QUOTES_MAX = 10;
/** A text without this has no such link. */
const MAY_LINK = /\/\d/;

/** @typedef {{ chat: string, id: number }} MessageLink */

/** @param {string} href @param {() => string[]} listSites gives the cluster's addresses @returns {MessageLink | undefined} */
export function readMessageLink(href, listSites) {
  const at = href.indexOf('#');
  if (at < 0) return undefined;
  const [site, chat, id] = [href.slice(0, at).replace(/\/$/, ''), nameIn(href.slice(at)), messageIn(href.slice(at))];
  return chat && id && Number.isSafeInteger(id + 1) && (!site || listSites().includes(site)) ? { chat, id } : undefined;
}

/** @param {Part} part @returns {string[]} */
function listTargets(part) {
  if (typeof part === 'string') return [];
  return part.link ? [part.link] : part.inside.flatMap(listTargets);
}

/** Lists the first messages to which a text links, each once. @param {string} text @param {() => string[]} listSites */
export function listMessageLinks(text, listSites) {
  if (!text.includes('#') || !MAY_LINK.test(text)) return [];
  /** @type {Map<number, MessageLink>} */
  const links = new Map();
  for (const href of shape(text).all().flatMap(listTargets)) {
    const link = readMessageLink(href, listSites);
    if (link && !links.has(link.id)) links.set(link.id, link);
    if (links.size === QUOTES_MAX) break;
  }
  return [...links.values()];
}

/** The address at which a message is read: its chat, or the preview of a room that one has not joined. @param {string} chat @param {number} id @param {boolean} isJoined */
export const addressOfMessage = (chat, id, isJoined) =>
  isJoined || !chat.startsWith('#') ? addressOf(chat, id) : addressOf(chat, id).replace('#', '#/preview/');
