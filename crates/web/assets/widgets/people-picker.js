// @ts-check
// A field for choosing several people. The chosen ones stand in it as chips, and the list below it offers the others.

import { asText } from '../connection/wire.js';
import { fold, matchesDisplayName } from '../store/names.js';
import { drawName } from './person-name.js';
import { foldName } from '../store/text/mentions.js';
import { avatar } from './avatar.js';
import { all, button, el, put, said, sync } from './dom.js';
import { icon } from './icons.js';
import { onKey, steer } from './suggestions.js';

/** @import { Store } from '../store/store.js' */
/** @import { Row } from './dom.js' */

/** The list offers at most this many people. */
const OFFERED_MAX = 50;
const SEPARATOR = /[\s,;]+/;

/** Splits typed names, and spells them as the server does. @param {string} typed */
export const splitNames = (typed) =>
  asText(typed)
    .split(SEPARATOR)
    .map((name) => foldName(name).replace(/^@/, ''))
    .filter(Boolean);

/**
 * `names` returns the chosen people, including a name that is typed but not yet a chip.
 * @param {Pick<Store, 'directory' | 'me' | 'people' | 'search' | 'session'>} store
 * @param {string[]} excluded the people who are not offered @param {() => void} [changed] is called when the choice changes
 */
export function makePeoplePicker(store, excluded, changed) {
  /** @type {Set<string>} */
  const chosen = new Set();
  /** The server's matches for what is typed. @type {string[]} */
  let matches = [];
  const field = el('input', { id: 'invitees', placeholder: 'Type a name', autocomplete: 'off', autocapitalize: 'none', spellcheck: false });
  const chips = el('span', { className: 'chips' });
  // A click leaves the focus in the field.
  const list = el('div', { role: 'listbox', ariaLabel: 'Suggestions', tabIndex: 0, onmousedown: () => false });
  const empty = el('p', { className: 'hint' });
  const known = () => [...new Set([...store.directory.people, ...matches])];
  /** Whether the field has several words that begin a display name. A space then does not end a name. */
  const isFullName = () => /\S\s/.test(field.value) && known().some((name) => matchesDisplayName(store.people.peek(name), field.value));
  const typed = () => (isFullName() ? foldName(field.value.trim()) : (splitNames(field.value)[0] ?? ''));
  const rows = () => all('p', list);
  const { mark } = steer(field, rows, () => (typed() ? rows()[0] : undefined));

  /** @param {string[]} names */
  function choose(names, rest = '') {
    names.forEach((name) => chosen.add(name));
    field.value = rest;
    draw();
  }

  /** @param {string} name */
  function remove(name) {
    chosen.delete(name);
    field.focus();
    draw();
  }

  /** @param {{ key: string }} person */
  function makeChip({ key }) {
    const chip = button(avatar(key), { className: 'chip', ariaLabel: `Remove ${key}`, onclick: () => remove(key) });
    chip.append(said('span', '', key), icon('close'));
    return chip;
  }

  /** @param {Row} row a chip or an option @param {{ key: string }} person */
  const updateName = (row, { key }) => drawName(row.children[1], store.people.get(key));

  function draw() {
    const word = typed();
    const isMatch = (/** @type {string} */ name) => fold(name).includes(fold(word)) || store.people.matches(name, word);
    const isOffered = (/** @type {string} */ name) => isMatch(name) && name !== store.me && !chosen.has(name) && !excluded.includes(name);
    const rank = (/** @type {string} */ name) => (name === word ? 0 : name.startsWith(word) ? 1 : 2);
    const offered = [];
    for (const name of known()
      .filter(isOffered)
      .sort((a, b) => rank(a) - rank(b))) {
      if (offered.length < OFFERED_MAX && store.directory.isReachable(name)) offered.push(name);
    }
    sync(
      chips,
      [...chosen].map((key) => ({ key })),
      makeChip,
      updateName,
    );
    sync(
      list,
      offered.map((key) => ({ key })),
      ({ key }) => el('p', { role: 'option', onclick: () => choose([key]) }, avatar(key), said('span', '', key)),
      updateName,
    );
    list.hidden = !offered.length;
    put(empty, offered.length ? '' : word ? 'Nobody else has this name.' : 'There is nobody else to add.');
    mark();
    changed?.();
  }

  function onInput() {
    const words = field.value.split(SEPARATOR);
    if (words.length > 1 && !isFullName()) choose(splitNames(words.slice(0, -1).join(' ')), words.at(-1));
    const word = typed();
    if (word) {
      store.search.people(word, (names) => {
        if (word !== typed()) return;
        matches = names.filter((name) => !name.startsWith('#'));
        draw();
      });
    }
    draw();
  }

  // Some input methods put spaces into a word while it is composed.
  field.oninput = (event) => (event instanceof InputEvent && event.isComposing && /\s\S/.test(field.value)) || onInput();
  onKey(field, ({ key }) => {
    const last = [...chosen].at(-1);
    if (key === 'Backspace' && !field.value && last) remove(last);
    else if (key === 'Escape' && field.value) choose([]);
    else if ((key === 'Enter' || key === 'Tab') && typed()) choose([mark()?.key ?? typed()]);
    else return false;
    return true;
  });
  if (store.session.isLoggedIn) {
    store.directory.fetchPeople(async () => {
      draw();
      await store.people.lookUp(known().slice(0, OFFERED_MAX));
      draw();
    });
  }

  const element = el(
    'div',
    { className: 'picker' },
    el('label', { htmlFor: field.id }, 'People'),
    el('div', { className: 'entry' }, chips, field),
    el('div', { className: 'offers' }, list, empty),
  );
  const names = () => [...new Set([...chosen, ...splitNames(field.value)])].filter((name) => name !== store.me);
  return { element, field, names, draw };
}
