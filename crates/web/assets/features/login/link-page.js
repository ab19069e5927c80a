// @ts-check
// The page of a link from an admin or the operator. It takes the place of the sign-in form or the chats, until the link is used or left.

import { isExposed } from '../../connection/exposure.js';
import { addressOf, asName, inside, sentence } from '../../connection/wire.js';
import { asDisplayName, checkDisplayName } from '../../store/names.js';
import { $, button, el, isTouch, put } from '../../widgets/dom.js';
import { onSubmit, textField } from '../../widgets/forms.js';
import { confirmAccount } from './company-account.js';
import { askCompany } from './company-flow.js';
import { PASSWORD_HINT } from './new-password.js';

import { goToProvider } from './provider.js';
import { Redemption, createsAccount, tokenIn } from './redemption.js';
import { CHECKLIST_OWNER } from './lost-login.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Store } from '../../store/store.js' */

const ROOM_LIST = new Intl.ListFormat('en-GB');
/** @type {Texts} */
const TITLES = { invite: 'Join your team', reset: 'Set a new password', welcome: 'Welcome to your team', admin: 'Create the first admin' };
/** The tab stores the token of the open link under this key, so that a reload finds it. Unlike other keys, it belongs to no account. */
const STORED_TOKEN = 'plainsong-link';

/** Uses the tab's storage, unless the browser forbids that. @template T @param {(storage: Storage) => T} use */
function withStorage(use) {
  try {
    return use(sessionStorage);
  } catch {
    return undefined;
  }
}

const forgetToken = () => withStorage((storage) => storage.removeItem(STORED_TOKEN));

/** Says who has made a link, and what it does. @param {NonNullable<Redemption['link']>} link */
function describeLink({ kind, by, rooms, name }) {
  if (kind === 'admin') return 'This account can invite your team, and a short checklist then helps you to set up paging.';
  if (kind === 'reset')
    return `The admin ${inside(by)} made this link for the account ${inside(name)}. A new password signs the account out on all devices.`;
  if (kind === 'welcome')
    return `The admin ${inside(by)} made this link for your account ${inside(name)}. Your rooms and messages are waiting there.`;
  return `${inside(by)} invites you to ${rooms.length ? ROOM_LIST.format(rooms.map(inside)) : 'this team'}.`;
}

/** @param {Needs} needs @param {import('./company-flow.js').Callback} [callback] */
export function setUpLinkPage(needs, callback) {
  const { changed, signOut } = needs;
  const content = el('div');
  const signedIn = el('p', { className: 'hint' });
  const leave = button('', { onclick: () => (hasRooms() && !needs.login.account ? acceptAfterLogin() : close()) });
  const join = button('', { className: 'main', onclick: acceptAfterLogin });

  const page = el(
    'main',
    { id: 'linkpage' },
    el('div', { className: 'card' }, el('p', { className: 'brand' }, 'Plainsong'), content, leave),
  );
  /** @type {Redemption | undefined} */
  let current;
  /** The invitation that is accepted as soon as an account is signed in. @type {Redemption | undefined} */
  let pending;
  /** The display name that is set as soon as its account is signed in. @type {{ name: string, displayName: string } | undefined} */
  let newcomer;
  /** Whether a welcome link has just set the password. */
  let isWelcomed = false;
  /** The account that is offered notifications. Its first login clears the browser's storage, so that is stored afterwards. */
  let offerTo = '';

  const hasRooms = () => Boolean(current?.link?.rooms.length);

  function acceptAfterLogin() {
    pending = current;
    hide();
  }

  /**
   * Joins the rooms of an invitation, and opens the first.
   * @param {Redemption} redemption @param {Pick<Store, 'chats' | 'session'>} store
   */
  async function accept(redemption, store) {
    const rooms = redemption.link?.rooms ?? [];
    const problem = await redemption.accept(store);
    if (!current) forgetToken();
    if (problem) return needs.showNotice(problem);
    const first = rooms.find((room) => store.chats.get(room));
    const missed = rooms.filter((room) => !store.chats.get(room));
    if (first) location.hash = addressOf(first);
    if (missed.length)
      needs.showNotice(
        `You could not join ${ROOM_LIST.format(missed.map(inside))}. You were removed from there, or a limit has been reached.`,
      );
    offerTo = needs.login.me;
  }

  function close() {
    forgetToken();
    hide();
  }

  function hide() {
    current = undefined;
    content.replaceChildren();
    page.remove();
    changed();
  }

  /** Opens the link in the address, if there is one, and removes its token from the address bar and the history. */
  function takeLink() {
    const token = tokenIn(location.hash);
    if (token === undefined) return;
    const chat = needs.getStore()?.chats.open;
    history.replaceState(null, '', chat ? addressOf(chat) : location.pathname);
    document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
    withStorage((storage) => storage.setItem(STORED_TOKEN, token));
    open(token);
  }

  /** @param {string} token */
  function open(token) {
    pending = undefined;
    current = new Redemption(needs.site.exchange, token);
    check(current);
  }

  /** @param {Redemption} redemption */
  async function check(redemption) {
    content.replaceChildren(el('h1', {}, 'One moment'), el('p', { role: 'status' }, 'Checking the link…'));
    changed();
    await Promise.all([redemption.describe(), needs.site.learnWaysIn()]);
    show(redemption);
  }

  /** Shows the form of a valid link, or why the link cannot be used. @param {Redemption} redemption */
  function show(redemption) {
    if (redemption !== current) return;
    const { link, problem, canRetry } = redemption;
    if (link) {
      content.replaceChildren(el('h1', {}, TITLES[link.kind]), el('p', {}, describeLink(link)), join, signedIn, makeForm(redemption, link));
      if (!isTouch()) /** @type {HTMLElement | null} */ (content.querySelector('input:not([readonly])'))?.focus();
    } else {
      if (!canRetry) forgetToken();
      const retry = canRetry ? button('Try again', { className: 'main', onclick: () => check(redemption) }) : '';
      content.replaceChildren(
        el('h1', {}, canRetry ? 'Please try again' : 'This link does not work'),
        el('p', { role: 'alert' }, problem),
        retry,
      );
    }
    changed();
  }

  /** @param {Redemption} redemption @param {NonNullable<Redemption['link']>} link */
  function makeForm(redemption, link) {
    const hasAccount = !createsAccount(link.kind);
    const nameHint = hasAccount ? '' : 'You sign in with it, and others mention you by it. It has no spaces, and cannot be changed.';
    const name = textField(
      'Account name',
      { value: link.name, readOnly: hasAccount, autocomplete: 'username', autocapitalize: 'none', spellcheck: false, maxLength: 64 },
      nameHint,
    );
    const display = textField(
      'Display name (optional)',
      { autocomplete: 'name', dir: 'auto' },
      'Such as your full name. You can change it later.',
    );
    const password = textField(hasAccount ? 'New password' : 'Password', { type: 'password', autocomplete: 'new-password' }, PASSWORD_HINT);
    const warning = isExposed(location) ? el('p', { className: 'error', role: 'alert' }, `${$('exposed').textContent}`) : '';
    const error = el('p', { className: 'error', role: 'alert' });
    const submit = el('button', { className: 'main' });
    /** @param {boolean} isOn */
    function useProvider(isOn) {
      password.row.hidden = isOn;
      put(submit, isOn ? `Sign in with ${needs.site.provider}` : hasAccount ? 'Set password' : 'Create account');
    }
    useProvider(Boolean(needs.site.provider) && ['invite', 'welcome'].includes(link.kind));
    const form = el('form', {}, warning, name.row, hasAccount ? '' : display.row, password.row, error, submit);
    onSubmit(form, submit, error, async () => {
      const displayName = asDisplayName(display.input.value);
      const secret = password.input.value;
      if (checkDisplayName(displayName)) return checkDisplayName(displayName);
      if (password.row.hidden) return redeemThroughProvider(redemption.token, link, name.input.value, displayName);
      const result = await redemption.redeem(name.input.value, secret);
      if (result.name && redemption === current) enter(link, result.name, secret, displayName);
      else if (!redemption.link) show(redemption);
      return result.problem;
    });
    if (callback?.purpose?.token === redemption.token) {
      name.input.value = callback.purpose.account ?? '';
      display.input.value = callback.purpose.displayName ?? '';
      form.dispatchEvent(new Event('submit'));
    }
    return form;
  }

  /**
   * Goes to the provider or, after the return from there, asks whether to use the link. Resolves with the reason if that has failed.
   * @param {string} token @param {NonNullable<Redemption['link']>} link @param {string} typedName @param {string} displayName
   */
  async function redeemThroughProvider(token, link, typedName, displayName) {
    const account = asName(typedName.trim().replace(/^@/, ''));
    if (!account || account.startsWith('#')) return typedName.trim() ? sentence('BAD_NAME') : 'Choose an account name.';
    if (callback?.purpose?.token !== token) return goToProvider(needs, { kind: 'redeem', token, account, displayName });
    const { purpose, grant, problem } = callback;
    callback = undefined;
    if (problem) return problem;
    /** @param {string[]} confirmed @param {HTMLDialogElement} dialog */
    async function redeem(confirmed, dialog) {
      const reply = await askCompany(async () => (await needs.site.exchange([['company', 'redeem', token, account, ...confirmed]]))[0]);
      if (!reply.fields) return reply.problem;
      dialog.close();
      enter(link, reply.fields[3], reply.fields[4], displayName);
      return '';
    }
    const parts = [el('p', {}, `Whoever has that account can sign in here as ${inside(account)}.`)];
    return confirmAccount(needs, purpose, grant, { title: 'Is this your company account?', action: 'Continue', parts, link: redeem });
  }

  /** Signs in to the link's account, and opens its first room. @param {NonNullable<Redemption['link']>} link @param {string} name @param {string} password @param {string} displayName */
  function enter(link, name, password, displayName) {
    const before = needs.login.account?.name;
    if (before === name) needs.login.out('');
    else if (before) signOut();
    close();
    history.replaceState(null, '', link.rooms.length ? addressOf(link.rooms[0]) : location.pathname);
    needs.signIn('login', name, password);
    // What the browser has stored under this name belongs to a deleted account.
    if (needs.login.account) needs.login.account.isNew = createsAccount(link.kind);
    isWelcomed = link.kind === 'welcome';
    offerTo = name;
    if (link.kind === 'admin') needs.keep.set(CHECKLIST_OWNER, name);
    newcomer = displayName ? { name, displayName } : undefined;
  }

  addEventListener('popstate', takeLink);
  addEventListener('hashchange', takeLink);
  takeLink();
  // The provider may have continued in a new tab.
  if (callback?.purpose?.token) withStorage((storage) => storage.setItem(STORED_TOKEN, `${callback?.purpose?.token}`));
  const stored = withStorage((storage) => storage.getItem(STORED_TOKEN));
  if (stored && !current) open(stored);

  /** Does what has waited for a login. */
  function update() {
    const store = needs.getStore();
    if (!store?.session.isLoggedIn) return;
    const { profile } = store;
    if (pending) accept(pending, store);
    pending = undefined;
    if (offerTo === needs.login.me) {
      needs.keep.set('offerTo', offerTo);
      offerTo = '';
    }
    if (newcomer?.name === needs.login.me) {
      profile.setDisplayName(newcomer.displayName).then(needs.showNotice);
      newcomer = undefined;
    }
    if (isWelcomed && profile.resets.length) {
      // The server records a first password like a reset. That is no news to the person who has just chosen it.
      if (profile.resets.length === 1) profile.dismissResets();
      isWelcomed = false;
    }
  }

  function draw() {
    if (!current) return;
    // The end of a login resets the document, which removes this page.
    if (!page.isConnected) document.body.append(page);
    const me = needs.login.account?.name;
    const losesLogin = me && current.link && current.link.name !== me;
    put(
      signedIn,
      losesLogin
        ? `You are signed in as ${inside(me)}. ${createsAccount(current.link?.kind) ? 'Creating another account' : 'Using this link'} signs that account out in this browser.`
        : '',
    );
    join.hidden = !me || !hasRooms();
    put(join, `Join as ${me}`);
    content.querySelector('form button')?.classList.toggle('main', join.hidden);
    if (hasRooms()) put(leave, me ? 'Not now' : 'Sign in with an existing account');
    else put(leave, me ? `Continue as ${me}` : 'Go to sign-in');
  }

  return { update, draw, isShown: () => Boolean(current) };
}
