// @ts-check
// Files: those that wait above the message field, uploads, and the files of the conversation.
//
// An upload keeps its key until a replica has answered, so the file is stored once, however many replicas fail meanwhile.

import { $, all, button, el, isTouch, put, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';
import { isPicture, setUpPictures } from './pictures.js';
import { mayHaveLocation, preparePicture } from './prepare-picture.js';
import { mayBeText } from './text-files.js';
import { removeVideoLocation } from './video-location.js';
import { mayBeVideo } from './videos.js';
import { showAttachment } from './viewer.js';
import { CUT_OFF } from '../../connection/requests.js';
import { BLOCKED, BREAK, inside, sentence, unturned } from '../../connection/wire.js';

/** The server's limits for the name of a file, and for the text that goes with it. */
const NAME_BYTES = 128;
const TEXT_BYTES = 1024;
/** After so long without progress, the next replica is tried; sooner if the page is connected to another one by then. */
const SILENCE = 30_000;
const SILENCE_LEFT = 3000;
/** Buffers may hold so many bytes that count as sent, and pass on only so many in a millisecond. */
const BUFFERED = 4_000_000;
const SLOWEST = 8;
const AGAIN = 1000;
/** How often a request checks whether the chat has moved to another replica. */
const WATCH = 100;
/** A request is repeated for so long after the first try that failed. For an upload, an outage of the chat does not count. */
const PATIENCE = 60_000;
/** On a working connection, a line waits at most this long for a file that was sent before it. */
const LINE_WAIT = 2000;

/** A name that the server takes, with the same extension. @param {string} name */
export function fileName(name) {
  const clean =
    unturned(name)
      .replace(/[/\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/gu, '_')
      .trim() || 'file';
  const [end] = clean.match(/\.[^.]{1,16}$/u) ?? [''];
  const begin = clean.slice(0, clean.length - end.length);
  const room = new Uint8Array(NAME_BYTES - new TextEncoder().encode(end).length);
  return begin.slice(0, new TextEncoder().encodeInto(begin, room).read) + end;
}

/** @param {number} bytes */
export function sizeOf(bytes) {
  const size = bytes / 1024;
  return size < 1000 ? `${Math.ceil(size)} KB` : `${Number((size / 1024).toFixed(1))} MB`;
}

/** @param {string} text */
const isLong = (text) => new TextEncoder().encode(text).length > TEXT_BYTES;
const percent = (/** @type {number} */ part) => `${Math.min(99, Math.floor(part * 100))} %`;

/** @param {string} name @param {Blob} blob */
export function save(name, blob) {
  const href = URL.createObjectURL(blob);
  el('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), PATIENCE);
}

/** @param {Talk} talk @param {Pane[]} panes the chat's, and the thread's @param {Keep} tab @param {Link} link @param {Acts} page */
export function setUpFiles(talk, panes, tab, link, { fail, showNotice }) {
  let isBusy = false;
  const isServed = () => talk.isIn && talk.hasQuorum;
  const focus = (/** @type {Pane} */ pane) => isTouch() || pane.part('message').focus();
  /** The pane for which files are pasted or dropped. */
  const paneOf = (/** @type {Event} */ event) =>
    panes[Number(event.composedPath().includes($('thread')) || (panes[1].isVisible && !panes[0].isVisible))];
  const pictures = setUpPictures(talk, load, save);

  // ---- requests

  /**
   * One try at one replica. The status is 0 if it does not answer.
   * @param {string} path @param {(part: number) => void} tell @param {() => unknown} isOver @param {Upload} [upload] @param {AbortSignal} [signal]
   * @returns {Promise<XMLHttpRequest>}
   */
  const attempt = (path, tell, isOver, upload, signal) =>
    new Promise((resolve) => {
      const { door, dials } = link;
      const http = new XMLHttpRequest();
      let movedAt = Date.now();
      let buffered = 0;
      const watch = setInterval(() => {
        // While the chat keeps its connection, the replica is there, and itself ends an upload that has stopped.
        const patience = door === link.door ? SILENCE + (dials === link.dials ? buffered / SLOWEST : 0) : SILENCE_LEFT;
        // A replica without a leader may still take bytes, but cannot store them.
        const isInVain = talk.isIn && link.cutOff.has(door);
        if (isOver() || isInVain || Date.now() - movedAt > patience) http.abort();
      }, WATCH);
      if (signal) signal.onabort = () => http.abort();
      http.open(upload ? 'POST' : 'GET', door + path);
      http.responseType = 'blob';
      const login = new TextEncoder().encode(`${talk.me}:${talk.login.account?.secret}`);
      http.setRequestHeader('Authorization', `Basic ${btoa(String.fromCharCode(...login))}`);
      if (upload) {
        http.setRequestHeader('Idempotency-Key', upload.key);
        upload.stop = () => http.abort();
        link.upload = door;
      }
      (upload ? http.upload : http).onprogress = ({ loaded: moved, total }) => {
        movedAt = Date.now();
        link.moved(door, performance.now());
        if (upload) buffered = Math.min(moved, BUFFERED);
        if (total) tell(moved / total);
      };
      http.onloadend = () => {
        clearInterval(watch);
        if (upload) link.upload = '';
        // The question of the chat may be right behind it.
        if (http.status || isOver()) link.moved(door, performance.now());
        resolve(http);
      };
      http.send(upload?.body);
    });

  /**
   * Repeats a request until a replica answers it. Gives nothing if none does, or if the answer is not wanted any more.
   * @param {string} path @param {(part: number) => void} [tell] @param {Upload} [upload] @param {AbortSignal} [signal]
   */
  async function ask(path, tell = () => {}, upload, signal) {
    const { me } = talk;
    let end = Infinity;
    // Signed out, or cancelled.
    const isOver = () => talk.me !== me || signal?.aborted || (upload && !talk.uploads.includes(upload));
    while (!isOver() && Date.now() < end) {
      const door = talk.isIn ? link.door : '';
      if (door) {
        const http = await attempt(path, tell, isOver, upload, signal);
        if (!/^(0|408|429|50[0-4])$/.test(`${http.status}`)) return http;
        const [, code] = (await http.response?.text())?.split('|') ?? [];
        if (CUT_OFF.includes(code) && talk.isIn && door === link.door) talk.shell.moveOn();
      }
      if (upload) upload.isInterrupted = true;
      end = upload && !isServed() ? Infinity : Math.min(end, Date.now() + PATIENCE);
      // The pause ends early when another replica serves.
      const due = Date.now() + AGAIN;
      while (Date.now() < due && !(talk.isIn && link.door !== door)) await new Promise((next) => setTimeout(next, WATCH));
    }
  }

  /**
   * The bytes of a file, or why there are none.
   * @param {number} id @param {AbortSignal} [signal] @param {(part: number) => void} [tell] @returns {Promise<Blob | string>}
   */
  async function load(id, signal, tell) {
    const http = await ask(`/files/${id}`, tell, undefined, signal);
    if (http?.status === 200) return http.response;
    return http ? 'This file does not exist any more.' : 'No server answers.';
  }

  // ---- sending

  /** What is wrong with a file, if anything. @param {Upload} upload @param {number} most */
  async function check(upload, most) {
    const name = inside(upload.name);
    if (!most) return 'Files cannot be sent here. Send a link, or paste the text of the file.';
    const { file } = upload;
    const drawn = (await preparePicture(file, most).catch(() => null)) ?? (await removeVideoLocation(file));
    if ((drawn ?? file).size > most) return `${name} is too large: this server takes files of up to ${sizeOf(most)}.`;
    // A copy: the file can change before it is sent.
    const bytes = await (file.size > most ? drawn : file)?.arrayBuffer().catch(() => null);
    if (!bytes) return `${name} is a folder or cannot be read. Folders can be sent as an archive.`;
    if (!bytes.byteLength) return `${name} is empty.`;
    const original = { body: new Blob([bytes]), name: upload.name };
    Object.assign(upload, original);
    if (!drawn && mayHaveLocation(file)) showNotice(`${name} will be sent as it is, and may tell where it was taken.`);
    if (!drawn || drawn === file) return '';
    const ending = drawn.type === 'image/jpeg' ? '.jpg' : drawn.type.replace('image/', '.');
    const small = { body: drawn, name: drawn.type === file.type ? upload.name : fileName(upload.name.replace(/(\.\w+)?$/, ending)) };
    Object.assign(upload, small, file.size <= most && { forms: [small, original] });
    return '';
  }

  /** Puts files above a message field. @param {Pane} pane @param {File[]} files */
  async function add(pane, files, isPasted = false) {
    const { open: chat } = talk;
    if (!chat) return fail('Open a chat first.');
    const time = new Date().toLocaleString('sv').slice(0, 16).replace(':', '.');
    const fresh = files.map((file) => {
      const name = fileName(isPasted && file.name === 'image.png' ? `picture ${time}.png` : file.name);
      return /** @type {Upload} */ ({ key: talk.shell.key(), chat, pane: pane.key, file, name, text: '', done: 0 });
    });
    talk.uploads.push(...fresh);
    fail('');
    draw();
    focus(pane);
    const http = await ask('/files');
    // Without an answer, the upload itself finds out.
    const most = http?.status === 200 ? Number(await http.response.text()) : http ? 0 : Infinity;
    const problems = new Set();
    for (const upload of fresh) {
      const problem = await check(upload, most);
      if (problem) cancel(upload);
      if (problem) problems.add(problem);
    }
    if (problems.size) fail([...problems].join(' '));
    draw();
    pump();
  }

  /** Sends what was typed, and the files that wait in this pane. @param {Pane} pane @param {string} typed @param {number} [original] */
  function send(pane, typed, original) {
    const waiting = talk.uploads.filter((upload) => upload.pane === pane.key && !upload.isSent);
    // In a reply, the text is a message of its own.
    if (!waiting.length || (original && typed.trim())) {
      if (!talk.outbox.say(typed, Date.now(), original, pane.log?.root || undefined, pane.isBroadcast)) return false;
      typed = '';
    }
    const text = talk.outbox.checked(typed);
    if (typed.trim() && !text) return false;
    // A long text follows the files as a message. A short one belongs to the first file.
    if (text) waiting[isLong(text) ? waiting.length - 1 : 0].text = text;
    for (const upload of waiting) {
      upload.isSent = true;
      upload.original = original;
      upload.isBroadcast = pane.isBroadcast;
      upload.isInterrupted = !isServed();
      upload.earlierLines = talk.outbox.lines.filter(({ chat }) => chat === upload.chat).map(({ key }) => key);
      setTimeout(() => {
        upload.isSlow = true;
        pump();
      }, LINE_WAIT);
    }
    if (!pane.isThread) talk.marks.mark = Infinity;
    // Another try for those that no replica has answered.
    talk.uploads.forEach((upload) => !upload.isRefused && (upload.error = ''));
    draw();
    pump();
    return true;
  }

  /** Sends the next file, and the lines that no longer wait for one. */
  async function pump() {
    talk.outbox.pump();
    const upload = talk.uploads.find(({ isSent, isRefused }) => isSent && !isRefused);
    if (isBusy || !upload?.body || upload.error || talk.outbox.isBehindLine(upload)) return;
    isBusy = true;
    const { chat, name, text } = upload;
    const to = chat.startsWith('#') ? `rooms/${encodeURIComponent(chat.slice(1))}` : `users/${encodeURIComponent(chat)}`;
    const more = text && !isLong(text) ? `&text=${encodeURIComponent(text)}` : '';
    const reply = upload.original ? `&reply=${upload.original}${upload.isBroadcast ? '&broadcast' : ''}` : '';
    const http = await ask(
      `/${to}?file=${encodeURIComponent(name)}${more}${reply}`,
      (part) => {
        upload.done = part;
        draw();
      },
      upload,
    );
    const [, code] = (await http?.response.text())?.split('|') ?? [];
    isBusy = false;
    if (!talk.uploads.includes(upload)) return pump();
    if (http?.status === 200) {
      remove(upload);
      if (isLong(text)) talk.outbox.queueAfterFile(text, chat, Date.now());
    } else {
      const own = { ...BLOCKED, TOO_LONG: 'It is too large.', TOO_MANY: 'The server has no room for more files.' };
      // A proxy may have a limit of its own, and knows no codes.
      upload.error = http ? sentence(http.status === 413 ? 'TOO_LONG' : code, own) : 'No server answers.';
      // Nothing was stored: the next try is an upload of its own.
      if (http) Object.assign(upload, { isRefused: true, key: talk.shell.key() });
      if (code === 'NO_SUCH_MESSAGE') upload.original = undefined;
      if (!panes.some((pane) => pane.key === upload.pane && pane.isVisible))
        fail(`${inside(name)} was not sent to ${inside(chat)}. ${upload.error}`);
    }
    draw();
    pump();
  }

  /** @param {Upload} upload */
  function remove(upload) {
    talk.uploads = talk.uploads.filter((other) => other !== upload);
    draw();
  }

  /** @param {Upload} upload */
  function cancel(upload) {
    remove(upload);
    upload.stop?.();
    giveBack(upload);
    pump();
  }

  /** The text of a file that is not sent can be sent without it. @param {Upload} upload */
  function giveBack({ chat, text }) {
    const draft = `draft ${chat}`;
    if (!text || tab.get(draft)) return;
    tab.set(draft, text.replaceAll(BREAK, '\n'));
    if (chat !== talk.open || $('message').value) return;
    $('message').value = tab.get(draft);
    $('message').oninput();
  }

  /** @param {Upload} upload @param {Pane} pane */
  function makeRow(upload, pane) {
    const { file } = upload;
    const src = isPicture(file.type) && URL.createObjectURL(file);
    const preview = src ? [el('img', { src, alt: '' })] : [];
    for (const image of preview) {
      image.onload = () => URL.revokeObjectURL(image.src);
      // Its name says that it is a picture, and the browser knows better.
      image.onerror = () => (URL.revokeObjectURL(image.src), image.remove());
    }
    const again = () => {
      Object.assign(upload, { error: '', isRefused: false });
      draw();
      pump();
    };
    const act = (/** @type {string} */ text, /** @type {() => void} */ deed) => button(text, { onclick: () => (deed(), focus(pane)) });
    const choice = el('input', {
      type: 'checkbox',
      onchange: () => (Object.assign(upload, upload.forms?.[Number(choice.checked)]), draw()),
    });
    choice.checked = Boolean(upload.forms) && upload.body === upload.forms?.[1].body;
    const label = el('label', { title: 'It may be larger, and may tell where it was taken' }, choice, ' Send the original');
    return el(
      'li',
      {},
      ...preview,
      el('div', {}, said('span', '', ''), ' ', el('small')),
      label,
      act('Try again', again),
      act('Cancel', () => cancel(upload)),
    );
  }

  /** @param {Row} row @param {Upload} upload */
  function updateRow(row, { file, body = file, name, forms, isSent, done, error }) {
    const [title, state, label, again] = all('span, small, label, button', row);
    state.role = error ? 'alert' : null;
    put(title, name);
    put(state, error ? `Not sent: ${error}` : isSent ? percent(done) : sizeOf(body.size));
    label.hidden = isSent || !forms;
    again.hidden = !error;
  }

  /** Shows the files that wait in the open chat, and releases pictures that are gone. */
  function draw() {
    // The browser asks before it leaves the page.
    window.onbeforeunload = talk.uploads.length ? (event) => event.preventDefault() : null;
    for (const pane of panes)
      sync(
        pane.part('files'),
        talk.uploads.filter((upload) => upload.pane === pane.key),
        (upload) => makeRow(upload, pane),
        updateRow,
      );
    pictures.tidy();
  }

  // ---- in the conversation

  /** The file of a message. @param {Pane} pane @param {Item} item */
  function show(pane, { id, file }) {
    const { type, bytes, name } = /** @type {Attached} */ (file);
    const saver = button('Save');
    let isSaving = false;
    saver.onclick = async () => {
      if (isSaving) return;
      isSaving = true;
      const found = await load(id, undefined, (part) => put(saver, percent(part)));
      isSaving = false;
      put(saver, 'Save');
      if (typeof found === 'string') fail(found);
      else save(name, found);
    };
    const label = mayBeVideo(name) ? 'Play' : !isPicture(type) && mayBeText(name) && 'View';
    const viewer = label ? [button(label, { onclick: () => showAttachment(name, (signal) => load(id, signal)) }), ' '] : [];
    const row = [icon('file'), el('div', {}, said('span', '', name), ' ', el('small', {}, sizeOf(bytes))), ' ', ...viewer, saver];
    return isPicture(type) ? pictures.show(pane, id, { type, bytes, name }, sizeOf(bytes), row) : el('div', { className: 'file' }, ...row);
  }

  // ---- what people do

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
  addEventListener('paste', (event) => {
    const { clipboardData: data } = event;
    // A copied table is a text and a picture of it.
    if (!talk.open || !data?.files.length || (data.getData('text') && data.getData('text/html'))) return;
    event.preventDefault();
    add(paneOf(event), [...data.files], true);
  });
  const hover = (/** @type {boolean} */ isOver) => document.body.classList.toggle('dropping', isOver);
  addEventListener('dragover', (event) => {
    if (!event.dataTransfer?.types.includes('Files')) return;
    event.preventDefault();
    hover(true);
  });
  addEventListener('dragleave', (event) => event.relatedTarget || hover(false));
  addEventListener('drop', (event) => {
    hover(false);
    const files = [...(event.dataTransfer?.files ?? [])];
    if (!files.length) return;
    // Otherwise the browser leaves the page, and opens the file.
    event.preventDefault();
    add(paneOf(event), files);
  });
  addEventListener('pagehide', () => talk.uploads.forEach(giveBack));

  /** Follows a change in the conversation, such as the answer to a line for which a file has waited. */
  function update() {
    draw();
    pump();
  }
  return { add, draw: update, send, show };
}
