// @ts-check
// The whole page: the ways to sign in, and the workspace of the account that is signed in.
//
// Pushes, replies, clicks, `changed` and each new minute *render* the page, in three steps:
// 1. *Update* decides what is to be shown, and sends the requests for it.
// 2. *Draw* changes the elements. It sends nothing, measures nothing, and skips what `hasChanged` finds unchanged.
// 3. *Measure* reads the layout, scrolls, moves the focus, and tells the store what is in view.
// An idle page is not rendered, so periodic work belongs in a `tick`.

import { setUpLogin } from '../features/login/index.js';
import { $, all, isTouch } from '../widgets/dom.js';
import { addIcons } from '../widgets/icons.js';
import { setUpTheme } from './theme.js';
import { setUpWorkspace } from './workspace.js';
import { isOutside } from '../widgets/dialogs.js';

/** @import { Site } from '../connection/site.js' */
/** @import { Connection } from '../connection/socket.js' */
/** @import { Client, SignedIn } from './client.js' */
/** @import { Keep } from '../store/keep.js' */

/** Dialogs poll and count seconds, so they are drawn this often. */
const DIALOG_FRESH = 1000;
const NOTICE_SHOWN = 8000;
/** The elements that show an account's data. */
const PRIVATE_PARTS = '#resetnotice, #app, body > dialog, #manual';

const minuteOf = (/** @type {number} */ time) => Math.floor(time / 60_000);

/** Returns the function that puts fresh copies in the place of all that an account has used, so that no text and no handler outlasts it. */
function rememberPage() {
  const originals = all(PRIVATE_PARTS).map((part) => ({ id: part.id, original: part.cloneNode(true) }));
  const kept = new Set([...document.body.children].map(({ id }) => id));
  return () => {
    for (const dialog of document.querySelectorAll('dialog')) dialog.close();
    for (const child of [...document.body.children]) if (!kept.has(child.id) || (!child.id && child.localName === 'dialog')) child.remove();
    for (const { id, original } of originals) $(id).replaceWith(original.cloneNode(true));
    document.body.removeAttribute('class');
    document.title = 'Plainsong';
  };
}

/** @param {{ client: Client, connection: Connection, keep: Keep, tab: Keep, site: Site, changed(): void }} needs */
export function setUpApp({ client, connection, keep, tab, site, changed }) {
  const drawTheme = setUpTheme(keep, changed);
  addIcons();
  const logo = /** @type {HTMLLinkElement} */ (document.querySelector('[rel=icon]')).href;
  for (const image of all('h1 img, #nothing img')) image.setAttribute('src', logo);

  /** It outlasts the workspace, and any dialog in which it stands. */
  const notice = $('problem');
  notice.remove();
  const resetPage = rememberPage();
  $('app').append(notice);
  let noticeTimer = 0;

  /** @type {ReturnType<typeof setUpWorkspace> | undefined} */
  let workspace;
  /** When the page was last rendered, by the wall clock. */
  let renderedAt = 0;

  const login = setUpLogin({
    login: client.login,
    connection,
    keep,
    tab,
    site,
    changed,
    showNotice,
    getStore: () => client.signedIn?.store,
    getSession: () => client.session,
    openDialog: (name, ...args) => client.signedIn?.features.dialogs[name](...args),
  });

  /** Shows a text for a while, in place of the previous one. @param {string} text */
  function showNotice(text) {
    // An open dialog would cover it.
    (all('dialog[open]').at(-1) ?? $('app')).append(notice);
    notice.textContent = text;
    clearTimeout(noticeTimer);
    noticeTimer = window.setTimeout(() => (notice.textContent = ''), NOTICE_SHOWN);
  }

  /** @param {SignedIn} signedIn */
  function openWorkspace(signedIn) {
    workspace = setUpWorkspace(signedIn, { connection, signIn: login.signIn, signOut: login.signOut, setPassword: login.setPassword });
    signedIn.signal.addEventListener('abort', () => {
      workspace = undefined;
      resetPage();
      $('app').append(notice);
    });
  }

  function update() {
    if (client.signedIn && !workspace) openWorkspace(client.signedIn);
    workspace?.update();
    login.update();
  }

  /** Returns the field that is to get the focus, if another part of the page has appeared. */
  function drawPage() {
    drawTheme();
    const isApp = !login.isLinkShown() && Boolean(workspace);
    const isGate = !login.isLinkShown() && !workspace;
    const hasSwitched = $('gate').hidden === isGate || $('app').hidden === isApp;
    if (hasSwitched) {
      $('app').hidden = !isApp;
      $('gate').hidden = !isGate;
      if (isApp) $('sign').reset();
    }
    login.draw(isGate);
    if (workspace) workspace.draw();
    else if (document.title !== 'Plainsong') document.title = 'Plainsong';
    return hasSwitched && !login.isLinkShown() ? $(isApp ? 'open' : 'name') : undefined;
  }

  function render() {
    renderedAt = Date.now();
    update();
    const field = drawPage();
    if (!isTouch() && !workspace?.wantsFocus()) field?.focus();
    workspace?.measure();
  }

  function tick() {
    const now = Date.now();
    if (minuteOf(now) !== minuteOf(renderedAt) || (now - renderedAt >= DIALOG_FRESH && all('dialog[open]').length)) changed();
    workspace?.tick();
  }

  /** The login has ended. `why` is the reason to show, or empty after *Sign out*. @param {string} why */
  function onEnded(why) {
    // For the same account, which may go on in this tab.
    if (why) tab.set('open', location.hash);
    history.replaceState(null, '', location.pathname);
    notice.textContent = '';
    login.showEnd(why);
  }

  // Before the login is accepted, the address of a notification that was tapped waits in that of the page.
  navigator.serviceWorker?.addEventListener('message', ({ data }) =>
    workspace ? workspace.follow(data) : history.replaceState(null, '', data),
  );
  $('reload').onclick = () => location.reload();
  addEventListener('visibilitychange', () => {
    connection.link.isWatched = !document.hidden;
    changed();
  });
  // A click next to a question must not lose what was typed.
  addEventListener('click', (event) => {
    const clicked = /** @type {Element} */ (event.target);
    if (clicked.matches('.close') || (clicked.matches('dialog:not(.question)') && isOutside(event, clicked)))
      clicked.closest('dialog')?.close();
  });
  // A dialog's `close` does not bubble.
  for (const type of ['click', 'change', 'submit', 'close', 'resize']) addEventListener(type, changed, { capture: true });

  return { start: login.resume, render, tick, showNotice, onEnded, learnAddresses: login.learnAddresses };
}
