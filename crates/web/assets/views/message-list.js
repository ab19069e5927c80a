// @ts-check
// The rows of the open chat: which of them are in the page, and which are in view. Each row in the page makes every key slower.

import { describeAccess, makeChatIntro } from './chat-header.js';
import { $, makeItem, sync, updateItem } from './dom.js';
import { Log, view } from '../store/log.js';
import { describePages, describeState } from '../oncall/wording.js';
import { findMentions, mayMention } from '../text/mentions.js';

/** Nearer than this to its end, a log shows its newest line. */
const NEAR = 40;
/** More rows are added before the last one comes into view. */
const AHEAD = 600;
/** So many rows are in the page at the end of a chat. Elsewhere, so many on each side of the first one in view. */
const ROWS = 150;

/** @param {Talk} talk @param {() => void} changed @param {(item: Item) => Node} showFile */
export function setUpRows(talk, changed, showFile) {
  const box = $('log');
  let chat = '';
  /** The end of the chat is in view, and stays so. */
  let isPinned = true;
  /** Whether the log has rows above and below those in the page, and whether a person has scrolled near them. */
  let [hasAbove, hasBelow, wantsMore] = [false, false, false];
  /** The message that is to come into view, or the unread line. @type {number | 'new' | undefined} */
  let wanted;
  /** Whether the chat has an unread line, and which one has been in view. */
  let hasNew = false;
  let seenNew = '';

  function draw() {
    const { open, me, log = new Log() } = talk;
    if (chat !== open) {
      chat = open;
      box.replaceChildren();
      isPinned = true;
    }
    if (!open) return;
    box.ariaLabel = open;
    const goal = wanted && talk.logs.reach(wanted === 'new' ? talk.marks.mark : wanted) ? wanted : undefined;
    box.ariaBusy = String(log.asked > 0 || log.from === undefined);
    const items = view(log, talk.outbox.lines.filter((line) => line.chat === open), me, talk.marks.mark, Date.now());
    const intro = `top ${describeAccess(talk, open)}`;
    if (log.isWhole) items.unshift(/** @type {Item} */ ({ key: intro }));
    hasNew = items.some(({ isNew }) => isNew) || !talk.logs.isReached(log);
    const goalAt = goal ? items.findIndex(({ id, text, isNew }) => (goal === 'new' ? isNew : id === goal && text)) : -1;
    const places = new Map(items.map(({ key }, at) => [key, at]));
    const rows = [...box.children].filter(({ key }) => places.has(key));
    // What a person reads stays where it is, whatever comes above it.
    const anchor = isPinned ? undefined : rows.find((row) => row.item && row.offsetTop + row.offsetHeight > box.scrollTop);
    const top = Number(anchor?.offsetTop);
    const from = cut(goalAt, places.get(anchor?.key), places.get(rows[0]?.key)) ?? Math.max(0, items.length - ROWS);
    const shown = items.slice(from, from + 2 * ROWS);
    [hasAbove, hasBelow, wantsMore] = [from > 0, from + shown.length < items.length, false];
    // Until a replica says which messages mention this person, the text decides.
    if (!talk.canReact) for (const item of shown) item.isCall ||= !item.isMine && mayMention(item.text ?? '', me);
    const { everyone } = talk.directory;
    const isKnown = (/** @type {string} */ name) => everyone.includes(name) || (name !== 'all' && talk.directory.hasAccount(name));
    for (const item of shown) item.mentioned = findMentions(item.text ?? '').flatMap((names) => names.find(isKnown) ?? []);
    for (const item of shown) {
      if (item.from) item.displayName = talk.people.get(item.from).displayName;
      item.everyone = item.mentioned?.filter((name) => everyone.includes(name));
      item.isPinned = talk.pins.has(open, item.id);
      const incident = talk.incidents.get(item.id);
      if (!incident) continue;
      const { state, label } = describeState(incident, me, Date.now());
      item.incident = { state, label: `Incident ${item.id} · ${label}`, pages: describePages(incident, Date.now()) };
    }
    sync(box, shown, (item) => (item.key === intro ? makeChatIntro(talk) : makeItem(item, open)), (node, item) => updateItem(node, item, me, showFile));
    const row = goalAt < 0 ? null : box.children[goalAt - from];
    if (goal) wanted = undefined;
    if (row) {
      isPinned = false;
      row.scrollIntoView({ block: goal === 'new' ? 'start' : 'center' });
      if (goal !== 'new') row.animate([{ background: 'var(--call)' }, {}], 3000);
    } else if (isPinned) box.scrollTop = box.scrollHeight;
    else if (anchor && anchor.offsetTop !== top) box.scrollTop += anchor.offsetTop - top;
    // Where nothing scrolls, no event says that the end is in view.
    isPinned ||= isAtEnd();
    scrolled();
  }

  /**
   * Where the rows begin that are in the page. Nothing at the end of the chat.
   * @param {number} goal @param {number} [anchor] the first line in view @param {number} [first] the first row so far
   */
  function cut(goal, anchor, first = 0) {
    if (goal >= 0) return Math.max(0, goal - ROWS);
    if (anchor === undefined) return undefined;
    // Rows that change under a finger stop its swing.
    return wantsMore || anchor - first > 1.5 * ROWS ? Math.max(0, anchor - ROWS) : first;
  }

  const below = () => box.scrollHeight - box.scrollTop - box.clientHeight;
  const isAtEnd = () => !hasBelow && below() < NEAR;

  function scrolled() {
    $('down').hidden = isPinned;
    const [mark] = box.getElementsByClassName('new');
    const sign = `${talk.open} ${talk.marks.mark}`;
    if (mark?.offsetTop >= box.scrollTop) seenNew = sign;
    $('unread').hidden = !hasNew || seenNew === sign;
    if (isPinned && !wanted) talk.logs.shorten();
    if (isPinned && document.hasFocus()) talk.marks.see();
    else talk.marks.miss();
    if (box.clientHeight && box.scrollTop < AHEAD && !hasAbove) talk.logs.older();
  }

  box.onscroll = () => {
    isPinned = isAtEnd();
    scrolled();
    wantsMore = !isPinned && ((hasAbove && box.scrollTop < AHEAD) || (hasBelow && below() < AHEAD));
    if (wantsMore) changed();
  };
  new ResizeObserver(() => isPinned && (box.scrollTop = box.scrollHeight)).observe(box);

  return {
    draw,
    isPinned: () => isPinned,
    /** Brings a message or the unread line into view, once it is fetched. @param {number | 'new'} [goal] */
    seek(goal) {
      wanted = goal;
      changed();
    },
    /** Shows the newest line. */
    pin() {
      [isPinned, wanted] = [true, undefined];
      changed();
    },
  };
}
