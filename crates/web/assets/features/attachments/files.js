// @ts-check
// The files of messages: how they are shown and saved.

import { save } from '../../widgets/download.js';
import { button, el, put, said } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { isPicture, setUpPictures } from './pictures.js';
import { sizeOf } from './prepare-file.js';
import { mayBeText } from './text-files.js';
import { mayBeVideo } from './videos.js';
import { showAttachment } from './viewer.js';

/** @import { Transfer } from '../../connection/transfer.js' */
/** @import { Needs } from './index.js' */
/** @import { Attached, Item } from '../../store/item-types.js' */
/** @import { Gallery } from '../../widgets/panes.js' */

export const formatPercent = (/** @type {number} */ part) => `${Math.min(99, Math.floor(part * 100))} %`;

/** @param {Needs} needs @param {Transfer['download']} load */
export function setUpFiles(needs, load) {
  const { showNotice } = needs;
  const pictures = setUpPictures(needs, load, save);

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
      if (typeof found === 'string') showNotice(found);
      else save(name, found);
    };
    const label = mayBeVideo(name) ? 'Play' : !isPicture(type) && mayBeText(name) && 'View';
    const viewer = label ? [button(label, { onclick: () => showAttachment(name, (signal) => load(id, { signal })) }), ' '] : [];
    const row = [icon('file'), el('div', {}, said('span', '', name), ' ', el('small', {}, sizeOf(bytes))), ' ', ...viewer, saver];
    return isPicture(type) ? pictures.show(pane, id, { type, bytes, name }, sizeOf(bytes), row) : el('div', { className: 'file' }, ...row);
  }

  return { show, releasePictures: pictures.tidy };
}
