// @ts-check
// Files: attaching and uploading them, and showing those of messages.

import { defineFeature } from '../feature.js';
import { setUpAttaching } from './attach.js';
import { setUpFiles } from './files.js';
import { PictureCache } from './picture-cache.js';
import { Uploads } from './uploads.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ ([
  'changed',
  'chats',
  'copy',
  'keep',
  'logs',
  'me',
  'messages',
  'moveToDraft',
  'outbox',
  'panes',
  'session',
  'showNotice',
  'signal',
  'transfer',
]);
/** @typedef {Given<typeof NEEDS> & { pictures: PictureCache }} Needs */

export const attachments = defineFeature({
  needs: NEEDS,
  /** @param {Needs} needs */
  create(needs) {
    const { changed, copy, keep, logs, messages, outbox, transfer } = needs;
    const pictures = (needs.pictures = new PictureCache());
    const uploads = new Uploads({
      outbox,
      keep,
      transfer,
      split: (whole) => messages.split(whole),
      makeRoom: () => copy.giveWay(),
      onChanged: changed,
    });
    /** @type {ReturnType<typeof setUpAttaching>} */
    let attaching;
    /** @type {ReturnType<typeof setUpFiles>} */
    let files;
    return {
      provides: {
        pictures,
        /** @type {(typeof attaching)['add']} */
        add: (...args) => attaching.add(...args),
        /** @type {(typeof attaching)['send']} */
        send: (...args) => attaching.send(...args),
        /** @type {(typeof files)['show']} */
        showFile: (...args) => files.show(...args),
        countAttached: () => attaching.count(),
      },
      actions: uploads.kinds,
      onEventsMissed: () => pictures.doubt(),
      onChatGone: () => pictures.doubt(),
      onAmended: (ids, text) => text || pictures.drop(ids),
      tick: () => pictures.settle(logs),
      mount() {
        attaching = setUpAttaching(needs, uploads);
        files = setUpFiles(needs, transfer.download);
        needs.signal.addEventListener('abort', () => {
          window.onbeforeunload = null;
          // The page has lost the rows of the pictures by then.
          queueMicrotask(files.releasePictures);
        });
        return {
          update: () => uploads.tidy(),
          draw: attaching.draw,
          measure: files.releasePictures,
          drawFile: (item, pane) => files.show(pane, item),
        };
      },
    };
  },
});
