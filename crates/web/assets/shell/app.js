// @ts-check
// The whole interface: sets up the other views, draws them, and handles the keys and buttons that belong to none of them.
//
// Views keep no dirty flags. A *draw* has each of them compare the store with what it shows, and touch only what differs. Draws are caused by
// pushes and replies, by clicks, by `changed`, and by each new minute. An idle page has no others, so periodic work belongs in `tick`.

import { formatBadge } from '../store/order.js';
import { setUpCatchUpKeys } from '../features/activity/keys.js';
import { setUpActivity } from '../features/activity/view.js';
import { setUpAdmin } from '../features/admin/panel.js';
import { setUpAttaching } from '../features/attachments/attach.js';
import { setUpFiles } from '../features/attachments/files.js';
import { createTransfer } from '../features/attachments/transfer.js';
import { setUpClusterWatch } from '../features/cluster/watch.js';
import { BREAK, addressOf, asName, chatOf, messageIn, nameIn } from '../connection/wire.js';
import { saveForLater } from '../features/later/menu.js';
import { setUpCompanyLogin } from '../features/login/company.js';
import { setUpLinkPage } from '../features/login/link-page.js';
import { takeCallback } from '../features/login/provider.js';
import { setUpResumption } from '../features/login/resumption.js';
import { setUpAway } from '../features/login/sign-out-elsewhere.js';
import { canNotify } from '../features/notifications/browser-push.js';
import { Notes } from '../features/notifications/notes.js';
import { setUpOnCall } from '../features/oncall/interface.js';
import { setUpRoomCards } from '../features/oncall/room-cards.js';
import { setUpFaces } from '../features/people/faces.js';
import { setUpPins } from '../features/pins/panel.js';
import { setUpPreview } from '../features/preview/view.js';
import { setUpThreadPanel } from '../features/threads/panel.js';
import { drawAvatars } from '../widgets/avatar.js';
import { drawChatHeader } from './chat-header.js';
import { setUpMessage } from './composer.js';
import { confirmLoss, help, pickEmoji, question } from '../widgets/dialogs.js';
import { $, all, around, isNarrow, isTouch, remember, visible } from '../widgets/dom.js';
import { addIcons } from '../widgets/icons.js';
import { setUpTools } from './message-actions.js';
import { setUpRows } from './message-list.js';
import { setUpOutboxBar } from './outbox-bar.js';
import { setUpPanels } from './panels.js';
import { Pane } from '../widgets/panes.js';
import { setUpQuotes } from '../widgets/quotes.js';
import { readMessageLink } from '../store/text/message-links.js';
import { setUpRouter } from './router.js';
import { setUpSearch } from './search-results.js';
import { setUpSide } from './sidebar.js';
import { setUpSignIn } from './sign-in.js';
import { drawStatus } from './status.js';
import { setUpTheme } from './theme.js';

/** Dialogs poll and count seconds, so they are drawn this often. */
const DIALOG_FRESH = 1000;
const minuteOf = (/** @type {number} */ time) => Math.floor(time / 60_000);

/** `changed` asks for a redraw. @param {Talk} talk @param {Connection} connection @param {() => void} changed */
export function setUpApp(talk, connection, changed) {
  const { keep, tab } = talk;
  const { link } = connection;
  const drawTheme = setUpTheme(keep, changed);
  addIcons();
  const callback = takeCallback(talk);
  // This comes before the router, which would take the token of a link for the name of a room.
  const drawLinkPage = setUpLinkPage(talk, connection, { changed, signOut }, callback);
  /** A chat was opened, and its message field gets the focus as soon as it is drawn. */
  let wantsFocus = false;
  const router = setUpRouter(talk, {
    seek(id) {
      rows.seek(id);
      onCall.card.seek(id);
    },
    seekInThread: (id) => threadRows.seek(id),
    opened: (name) => (wantsFocus = Boolean(name) && !isTouch()),
  });
  const { go } = router;
  const notes = new Notes(talk, router.follow);
  /** @type {Acts} */
  const acts = {
    changed,
    fail,
    go,
    moveToDraft,
    sent,
    showNotice,
    signOut,
    showThread,
    showOnCall: (...all) => onCall.showRoom(...all),
    showOnCallView: (...all) => onCall.view.show(...all),
  };
  const onCall = setUpOnCall(talk, connection, acts, (pages) => canNotify(keep) && notes.showPage(pages));
  const cluster = setUpClusterWatch(talk, connection);
  const activity = setUpActivity(talk, acts);
  const search = setUpSearch(talk, acts, router.route);
  const { draw: drawSide, tick: tickSide, find, forget, listChats } = setUpSide(talk, acts, search.start);
  setUpCatchUpKeys(talk, acts, activity.show, listChats);
  const preview = setUpPreview(talk, acts, router.route);
  const listSites = () => [...link.doors, ...keep.get('sites', [])];
  const drawQuotes = setUpQuotes(talk, listSites);
  const drawPanels = setUpPanels(talk, acts);
  const drawPins = setUpPins(talk, acts, (gallery, item) => files.show(gallery, item));
  const drawAdmin = setUpAdmin(talk, acts);
  const [chatPane, threadPane] = [new Pane(talk, false), new Pane(talk, true)];
  const transfer = createTransfer(talk, link);
  const files = setUpFiles(talk, transfer.download, acts);
  const tidyFaces = setUpFaces(talk, transfer);
  const attaching = setUpAttaching(talk, [chatPane, threadPane], transfer, acts);
  const drawOutbox = setUpOutboxBar(talk, acts, isInSight);
  const message = setUpMessage(talk, chatPane, tab, acts, attaching, erase);
  const rows = setUpRows(
    talk,
    chatPane,
    changed,
    (item) => files.show(chatPane, item),
    setUpRoomCards(talk, acts, chatPane),
    router.seekElsewhere,
  );
  const threadRows = setUpRows(talk, threadPane, changed, (item) => files.show(threadPane, item), setUpRoomCards(talk, acts, threadPane));
  const threadMessage = setUpMessage(talk, threadPane, tab, { ...acts, sent: sentInThread }, attaching, erase);
  const drawThread = setUpThreadPanel(talk, () => router.goToThread());
  const away = setUpAway(talk, link, changed);
  const drawCompanyLogin = setUpCompanyLogin(talk, connection, acts, callback);
  const drawResumption = setUpResumption(talk, connection);
  const drawGate = setUpSignIn(talk, connection, acts);

  /** When the last draw was, by the wall clock. */
  let drawnAt = 0;

  function tick() {
    const now = Date.now();
    if (minuteOf(now) !== minuteOf(drawnAt) || (now - drawnAt >= DIALOG_FRESH && all('dialog[open]').length)) changed();
    if ($('app').hidden) return;
    cluster.tick();
    onCall.tick();
    tickSide();
  }

  function draw() {
    drawnAt = Date.now();
    drawTheme();
    tidyFaces();
    drawCompanyLogin();
    const isLink = drawLinkPage();
    const isApp = !isLink && Boolean(talk.login.account?.isKnown);
    const isGate = !isLink && !isApp;
    if ($('gate').hidden === isGate || $('app').hidden === isApp) {
      $('app').hidden = !isApp;
      $('gate').hidden = !isGate;
      if (isApp) enter();
      if (!isTouch() && !isLink) $(isApp ? 'open' : 'name').focus();
    }
    if (isApp) drawApp();
    else if (isGate) drawGate();
    // An on-call page also rings while a link covers the chats.
    else if (talk.me) onCall.card.draw(false);
    attaching.draw();
    files.releasePictures();
    away.draw();
    drawResumption();
    notes.tidy();
    const unread = isApp ? formatBadge(talk.alerts.badge, talk.chats.unread()) : '';
    const title = `${onCall.card.isPagingMe() ? '🚨 ' : ''}${unread ? `${unread.replace(/\d+\+?/, '($&)')} ` : ''}${isApp && talk.open ? `${talk.groups.title(talk.open)} · ` : ''}Plainsong`;
    if (document.title !== title) document.title = title;
  }

  /** The login was accepted. */
  function enter() {
    $('sign').reset();
    router.resume();
    activity.onSignedIn();
  }

  /** The login has ended. `why` is the reason to show, or empty after *Sign out*. @param {string} why */
  function ended(why) {
    const [typed, password] = [$('name').value, $('password').value];
    notes.closeAll();
    // For the same account, which may go on in this tab.
    if (why) tab.set('open', location.hash);
    history.replaceState(null, '', location.pathname);
    rows.draw();
    message.draw();
    threadRows.draw();
    threadMessage.draw();
    forget();
    search.forget();
    onCall.forget();
    restore();
    $('why').textContent = why;
    $('name').value = why && (typed || keep.get('name', ''));
    $('password').value = why && password;
  }

  function drawApp() {
    activity.arrive();
    preview.leaveIfJoined();
    const { open } = talk;
    drawStatus(talk, connection, changed);
    drawAvatars(talk);
    document.body.classList.toggle('talking', Boolean(open));
    document.body.classList.toggle('searching', search.isShown());
    $('talk').hidden = !open;
    $('nothing').hidden = Boolean(open || onCall.view.shownTab()) || search.isShown() || activity.isShown() || preview.isShown();
    const id = messageIn(location.hash);
    router.updateAddress();
    if (talk.problem) showNotice(talk.problem);
    if (talk.outside) offer(talk.outside, id);
    talk.problem = talk.outside = '';
    cluster.draw();
    onCall.draw();
    search.draw();
    activity.draw();
    preview.draw();
    drawQuotes();
    if (open) drawChatHeader(talk);
    drawThread();
    // This shows or hides the message fields, which measure themselves.
    drawPanels();
    message.draw();
    rows.draw();
    threadMessage.draw();
    threadRows.draw();
    if (isInThread()) moveThreadTools();
    else moveTools();
    // The rows come first, because what they show counts as read.
    drawSide();
    drawOutbox(connection.isOffline || !talk.hasQuorum);
    drawPins();
    drawAdmin();
    if (wantsFocus && !talk.threads.log) $('message').focus();
    wantsFocus = false;
  }

  /** Whether a pane shows a message or a file of the outbox, so that the person sees its refusal there. @param {Action} action */
  function isInSight(action) {
    // Another view may cover the chat, and an archived room has no message field.
    const isShownIn = (/** @type {Pane} */ pane, /** @type {string} */ part) => pane.shows(action) && Boolean(pane.part(part).offsetParent);
    if (action.kind === 'file') return [chatPane, threadPane].some((pane) => pane.isVisible && isShownIn(pane, 'say'));
    if (action.kind !== 'message') return false;
    return (rows.showsNewest() && isShownIn(chatPane, 'log')) || (threadRows.showsNewest() && isShownIn(threadPane, 'log'));
  }

  /** Takes an action out of the outbox, and adds its text to the draft of its open thread, or else of its chat. @param {Action} action */
  function moveToDraft(action) {
    const { key, chat, text } = action;
    if (text && threadPane.shows(action)) threadMessage.addDraft(threadPane.key, text.replaceAll(BREAK, '\n'));
    else if (text) message.addDraft(chat, text.replaceAll(BREAK, '\n'));
    talk.outbox.discard(key);
    if (text && chat !== talk.open) go(chat);
  }

  /** It leaves the page with a dialog in which it stands. */
  const place = $('problem');

  /** @param {string} problem */
  function fail(problem) {
    showNotice(problem);
  }

  /** Shows a text for a while, in place of the previous one. @param {string} text */
  function showNotice(text) {
    // An open dialog would cover it.
    (all('dialog[open]').at(-1) ?? $('app')).append(place);
    place.textContent = text;
    clearTimeout(place.timer);
    place.timer = window.setTimeout(() => (place.textContent = ''), 8000);
  }

  /** @param {Line} line */
  function tell(line) {
    const isShown = (rows.showsNewest() && chatPane.log?.find(line.id)) || (threadRows.showsNewest() && threadPane.log?.find(line.id));
    const isSeen = document.hasFocus() && !$('app').hidden && isShown && chatOf(line, talk.me) === talk.open;
    if (isSeen) notes.seen(line);
    else if (canNotify(keep)) notes.tell(line);
  }

  $('back').onclick = () => search.returnToResults() || go('');
  $('unread').onclick = () => rows.seek('new');
  function sent() {
    // A reload must not lead back to a message that was left.
    if (messageIn(location.hash)) history.replaceState(history.state, '', addressOf(talk.open));
    rows.pin();
  }
  function sentInThread() {
    $('broadcast').checked = false;
    threadRows.pin();
  }
  $('down').onclick = $('skipunread').onclick = () => {
    sent();
    if (!isTouch()) $('message').focus();
  };

  $('thread-down').onclick = () => {
    threadRows.pin();
    if (!isTouch()) $('thread-message').focus();
  };

  const isInThread = () => $('thread').contains(document.activeElement);

  /** Opens a chat at a message, together with its thread. @type {Acts['showThread']} */
  function showThread(chat, id, reply) {
    if (reply) return router.goToReply(chat, id, reply);
    go(chat, id);
    router.goToThread(id);
  }

  /** Deletes one's own message after a question. Resolves with whether the answer was yes. @param {{ id: number, to: string }} line */
  async function erase({ id, to }) {
    const [chat, isRoom] = [talk.open, to.startsWith('#')];
    const note = 'This cannot be undone. The text stays in the log of the server, so if it had a password, change that password.';
    const isSure = await confirmLoss(`Delete this message for ${isRoom ? 'everyone' : 'both of you'}?`, 'Delete', note);
    if (isSure) talk.messages.erase(id, isRoom ? 'erase' : 'unsend', chat);
    return Boolean(isSure);
  }

  /** Deletes another person's message from a room after a question. @param {Line} line */
  async function moderate({ id, from, to }) {
    const isSure = await confirmLoss(
      `Delete this message of ${from} for everyone?`,
      'Delete',
      'You do this as an admin, and the server records it under your name. It cannot be undone.',
    );
    if (isSure) talk.messages.erase(id, 'admin erase', to);
  }

  /** @type {Deeds} */
  const deeds = {
    erase: (item) => (item.isMine ? erase(item) : moderate(item)),
    pin: ({ id, isPinned }) => talk.pins.setPinned(talk.open, id, !isPinned),
    later: ({ id }) => saveForLater(talk, acts, id),
    unsave: ({ id }) => talk.saved.remove(talk.open, id),
    drop: (item, key) => talk.outbox.discard(key),
    redraft: (item, key) => talk.outbox.refused.filter((action) => action.key === key).forEach(moveToDraft),
    again: (item, key) => talk.outbox.retry(key),
    react: ({ id }, kind) => talk.messages.react(id, kind),
    more: ({ id }) => pickEmoji('Add a reaction', all('#tools [name=more]')[0], (kind) => talk.messages.react(id, kind)),
    replies: ({ id, summary }) =>
      talk.threads.findFirstNew(summary?.root ?? id, summary?.isUnread, (first) => router.goToThread(first ?? id)),
    thread: (item, value) => deeds.replies(item, value),
    reply: message.answer,
    edit: message.correct,
    unread: ({ id }) => talk.marks.markUnread(id),
    link: async ({ id }) => {
      history.replaceState(history.state, '', addressOf(talk.open, id));
      // Only pages with HTTPS may copy.
      const isCopied = await navigator.clipboard?.writeText(location.href).then(
        () => true,
        () => false,
      );
      showNotice(isCopied ? 'Link copied.' : 'Copy the link to this message from the address bar.');
    },
    quote: (item, id) => (talk.threads.folds(talk.open) ? router.goToThread(item.id ?? Number(id)) : go(talk.open, Number(id))),
    who: ({ from }) => find(from),
  };
  const moveTools = setUpTools(talk, chatPane, deeds);
  const moveThreadTools = setUpTools(talk, threadPane, {
    ...deeds,
    reply: threadMessage.answer,
    edit: threadMessage.correct,
    quote: (item, id) => router.goToThread(Number(id)),
  });

  /** A room in a text opens. It is joined only after a question. @param {Event} event */
  function followLink(event) {
    const { href = '' } = /** @type {Partial<HTMLAnchorElement>} */ (around(event, '[href]') ?? {});
    const [page, chat] = href.split('#');
    if (chat?.includes('/') && listSites().includes(page.replace(/\/$/, ''))) {
      event.preventDefault();
      if (chat.startsWith('/')) return location.assign(`#${chat}`);
      // The link to a direct message names the chat as its writer sees it.
      const target = readMessageLink(href, listSites);
      const line = target && talk.quotes.find(target);
      if (line && line.to.startsWith('#') && !talk.chats.get(line.to)) return location.assign(talk.quotes.addressOf(line));
      return go(line ? chatOf(line, talk.me) : nameIn(`#${chat}`), messageIn(chat));
    }
    const target = around(event, '[href^="#"]:not([href^="#/"])');
    const room = asName(`${target?.textContent}`);
    if (!target || talk.chats.all.has(room)) return;
    event.preventDefault();
    offer(room);
  }
  $('talk').addEventListener('click', followLink);
  $('thread').addEventListener('click', followLink);
  $('preview').addEventListener('click', followLink);

  /** A link may lead to a message in the room. @param {string} room @param {number} [id] */
  function offer(room, id) {
    talk.search.canJoin(room, async (refusal) => {
      if (refusal) fail(refusal);
      else if (await question(`Join ${room}?`, 'Join', [], 'It is a public room. Its members will see that you have joined.'))
        talk.search.find(room, (name, problem) => (name ? go(name, id) : fail(`${problem}`)));
    });
  }

  addEventListener('keydown', (event) => {
    const isCommand = event.ctrlKey || event.metaKey;
    if (isCommand && !event.shiftKey && event.key.toLowerCase() === 'k' && talk.login.account) {
      event.preventDefault();
      if (!$('open').offsetParent) go('');
      $('open').select();
      $('open').focus();
    }
    if (!talk.me || all('dialog[open]').length) return;
    if (isCommand && event.shiftKey && event.key.toLowerCase() === 'f') {
      event.preventDefault();
      if (isNarrow() && !search.isShown()) go('');
      draw();
      const field = $($('query').offsetParent ? 'query' : 'open');
      field.focus();
      field.select();
    }
    if (event.key === 'Escape' && talk.open && !isInThread()) $('message').focus();
    // No name and no search begins with it.
    if (event.key !== '?' || around(event, 'textarea, input:not(:placeholder-shown)')) return;
    event.preventDefault();
    help();
  });
  $('skip').onclick = () => (visible('#message')[0] ?? visible('#app > main button')[0])?.focus();
  $('help').onclick = help;
  $('reload').onclick = () => location.reload();
  addEventListener('visibilitychange', () => {
    link.isWatched = !document.hidden;
    notes.doubt();
    changed();
  });
  addEventListener('focus', () => {
    talk.marks.back();
    notes.doubt();
    changed();
  });
  addEventListener('pagehide', () => notes.close());
  // A dialog's `close` does not bubble.
  for (const type of ['click', 'change', 'submit', 'close', 'resize']) addEventListener(type, changed, { capture: true });

  function signOut() {
    talk.login.signOut();
    away.signOut();
    notes.closeAll(true);
  }

  function emojiLoaded() {
    // Rows may have been drawn without the table.
    if (!/:[\w+-]+:/.test($('app').textContent)) return;
    rows.reset();
    $('thread-log').replaceChildren();
    if (talk.me) router.route();
  }

  /** Offers to reload, or withdraws the offer. @param {boolean} isNewer */
  function showNewer(isNewer) {
    $('newer').hidden = !isNewer;
  }

  all('h1 img, #nothing img').forEach((image) =>
    image.setAttribute('src', /** @type {HTMLLinkElement} */ (document.querySelector('[rel=icon]')).href),
  );
  const restore = remember(document.body);
  return { draw, tick, tell, ended, emojiLoaded, showNewer, learnAddresses: away.learn };
}
