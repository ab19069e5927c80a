// @ts-check
// Links that are written as `[text](url)`. The host always stays visible after the text, so a link cannot hide where it leads. Pure.

import { unturned } from '../../connection/wire.js';
import { withEmoji } from './emoji.js';

/** @import { Part } from './text.js' */

/** A character of the address. Those that change the direction of writing end it. */
const IN_URL = String.raw`[^\s()<>\x60\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]`;

/** Matches such a link at `lastIndex`. Its address may contain pairs of parentheses. */
export const LABELLED_LINK = new RegExp(
  String.raw`\[(?<label>[^\s\[\]][^\[\]\n]{0,199})\]\((?<url>https?:\/\/${IN_URL}+(?:\(${IN_URL}*\)${IN_URL}*)*)\)`,
  'uy',
);

/** Text that is not displayed, but copied. @param {string} text @returns {Part} */
const hidden = (text) => ({ tag: 'span', look: 'mark', inside: [text] });

/** Displays a link as `text (host)`. A copy has the text as it was typed. @param {string} label @param {string} url @returns {Part} */
export function showLabelledLink(label, url) {
  const [, scheme, host, rest] = url.match(/^(.+?\/\/)([^/?#]+)(.*)$/s) ?? [];
  return {
    tag: 'span',
    look: 'labelled',
    inside: [
      { tag: 'a', link: url, title: url, inside: [hidden('['), withEmoji(unturned(label)), hidden(']')] },
      { tag: 'span', look: 'host', dir: 'ltr', inside: ['(', hidden(scheme), host, hidden(rest), ')'] },
    ],
  };
}
