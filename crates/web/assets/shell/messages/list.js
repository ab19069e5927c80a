// @ts-check
// The list of a pane: chooses the items that get rows, draws them, and brings the reader to the place that is wanted.

import { Log, view } from '../../store/log.js';
import { putAttribute, sync } from '../../widgets/dom.js';
import { describeIntro, makeChatIntro } from '../chat-header.js';
import { annotateItems } from './items.js';
import { setUpReadMarks } from './read-marks.js';
import { MARGIN, RANGE_MAX, STEP, canGrow, chooseRange } from './row-range.js';
import { makeRow, updateRow } from './row.js';
import { Scroller } from './scrolling.js';

/** @import { Features } from '../../features/feature.js' */
/** @import { Item } from '../../store/item-types.js' */
/** @import { Place } from '../../store/places.js' */
/** @import { Store } from '../../store/store.js' */
/** @import { Row } from '../../widgets/dom.js' */
/** @import { Pane } from '../../widgets/panes.js' */

/**
 * What is to come into view: a message, the *New* line, the end, or a place that the reader has left.
 * @typedef {number | 'new' | 'end' | NonNullable<Place>} Goal
 */

/** A window holds at most one row for so many pixels of its height, since its bars hold none. */
const PIXELS_PER_ROW = 32;
/** One row can stand for many lines. A log with few rows is not shortened, and fetches no more beyond this length. */
const FOLDED_LINES_MAX = 5000;

/** Returns the range from the first to the last of these messages, with the days and notes around it. @param {Item[]} items @param {number[]} places */
function findBuilt(items, places) {
  if (!places.length) return undefined;
  let [from, to] = [Math.min(...places), Math.max(...places) + 1];
  while (from > 0 && !items[from - 1].text) from--;
  while (to < items.length && !items[to].text) to++;
  return { from, to };
}

/**
 * `onMissing` is told of a message that was sought in vain, and `onGrown` of rows that were added between two renderings of the page.
 * @param {Store} store @param {Pane} pane
 * @param {{ features: Features, signal: AbortSignal, onGrown(): void, onMissing?(id: number): void }} shell
 */
export function setUpList(store, pane, { features, signal, onGrown, onMissing }) {
  const { chats, logs, marks, me, session } = store;
  const box = pane.part('log');
  const scroller = new Scroller(box, onScroll, signal);
  const look = setUpReadMarks(store, pane, scroller);

  /** The key of the pane for which the list was updated, and whether its rows are still those of the one before. */
  let [paneKey, isOutdated] = ['', false];
  /** @type {Goal | undefined} */
  let wanted;
  /** Whether the *New* line is wanted only because the chat was opened. */
  let isOpening = false;
  /** The items that have rows. @type {Item[]} */
  let shown = [];
  /**
   * The goal to which the next `measure` scrolls, and the position of its row.
   * @type {{ goal: Goal, at: number, isFound: boolean } | undefined}
   */
  let arrival;
  /** Whether the log has items above and below those rows, and whether the range can grow. */
  let [hasAbove, hasBelow, mayGrow] = [false, false, false];
  let hasNew = false;
  /** Whether the next step of growth is waiting for its frame. */
  let isGrowing = false;

  /** @param {Goal | undefined} goal */
  const idOf = (goal) => (goal === 'new' ? marks.mark : typeof goal === 'object' ? goal.id : Number(goal) || undefined);
  /** A stored copy is shown at the place that it suggests, and again when the cluster has had its say. */
  const isProvisional = () => isOpening && session.hasQuorum && !(marks.isCurrent && pane.log?.isChecked && !pane.log.lacks);
  const showsNewest = () => scroller.isPinned && !wanted && pane.isVisible;

  function followPane() {
    if (paneKey === pane.key) return;
    [paneKey, isOutdated] = [pane.key, true];
    scroller.isPinned = true;
    isOpening = !pane.isThread && Boolean(paneKey) && (!wanted || isOpening);
    if (isOpening) wanted = 'new';
  }

  /** Has the lines of the goal fetched, and returns it once they are there. */
  function reachGoal() {
    if (wanted === 'end') scroller.isPinned = true;
    // The warning that the name belongs to a new account matters more than the old account's unread messages.
    const isPointless = wanted === 'new' && ((marks.mark === Infinity && !isProvisional()) || (isOpening && pane.log?.isUnmet(me)));
    if (isPointless && isOpening && !isOutdated) scroller.isPinned = true;
    if (wanted === 'end' || isPointless) wanted = undefined;
    isOpening &&= wanted === 'new';
    if (!wanted) return undefined;
    if (pane.isThread) return pane.log?.from ? wanted : undefined;
    if (wanted === 'new' ? logs.reachUnread() : logs.reach(idOf(wanted))) return wanted;
    // Without a majority, these lines will not come.
    if (!session.hasQuorum && typeof wanted !== 'number' && pane.log?.lines.length) wanted = undefined;
    return undefined;
  }

  /** Returns to the newest lines if the end is to be in view, and forgets those that are far away. */
  function adjustLog() {
    const { log } = pane;
    if (!log) return;
    const isInPlace = !scroller.isPinned || log.isLive;
    if (isInPlace && shown.length < RANGE_MAX && shown.some(({ isStorm }) => isStorm)) return;
    if (isInPlace) logs.shorten(log, scroller.isPinned ? undefined : scroller.anchor?.item.id);
    else if (pane.isThread) store.threads.open(log.root, true);
    else logs.setWindow();
  }

  /** @param {Log} log */
  function listItems(log) {
    let items = view(log, pane.unsent, me, pane.isThread ? undefined : marks.mark, Date.now());
    for (const arrange of features.list('arrangeRows')) items = arrange(items, pane, wanted === 'new' ? undefined : idOf(wanted));
    if (log.isWhole && !pane.isThread) items.unshift(/** @type {Item} */ ({ key: `top ${describeIntro(store)}`, isIntro: true }));
    return items;
  }

  /** Finds the item of a goal. A message that is gone leads to the place where it was. @param {Item[]} items @param {Goal} goal */
  function locate(items, goal) {
    const id = Number(idOf(goal));
    const found = items.findIndex((item) => (goal === 'new' ? item.isNew : item.id === id && item.text));
    if (found < 0 && typeof goal === 'number') onMissing?.(goal);
    return { goal, at: found < 0 ? items.findIndex((item) => item.id > id) : found, isFound: found >= 0 };
  }

  /** @param {number} step how many rows may be added on each side, beyond those that are needed */
  function update(step = 0) {
    if (paneKey && scroller.catchUp()) giveUpOpening();
    followPane();
    if (!paneKey) return void (shown = []);
    const goal = reachGoal();
    if (!wanted) adjustLog();
    // The newest lines would only flash, and delay those that are sought.
    if (wanted && !goal && (isOutdated || !shown.length) && logs.sought?.asked) return void (shown = []);

    const { log = new Log() } = pane;
    const items = listItems(log);
    hasNew = items.some(({ isNew }) => isNew) || !logs.isReached(log);
    // What arrives at the end of a list that is being read is read, so no count may appear for it.
    if (!pane.isThread && !hasNew && !isOutdated && showsNewest() && document.hasFocus()) marks.see();
    arrival = goal ? locate(items, goal) : undefined;
    if (arrival && arrival.at < 0) [arrival, scroller.isPinned] = [undefined, true];
    if (goal && !isProvisional()) wanted = undefined;
    if (goal && !pane.isThread) marks.visit.readingFrom = NaN;
    chooseRows(log, items, step);
    if ((step || goal || scroller.isPinned) && mayGrow) grow();
    annotateItems(store, log, shown);
    features.call('markRows', shown, pane);
    store.outbox.preview(shown);
  }

  /** @param {Log} log @param {Item[]} items @param {number} step */
  function chooseRows(log, items, step) {
    const positions = new Map(items.map(({ key }, at) => [key, at]));
    const rows = isOutdated ? [] : [...box.children].filter(({ key }) => positions.has(key));
    if (!scroller.isPinned && scroller.isShown) scroller.note(rows);
    const centre = arrival?.at ?? (scroller.isPinned ? undefined : positions.get(scroller.anchor?.key)) ?? items.length;
    // Most threads are short, and are read from their beginning.
    const screenful = pane.isThread ? MARGIN : Math.min(MARGIN, Math.ceil(innerHeight / PIXELS_PER_ROW));
    const built = findBuilt(
      items,
      rows.flatMap((row) => (row.item ? Number(positions.get(row.key)) : [])),
    );
    // New messages get their rows as they come.
    if (built && scroller.hasNewest) built.to += screenful;
    const { from, to } = chooseRange({ length: items.length, centre, screenful, built }, step);
    shown = items.slice(from, to);
    if (arrival) arrival.at -= from;
    [hasAbove, hasBelow, mayGrow] = [from > 0, to < items.length, canGrow({ from, to }, centre, items.length)];
    scroller.hasNewest = !hasBelow && log.isLive;
  }

  function draw() {
    if (isOutdated) box.replaceChildren();
    isOutdated = false;
    if (!paneKey) return;
    const { log } = pane;
    if (!pane.isThread) putAttribute(box, 'aria-label', chats.open);
    putAttribute(box, 'aria-busy', `${!log?.from || log.asked > 0 || Boolean(wanted && session.isServed)}`);
    const showFile = (/** @type {Item} */ item) => features.call('drawFile', item, pane)[0];
    sync(
      box,
      shown,
      (item) => (item.isIntro ? makeChatIntro(store) : makeRow(item, chats.open)),
      (row, item) =>
        updateRow(row, item, me, showFile, item.hasCard ? features.call('drawCard', row, item, pane).find(Boolean) : undefined),
    );
  }

  function measure() {
    if (!paneKey) return;
    if (arrival) arrive(box.children[arrival.at], arrival);
    else scroller.restore();
    arrival = undefined;
    follow(mayGrow);
  }

  /** @param {Row} row @param {NonNullable<typeof arrival>} arrival */
  function arrive(row, { goal, isFound }) {
    scroller.show(row, typeof goal === 'object' ? goal.offset : goal === 'new' ? 'start' : 'center');
    if (typeof goal === 'number' && isFound && goal !== pane.log?.root) row.animate([{ background: 'var(--call)' }, {}], 3000);
  }

  /** The reader's own choice counts more than a *New* line that is not known yet. */
  function giveUpOpening() {
    if (isOpening) [wanted, isOpening] = [undefined, false];
  }

  /** @param {boolean} isByReader */
  function onScroll(isByReader) {
    if (paneKey !== pane.key) return;
    if (isByReader && shown.length) giveUpOpening();
    follow(true);
  }

  function notePlace() {
    if (!pane.isThread && paneKey && paneKey === pane.key && !wanted && scroller.isShown) store.places.note(paneKey, scroller.place);
  }

  /** Follows a new position of the list. @param {boolean} canAddRows whether a step of growth may find something to add */
  function follow(canAddRows) {
    const { log } = pane;
    pane.part('down').hidden = scroller.isPinned;
    notePlace();
    look(!wanted, hasNew);
    if (!scroller.isShown || !log) return;
    const { isNearTop, isNearBottom } = scroller;
    // Rows that change under a finger stop its swing, so a list that is being scrolled begins to grow only at its edges.
    if (canAddRows && ((isNearTop && hasAbove) || (isNearBottom && hasBelow))) grow();
    if (wanted || log.lines.length > FOLDED_LINES_MAX) return;
    if (isNearTop && !hasAbove) logs.older(log);
    if (isNearBottom && !hasBelow) logs.newer(log);
  }

  /** Renders only this list. */
  function render(step = 0) {
    update(step);
    draw();
    measure();
  }

  /** Adds a step of rows after the next paint. A frame's scroll events come before its callbacks, so the reader's place is known then. */
  function grow() {
    if (isGrowing) return;
    isGrowing = true;
    const addRows = () => {
      isGrowing = false;
      if (signal.aborted || paneKey !== pane.key) return;
      render(STEP);
      onGrown();
    };
    requestAnimationFrame(() => requestAnimationFrame(addRows));
  }

  return {
    update: () => update(),
    draw,
    measure,
    showsNewest,
    listInView: () => scroller.listInView(),
    /** Remembers where the reader is, also after a scroll whose event has not come yet. */
    notePlace() {
      if (paneKey && scroller.catchUp()) scroller.note();
      notePlace();
    },
    /** Brings a goal into view, once its lines are fetched. @param {Goal} [goal] */
    seek(goal) {
      if (goal || wanted !== 'new') [wanted, isOpening] = [goal, false];
      store.changed();
    },
    /** Shows the newest line, because the person wants to skip to it. */
    pin() {
      wanted = 'end';
      if (!pane.isThread) marks.visit.readingFrom = Number(marks.mark);
      // At once, because a scroll event would find that the end is not in view.
      render();
      store.changed();
    },
  };
}
