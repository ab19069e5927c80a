// @ts-check
// *Default for members* in the dialog of a room: the notification level of members who have not chosen one.

import { readDefault } from '../../store/rooms.js';
import { $ } from '../../widgets/dom.js';

/** @import { Needs } from './index.js' */

/** @param {Needs} needs */
export function setUpDefaultLevel(needs) {
  const { changed, showNotice } = needs;
  /** The room whose default is shown, or being read. */
  let shown = '';

  /** Reads and shows the default of a room, once after each `reset`. @param {string} room */
  async function show(room) {
    if (shown === room || !needs.session.isLoggedIn) return;
    shown = room;
    // The answer would overwrite a choice made meanwhile.
    $('usual').disabled = true;
    const level = await readDefault(needs.session, room);
    $('usual').disabled = false;
    if (shown === room) $('usual').value = level;
    changed();
  }

  /** The dialog opens. Another device may have changed the default since the last time. */
  function reset() {
    shown = '';
    $('usual').value = '';
  }

  $('usual').onchange = async () => {
    const { problem } = await needs.outbox.submit({ kind: 'defaultLevel', chat: needs.chats.open, value: $('usual').value });
    if (!problem) return;
    showNotice(problem);
    reset();
  };
  return { show, reset };
}
