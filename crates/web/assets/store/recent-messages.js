// @ts-check
// The newest lines of some chats, stored in the browser: they can be read while no replica answers for them.

const CHATS = 20;
const LINES = 30;
const LETTERS = 1000;

/** By the names of their chats. @param {Keep} keep @returns {Record<string, Item[]>} */
export const saved = (keep) => keep.get('last', {});

/** What is stored of a chat. Only its folded replies have their `original`. @param {Log} log @returns {Item[]} */
export function copyOf(log) {
  const copy = (/** @type {Item[]} */ lines) =>
    lines.slice(-LINES).map(({ id, from, to, time, text }) => ({ id, from, to, time, text: text.slice(0, LETTERS) }));
  const replies = copy(log.folded).map((reply) => ({ ...reply, original: log.about.get(reply.id)?.original }));
  return [...copy(log.lines.filter((line) => line.from)), ...replies.filter(({ original }) => original)];
}

/**
 * The open chat comes last, and may take the place of the first. Another one is only renewed. Without lines, it is removed.
 * @param {Keep} keep @param {string} name @param {Line[]} [lines]
 */
export function save(keep, name, lines, isOpen = false) {
  const chats = saved(keep);
  if (!isOpen && !Object.hasOwn(chats, name)) return;
  if (isOpen || !lines) delete chats[name];
  if (lines) chats[name] = lines;
  keep.set('last', Object.fromEntries(Object.entries(chats).slice(-CHATS)));
}

/** These messages have a new text, or are erased. @param {Keep} keep @param {number[]} ids @param {string} [text] */
export function amend(keep, ids, text) {
  const amended = (/** @type {Line} */ line) => (!ids.includes(line.id) ? line : text ? { ...line, text: text.slice(0, LETTERS) } : []);
  for (const [name, lines] of Object.entries(saved(keep))) {
    if (lines.some(({ id }) => ids.includes(id))) save(keep, name, lines.flatMap(amended));
  }
}
