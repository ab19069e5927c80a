// @ts-check
// Searches the messages that are on this device, while no replica can. It also finds parts of words. Pure.

import { chatOf } from '../../connection/wire.js';
import { plain } from '../../store/log.js';
import { fold } from '../../store/names.js';
import { withEmoji } from '../../store/text/emoji.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Query } from './query.js' */
/** @import { Known } from '../../store/item-types.js' */
/** @import { Log } from '../../store/log.js' */

/**
 * Returns the test for one filter of a query.
 * @param {string} filter @param {string} me @returns {(line: Line, known?: Known) => boolean}
 */
function parseFilter(filter, me) {
  const [, name, value] = filter.match(/^(\w+):(.*)$/s) ?? [];
  const isId = /^\d+$/.test(value);
  const compare = (/** @type {Line} */ { id, time }) => (isId ? id - Number(value) : time - Date.parse(value));
  if (name === 'from') return ({ from }) => from === value;
  if (name === 'in') return (line) => [value, value.replace(/^@/, '')].includes(chatOf(line, me));
  if (name === 'after') return (line) => compare(line) > 0;
  if (name === 'before') return (line) => compare(line) < 0;
  return value === 'file' ? (_, known) => Boolean(known?.file) : ({ text }) => /https?:\/\/|www\./i.test(text);
}

/**
 * Returns the matching messages, the newest first.
 * @param {Log[]} logs @param {Pick<Query, 'emoji' | 'filters' | 'words'>} query @param {string} me
 */
export function searchStored(logs, { emoji, filters, words }, me) {
  const tests = filters.map((filter) => parseFilter(filter, me));
  const parts = words.map(fold);
  /** @type {Map<number, Line>} */
  const found = new Map();
  for (const log of logs) {
    for (const line of [...log.messages, ...log.folded]) {
      const known = log.about.get(line.id);
      if (!tests.every((test) => test(line, known))) continue;
      const text = fold(`${emoji.length ? plain(withEmoji(line.text)) : line.text} ${known?.file?.name ?? ''}`);
      if (parts.every((part) => text.includes(part))) found.set(line.id, line);
    }
  }
  return [...found.values()].sort((a, b) => b.id - a.id);
}
