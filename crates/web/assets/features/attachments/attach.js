// @ts-check
// The files above a message field: *attachments*, which wait for the person to press *Send*, and the uploads that the outbox has.

import { BREAK } from '../../connection/wire.js';
import { labelRetry } from '../../store/action-limits.js';
import { $, all, button, el, isTouch, put, said, sync } from '../../widgets/dom.js';
import { openFileStorage } from './file-storage.js';
import { formatPercent } from './files.js';
import { isPicture } from './pictures.js';
import { fileName, prepareFile, sizeOf } from './prepare-file.js';

/** @import { Needs } from './index.js' */
/** @import { Attachment, Uploads } from './uploads.js' */
/** @import { Action } from '../../store/action-types.js' */
/** @import { Row } from '../../widgets/dom.js' */
/** @import { Pane } from '../../widgets/panes.js' */

/** @param {Needs} needs @param {Uploads} uploads */
export function setUpAttaching(needs, uploads) {
  const { moveToDraft, outbox, panes, showNotice, signal, transfer } = needs;
  /** @type {Attachment[]} */
  let attachments = [];
  const focus = (/** @type {Pane} */ pane) => isTouch() || pane.part('message').focus();
  const listAttached = (/** @type {Pane} */ pane) => attachments.filter((attachment) => attachment.pane === pane.key);
  const detach = (/** @type {string} */ key) => (attachments = attachments.filter((other) => other.key !== key));
  /** The pane for which files are pasted or dropped. */
  const paneOf = (/** @type {Event} */ event) =>
    panes[Number(event.composedPath().includes($('thread')) || (panes[1].isVisible && !panes[0].isVisible))];

  /** Puts files above a message field, and resolves with whether all can be sent. @param {Pane} pane @param {File[]} files */
  async function add(pane, files, isPasted = false) {
    showNotice(needs.chats.open ? '' : 'Open a chat first.');
    if (!needs.chats.open) return false;
    openFileStorage();
    const time = new Date().toLocaleString('sv').slice(0, 16).replace(':', '.');
    const limit = transfer.fetchLimit();
    /** One at a time, because a photo takes much memory. @type {Promise<unknown>} */
    let previous = limit;
    const added = files.map((file) => {
      const name = fileName(isPasted && file.name === 'image.png' ? `picture ${time}.png` : file.name);
      const prepared = previous.then(async () => prepareFile(file, name, await limit));
      previous = prepared;
      return /** @type {Attachment} */ ({ key: needs.session.createKey(), pane: pane.key, file, name, prepared, forms: [] });
    });
    attachments.push(...added);
    draw();
    focus(pane);
    const notices = new Set();
    for (const attachment of added) {
      const { forms, problem, warning } = await attachment.prepared;
      Object.assign(attachment, { forms, form: forms[0] });
      // If it was sent meanwhile, the outbox shows the problem.
      const notice = warning ?? (attachments.includes(attachment) && problem);
      if (notice) notices.add(notice);
      if (problem) detach(attachment.key);
    }
    if (notices.size) showNotice([...notices].join(' '));
    draw();
    return added.every((attachment) => attachments.includes(attachment));
  }

  /** Sends what was typed, and this pane's attachments. Returns whether it could. @param {Pane} pane @param {string} typed @param {number} [target] */
  function send(pane, typed, target) {
    const attached = listAttached(pane);
    const [time, thread, isBroadcast] = [Date.now(), pane.log?.root || undefined, pane.isBroadcast];
    // In a reply, the text is a message of its own.
    const isSeparate = !attached.length || Boolean(target && typed.trim());
    if (isSeparate && !needs.messages.say(typed, time, target, thread, isBroadcast)) return false;
    if (!attached.length) return true;
    const text = isSeparate ? '' : needs.messages.checked(typed);
    if (!isSeparate && typed.trim() && !text) return false;
    if (!uploads.add(attached, { chat: needs.chats.open, text, time, target, thread, isBroadcast })) return isSeparate;
    for (const { key } of attached) detach(key);
    if (!thread) needs.messages.onAnswered();
    draw();
    return true;
  }

  /** A caption goes back into the message field. @param {string} key */
  function cancel(key) {
    const upload = uploads.actions.find((action) => action.key === key);
    if (upload) moveToDraft(upload);
    else detach(key);
    draw();
  }

  /** @param {Attachment | Action} item @param {Pane} pane */
  function makeRow(item, pane) {
    const { key } = item;
    const attachment = 'forms' in item ? item : undefined;
    const src = attachment && isPicture(attachment.file.type) && URL.createObjectURL(attachment.file);
    const preview = src ? [el('img', { src, alt: '' })] : [];
    for (const image of preview) {
      image.onload = () => URL.revokeObjectURL(image.src);
      // Its name says that it is a picture, and the browser knows better.
      image.onerror = () => (URL.revokeObjectURL(image.src), image.remove());
    }
    const choice = el('input', { type: 'checkbox', checked: Boolean(attachment?.form) && attachment?.form === attachment?.forms[1] });
    choice.onchange = () => {
      if (attachment) attachment.form = attachment.forms[Number(choice.checked)];
      draw();
    };
    const label = el('label', { title: 'It may be larger, and may tell where it was taken' }, choice, ' Send the original');
    const makeButton = (/** @type {string} */ text, /** @type {() => void} */ run) => button(text, { onclick: () => (run(), focus(pane)) });
    const buttons = [makeButton('Try again', () => outbox.retry(key)), makeButton('Cancel', () => cancel(key))];
    return el('li', {}, ...preview, el('div', {}, said('span', '', ''), ' ', el('small'), said('p', 'caption', '')), label, ...buttons);
  }

  /** @param {Action} upload */
  function describeState({ key, error }) {
    const progress = uploads.progressOf(key);
    if (error) return `Not sent: ${error}`;
    return progress === undefined ? 'sending…' : formatPercent(progress);
  }

  /** @param {Row} row @param {Attachment | Action} item */
  function updateRow(row, item) {
    const [title, state, caption, choice, retry] = all('span, small, p, label, button', row);
    const isAttached = 'forms' in item;
    put(title, `${isAttached ? (item.form ?? item).name : item.file?.name}`);
    put(state, isAttached ? sizeOf((item.form?.body ?? item.file).size) : describeState(item));
    put(caption, isAttached ? '' : item.text.replaceAll(BREAK, ' '));
    state.role = !isAttached && item.error ? 'alert' : null;
    choice.hidden = !isAttached || item.forms.length < 2;
    retry.hidden = isAttached || !item.error;
    if (!isAttached) put(retry, labelRetry(item));
  }

  function draw() {
    if (signal.aborted) return;
    // The browser asks before it leaves the page.
    const isAtRisk = attachments.length || uploads.hasUnstored || outbox.hasUnstored;
    window.onbeforeunload = isAtRisk ? (event) => event.preventDefault() : null;
    for (const pane of panes) {
      const items = [...uploads.actions.filter((action) => pane.shows(action)), ...listAttached(pane)];
      sync(pane.part('files'), items, (item) => makeRow(item, pane), updateRow);
    }
  }

  let [choosing] = panes;
  for (const pane of panes) {
    pane.part('attach').onclick = () => {
      choosing = pane;
      $('file').click();
    };
  }
  $('file').onchange = () => {
    add(choosing, [...($('file').files ?? [])]);
    $('file').value = '';
  };
  addEventListener(
    'paste',
    (event) => {
      const { clipboardData: data } = event;
      // A copied table is a text and a picture of it.
      if (!needs.chats.open || !data?.files.length || (data.getData('text') && data.getData('text/html'))) return;
      event.preventDefault();
      add(paneOf(event), [...data.files], true);
    },
    { signal },
  );
  const hover = (/** @type {boolean} */ isOver) => document.body.classList.toggle('dropping', isOver);
  addEventListener(
    'dragover',
    (event) => {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault();
      hover(true);
    },
    { signal },
  );
  addEventListener('dragleave', (event) => event.relatedTarget || hover(false), { signal });
  addEventListener(
    'drop',
    (event) => {
      hover(false);
      const files = [...(event.dataTransfer?.files ?? [])];
      if (!files.length) return;
      // Otherwise the browser leaves the page, and opens the file.
      event.preventDefault();
      add(paneOf(event), files);
    },
    { signal },
  );

  return { add, draw, send, count: () => attachments.length };
}
