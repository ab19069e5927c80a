// @ts-check
// What an account sees while it is signed in: the sidebar, the two panes, and the views of the features. It ends with the login.

import { BREAK, addressOf, chatOf, messageIn } from '../connection/wire.js';
import { attachments } from '../features/attachments/index.js';
import { mentions } from '../features/mentions/index.js';
import { search } from '../features/search/index.js';
import { formatBadge } from '../store/order.js';
import { drawAvatars } from '../widgets/avatar.js';
import { help } from '../widgets/dialogs.js';
import { $, all, around, isNarrow, isTouch, visible } from '../widgets/dom.js';
import { Pane } from '../widgets/panes.js';
import { setUpQuotes } from '../widgets/quotes.js';
import { drawChatHeader } from './chat-header.js';
import { listCommands } from './commands.js';
import { setUpMessage } from './composer.js';
import { setUpLinks } from './links.js';
import { confirmErasure, listDeeds } from './messages/deeds.js';
import { setUpList } from './messages/list.js';
import { makeRow, updateRow } from './messages/row.js';
import { setUpTools } from './messages/tools.js';
import { setUpOutboxBar } from './outbox-bar.js';
import { setUpRouter } from './router.js';
import { setUpSide } from './sidebar.js';
import { drawStatus } from './status.js';

/** @import { Connection } from '../connection/socket.js' */
/** @import { Line } from '../connection/wire.js' */
/** @import { Frame } from '../features/feature.js' */
/** @import { SignedIn } from './client.js' */
/** @import { Action } from '../store/action-types.js' */

/** The key of each stored action begins so. */
const OUTBOX_KEY = 'plainsong.outbox ';

/** @param {SignedIn} signedIn @param {Pick<Frame, 'signIn' | 'signOut' | 'setPassword'> & { connection: Connection }} page */
export function setUpWorkspace({ store, features, signal }, { connection, ...login }) {
  const { chats, changed, keep, outbox, session } = store;
  /** A chat was opened, and its message field gets the focus as soon as it is drawn. */
  let wantsFocus = false;

  const router = setUpRouter(store, signal, {
    notePlace: () => chat.list.notePlace(),
    seek(goal, id) {
      chat.list.seek(goal);
      features.call('onLinked', id);
    },
    seekInThread: (id) => thread.list.seek(id),
    onOpened: (name) => (wantsFocus = Boolean(name) && !isTouch()),
  });
  const commands = listCommands(store, features.commands);
  const listSites = () => [...connection.link.doors, ...keep.get('sites', [])];
  const links = setUpLinks(store, router, listSites);
  const drawQuotes = setUpQuotes(store, listSites, signal);

  /** @param {boolean} isThread @param {() => void} onSent */
  function setUpPane(isThread, onSent) {
    const pane = new Pane(store, isThread);
    const list = setUpList(store, pane, {
      features,
      signal,
      onGrown: () => connection.step(),
      onMissing: isThread ? undefined : router.seekElsewhere,
    });
    const composer = setUpMessage(store, pane, {
      commands,
      files: features.get(attachments),
      mentions: features.get(mentions),
      onSent,
      remove: (line) => confirmErasure(store, line),
    });
    const deeds = listDeeds(store, pane, { router, composer, moveToDraft, openChat: (name) => sidebar.find(name) });
    return { pane, list, composer, moveTools: setUpTools(store, pane, deeds, (item) => features.call('listMenu', item).flat()) };
  }

  const chat = setUpPane(false, showNewest);
  const thread = setUpPane(true, () => {
    $('broadcast').checked = false;
    thread.list.pin();
  });
  const panes = [chat, thread];
  const sidebar = setUpSide(store, { go: router.go, search: (words) => features.get(search).start(words), signal });
  const drawOutbox = setUpOutboxBar(store, moveToDraft, isActionInSight);

  features.mount({
    ...login,
    go: router.go,
    visit: router.visit,
    follow: router.follow,
    showThread: router.showThread,
    closeThread: () => router.goToThread(),
    panes: panes.map(({ pane }) => pane),
    rows: { make: makeRow, update: updateRow },
    showNewest,
    moveToDraft,
    listChats: sidebar.listChats,
    listInView: chat.list.listInView,
    isInSight,
    isOffline: () => connection.isOffline,
  });
  router.resume();

  function showNewest() {
    // A reload must not lead back to a message that was left.
    if (messageIn(location.hash)) history.replaceState(history.state, '', addressOf(chats.open));
    chat.list.pin();
  }

  /** Whether the person is looking at a message that has just arrived. @param {Line} line */
  function isInSight(line) {
    const isShown = panes.some(({ pane, list }) => list.showsNewest() && pane.log?.find(line.id));
    return isShown && document.hasFocus() && chatOf(line, store.me) === chats.open;
  }

  /** Whether a pane shows a message or a file of the outbox, so that the person sees its refusal there. @param {Action} action */
  function isActionInSight(action) {
    return panes.some(({ pane, list }) => {
      if (!pane.shows(action)) return false;
      // An archived room has no message field.
      return action.kind === 'file' ? pane.isVisible && !pane.part('say').hidden : action.kind === 'message' && list.showsNewest();
    });
  }

  /** Takes an action out of the outbox, and adds its text to the draft of its open thread, or else of its chat. @param {Action} action */
  function moveToDraft(action) {
    const text = action.text.replaceAll(BREAK, '\n');
    if (text && thread.pane.shows(action)) thread.composer.addDraft(thread.pane.key, text);
    else if (text) chat.composer.addDraft(action.chat, text);
    outbox.discard(action.key);
    if (text && action.chat !== chats.open) router.go(action.chat);
  }

  const isInThread = () => $('thread').contains(document.activeElement);

  function update() {
    features.call('update');
    if (chats.outside) links.offerToJoin(chats.outside, messageIn(location.hash));
    chats.outside = '';
    router.updateAddress();
    // The lists measure where the reader is, which is free until an element changes.
    for (const { list } of panes) list.update();
    for (const { composer } of panes) composer.update();
  }

  function draw() {
    drawStatus(session, connection, changed);
    drawAvatars(store);
    document.body.classList.toggle('talking', Boolean(chats.open));
    $('talk').hidden = !chats.open;
    $('nothing').hidden = Boolean(chats.open) || features.some('isShown');
    if (chats.open) drawChatHeader(store);
    drawQuotes();
    for (const { list, composer } of panes) {
      composer.draw();
      list.draw();
    }
    (isInThread() ? thread : chat).moveTools();
    drawCounts();
  }

  /** Draws all that depends on what has been read. */
  function drawCounts() {
    features.call('draw');
    sidebar.draw();
    drawOutbox(connection.isOffline || !session.hasQuorum);
    const unread = formatBadge(store.alerts.badge, chats.unread()).replace(/\d+\+?/, '($&)');
    const name = chats.open && `${store.groups.title(chats.open)} ·`;
    const title = [...features.call('markTitle'), unread, name, 'Plainsong'].filter(Boolean).join(' ');
    if (document.title !== title) document.title = title;
  }

  function measure() {
    const unseen = store.activity.unseen.size;
    for (const { composer } of panes) composer.measure();
    for (const { list } of panes) list.measure();
    // A mention that has arrived in view must not light up the sidebar for one frame.
    if (store.activity.unseen.size !== unseen) drawCounts();
    sidebar.measure();
    features.call('measure');
    if (wantsFocus && !store.threads.log) $('message').focus();
    wantsFocus = false;
  }

  function tick() {
    features.call('poll');
    sidebar.tick();
  }

  /** @param {KeyboardEvent} event */
  function onKey(event) {
    const isCommand = event.ctrlKey || event.metaKey;
    if (isCommand && !event.shiftKey && event.key.toLowerCase() === 'k') {
      event.preventDefault();
      if (!$('open').offsetParent) showSidebar();
      $('open').select();
      $('open').focus();
    }
    if (all('dialog[open]').length) return;
    if (isCommand && event.shiftKey && event.key.toLowerCase() === 'f') {
      event.preventDefault();
      if (isNarrow() && !features.get(search).isShown()) showSidebar();
      const field = $($('query').offsetParent ? 'query' : 'open');
      field.focus();
      field.select();
    }
    if (event.key === 'Escape' && chats.open && !isInThread()) $('message').focus();
    // No name and no search begins with it.
    if (event.key !== '?' || around(event, 'textarea, input:not(:placeholder-shown)')) return;
    event.preventDefault();
    help();
  }

  /** A hidden field cannot take the focus, so this draws at once. */
  function showSidebar() {
    router.go('');
    update();
    draw();
  }

  $('back').onclick = () => features.get(search).returnToResults() || router.go('');
  $('unread').onclick = () => chat.list.seek('new');
  $('down').onclick = $('skipunread').onclick = () => {
    showNewest();
    if (!isTouch()) $('message').focus();
  };
  $('thread-down').onclick = () => {
    thread.list.pin();
    if (!isTouch()) $('thread-message').focus();
  };
  $('skip').onclick = () => (visible('#message')[0] ?? visible('#app > main button')[0])?.focus();
  $('help').onclick = help;
  addEventListener('keydown', onKey, { signal });
  const onFocus = () => {
    store.marks.back();
    changed();
  };
  addEventListener('focus', onFocus, { signal });
  const onStorage = (/** @type {StorageEvent} */ { key }) => {
    session.now = performance.now();
    if (key?.startsWith(OUTBOX_KEY)) outbox.syncAction(key.slice(OUTBOX_KEY.length));
  };
  addEventListener('storage', onStorage, { signal });
  // A hidden page may be closed without another event.
  for (const type of ['visibilitychange', 'pagehide']) addEventListener(type, () => store.copy.save(), { signal });

  return { update, draw, measure, tick, follow: router.follow, wantsFocus: () => wantsFocus };
}
