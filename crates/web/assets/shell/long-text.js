// @ts-check
// Offers to send a text as a file if it is too long for one message.

import { asText, isTooLong } from '../connection/wire.js';
import { pieces } from '../store/text/pieces.js';
import { put } from '../widgets/dom.js';

/** @import { Pane } from '../widgets/panes.js' */

/** A text with fewer characters always fits into one message. */
const SHORT = 2000;

/**
 * Returns the function that draws the offer. `attach` puts files above the message field.
 * @param {Pane} pane @param {(files: File[]) => Promise<boolean>} attach
 */
export function setUpLongText(pane, attach) {
  const message = pane.part('message');

  pane.part('asfile').onclick = async () => {
    const text = message.value;
    const { key } = pane;
    const file = new File([text], 'pasted text.txt', { type: 'text/plain' });
    pane.part('asfile').disabled = true;
    const isAttached = await attach([file]);
    pane.part('asfile').disabled = false;
    // The text stays in the field if the server takes no such file.
    if (!isAttached || pane.key !== key || message.value !== text) return;
    message.value = '';
    pane.part('say').requestSubmit();
  };

  /** An edit cannot become a file. @param {boolean} isEditing */
  return function draw(isEditing) {
    const text = isEditing || message.value.length < SHORT ? '' : asText(message.value);
    const count = isTooLong(text) ? Infinity : pieces(text).length;
    const effect = count === Infinity ? 'This text is too long for a message.' : `This long text would be split into ${count} messages.`;
    pane.part('long').hidden = count < 2;
    put(pane.part('long').firstChild, count < 2 ? '' : effect);
  };
}
