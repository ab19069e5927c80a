// @ts-check
// The files of messages: how they are shown and saved.

import { button, el, put, said } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { isPicture, setUpPictures } from './pictures.js';
import { sizeOf } from './prepare-file.js';
import { mayBeText } from './text-files.js';
import { mayBeVideo } from './videos.js';
import { showAttachment } from './viewer.js';

/** The browser has this long to begin saving a file. */
const SAVE_WITHIN = 60_000;

export const formatPercent = (/** @type {number} */ part) => `${Math.min(99, Math.floor(part * 100))} %`;

/** @param {string} name @param {Blob} blob */
export function save(name, blob) {
  const href = URL.createObjectURL(blob);
  el('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), SAVE_WITHIN);
}

/** @param {Talk} talk @param {Transfer['download']} load @param {Acts} acts */
export function setUpFiles(talk, load, { fail }) {
  const pictures = setUpPictures(talk, load, save);

  /** The file of a message. @param {Gallery} pane @param {Item} item */
  function show(pane, { id, file }) {
    const { type, bytes, name } = /** @type {Attached} */ (file);
    const saver = button('Save');
    let isSaving = false;
    saver.onclick = async () => {
      if (isSaving) return;
      isSaving = true;
      const found = await load(id, { onProgress: (part) => put(saver, formatPercent(part)) });
      isSaving = false;
      put(saver, 'Save');
      if (typeof found === 'string') fail(found);
      else save(name, found);
    };
    const label = mayBeVideo(name) ? 'Play' : !isPicture(type) && mayBeText(name) && 'View';
    const viewer = label ? [button(label, { onclick: () => showAttachment(name, (signal) => load(id, { signal })) }), ' '] : [];
    const row = [icon('file'), el('div', {}, said('span', '', name), ' ', el('small', {}, sizeOf(bytes))), ' ', ...viewer, saver];
    return isPicture(type) ? pictures.show(pane, id, { type, bytes, name }, sizeOf(bytes), row) : el('div', { className: 'file' }, ...row);
  }

  return { show, releasePictures: pictures.tidy };
}
