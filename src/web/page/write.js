// @ts-check
// The message field: it sends, replies and corrects, and keeps what is not sent yet.

import { $ } from './dom.js';
import { suggestNames } from './names.js';
import { BREAK, mayHoldPassword } from './wire.js';

export const isTouch = () => matchMedia('(pointer: coarse)').matches;

/**
 * `send` says what was typed, with the files that wait.
 * @param {Talk} talk @param {Keep} tab @param {Acts} page @param {(typed: string, original?: number) => boolean} send
 */
export function setUpMessage(talk, tab, { sent }, send) {
  const message = $('message');
  /** The message that is corrected, or answered. @type {Partial<Item> | undefined} */
  let item;
  let isEdit = false;

  /** Begins to correct or to answer a message, or ends it. What was typed before stays. @param {Partial<Item>} [next] */
  function turn(next, isNextEdit = false) {
    if (isEdit || isNextEdit) message.value = isNextEdit ? `${next?.text}`.replaceAll(BREAK, '\n') : tab.get(`draft ${talk.open}`, '');
    [item, isEdit] = [next, isNextEdit];
    // An answer that is half written stays one.
    if (!isEdit) tab.set(`reply ${talk.open}`, next && { id: next.id, from: next.from, text: next.text });
    $('task').hidden = !next;
    $('task').firstChild.textContent = next ? `${isEdit ? 'Correct' : `Reply to ${next.from}`}: ${next.text?.replaceAll(BREAK, ' ')}` : '';
    message.dispatchEvent(new Event('input'));
    if (next) message.focus();
  }

  $('say').onsubmit = (event) => {
    event.preventDefault();
    const isDone = isEdit ? talk.about.edit(Number(item?.id), message.value) : send(message.value, item?.id);
    if (!isDone) return;
    if (!isEdit) {
      message.value = '';
      sent();
    }
    turn();
  };
  $('task').lastChild.onclick = () => turn();
  // The keyboard of a phone stays open.
  $('send').onpointerdown = (event) => event.preventDefault();
  message.oninput = () => {
    if (!isEdit) tab.set(`draft ${talk.open}`, mayHoldPassword(message.value) ? '' : message.value);
    message.style.height = 'auto';
    message.style.height = `${message.scrollHeight}px`;
  };
  message.onkeydown = (event) => {
    // Safari ends a composition before the key that accepts it, which has this code.
    if (event.isComposing || event.keyCode === 229) return;
    if (event.key === 'Enter' && !event.shiftKey && !isTouch()) {
      event.preventDefault();
      $('say').requestSubmit();
    } else if (event.key === 'Escape') turn();
    else if (event.key === 'ArrowUp' && !message.value) {
      event.preventDefault();
      const last = talk.outbox.last();
      if (last?.id && talk.canReact) return turn(last, true);
      // What a replica may have stored is corrected once it has its answer.
      if (last && !last.id && !talk.outbox.takeBack(`${last.key}`)) return;
      message.value = last?.text?.replaceAll(BREAK, '\n') ?? '';
      message.oninput();
    } else if (event.key === 'PageUp' || event.key === 'PageDown') {
      $('log').scrollBy(0, (event.key === 'PageUp' ? -0.8 : 0.8) * $('log').clientHeight);
    }
  };

  suggestNames(talk, message, /@([^\s@]+)$/, () => (talk.open.startsWith('#') ? ['all'] : []));
  return turn;
}
