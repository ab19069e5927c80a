// @ts-check
// The page: joins the conversation (talk.js), the connection (link.js) and the elements. It decides nothing that they could.

import { $, all, around, el, makeItem, put, remember, said, sync, updateItem } from './dom.js';
import { addEndings, isTicket } from './ending.js';
import { setUpFiles } from './files.js';
import { Keep } from './keep.js';
import { leave } from './left.js';
import { Link } from './link.js';
import { Log, view } from './log.js';
import { Notes, canNotify } from './notes.js';
import { question, setUpPanels } from './panels.js';
import { setUpSide } from './side.js';
import { Talk } from './talk.js';
import { setUpTools } from './tools.js';
import { addressOf, asName, chatOf, isPassword, messageIn, nameIn, sentence } from './wire.js';
import { isTouch, setUpMessage } from './write.js';

/** Nearer than this to its end, a log shows its newest line. */
const NEAR = 40;
/** Older lines are fetched before the oldest comes into view. */
const AHEAD = 600;
/** So many rows are in the page, and more only where a person has scrolled to: what is not in view costs nothing. */
const ROWS = 150;
/** A connection that comes back sooner is not worth a word. */
const BLINK = 400;
/** The page of another replica answers within this, or not at all. */
const FRAME_WAIT = 10_000;

/** @param {'localStorage' | 'sessionStorage'} name */
const storage = (name) => {
  try {
    return new Keep(window[name] ?? {});
  } catch {
    return new Keep({});
  }
};
const keep = storage('localStorage');
const tab = storage('sessionStorage');
const notes = new Notes();
const link = new Link(location.origin, Math.random);
link.learn(keep.get('doors', []));

const now = () => performance.now();
/** @type {WebSocket | null} */
let socket = null;
let timer = 0;
let isQueued = false;
let isPinned = true;
/** The first row in the page, whether there are others above it, and whether they are wanted. */
let topRow = '';
let isPart = false;
let wantsMore = false;
/** The message that is to come into view, or the unread line; and the unread line that was. @type {number | 'new' | undefined} */
let goal;
let seenNew = '';
let lostAt = -BLINK;
/** A message that was found, until its chat is there. @type {number | undefined} */
let wanted;
/** The replica has not answered for a while. */
let isLate = false;
const talk = new Talk(keep, tab, {
  write: (line) => socket?.readyState === WebSocket.OPEN && socket.send(line),
  changed,
  leave: lose,
  key: () => Array.from(crypto.getRandomValues(new Uint8Array(12)), (byte) => byte.toString(36).padStart(2, '0')).join(''),
  tell,
  learned(doors) {
    link.learn(doors);
    keep.set('doors', link.doors);
  },
  served() {
    link.served();
    navigator.serviceWorker?.register('worker.js').catch(() => {});
  },
  ended(why) {
    const [typed, password] = [$('name').value, $('password').value];
    lose();
    notes.closeAll();
    // For the same account, which may go on in this tab.
    if (why) tab.set('open', location.hash);
    history.replaceState(null, '', location.pathname);
    box.chat = undefined;
    forget();
    restore();
    $('why').textContent = why;
    $('name').value = why && (typed || keep.get('name', ''));
    $('password').value = why && password;
  },
});
const acts = { changed, fail, go, sent, signOut };
const { draw: drawSide, find, forget } = setUpSide(talk, acts);
const drawRoom = setUpPanels(talk, acts);
const files = setUpFiles(talk, tab, link, acts);

// ---- the connection

function dial() {
  const door = link.dial(now());
  const own = new WebSocket(`${door.replace(/^http/, 'ws')}/lines`);
  /** @template T @param {(event: T) => void} act */
  const isOwn = (act) => (/** @type {T} */ event) => own === socket && act(event);
  socket = own;
  own.onopen = isOwn(() => {
    link.came(now());
    talk.up(now());
    step();
  });
  own.onmessage = isOwn(({ data }) => {
    link.came(now());
    talk.heard(data, now());
  });
  own.onclose = isOwn(lose);
}

/** Leaves this replica, without waiting for the socket to close: one that hangs never does. */
function lose() {
  const old = socket;
  socket = null;
  old?.close();
  if (talk.isIn) lostAt = now();
  link.lost(now());
  talk.down();
  changed();
}

function step() {
  clearTimeout(timer);
  if (!talk.isWaiting) return;
  if (isLate !== link.isLate(now())) {
    isLate = !isLate;
    changed();
  }
  const next = link.next(now());
  if (next === 'dial') dial();
  if (next === 'leave') lose();
  if (next === 'ping') {
    link.ping(now());
    if (talk.requests.flights.length) fetch(`${link.door}/health`, { mode: 'no-cors' }).then(() => link.lives(), () => {});
    talk.ask(['ping']);
  }
  talk.tick(now());
  timer = window.setTimeout(step, Math.min(link.wait(now()), talk.wait()));
}

// ---- what is shown

function changed() {
  if (isQueued) return;
  isQueued = true;
  setTimeout(draw);
}

function draw() {
  isQueued = false;
  const isApp = Boolean(talk.login.account?.isKnown);
  if ($('gate').hidden !== isApp || $('app').hidden === isApp) {
    $('app').hidden = !isApp;
    $('gate').hidden = isApp;
    if (isApp) enter();
    if (!isTouch()) $(isApp ? 'open' : 'name').focus();
  }
  if (isApp) drawApp();
  else drawGate();
  files.draw();
  const unread = isApp ? talk.chats.unread() : 0;
  document.title = `${unread ? `(${unread}) ` : ''}${isApp && talk.open ? `${talk.open} · ` : ''}plainsong`;
  step();
}

/** The login was accepted. */
function enter() {
  $('sign').reset();
  const open = tab.get('open');
  tab.set('open');
  if (open && !location.hash) history.replaceState(null, '', open);
  route();
}

function drawGate() {
  const isBusy = Boolean(talk.login.account);
  $('in').disabled = $('up').disabled = isBusy;
  // With a ticket there is nothing to type.
  $('sign').classList.toggle('returning', isBusy && isTicket(talk.login.account?.secret));
  if (!isBusy) return;
  const isAlone = link.tries > 2 || !talk.hasQuorum;
  $('stop').hidden = !isAlone;
  const why = talk.hasQuorum ? 'No server answers. Trying again…' : 'Most servers do not answer. Trying again…';
  put($('why'), isAlone ? why : '');
}

function drawApp() {
  const { open } = talk;
  const state = link.isLate(now()) && talk.hasQuorum ? 'no answer yet' : talk.state;
  const isBlink = state === 'connecting' && now() - lostAt < BLINK;
  if (isBlink) setTimeout(changed, BLINK);
  else put(Object.assign($('state'), { className: talk.hasQuorum ? state.split(' ')[0] : 'down' }).firstChild, state);
  document.body.classList.toggle('talking', Boolean(open));
  $('talk').hidden = !open;
  $('nothing').hidden = Boolean(open);
  $('me').firstChild.textContent = talk.me;
  // A room can end while it is open. *Back* must not lead somebody else to this chat.
  if (nameIn(location.hash) !== open || history.state?.of !== talk.me) history.replaceState({ of: talk.me }, '', addressOf(open));
  if (talk.problem) fail(talk.problem);
  if (talk.outside) offer(talk.outside, wanted);
  talk.problem = talk.outside = '';
  drawSide();
  if (open) drawTalk();
  drawRoom();
  $('app').classList.toggle('old', !talk.canReact);
}

function drawTalk() {
  const { open } = talk;
  const { here, online } = talk.presence;
  const log = talk.logs.get(open) ?? new Log();
  const isRoom = open.startsWith('#');
  put($('title'), open);
  put($('topic'), talk.chats.get(open)?.topic ?? '');
  if (isRoom) put($('here'), here ? `${here.people.filter((person) => person.isHere).length} here` : '');
  else put($('here'), `${log.isUnmet(talk.me) ? 'new account, ' : ''}${online.has(open) ? 'here' : 'away'}`);
  $('message').placeholder = `Message ${open}`;

  const box = $('log');
  if (box.chat !== open) {
    box.chat = open;
    box.ariaLabel = open;
    box.replaceChildren();
    isPinned = true;
    turn(tab.get(`reply ${open}`));
  }
  if (wanted && log.from && !log.asked) {
    jump(wanted);
    wanted = undefined;
  }
  box.ariaBusy = String(log.asked > 0 || log.from === undefined);
  const waiting = talk.outbox.lines.filter(({ chat }) => chat === open);
  const items = view(log, waiting, talk.me, talk.marks.mark, Date.now());
  if (log.isWhole) items.unshift(/** @type {Item} */ ({ key: 'top' }));
  const newAt = items.findIndex(({ isNew }) => isNew);
  box.hasNew = newAt >= 0 || !talk.logs.isReached(log);
  const goalAt = goal === 'new' ? newAt : items.findIndex(({ id, text }) => goal && id === goal && text);
  const shown = items.slice(cut(items, goalAt));
  // What a person reads stays where it is, whatever comes above it.
  const anchor = isPinned ? null : [...box.children].find((row) => row.offsetTop + row.offsetHeight > box.scrollTop);
  const top = anchor?.offsetTop;
  const make = (/** @type {Item} */ item) => (item.key === 'top' ? said('p', 'top', isRoom ? `This is where ${open} begins.` : `This is where you and ${open} begin.`) : makeItem(item, open));
  sync(box, shown, make, (node, item) => updateItem(node, item, talk.me, files.show));
  moveTools();
  const row = goalAt < 0 ? null : [...box.children].find(({ key }) => key === items[goalAt].key);
  if (row && goal === 'new') row.scrollIntoView();
  else if (row) {
    row.scrollIntoView({ block: 'center' });
    row.animate([{ background: 'var(--call)' }, {}], 3000);
  } else if (isPinned) box.scrollTop = box.scrollHeight;
  else if (anchor?.isConnected) box.scrollTop += anchor.offsetTop - Number(top);
  goal = undefined;
  wantsMore = false;
  // Where nothing scrolls, no event says that the end is in view.
  isPinned ||= isAtEnd();
  scrolled();
}

/** Where the rows begin that are in the page. @param {Item[]} items @param {number} goalAt */
function cut(items, goalAt) {
  let at = isPinned ? -1 : items.findIndex(({ key }) => key === topRow);
  if (at < 0) at = items.length - ROWS;
  if (wantsMore) at -= ROWS;
  if (goalAt >= 0) at = Math.min(at, goalAt - ROWS / 10);
  at = Math.max(0, at);
  topRow = items[at]?.key ?? '';
  isPart = at > 0;
  return at;
}

function isAtEnd() {
  const { scrollHeight, scrollTop, clientHeight } = $('log');
  return scrollHeight - scrollTop - clientHeight < NEAR;
}

function scrolled() {
  const box = $('log');
  $('down').hidden = isPinned;
  const [mark] = box.getElementsByClassName('new');
  const sign = `${talk.open} ${talk.marks.mark}`;
  if (mark?.offsetTop >= box.scrollTop) seenNew = sign;
  $('unread').hidden = !box.hasNew || seenNew === sign;
  if (isPinned) talk.logs.shorten();
  if (isPinned && document.hasFocus()) talk.marks.see();
  else talk.marks.miss();
  if (!box.clientHeight || box.scrollTop >= AHEAD) return;
  if (!isPart) return talk.logs.older();
  if (isPinned || wantsMore) return;
  wantsMore = true;
  changed();
}

/** Tells it for a while. @param {string} problem */
function fail(problem) {
  const place = $('problem');
  // Behind an open dialog nobody would see it.
  (all('dialog[open]').at(-1) ?? $('app')).append(place);
  place.textContent = problem;
  clearTimeout(place.timer);
  place.timer = window.setTimeout(() => (place.textContent = ''), 8000);
}

/** @param {Line} line */
function tell(line) {
  const isSeen = document.hasFocus() && isPinned && chatOf(line, talk.me) === talk.open;
  if (isSeen) notes.seen(line);
  else if (canNotify(keep)) notes.tell(line, talk.me, (told) => !talk.me || talk.chats.isRead(told), go);
}

// ---- what people do

/** Opens a chat. The address says which one, so that *Back* and a reload work. @param {string} name @param {number} [id] */
function go(name, id) {
  const isThere = name === talk.open && id === messageIn(location.hash);
  if (!isThere) history.pushState({ of: talk.me }, '', addressOf(name, id));
  route();
}

function route() {
  const { of = talk.me } = history.state ?? {};
  const name = of === talk.me ? nameIn(location.hash) : '';
  // At once: somebody else may look.
  if (of !== talk.me) history.replaceState(null, '', location.pathname);
  wanted = messageIn(location.hash);
  if (!talk.me || name === talk.open) return changed();
  talk.show(name);
  $('message').value = tab.get(`draft ${name}`, '');
  if (name && !isTouch()) setTimeout(() => $('message').focus());
}

/** @param {string} op */
function sign(op) {
  const name = asName($('name').value);
  const password = $('password').value;
  const isNew = op === 'create';
  let why = '';
  if (!name || name.startsWith('#')) why = $('name').value.trim() ? sentence('BAD_NAME') : 'Type your name first.';
  else if (isNew && !password) why = 'Choose a password, too.';
  else if (!isPassword(password) || password.startsWith('ticket-')) why = 'This password is not allowed.';
  $('why').textContent = why;
  if (why) return (why.includes('password') ? $('password') : $('name')).focus();
  start(op, name, password);
}

/** @param {string} op @param {string} name @param {string} secret */
function start(op, name, secret) {
  // It may still revoke the ticket of the account before.
  if (socket) lose();
  talk.login.sign(op, name, secret);
  link.due = 0;
  changed();
}

$('sign').onsubmit = (event) => {
  event.preventDefault();
  sign('login');
};
$('up').onclick = () => sign('create');
$('back').onclick = () => go('');
/** Brings a message into view, or the unread line. @param {number} [id] */
const jump = (id) => talk.logs.reach(() => {
  isPinned = false;
  goal = id ?? 'new';
  changed();
}, id);
$('unread').onclick = () => jump();
function sent() {
  isPinned = true;
  changed();
}
$('down').onclick = () => {
  sent();
  if (!isTouch()) $('message').focus();
};

const turn = setUpMessage(talk, tab, acts, files.send);

/** @param {Line} line */
async function erase({ id, to }) {
  const where = to.startsWith('#') ? 'for everybody' : 'from your history';
  if (await question(`Erase this message ${where}?`, 'Erase')) talk.about.erase(id);
}

/** @type {Page['log']} */
const box = $('log');
box.onscroll = () => {
  isPinned = isAtEnd();
  scrolled();
};
new ResizeObserver(() => isPinned && (box.scrollTop = box.scrollHeight)).observe(box);
const moveTools = setUpTools({
  erase,
  drop: (item, key) => talk.outbox.drop(key),
  again: (item, key) => talk.outbox.again(key),
  react: ({ id }, kind) => talk.about.react(id, kind),
  reply: (item) => turn(item),
  edit: (item) => turn(item, true),
  unread: ({ id }) => talk.marks.markUnread(id),
  link: async ({ id }) => {
    history.replaceState(history.state, '', addressOf(talk.open, id));
    // Only pages with HTTPS may copy.
    const isCopied = await navigator.clipboard?.writeText(location.href).then(() => true, () => false);
    fail(isCopied ? 'The link to this message is copied.' : 'The address of this page leads to this message now.');
  },
  quote: ({ original }) => jump(Number(original)),
  who: ({ from }) => find(from),
});

// A room in a text opens. Nobody enters one by mistake.
box.addEventListener('click', (event) => {
  const { href = '' } = /** @type {Partial<HTMLAnchorElement>} */ (around(event, '[href]') ?? {});
  const [page, chat] = href.split('#');
  if (chat?.includes('/') && link.doors.includes(page.replace(/\/$/, ''))) {
    event.preventDefault();
    return go(nameIn(`#${chat}`), messageIn(chat));
  }
  const target = around(event, '[href^="#"]');
  const room = asName(`${target?.textContent}`);
  if (!target || talk.chats.all.has(room)) return;
  event.preventDefault();
  offer(room);
});

/** A link may lead to a message in the room. @param {string} room @param {number} [id] */
async function offer(room, id) {
  if (await question(`Join ${room}?`, 'Join')) talk.search.find(room, (name, problem) => (name ? go(name, id) : fail(`${problem}`)), find);
}

addEventListener('keydown', (event) => {
  const isCommand = event.ctrlKey || event.metaKey;
  if (isCommand && !event.shiftKey && event.key.toLowerCase() === 'k' && talk.login.account) {
    event.preventDefault();
    if (!$('side').offsetParent) go('');
    $('open').select();
    $('open').focus();
  }
  if (event.key === 'Escape' && talk.open && !document.querySelector('dialog[open]')) $('message').focus();
});
addEventListener('popstate', route);
addEventListener('hashchange', route);
addEventListener('online', step);
addEventListener('visibilitychange', () => {
  link.isWatched = !document.hidden;
  changed();
});
// A notification was tapped.
navigator.serviceWorker?.addEventListener('message', ({ data }) => go(nameIn(data)));
addEventListener('focus', () => {
  talk.marks.back();
  changed();
});

// ---- other tabs, and the addresses of other replicas

/** Addresses whose storage the browser opens only to a window of their own: those of another site. */
const away = new Set();
/** @type {Window | null} */
let visitor = null;
let visit = 0;

function signOut() {
  talk.login.signOut();
  away.clear();
  // The browser may have a login for these addresses, too.
  for (const door of link.doors.filter((other) => other !== location.origin)) {
    const frame = el('iframe', { src: `${door}/out.html`, hidden: true });
    document.body.append(frame);
    setTimeout(() => frame.remove(), FRAME_WAIT);
  }
  window.caches?.delete('plainsong');
  notes.closeAll().then((workers) => workers.forEach((worker) => worker.unregister()));
}
$('stop').onclick = signOut;

/** One window visits all of them. */
function visitNext() {
  clearTimeout(visit);
  const [door] = away;
  $('away').hidden = !door;
  if (!door) return visitor?.close();
  away.delete(door);
  visitor = window.open(`${door}/out.html`, 'plainsong-out', 'popup,width=300,height=200');
  visit = window.setTimeout(visitNext, FRAME_WAIT);
}
$('away').onclick = visitNext;
addEventListener('message', ({ origin, source, data }) => {
  if (!link.doors.includes(origin)) return;
  if (data === 'ready') return /** @type {Window} */ (source).postMessage('out', origin);
  [...document.querySelectorAll('iframe')].find((frame) => frame.contentWindow === source)?.remove();
  if (data) addEndings(keep, data);
  else if (source !== visitor) away.add(origin);
  if (source === visitor) visitNext();
  $('away').hidden = !away.size;
  step();
});

const signIn = () => keep.get('ticket') && start('login', keep.get('name'), keep.get('ticket'));
addEventListener('storage', ({ key, newValue }) => {
  const of = tab.get('of');
  if (!newValue && [null, 'plainsong.name'].includes(key) && of) talk.login.leave();
  // A new password has ended this login, and the tab in which it was set has a new ticket.
  if (newValue && key === 'plainsong.ticket' && !talk.login.account && of && of === keep.get('name')) signIn();
  changed();
});
// The browser may keep a page that is left, and show it to the next person who goes back.
addEventListener('pagehide', () => {
  if (talk.me) leave(keep, tab, talk.me);
  document.body.hidden = true;
  notes.close();
});
addEventListener('pageshow', () => {
  if (talk.me && keep.get('name') !== talk.me) talk.login.leave();
  document.body.hidden = false;
});

all('img').forEach((image) => image.setAttribute('src', /** @type {HTMLLinkElement} */ (document.querySelector('[rel=icon]')).href));
const restore = remember(document.body);
// Signed out while this tab was closed.
if (!keep.get('name')) tab.clear();
signIn();
draw();
