// @ts-check
// Shows a text or a video in a dialog. Its bytes decide which it is.

import { closeOnBack } from '../../widgets/close-on-back.js';
import { copyButton } from '../../widgets/copy-button.js';
import { showDialog } from '../../widgets/dialogs.js';
import { el, put } from '../../widgets/dom.js';
import { ENCODINGS, SHOWN_BYTES, decodeText, guessEncoding } from './text-files.js';
import { findVideoType } from './videos.js';

const CANNOT_SHOW = 'This file cannot be shown here. Save it, and open it with another program.';
const NO_PICTURE = 'The picture cannot be shown in this browser. Save the file, and open it with another program.';

/** @param {HTMLDialogElement} dialog @param {HTMLElement} state @param {Blob} video */
function play(dialog, state, video) {
  const player = el('video', { controls: true, autoplay: true, playsInline: true, src: URL.createObjectURL(video) });
  player.onerror = () => {
    player.remove();
    put(state, CANNOT_SHOW);
  };
  // A browser that cannot decode the picture reports no error, and plays the sound.
  player.onloadeddata = player.onresize = () => put(state, player.videoWidth ? '' : NO_PICTURE);
  dialog.addEventListener('close', () => URL.revokeObjectURL(player.src));
  put(state, '');
  dialog.append(player);
}

/** `load` resolves with the file, or with why there is none. @param {string} name @param {(signal: AbortSignal) => Promise<Blob | string>} load */
export async function showAttachment(name, load) {
  const state = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  const dialog = showDialog('text-file', name, state);
  closeOnBack(dialog);
  const loading = new AbortController();
  dialog.addEventListener('close', () => loading.abort());
  const file = await load(loading.signal);
  if (typeof file === 'string') return put(state, file);
  const bytes = new Uint8Array(await file.slice(0, SHOWN_BYTES).arrayBuffer());
  const type = findVideoType(bytes);
  if (type) return dialog.open && play(dialog, state, file.slice(0, file.size, type));
  if (decodeText(bytes) === undefined) return put(state, CANNOT_SHOW);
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
