// @ts-check
// Shows texts that are meant to be copied, such as links, keys and commands.

import { showDialog } from './dialogs.js';
import { button, el, put } from './dom.js';
import { labelControl } from './forms.js';

/** @param {string} label @param {string} text */
export function copyBox(label, text) {
  const code = el('pre', { tabIndex: 0, role: 'group', ariaLabel: label }, text);
  const copy = button('Copy', { ariaLabel: `Copy: ${label}` });
  const result = el('small', { role: 'status' });
  copy.onclick = async () => {
    // Only pages with HTTPS may copy.
    const isCopied = await navigator.clipboard?.writeText(text).then(
      () => true,
      () => false,
    );
    if (!isCopied) getSelection()?.selectAllChildren(code);
    put(result, isCopied ? 'Copied.' : 'Copy the selected text.');
  };
  copy.onblur = () => put(result, '');
  return el('div', { className: 'copy-box' }, el('div', {}, el('b', {}, label), result, copy), code);
}

/** Shows a new link or ticket, or a list with one in each line. Closing the dialog removes it from the page. @param {string} title @param {string} note @param {string} link */
export function showOnce(title, note, link, kind = 'Link') {
  const isList = link.includes('\t');
  const input = isList ? el('textarea', { className: 'welcome-links', rows: 8 }) : el('input', { autocomplete: 'off' });
  Object.assign(input, { value: link, readOnly: true, onfocus: () => input.select() });
  const label = isList ? 'List' : kind;
  const row = labelControl(label, input);
  const status = el('p', { className: 'hint', role: 'status' });
  const copy = button(`Copy ${label.toLowerCase()}`, { className: 'main' });
  copy.onclick = async () => {
    // Only pages with HTTPS may copy.
    const isCopied = await navigator.clipboard?.writeText(input.value).then(
      () => true,
      () => false,
    );
    if (!isCopied) input.focus();
    put(status, isCopied ? `${label} copied.` : `Copy the selected ${label.toLowerCase()}.`);
  };
  const buttons = el('div', { className: 'buttons' }, button('Done', { onclick: () => dialog.close() }), copy);
  const form = el(
    'form',
    { onsubmit: () => false },
    el('p', { className: 'hint' }, `${note} It is shown only now, so copy it.`),
    row,
    status,
    buttons,
  );
  const dialog = showDialog('question', title, form);
  copy.focus();
}
