// @ts-check
// Shows a text attachment in a dialog.

import { copyButton } from '../views/copy-button.js';
import { showDialog } from '../views/dialogs.js';
import { el, put } from '../views/dom.js';
import { ENCODINGS, SHOWN_BYTES, decodeText, guessEncoding } from './text-files.js';

/** `load` resolves with the file, or with why there is none. @param {string} name @param {(signal: AbortSignal) => Promise<Blob | string>} load */
export async function showTextFile(name, load) {
  const state = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  const dialog = showDialog('text-file', name, state);
  const loading = new AbortController();
  dialog.addEventListener('close', () => loading.abort());
  const file = await load(loading.signal);
  if (typeof file === 'string') return put(state, file);
  const bytes = new Uint8Array(await file.slice(0, SHOWN_BYTES).arrayBuffer());
  if (decodeText(bytes) === undefined) return put(state, 'This file is not text. Save it, and open it with another program.');
  const isWhole = file.size <= SHOWN_BYTES;
  put(state, isWhole ? '' : `These are the first ${SHOWN_BYTES / 1024} KB. Save the file to read all of it.`);
  const code = el('code', { className: 'block', tabIndex: 0 });
  const copy = el('span', { hidden: !isWhole });
  const encoding = el(
    'select',
    { ariaLabel: 'Encoding', onchange: draw },
    ...Object.entries(ENCODINGS).map(([label, value]) => new Option(label, value)),
  );
  function draw() {
    const text = decodeText(bytes, encoding.value) ?? 'The file is not text in this encoding.';
    put(code, text);
    copy.replaceChildren(copyButton(text, 'Copy the text'));
  }
  encoding.value = guessEncoding(bytes);
  draw();
  dialog.querySelector('.close')?.before(copy);
  dialog.append(encoding, code);
}
