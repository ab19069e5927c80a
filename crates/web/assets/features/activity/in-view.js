// @ts-check
// Marks the new items of a pane as seen once they have been in view. Scrolling past one does not count.

/** How long an item must stay in view, unless the pane rests at its end. */
const DWELL = 500;
/** So many pixels of a row must be in view, or else half of it. */
const VISIBLE = 60;

/** Returns the position of the first row that reaches below `top`. It measures only a few. @param {ArrayLike<HTMLElement>} rows @param {number} top */
export function findFirstReached(rows, top) {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (rows[middle].offsetTop + rows[middle].offsetHeight > top) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Returns the messages of a list that are in view, perhaps with those that are folded into their rows. @param {Row} box */
export function listInView(box, withFolded = false) {
  const [top, bottom] = [box.scrollTop, box.scrollTop + box.clientHeight];
  const isInView = (/** @type {Row} */ { offsetTop, offsetHeight }) =>
    Math.min(bottom, offsetTop + offsetHeight) - Math.max(top, offsetTop) > Math.min(VISIBLE, offsetHeight / 2);
  const rows = [...box.children].slice(findFirstReached(box.children, top), findFirstReached(box.children, bottom) + 1);
  // Only the first and the last can be cut off.
  return rows
    .filter((row, at) => row.item?.id && ((at > 0 && at < rows.length - 1) || isInView(row)))
    .flatMap((row) => (withFolded && row.ids) || row.item.id);
}

/** Returns the function to call whenever the pane is drawn or scrolled. @param {Talk} talk @param {Pane} pane @param {() => void} changed */
export function watchItems(talk, pane, changed) {
  /** Since when each new item has been in view. @type {Map<number, number>} */
  let since = new Map();

  /** @param {boolean} isWatched @param {boolean} isAtEnd */
  return function look(isWatched, isAtEnd) {
    const { unseen } = talk.activity;
    const now = performance.now();
    const ids = isWatched && unseen.size ? listInView(pane.part('log'), true).filter((id) => unseen.has(id)) : [];
    // A timer can be a little early.
    if (ids.some((id) => !since.has(id))) setTimeout(changed, 1.1 * DWELL);
    since = new Map(ids.map((id) => [id, since.get(id) ?? now]));
    talk.activity.see(ids.filter((id) => isAtEnd || now - Number(since.get(id)) >= DWELL));
  };
}
