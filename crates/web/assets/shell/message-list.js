// @ts-check
// The rows of a pane: draws those that row-range.js chooses, keeps the reader's place, and tells the store what is in view.

import { describeAccess, makeChatIntro } from './chat-header.js';
import { MARGIN, SIDE_MAX, STEP, canGrow, chooseRange } from './row-range.js';
import { around, makeItem, putAttribute, sync, updateItem } from '../widgets/dom.js';
import { findFirstReached, listInView, watchItems } from '../features/activity/in-view.js';
import { Log, view } from '../store/log.js';
import { markMentions } from '../store/team-mentions.js';
import { mayMention } from '../store/text/mentions.js';

/** Nearer than this to its end, a log shows its newest line. */
const NEAR = 40;
/** More rows are added before the last one comes into view. */
const AHEAD = 600;
/** A window holds at most one row for so many pixels of its height, since its bars hold none. */
const PIXELS_PER_ROW = 32;
/** The rows of a storm hold many lines. A log with few rows is not shortened, and fetches no more beyond this length. */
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
 * `onMissing` is told of a message that was sought in vain.
 * @param {Talk} talk @param {Pane} pane @param {() => void} changed @param {(item: Item) => Node} showFile @param {ReturnType<typeof import('../features/oncall/room-cards.js').setUpRoomCards>} cards
 * @param {(id: number) => void} [onMissing]
 */
export function setUpRows(talk, pane, changed, showFile, cards, onMissing) {
  const box = pane.part('log');
  const lookAtItems = watchItems(talk, pane, changed);
  let paneKey = '';
  /** The end of the chat is in view, and stays so. */
  let isPinned = true;
  /** Whether the log has rows above and below those in the page. */
  let [hasAbove, hasBelow] = [false, false];
  /** Whether the log was live when it was drawn. A scroll event can come between an answer and its rows. */
  let wasLive = true;
  /** The message that is to come into view, or the unread line. @type {number | 'new' | undefined} */
  let wanted; /** Whether the unread line is wanted only because the chat was opened. */
  let isOpening = false;

  /** Whether the chat has an unread line. */
  let hasNew = false;
  /** The row that was last sought or clicked. @type {Row | null} */
  let chosen = null;
  /** Where the reader was when the list had this width. @type {{ row?: Row, offset: number, width: number, top: number }} */
  let place = { offset: 0, width: 0, top: 0 };

  /** Whether the next step of growth is waiting for its frame. */
  let isGrowing = false;

  /** @param {number} step how many rows may be added on each side, beyond those that are needed */
  function draw(step = 0) {
    const { open, me } = talk;
    // The event of a scroll comes with the next frame. A draw before that must not take the reader back to the end.
    if (isPinned && place.width === box.clientWidth && box.scrollTop < place.top) isPinned = isAtEnd();
    if (paneKey !== pane.key) {
      paneKey = pane.key;
      box.replaceChildren();
      isPinned = true;
      isOpening = !pane.isThread && Boolean(paneKey) && !wanted;
      if (isOpening) wanted = 'new';
    }
    if (!paneKey) return;
    if (!pane.isThread) putAttribute(box, 'aria-label', open);
    followWidth();
    if (wanted === 'new' && (talk.marks.mark === Infinity || !talk.hasQuorum)) wanted = undefined;
    isOpening &&= wanted === 'new';
    // The warning that the name belongs to a new account matters more than the old account's unread messages.
    if (isOpening && pane.log?.isUnmet(me)) [wanted, isOpening] = [undefined, false];
    const goalId = wanted === 'new' ? talk.marks.mark : wanted;
    const goal =
      wanted && (pane.isThread ? pane.log?.from : wanted === 'new' ? talk.logs.reachUnread() : talk.logs.reach(goalId))
        ? wanted
        : undefined;
    if (!wanted) adjustLog();
    const { log = new Log() } = pane;
    putAttribute(box, 'aria-busy', `${log.asked > 0 || log.from === undefined || wanted !== goal}`);
    // The newest lines would only flash, and delay those that are sought.
    if (wanted && !box.firstChild && talk.logs.sought?.asked) return;
    const items = cards.withoutRepeats(
      view(log, pane.unsent, me, pane.isThread ? undefined : talk.marks.mark, Date.now()),
      wanted === 'new' ? undefined : goalId,
    );
    const intro = `top ${talk.groups.title(open)} ${describeAccess(talk, open)}`;
    if (log.isWhole && !pane.isThread) items.unshift(/** @type {Item} */ ({ key: intro }));
    hasNew = items.some(({ isNew }) => isNew) || !talk.logs.isReached(log);
    const foundAt = goal ? items.findIndex(({ id, text, isNew }) => (goal === 'new' ? isNew : id === goal && text)) : -1;
    // A message that is gone leads to the place where it was.
    const goalAt = goal && foundAt < 0 ? items.findIndex(({ id }) => id > Number(goalId)) : foundAt;
    if (goal && goalAt < 0) isPinned = true;
    if (typeof goal === 'number' && foundAt < 0) onMissing?.(goal);
    const places = new Map(items.map(({ key }, at) => [key, at]));
    const rows = [...box.children].filter(({ key }) => places.has(key));
    const anchor = findAnchor(rows);
    const offset = Number(anchor?.offsetTop) - box.scrollTop;
    const centre = goalAt >= 0 ? goalAt : (places.get(anchor?.key) ?? items.length);
    // Most threads are short, and are read from their beginning.
    const screenful = pane.isThread ? MARGIN : Math.min(MARGIN, Math.ceil(innerHeight / PIXELS_PER_ROW));
    const built = findBuilt(
      items,
      rows.flatMap((row) => (row.item ? Number(places.get(row.key)) : [])),
    );
    // New messages get their rows as they come.
    if (built && !hasBelow && wasLive) built.to += screenful;
    const { from, to } = chooseRange({ length: items.length, centre, screenful, built }, step);
    const mayGrow = canGrow({ from, to }, centre, items.length);
    // Rows that change under a finger stop its swing, so a list that is being scrolled begins to grow only at its edges.
    if ((step || goal || isPinned) && mayGrow) grow();
    const shown = items.slice(from, to);
    [hasAbove, hasBelow] = [from > 0, to < items.length];
    wasLive = log.isLive;
    annotate(log, shown);
    sync(
      box,
      shown,
      (item) => (item.key === intro ? makeChatIntro(talk) : makeItem(item, open)),
      (node, item) => updateItem(node, item, me, showFile, cards.draw(node, item)),
    );
    talk.incidents.cards.fetch();
    const row = goalAt < 0 ? null : box.children[goalAt - from];
    if (goal) wanted = undefined;
    if (goal && !pane.isThread) talk.marks.visit.readingFrom = NaN;
    if (row) {
      isPinned = false;
      chosen = row;
      row.scrollIntoView({ block: goal === 'new' || row.offsetHeight > box.clientHeight ? 'start' : 'center' });
      if (goal !== 'new' && foundAt >= 0 && goal !== log.root) row.animate([{ background: 'var(--call)' }, {}], 3000);
    } else if (isPinned) box.scrollTop = box.scrollHeight;
    else if (anchor && anchor.offsetTop - box.scrollTop !== offset) box.scrollTop = anchor.offsetTop - offset;
    // Where nothing scrolls, no event says that the end is in view.
    isPinned ||= isAtEnd();
    scrolled(mayGrow);
  }

  /** Adds to the items all else that their rows show. @param {Log} log @param {Item[]} shown */
  function annotate(log, shown) {
    const { open, me } = talk;
    if (!pane.isThread) talk.threads.annotate(log, shown);
    for (const item of shown) item.isPinned = talk.pins.has(open, item.id);
    talk.saved.annotate(shown, Date.now());
    talk.outbox.preview(shown);
    // Until a replica says which messages mention this person, the text decides.
    if (!talk.alerts.isKnown) for (const item of shown) item.isCall ||= !item.isMine && mayMention(item.text ?? '', me);
    const { everyone } = talk.directory;
    for (const item of shown) {
      if (item.from) Object.assign(item, { displayName: talk.people.get(item.from).displayName, isBot: talk.traits.isBot(item.from) });
      markMentions(talk, item, everyone);
      // The server also counts a reply as a mention of the original's author.
      if (log.about.get(item.id)?.original) item.isCall &&= item.mentioned?.some((name) => name === me || item.everyone?.includes(name));
    }
    cards.annotate(shown);
  }

  /** Adds a step of rows after the next paint. A frame's scroll events come before its callbacks, so the reader's place is known then. */
  function grow() {
    if (isGrowing) return;
    isGrowing = true;
    const addRows = () => {
      isGrowing = false;
      draw(STEP);
    };
    requestAnimationFrame(() => requestAnimationFrame(addRows));
  }

  /** Returns to the newest lines if the end is to be in view, and forgets those that are far away. */
  function adjustLog() {
    const { log } = pane;
    if (!log) return;
    if ((!isPinned || log.isLive) && box.children.length < SIDE_MAX && box.querySelector('.storm')) return;
    if (!isPinned || log.isLive) talk.logs.shorten(log, findAnchor()?.item.id);
    else if (pane.isThread) talk.threads.open(log.root, true);
    else talk.logs.setWindow();
  }

  /** Returns the row that a person reads. It stays where it is, whatever comes above it. */
  function findAnchor(rows = [...box.children]) {
    if (isPinned) return undefined;
    const isReached = (/** @type {Row} */ row) => row.item && row.offsetTop + row.offsetHeight > box.scrollTop;
    if (chosen && rows.includes(chosen) && isReached(chosen) && chosen.offsetTop < box.scrollTop + box.clientHeight) return chosen;
    return rows.slice(findFirstReached(rows, box.scrollTop)).find((row) => row.item);
  }

  function notePlace() {
    const row = findAnchor();
    place = { row, offset: Number(row?.offsetTop) - box.scrollTop, width: box.clientWidth, top: box.scrollTop };
  }

  /** Keeps the reader's place when the lines wrap anew, as they do when a thread opens. */
  function followWidth() {
    if (place.width === box.clientWidth) return;
    place.width = box.clientWidth;
    if (isPinned) box.scrollTop = box.scrollHeight;
    else if (place.row?.isConnected) box.scrollTop = place.row.offsetTop - place.offset;
  }

  const below = () => box.scrollHeight - box.scrollTop - box.clientHeight;
  const isAtEnd = () => !hasBelow && wasLive && below() < NEAR;

  const isWatched = () => !wanted && Boolean(pane.log?.from) && pane.isVisible && document.hasFocus();
  const showsNewest = () => isPinned && !wanted && pane.isVisible;

  function followReadMark() {
    const { marks } = talk;
    const { visit } = marks;
    const [line] = box.getElementsByClassName('new');
    if (line?.offsetTop >= box.scrollTop - 1 && pane.isVisible) {
      visit.reached = Number(visit.mark);
      if (line.offsetTop < box.scrollTop + box.clientHeight && isWatched()) visit.readingFrom = visit.reached;
    }
    const isReading = visit.readingFrom === visit.mark;
    // A link can lead to the end of the chat, past messages that were never in view.
    const hasGap = showsNewest() && hasNew && !isReading && !marks.isReadBefore(listInView(box)[0] ?? Infinity);
    pane.part('unread').hidden = !hasGap && (!hasNew || visit.reached === visit.mark);
    pane.part('skipunread').hidden = !hasGap;
    if (showsNewest() && document.hasFocus() && !hasGap) marks.see();
    else marks.miss();
    if (isReading && !isPinned && isWatched()) marks.seeUpTo(listInView(box).at(-1) ?? 0);
  }

  /** @param {boolean} canAddRows whether a step of growth may find something to add */
  function scrolled(canAddRows) {
    pane.part('down').hidden = isPinned;
    notePlace();
    lookAtItems(isWatched(), isPinned);
    if (!pane.isThread) followReadMark();
    else if (pane.log && isPinned && isWatched() && talk.threads.shown.get(pane.log.root) !== pane.log.newest) {
      talk.threads.shown.set(pane.log.root, pane.log.newest);
      changed();
    }
    if (!box.clientHeight || wanted || !pane.log) return;
    const [isNearTop, isNearBottom] = [box.scrollTop < AHEAD, below() < AHEAD];
    if (canAddRows && ((isNearTop && hasAbove) || (isNearBottom && hasBelow))) grow();
    if (pane.log.lines.length > FOLDED_LINES_MAX) return;
    if (isNearTop && !hasAbove) talk.logs.older(pane.log);
    if (isNearBottom && !hasBelow) talk.logs.newer(pane.log);
  }

  box.onscroll = () => {
    followWidth();
    isPinned = isAtEnd();
    scrolled(true);
  };
  box.addEventListener('click', (event) => {
    chosen = around(event, '.line');
    notePlace();
  });
  new ResizeObserver(() => (isPinned ? (box.scrollTop = box.scrollHeight) : followWidth())).observe(box);

  return {
    draw: () => draw(),
    showsNewest,
    /** Rebuilds all rows, as if the chat had just been opened. */
    reset() {
      paneKey = '';
    },
    /** Brings a message or the unread line into view, once it is fetched. @param {number | 'new'} [goal] */
    seek(goal) {
      if (goal || wanted !== 'new') wanted = goal;
      changed();
    },
    /** Shows the newest line, because the person wants to skip to it. */
    pin() {
      [isPinned, wanted] = [true, undefined];
      if (!pane.isThread) talk.marks.visit.readingFrom = Number(talk.marks.mark);
      notePlace();
      // At once, because a scroll event would find that the end is not in view.
      draw();
      changed();
    },
  };
}
