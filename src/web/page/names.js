// @ts-check
// Suggests people while a name is typed: Tab takes the first one.

import { all, el } from './dom.js';

const MOST = 5;

/**
 * `pattern` finds what is typed of a name before the cursor.
 * @param {Talk} talk @param {HTMLInputElement | HTMLTextAreaElement} field @param {RegExp} pattern
 * @param {() => string[]} others words that stand for people
 */
export function suggestNames(talk, field, pattern, others = () => []) {
  const hints = el('p', { className: 'hints', role: 'status' });
  const end = () => Number(field.selectionStart);
  const begun = () => field.value.slice(0, end()).match(pattern)?.[1] ?? '';
  const hint = (/** @type {string} */ textContent) => el('button', {
    type: 'button',
    textContent,
    tabIndex: -1,
    // The field keeps the focus.
    onpointerdown: (event) => event.preventDefault(),
    onclick() {
      field.setRangeText(`${textContent} `, end() - begun().length, end(), 'end');
      field.dispatchEvent(new Event('input'));
    },
  });
  field.before(hints);
  field.addEventListener('blur', () => hints.replaceChildren());
  field.addEventListener('input', () => {
    const typed = begun();
    hints.replaceChildren();
    if (!typed) return;
    const words = others().filter((word) => word.startsWith(typed.toLowerCase()));
    const show = (/** @type {string[]} */ names) => hints.replaceChildren(...names.filter((name) => name !== typed).slice(0, MOST).map(hint));
    talk.search.people(typed, (names) => typed === begun() && show([...words, ...names]));
  });
  field.addEventListener('keydown', (/** @type {KeyboardEventInit & Event} */ event) => {
    const [first] = all('button', hints);
    if (event.key !== 'Tab' || event.shiftKey || !first) return;
    event.preventDefault();
    first.click();
  });
}
