// @ts-check
// Dialogs that are made when they are needed: questions, the help, and the choice of a reaction.

import { $, all, button, el, isTouch } from './dom.js';
import { findEmoji } from '../store/text/emoji.js';
import { icon } from './icons.js';
import { listChoices } from './suggestions.js';

/** @import { Texts } from '../connection/wire.js' */

/** Emoji in a row, as in `style.css`. */
const COLUMNS = 7;
/** The distance of a popover from its button, and from the edges of the window. */
const GAP = 8;

/** Shows a dialog until it is closed. @param {string} className @param {string} title @param {Node[]} parts */
export function showDialog(className, title, ...parts) {
  const head = el('header', {}, el('h2', {}, title));
  if (className !== 'question') head.append(button(icon('close'), { className: 'close', ariaLabel: 'Close' }));
  const dialog = el('dialog', { className, ariaLabel: title }, head, ...parts);
  dialog.onclose = () => {
    dialog.remove();
    // After a tap, Chromium gives the focus back to a field without its cursor: keys would type nothing.
    for (const field of all('textarea:focus, input:focus')) {
      field.blur();
      field.focus();
    }
  };
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** Whether a click was on the backdrop of a dialog, and not on its padding. @param {MouseEvent} click @param {Element} dialog */
export function isOutside({ clientX, clientY }, dialog) {
  const { left, right, top, bottom } = dialog.getBoundingClientRect();
  return clientX < left || clientX > right || clientY < top || clientY > bottom;
}

/** Shows a form with *Cancel* and a button for `action`. @param {string} title @param {string} action @param {Node[]} parts */
export function showForm(title, action, parts) {
  const cancel = button('Cancel', { onclick: () => dialog.close() });
  const submit = el('button', { className: 'main' }, action);
  const form = el('form', {}, ...parts, el('div', { className: 'buttons' }, cancel, submit));
  const dialog = showDialog('question', title, form);
  return { dialog, form, cancel, submit };
}

/**
 * Asks for some values. Resolves with them, or with nothing.
 * @param {string} title @param {string} action @param {Texts[]} fields @returns {Promise<string[] | void>}
 */
export const question = (title, action, fields = [], note = '', isDestructive = false) =>
  new Promise((resolve) => {
    const labels = fields.map(({ label, ...more }) => el('label', {}, label, el('input', { autocomplete: 'off', dir: 'auto', ...more })));
    const { dialog, form, cancel, submit } = showForm(title, action, [el('p', { className: 'hint' }, note), ...labels]);
    const inputs = [...form.querySelectorAll('input')];
    submit.classList.toggle('bad', isDestructive);
    form.onsubmit = () => {
      resolve(inputs.map(({ value }) => value));
      dialog.close();
      return false;
    };
    dialog.addEventListener('close', () => resolve());
    (inputs[0] ?? cancel).focus();
  });

/** Asks before something is lost, with a red button. @param {string} title @param {string} action @param {string} note */
export const confirmLoss = (title, action, note) => question(title, action, [], note, true);

export const help = () => showDialog('help', 'Help', $('manual').content.cloneNode(true));

/** Adds a command of a feature to the help. @param {string} purpose @param {string} example */
export function addHelp(purpose, example) {
  const row = el('tr', {}, el('th', { scope: 'row' }, purpose), el('td', {}, el('code', {}, example)));
  $('manual').content.getElementById('featurehelp')?.before(row);
}

/** Moves a dialog above a button, or below it if there is no room. @param {HTMLElement} dialog @param {DOMRect} button */
function placeAt({ style, offsetWidth, offsetHeight }, button) {
  const within = (/** @type {number} */ wanted, /** @type {number} */ most) => `${Math.max(GAP, Math.min(wanted, most - GAP))}px`;
  const above = button.top - GAP - offsetHeight;
  style.top = within(above < GAP ? button.bottom + GAP : above, innerHeight - offsetHeight);
  style.left = within(button.left, innerWidth - offsetWidth);
}

/**
 * Offers actions in a popover at the button `opener`. Each has the icon of its name, unless it names another.
 * @param {string} title @param {Element} opener @param {{ name: string, label: string, icon?: string }[]} entries @param {(name: string) => void} take
 */
export function showMenu(title, opener, entries, take) {
  const place = opener.getBoundingClientRect();
  const buttons = entries.map(({ name, label, icon: look = name }) =>
    el('button', { name, onclick: () => (dialog.close(), take(name)) }, icon(look), label),
  );
  const dialog = showDialog('menu', title, ...buttons);
  dialog.onkeydown = ({ key }) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[key];
    if (step) buttons.at((buttons.findIndex((one) => one === document.activeElement) + step) % buttons.length)?.focus();
  };
  placeAt(dialog, place);
}

/** Offers emoji in a popover at the button `opener`. @param {string} title @param {Element} opener @param {(emoji: string) => void} take */
export function pickEmoji(title, opener, take) {
  const place = opener.getBoundingClientRect();
  const field = el('input', { ariaLabel: 'Find an emoji', placeholder: 'Find an emoji', autocomplete: 'off', autocapitalize: 'none' });
  const dialog = showDialog('emoji', title, field);
  const fill = listChoices(field, (emoji) => (dialog.close(), take(emoji)), COLUMNS);
  const find = () => fill(findEmoji(field.value.toLowerCase().trim().replaceAll(':', '').replaceAll(' ', '_')));
  field.oninput = find;
  find();
  placeAt(dialog, place);
  // The keyboard of a phone makes the window lower.
  const follow = () => placeAt(dialog, place);
  addEventListener('resize', follow);
  dialog.addEventListener('close', () => removeEventListener('resize', follow));
  // The keyboard of a phone would cover the list.
  if (!isTouch()) field.focus();
}
