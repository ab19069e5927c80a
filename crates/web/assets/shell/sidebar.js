// @ts-check
// The sidebar: rooms, direct messages and people, and the field above them, which finds any of these by name.

import { asName } from '../connection/wire.js';
import { fold } from '../store/names.js';
import { formatBadge } from '../store/order.js';
import { describeChatLabel, drawChatLabel } from '../widgets/chat-label.js';
import { $, all, around, el, isNarrow, put, putAttribute, sync, visible } from '../widgets/dom.js';
import { showNewChat } from './new-chat.js';
import { setUpSections } from './sidebar-sections.js';
import { onKey, steer } from '../widgets/suggestions.js';
import { setUpUnreadHints } from './unread-hints.js';
import { hasChanged } from '../store/inputs.js';

/** @import { Counted, Named } from '../store/order.js' */
/** @import { Store } from '../store/store.js' */
/** @import { Row } from '../widgets/dom.js' */

/** With so few chats, the public rooms are shown at once. */
const FEW = 5;
/** The rooms are fetched again after this time: when a person types, and while the list is in view. No event tells of a new one. */
const ROOMS_FRESH = 10_000;
/** The accounts are fetched less often, because typing a name always asks the server. */
const PEOPLE_FRESH = 60_000;
/** With more rooms than one answer has, a list in view waits longer. */
const ROOMS_A_PAGE = 100;
/** So many chats that match a filter stand above the people and rooms that match it. */
const BEST = 5;
/** The room in which newcomers meet. */
const GENERAL = '#general';

/**
 * `search` searches the messages.
 * @param {Store} store @param {{ go(name: string): void, search(words: string): void, signal: AbortSignal }} shell
 */
export function setUpSide(store, { go, search, signal }) {
  const { changed, showNotice } = store;
  const field = $('open');
  const sections = setUpSections(store, changed);
  const drawUnreadHints = setUpUnreadHints(signal);
  /** The accounts whose names begin with what is typed. @type {string[]} */
  let people = [];
  /** The number of messages for this person in each chat. @type {Map<string, number>} */
  let personal = new Map();
  let roomsFetchedAt = 0;
  let peopleFetchedAt = 0;
  /** How many chats were looked for. */
  let finds = 0;
  /** Whether a row has come, gone or changed since the hints were drawn, which measure the list. */
  let hasMoved = false;

  const typedIn = () => field.value.trim().replace(/^@/, '');
  /** The name in the field, unless that holds words to search for. */
  const nameIn = () => (/[,*?!@:"]/.test(typedIn()) ? '' : asName(typedIn()));
  const rows = () => (field.value ? visible('#lists button') : []);
  /** The row of a chat, a room or a person with just this name. */
  const whole = () => [nameIn(), `#${nameIn()}`].flatMap((name) => rows().filter((row) => row.value === name && row.closest('li')))[0];
  // Unread chats are listed, whether they match or not.
  const { mark, isMoved } = steer(field, rows, () => whole() || rows().find((row) => !row.closest('#rest')));

  function clear() {
    field.value = '';
    field.oninput();
  }

  /** Opens a chat, and joins a room. `missing` is called if there is none of that name. @param {string} name @param {() => void} [missing] */
  function find(name, missing) {
    const own = ++finds;
    const typed = field.value;
    // What is typed before the answer comes is the next name.
    if (document.activeElement === field) field.select();
    store.search.find(
      name,
      (found, problem) => {
        if (problem) return showNotice(problem);
        // An answer that comes late must not leave the chat that was opened meanwhile.
        if (own !== finds) return;
        if (field.value === typed) clear();
        go(found);
      },
      missing && (() => own === finds && field.value === typed && missing()),
    );
  }

  /** Takes the row that is marked. */
  function take() {
    draw();
    (mark() ?? $('searchfor')).click();
  }

  /** Only the dialog creates a room, because it says who can read it. @param {string} name */
  function offerToCreate(name) {
    clear();
    showNewChat(store, go, { name });
  }

  function fetchRooms() {
    if (!store.session.isLoggedIn) return;
    const isFirst = !roomsFetchedAt;
    roomsFetchedAt = Date.now();
    store.directory.fetchRooms(() => {
      if ((isFirst || $('more').hidden) && store.chats.all.size <= FEW) $('more').open = true;
    });
  }

  /** Fetches the rooms and the accounts when they are out of date. */
  function refresh() {
    if (!store.session.isLoggedIn || !store.chats.isListed) return;
    const isInView = () => !document.hidden && $('lists').offsetParent;
    const isDue = (/** @type {number} */ at, /** @type {number} */ fresh) => !at || (Date.now() - at > fresh && isInView());
    if (store.directory.lacksRoom || isDue(roomsFetchedAt, ROOMS_FRESH * (1 + store.directory.rooms.size / ROOMS_A_PAGE))) fetchRooms();
    if (isDue(peopleFetchedAt, PEOPLE_FRESH)) {
      if (peopleFetchedAt) store.directory.fetchArchived();
      peopleFetchedAt = Date.now();
      store.directory.fetchPeople();
    }
  }

  $('find').onsubmit = (event) => {
    event.preventDefault();
    // The lists may not have the name yet, and a whole name is meant as it is.
    if (nameIn() && store.session.isServed && !isMoved()) find(nameIn(), take);
    else if (field.value) take();
  };
  // Tab takes only names: it creates no room, and leads on to the buttons.
  onKey(field, ({ key }) => key === 'Tab' && mark()?.closest('li') && ($('find').requestSubmit(), true));
  field.oninput = () => {
    const typed = typedIn();
    people = [];
    showNotice('');
    $('lists').scrollTop = 0;
    if (typed && Date.now() - roomsFetchedAt > ROOMS_FRESH) fetchRooms();
    if (typed && !typed.startsWith('#')) {
      store.search.people(typed, (names) => {
        if (typed === typedIn()) people = names;
        changed();
      });
    }
    draw();
    measure();
  };
  field.onfocus = fetchRooms;
  field.onkeydown = ({ key }) => {
    if (key === 'Escape') clear();
  };
  $('clear').onclick = clear;
  $('searchfor').onclick = () => {
    const words = field.value.trim();
    clear();
    search(words);
  };
  $('general').onclick = () => find(GENERAL);
  $('newroom').onclick = $('addroom').onclick = () => showNewChat(store, go, {});
  $('adddirect').onclick = () => showNewChat(store, go, { isMessage: true });
  $('create').onclick = () => {
    const name = `${$('create').value}`;
    find(name, () => offerToCreate(name));
  };
  $('lists').onclick = (event) => {
    const name = around(event, 'li button')?.value;
    // A room in the list may have been deleted since.
    if (name) find(name, name.startsWith('#') ? () => offerToCreate(name) : undefined);
  };
  // From the empty field, the arrows take the focus through the chats. The heading of a folded section stands for its chats.
  $('side').onkeydown = (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    const places = visible('#open, #lists :is(li button:not(details:not([open]) *), summary, [aria-expanded=false], h2 :focus)');
    event.preventDefault();
    places[places.findIndex((one) => one === event.target) + step]?.focus();
  };

  /** @param {Named} chat */
  const makeRow = ({ name }) =>
    el('li', {}, el('button', { value: name }, el('span', { className: 'label' }), ' ', el('span', { className: 'count' })));

  /**
   * Returns all that the row of a chat shows.
   * @param {Named & Partial<Counted>} chat @param {Map<string, number>} marked the chats that were marked as unread
   */
  function describeRow({ name, unread = 0 }, marked) {
    const forMe = personal.get(name) ?? 0;
    const level = store.alerts.level(name);
    const sign = forMe && name.startsWith('#') && level !== 'all' ? '@ ' : '';
    const isOnline = store.presence.online.has(name);
    return {
      key: name,
      name,
      label: describeChatLabel(store, name),
      badge: sign + formatBadge(forMe, unread || marked.has(name)),
      title: isOnline ? 'online' : (store.directory.rooms.get(name)?.topic ?? ''),
      looks: { urgent: forMe > 0, online: isOnline, muted: level === 'nothing' },
      isOpen: name === store.chats.open,
      isUnread: marked.has(name) || (unread > 0 && level !== 'nothing'),
    };
  }

  /** @param {Row} row @param {ReturnType<typeof describeRow>} shown */
  function updateRow({ firstChild: button }, shown) {
    if (!hasChanged(button, shown)) return;
    drawChatLabel(button.firstChild, store, shown.name);
    for (const [look, isOn] of Object.entries({ unread: Boolean(shown.badge), ...shown.looks })) button.classList.toggle(look, isOn);
    putAttribute(button, 'title', shown.title);
    button.ariaCurrent = shown.isOpen ? 'true' : null;
    put(button.lastChild, shown.badge);
  }

  /** Lists what matches the text in the field, the best match first. @param {string} typed */
  function listMatches(typed) {
    const small = typed.toLowerCase();
    const isLike = (/** @type {Named} */ { name }) =>
      fold(name).includes(fold(small)) || [name, ...store.groups.others(name)].some((one) => store.people.matches(one, small));
    const rank = (/** @type {Named} */ { name }) => name.length + (name.replace('#', '').startsWith(small.replace('#', '')) ? 0 : 100);
    const best = (/** @type {Named[]} */ some) => some.filter(isLike).sort((a, b) => rank(a) - rank(b));
    const chats = [...store.chats.all.values()];
    const like = best(chats);
    const accounts = [...new Set([...people, ...store.directory.withoutChat])].filter(
      (name) => !store.chats.get(name) && store.directory.isReachable(name),
    );
    return {
      foryou: [],
      starred: [],
      muted: [],
      rooms: like.slice(0, BEST),
      others: best([...accounts.map((name) => ({ name })), ...store.directory.joinable]),
      people: [],
      everyone: [],
      // Unread chats are always shown, but after all that was looked for.
      rest: [...like.slice(BEST), ...chats.filter((chat) => !isLike(chat) && (chat.unread || personal.has(chat.name)))],
    };
  }

  function listAll() {
    const starred = store.stars.all;
    // A suspended account must not show up until its state has arrived.
    const everyone = store.directory.withoutChat.filter((name) => store.people.isKnown(name) && !starred.has(name));
    return {
      ...sections.arrange(personal.keys()),
      others: store.directory.joinable.filter(({ name }) => !store.directory.archived.has(name)),
      everyone: everyone.map((name) => ({ name })),
      rest: [],
    };
  }

  function draw() {
    const typed = typedIn();
    personal = store.alerts.counts(true);
    const marked = store.unreadMarks.all;
    const sorted = Object.entries(typed ? listMatches(typed) : listAll());
    const lists = Object.fromEntries(sorted.map(([id, chats]) => [id, chats.map((chat) => describeRow(chat, marked))]));
    const inputs = [
      lists,
      field.value,
      sections.folded,
      isNarrow(),
      store.directory.rooms.has(GENERAL),
      describeChatLabel(store, store.me),
    ];
    const elsewhere = [...personal].reduce((sum, [name, count]) => sum + (name === store.chats.open ? 0 : count), 0);
    $('waiting').classList.toggle('urgent', elsewhere > 0);
    put($('waiting'), formatBadge(elsewhere, store.chats.unread(true)));
    if (!hasChanged($('side'), inputs)) return;
    hasMoved = true;
    $('side').classList.toggle('filtering', Boolean(typed));
    const focused = all('#lists li :focus')[0];
    for (const [id, chats] of Object.entries(lists)) sync($(id), typed ? chats : sections.fold(id, chats), makeRow, updateRow);
    // A chat that has moved to another section keeps the focus.
    if (focused?.isConnected === false)
      all('#lists li button')
        .find(({ value }) => value === focused.value)
        ?.focus({ preventScroll: true });
    if (typed && lists.others.length) $('more').open = true;
    $('more').hidden = !lists.others.length;
    put($('more').children[0], typed ? 'More rooms and people' : 'Rooms to join');
    $('first').hidden = !lists.foryou.length;
    $('stars').hidden = !lists.starred.length;
    $('silent').hidden = !lists.muted.length;
    field.placeholder = isNarrow() ? 'Find a chat, or search messages' : 'Go to a room or person';
    $('team').hidden = !lists.everyone.length;
    const room = nameIn().replace(/^#?(?=.)/, '#');
    $('searchfor').hidden = !typed || nameIn()[0] === '#';
    put($('searchfor').lastChild, `Search messages for ${field.value}`);
    $('create').hidden = !room || Boolean(whole());
    $('create').value = room;
    put($('create').lastChild, `Create ${room}`);
    mark();
    const hasRooms = [...store.chats.all.keys()].some((name) => name.startsWith('#'));
    $('general').hidden = store.chats.all.has(GENERAL) || (hasRooms && !store.directory.rooms.has(GENERAL));
    drawChatLabel($('me').firstChild, store, store.me);
  }

  function measure() {
    if (hasMoved) drawUnreadHints();
    hasMoved = false;
  }

  return { draw, measure, tick: refresh, find, listChats: sections.listChats };
}
