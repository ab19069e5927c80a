// @ts-check
// The scroll position of a list of messages, and all measuring of its rows.

import { around, watchSizes } from '../../widgets/dom.js';

/** @import { Place } from '../../store/places.js' */
/** @import { Row } from '../../widgets/dom.js' */

/** Nearer than this to its end, a list shows its newest row. */
const NEAR = 40;
/** More rows are added before the last one comes into view. */
const AHEAD = 600;
/** So many pixels of a row must be in view, or else half of it. */
const VISIBLE = 60;

/** Returns the position of the first row that reaches below `top`. It measures only a few. @param {ArrayLike<HTMLElement>} rows @param {number} top */
function findFirstReached(rows, top) {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (rows[middle].offsetTop + rows[middle].offsetHeight > top) high = middle;
    else low = middle + 1;
  }
  return low;
}

export class Scroller {
  /** The end of the chat is in view, and stays so. */
  isPinned = true;
  /** Whether the last row is the newest message. A scroll event can come between a reply and its rows. */
  hasNewest = true;
  #box;
  /** The row that was last sought or clicked. @type {Row | null} */
  #chosen = null;
  /**
   * Where the reader was when the list had this width. The *anchor* stays where it is, whatever comes above it.
   * @type {{ anchor?: Row, offset: number, width: number, top: number }}
   */
  #place = { offset: 0, width: 0, top: 0 };

  /**
   * `onScroll` is told whether the reader has moved the list.
   * @param {Row} box @param {(isByReader: boolean) => void} onScroll @param {AbortSignal} signal
   */
  constructor(box, onScroll, signal) {
    this.#box = box;
    box.onscroll = () => {
      if (!this.isShown) return;
      this.#followWidth();
      const isByReader = box.scrollTop !== this.#place.top;
      this.isPinned = this.#isAtEnd();
      this.note();
      onScroll(isByReader);
    };
    box.addEventListener('click', (event) => {
      this.#chosen = around(event, '.line');
      this.note();
    });
    watchSizes([box], () => (this.isPinned ? this.restore() : this.#followWidth()), signal);
  }

  get isShown() {
    return this.#box.clientHeight > 0;
  }

  get anchor() {
    return this.#place.anchor;
  }

  /** @returns {Place} */
  get place() {
    const { anchor, offset } = this.#place;
    return anchor?.item.id ? { id: anchor.item.id, offset } : null;
  }

  get isNearTop() {
    return this.#box.scrollTop < AHEAD;
  }

  get isNearBottom() {
    return this.#measureBelow() < AHEAD;
  }

  /** The event of a scroll comes with the next frame. Returns whether the reader has moved the list before that. */
  catchUp() {
    const { scrollTop, clientWidth } = this.#box;
    if (!this.isShown || this.#place.width !== clientWidth) return false;
    const hasMoved = this.isPinned ? scrollTop < this.#place.top && !this.#isAtEnd() : scrollTop !== this.#place.top;
    if (hasMoved) this.isPinned = false;
    return hasMoved;
  }

  /** Remembers the reader's place. @param {Row[]} rows those that can be the anchor */
  note(rows = [...this.#box.children]) {
    const { scrollTop, clientWidth } = this.#box;
    const anchor = this.isPinned ? undefined : this.#findAnchor(rows);
    this.#place = { anchor, offset: Number(anchor?.offsetTop) - scrollTop, width: clientWidth, top: scrollTop };
  }

  /** Returns to the reader's place after the rows have changed. */
  restore() {
    const box = this.#box;
    const { anchor, offset } = this.#place;
    if (this.isPinned) box.scrollTop = box.scrollHeight;
    else if (anchor?.isConnected && anchor.offsetTop - box.scrollTop !== offset) box.scrollTop = anchor.offsetTop - offset;
    this.#settle();
  }

  /** Brings a row to the top, to the middle, or to an offset from the top. @param {Row} row @param {'start' | 'center' | number} where */
  show(row, where) {
    const box = this.#box;
    this.isPinned = false;
    this.#chosen = row;
    if (typeof where === 'number') box.scrollTop = row.offsetTop - where;
    else row.scrollIntoView({ block: row.offsetHeight > box.clientHeight ? 'start' : where });
    this.#settle();
  }

  /** Says where the top of a row is. @param {Row} row */
  locate({ offsetTop }) {
    const { scrollTop, clientHeight } = this.#box;
    if (offsetTop < scrollTop - 1) return 'above';
    return offsetTop < scrollTop + clientHeight ? 'in view' : 'below';
  }

  /** Returns the messages that are in view, perhaps with those that are folded into their rows. */
  listInView(withFolded = false) {
    const { children, scrollTop: top, clientHeight } = this.#box;
    const bottom = top + clientHeight;
    const isInView = (/** @type {Row} */ { offsetTop, offsetHeight }) =>
      Math.min(bottom, offsetTop + offsetHeight) - Math.max(top, offsetTop) > Math.min(VISIBLE, offsetHeight / 2);
    const rows = [...children].slice(findFirstReached(children, top), findFirstReached(children, bottom) + 1);
    // Only the first and the last can be cut off.
    return rows
      .filter((row, at) => row.item?.id && ((at > 0 && at < rows.length - 1) || isInView(row)))
      .flatMap(({ item }) => (withFolded && item.ids) || item.id);
  }

  #settle() {
    // Where nothing scrolls, no event says that the end is in view.
    this.isPinned ||= this.isShown && this.#isAtEnd();
    this.note();
  }

  /** @param {Row[]} rows */
  #findAnchor(rows) {
    const { scrollTop, clientHeight } = this.#box;
    const chosen = this.#chosen;
    if (
      chosen?.item &&
      rows.includes(chosen) &&
      chosen.offsetTop + chosen.offsetHeight > scrollTop &&
      chosen.offsetTop < scrollTop + clientHeight
    )
      return chosen;
    return rows.slice(findFirstReached(rows, scrollTop)).find((row) => row.item);
  }

  /** Keeps the reader's place when the lines wrap anew. */
  #followWidth() {
    if (this.#place.width !== this.#box.clientWidth) this.restore();
  }

  #measureBelow() {
    const { scrollHeight, scrollTop, clientHeight } = this.#box;
    return scrollHeight - scrollTop - clientHeight;
  }

  #isAtEnd() {
    return this.hasNewest && this.#measureBelow() < NEAR;
  }
}
