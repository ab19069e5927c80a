// @ts-check
// Suggestions for what is being typed. One is marked: Enter and Tab take it, the arrows move the mark, and Esc closes the list.

import { all, el, isComposing, put, sync } from './dom.js';
import { foldName } from '../store/text/mentions.js';

/** @import { Choice } from '../store/text/emoji.js' */
/** @import { Field, Row } from './dom.js' */

/** So many suggestions are shown for a word. */
const MOST = 6;
/** Counts the rows that have got an id. */
let ids = 0;

/**
 * Lets the arrows of a field move a mark over `rows`, while the field keeps the focus. Until then, the `best` row is marked.
 * @param {Field} field @param {() => Row[]} rows @param {() => Row | undefined} best
 */
export function steer(field, rows, best = () => rows()[0], columns = 1) {
  /** @type {Row | undefined} */
  let marked;
  let isMoved = false;

  /** Marks a row, and gives it. */
  function mark(row = (isMoved && rows().find((one) => one === marked)) || best()) {
    for (const one of [marked, row]) {
      one?.classList.toggle('marked', one === row);
      if (one?.role) one.ariaSelected = `${one === row}`;
    }
    field.setAttribute('aria-activedescendant', row ? (row.id ||= `row${++ids}`) : '');
    return (marked = row);
  }

  field.ariaAutoComplete = 'list';
  field.addEventListener('input', () => (isMoved = false), true);
  onKey(field, (event) => {
    const step = { ArrowUp: -columns, ArrowDown: columns, ...(columns > 1 && { ArrowLeft: -1, ArrowRight: 1 }) }[event.key];
    if (!step || !marked) return false;
    const list = rows();
    isMoved = true;
    mark(list.at((list.indexOf(marked) + step) % list.length))?.scrollIntoView({ block: 'nearest' });
    return true;
  });
  return { mark, isMoved: () => isMoved };
}

/** A key that `use` has used does nothing else. @param {HTMLElement} field @param {(event: KeyboardEvent) => unknown} use */
export function onKey(field, use) {
  field.addEventListener(
    'keydown',
    (event) => {
      if (isComposing(event) || event.shiftKey || event.ctrlKey || event.metaKey || !use(event)) return;
      event.preventDefault();
      event.stopImmediatePropagation();
    },
    true,
  );
}

/**
 * A list of choices behind a field. Gives what fills it.
 * @param {Field} field @param {(text: string) => void} take @param {number} [columns]
 */
export function listChoices(field, take, columns) {
  // A tap leaves the focus in the field.
  const list = el('div', {
    className: 'hints',
    role: 'listbox',
    ariaLabel: 'Suggestions',
    hidden: true,
    tabIndex: 0,
    onmousedown: () => false,
  });
  const { mark } = steer(field, () => all('p', list), undefined, columns);
  field.after(list);
  onKey(field, ({ key }) => {
    const row = (key === 'Enter' || key === 'Tab') && mark();
    // A word that is whole needs no help from Enter.
    if (!row || (key === 'Enter' && row.className.includes('whole'))) return false;
    row.click();
    return true;
  });
  return (/** @type {Choice[]} */ choices, typed = '') => {
    list.hidden = !choices.length;
    // A row keeps its mark when more choices come.
    sync(
      list,
      choices.map(([key, name = '', availability = '']) => ({ key, name, availability })),
      ({ key }) =>
        el(
          'p',
          { role: 'option', className: key === typed ? 'whole' : '', onclick: () => take(key) },
          key,
          ' ',
          el('small', { dir: 'auto' }),
          el('small', { className: 'availability' }),
        ),
      (row, { name, availability }) => {
        row.title = name;
        put(row.children[0], name);
        put(row.lastChild, availability);
      },
    );
    mark();
  };
}

/**
 * Suggests what `offer` shows for the word before the cursor. It may show more later. `findWord` finds that word.
 * @param {Field} field @param {(text: string, cursor: number) => string | undefined} findWord
 * @param {(word: string, show: (choices: Choice[], most?: number) => void) => void} offer
 */
export function suggest(field, findWord, offer) {
  /** The word that the list is for. */
  let word = '';
  let isOpen = false;
  const end = () => Number(field.selectionStart);
  const begun = () => findWord(field.value, end()) ?? '';
  const fill = listChoices(field, (text) => {
    field.setRangeText(`${text} `, end() - begun().length, end(), 'end');
    field.dispatchEvent(new Event('input'));
  });

  /** @param {Choice[]} choices */
  function show(choices, most = MOST) {
    const typed = foldName(word);
    const others = choices.filter(([text]) => text !== typed);
    isOpen = others.length > 0;
    fill(isOpen ? [...choices.filter(([text]) => text === typed), ...others].slice(0, most) : [], typed);
  }

  function close() {
    word = '';
    show([]);
  }

  field.addEventListener('input', () => {
    close();
    const own = (word = document.activeElement === field ? begun() : '');
    if (own) offer(foldName(own), (choices, most) => own === word && show(choices, most));
  });
  // The cursor may have left the word.
  for (const type of ['keyup', 'click']) field.addEventListener(type, () => begun() !== word && close());
  field.addEventListener('blur', close);
  onKey(field, ({ key }) => key === 'Escape' && isOpen && (close(), true));
}
