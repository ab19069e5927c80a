// @ts-check
// Tells the store what the person has read. Only rows in view count, and only once their chat has been checked on this connection.

/** @import { Scroller } from './scrolling.js' */
/** @import { Log } from '../../store/log.js' */
/** @import { Store } from '../../store/store.js' */
/** @import { Pane } from '../../widgets/panes.js' */

/** How long a new item of the activity must stay in view, unless the pane rests at its end. Scrolling past one does not count. */
const DWELL = 500;

/** @param {Pick<Store, 'activity' | 'changed' | 'marks' | 'threads'>} store @param {Pane} pane @param {Scroller} scroller */
export function setUpReadMarks({ activity, changed, marks, threads }, pane, scroller) {
  /** Since when each new item has been in view. @type {Map<number, number>} */
  let since = new Map();

  /** @param {boolean} isWatched */
  function seeItems(isWatched) {
    const now = performance.now();
    const ids = isWatched && activity.unseen.size ? scroller.listInView(true).filter((id) => activity.unseen.has(id)) : [];
    // A timer can be a little early.
    if (ids.some((id) => !since.has(id))) setTimeout(changed, 1.1 * DWELL);
    since = new Map(ids.map((id) => [id, since.get(id) ?? now]));
    activity.see(ids.filter((id) => scroller.isPinned || now - Number(since.get(id)) >= DWELL));
  }

  /** @param {Log} log */
  function seeThread({ root, newest }) {
    if (threads.shown.get(root) === newest) return;
    threads.shown.set(root, newest);
    changed();
  }

  /** @param {boolean} isWatched @param {boolean} showsNewest @param {boolean} hasNew */
  function seeChat(isWatched, showsNewest, hasNew) {
    const { visit } = marks;
    const [line] = hasNew && pane.isVisible ? pane.part('log').getElementsByClassName('new') : [];
    const where = line ? scroller.locate(line) : 'above';
    if (where !== 'above') visit.reached = Number(visit.mark);
    if (where === 'in view' && isWatched) visit.readingFrom = visit.reached;
    const isReading = visit.readingFrom === visit.mark;
    // A link can lead to the end of the chat, past messages that were never in view.
    const hasGap = showsNewest && hasNew && !isReading && !marks.isReadBefore(scroller.listInView()[0] ?? Infinity);
    pane.part('unread').hidden = !hasGap && (!hasNew || visit.reached === visit.mark);
    pane.part('skipunread').hidden = !hasGap;
    if (showsNewest && document.hasFocus() && !hasGap) marks.see();
    else marks.miss();
    if (isReading && !scroller.isPinned && isWatched) marks.seeUpTo(scroller.listInView().at(-1) ?? 0);
  }

  /**
   * Call it whenever the pane has been drawn or scrolled.
   * @param {boolean} isSettled whether the list is where it is meant to be @param {boolean} hasNew whether the chat has a *New* line
   */
  return function look(isSettled, hasNew) {
    const { log } = pane;
    const isInView = isSettled && pane.isVisible;
    const isWatched = isInView && Boolean(log?.isChecked) && document.hasFocus();
    seeItems(isWatched);
    if (!pane.isThread) seeChat(isWatched, isInView && scroller.isPinned, hasNew);
    else if (log && isWatched && scroller.isPinned) seeThread(log);
  };
}
