// @ts-check
// Chooses which items of a message list have rows in the page. The first paint gets only those that can be in view. The range then
// *grows* in steps that are short enough for one frame each, and is cut when it gets long, because each row makes every draw slower. Pure.

/** Positions in the list of items, without `to`. @typedef {{ from: number, to: number }} RowRange */

/** A range grows until it has this many rows on each side of its centre. */
export const MARGIN = 64;
export const STEP = 8;
/** A range is cut to this many rows on each side of its centre. Unless it is at the end, that waits until it exceeds `RANGE_MAX`. */
export const SIDE_MAX = 72;
export const RANGE_MAX = 3 * SIDE_MAX;

/**
 * @param {object} list
 * @param {number} list.length
 * @param {number} list.centre the item that is sought, or the first one in view, or `length` if the end is to be in view
 * @param {number} list.screenful how many rows can be in view
 * @param {RowRange} [list.built] the items that have rows
 * @param {number} step how many rows may be added on each side
 * @returns {RowRange}
 */
export function chooseRange({ length, centre, screenful, built }, step) {
  let [from, to] = [centre - screenful, centre + screenful];
  if (built && built.from <= to + MARGIN && built.to >= from - MARGIN) {
    from = Math.min(from, built.from, Math.max(built.from - step, centre - MARGIN));
    to = Math.max(to, built.to, Math.min(built.to + step, centre + MARGIN));
  }
  [from, to] = [Math.max(from, 0), Math.min(to, length)];
  if (centre < length && to - from <= RANGE_MAX) return { from, to };
  return { from: Math.max(from, centre - SIDE_MAX), to: Math.min(to, centre + SIDE_MAX) };
}

/** @param {RowRange} range @param {number} centre @param {number} length */
export const canGrow = ({ from, to }, centre, length) => from > Math.max(0, centre - MARGIN) || to < Math.min(length, centre + MARGIN);
