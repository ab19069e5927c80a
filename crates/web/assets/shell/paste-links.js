// @ts-check
// Keeps the addresses of links that are pasted into a message field. A paste as plain text has no HTML, and stays as it is.

import { isTooLong } from '../connection/wire.js';
import { endsInCode } from '../store/text/fences.js';
import { squeeze, withLinks } from '../store/text/pasted-links.js';

/** Further links of one paste keep only their words. */
const LINKS_MAX = 100;

/** Lists the links of a piece of HTML. Its document is inert: it loads and runs nothing. @param {string} html */
function findLinks(html) {
  const page = new DOMParser().parseFromString(html, 'text/html');
  for (const unseen of page.querySelectorAll('script, style')) unseen.remove();
  const walker = page.createTreeWalker(page.body, NodeFilter.SHOW_ELEMENT | NodeFilter.SHOW_TEXT);
  const links = [];
  let offset = 0;
  for (let node; links.length < LINKS_MAX && (node = walker.nextNode());) {
    const words = node.nodeName === 'A' || node.nodeType === Node.TEXT_NODE ? (node.textContent ?? '') : '';
    if (node.nodeName !== 'A') offset += squeeze(words).length;
    else if (node instanceof Element && !node.closest('pre')) links.push({ words, url: node.getAttribute('href')?.trim() ?? '', offset });
  }
  return links;
}

/** @param {HTMLTextAreaElement} field */
export function keepPastedLinks(field) {
  field.addEventListener('paste', (event) => {
    const html = event.clipboardData?.getData('text/html');
    const plain = event.clipboardData?.getData('text/plain');
    if (!html || !plain || isTooLong(plain) || endsInCode(field.value.slice(0, field.selectionStart))) return;
    const text = withLinks(plain, findLinks(html));
    if (text === plain) return;
    event.preventDefault();
    // Only the command can be undone.
    if (document.activeElement === field && document.execCommand('insertText', false, text)) return;
    field.setRangeText(text, field.selectionStart, field.selectionEnd, 'end');
    field.dispatchEvent(new Event('input'));
  });
}
