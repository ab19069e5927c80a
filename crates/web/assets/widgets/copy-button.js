// @ts-check
// A button that copies a text, and shows whether that has worked.

import { icon } from './icons.js';

const CONFIRMATION = 2000;

/** Resolves with whether the text is on the clipboard. @param {string} text */
async function copy(text) {
  if (
    await navigator.clipboard?.writeText(text).then(
      () => true,
      () => false,
    )
  )
    return true;
  // A page without HTTPS has only this older way.
  const fill = (/** @type {ClipboardEvent} */ event) => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', fill);
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', fill);
  return isCopied;
}

/** @param {string} text @param {string} label */
export function copyButton(text, label) {
  const button = Object.assign(document.createElement('button'), { type: 'button', className: 'icon' });
  /** @param {string} name @param {string} title */
  function show(name, title) {
    button.replaceChildren(icon(name));
    button.title = button.ariaLabel = title;
  }
  button.onclick = async () => {
    if (await copy(text)) show('check', 'Copied');
    else show('warning', 'Not copied. Select the text instead.');
    setTimeout(() => show('copy', label), CONFIRMATION);
  };
  show('copy', label);
  return button;
}
