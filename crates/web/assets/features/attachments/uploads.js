// @ts-check
// The files in the outbox: their row in its table, and the bytes that belong to each action.

import { BLOCKED } from '../../connection/wire.js';
import { LIMITS } from '../../store/action-limits.js';
import { loadActions } from '../../store/action-storage.js';
import { deleteUnneededFiles, loadFile, storeFile } from './file-storage.js';
import { prepareFile } from './prepare-file.js';
import { hasChanged } from '../../store/inputs.js';

/** @import { Transfer } from '../../connection/transfer.js' */
/** @import { FileForm, PreparedFile } from './prepare-file.js' */
/** @import { Action, ActionKind, Attempt, NewAction } from '../../store/action-types.js' */
/** @import { Keep } from '../../store/keep.js' */
/** @import { Messages } from '../../store/messages.js' */
/** @import { Outbox } from '../../store/outbox.js' */

/**
 * A file above the message field of a `pane`, before it is sent. It has its `forms`, and the chosen `form`, once it is prepared.
 * @typedef {object} Attachment
 * @property {string} key
 * @property {string} pane
 * @property {File} file
 * @property {string} name
 * @property {Promise<PreparedFile>} prepared
 * @property {FileForm[]} forms
 * @property {FileForm} [form]
 */

/** The server's limit for the text that goes with a file. */
const CAPTION_BYTES = 1024;

/** Such a text follows its file as a message. @param {string} text */
export const isLongCaption = (text) => new TextEncoder().encode(text).length > CAPTION_BYTES;

/** @param {Action} action @param {string} name */
function buildPath({ chat, text, target, isBroadcast }, name) {
  const to = chat.startsWith('#') ? `rooms/${encodeURIComponent(chat.slice(1))}` : `users/${encodeURIComponent(chat)}`;
  const caption = text && !isLongCaption(text) ? `&text=${encodeURIComponent(text)}` : '';
  const reply = target ? `&reply=${target}${isBroadcast ? '&broadcast' : ''}` : '';
  return `/${to}?file=${encodeURIComponent(name)}${caption}${reply}`;
}

/** @typedef {{ outbox: Outbox, keep: Keep, transfer: Transfer, split: Messages['split'], makeRoom(): Promise<unknown>, onChanged(): void }} UploadNeeds */

export class Uploads {
  #needs;
  /** The files that were sent from this tab, by the keys of their actions. @type {Map<string, { prepared: Promise<PreparedFile>, isStored: boolean }>} */
  #own = new Map();
  /** How much of each running upload is sent, from 0 to 1. @type {Map<string, number>} */
  #progress = new Map();
  /** Counts the files that this tab has stored. */
  #storedCount = 0;

  /** @param {UploadNeeds} needs */
  constructor(needs) {
    this.#needs = needs;
    /** @type {Record<string, ActionKind>} */
    this.kinds = {
      file: {
        limit: LIMITS.day,
        describe: ({ file }) => `File ${file?.name}`,
        failure: 'Not sent',
        refusals: {
          ...BLOCKED,
          NO_SUCH_MESSAGE: 'The message that you replied to does not exist any more.',
          TOO_LONG: 'It is too large.',
          TOO_MANY: 'The server has no room for more files.',
          UNREACHABLE: 'No server answers.',
        },
        // Another tab has sent it, and had prepared it differently.
        isHarmless: (code) => code === 'KEY_REUSED',
        isBulky: true,
        listLanes: ({ chat }) => [chat, 'all uploads'],
        send: (action, attempt) => this.#upload(action, attempt),
        onDone: (action) => this.#sendLongCaption(action),
      },
    };
  }

  get actions() {
    return this.#needs.outbox.actions.filter(({ kind }) => kind === 'file');
  }

  /** Whether a file would be lost with this page. */
  get hasUnstored() {
    return [...this.#own.values()].some(({ isStored }) => !isStored);
  }

  /** @param {string} key */
  progressOf(key) {
    return this.#progress.get(key);
  }

  /**
   * Puts attachments into the outbox, and returns whether it could. One that is still being prepared is stored as it was chosen.
   * @param {Attachment[]} attachments @param {Omit<NewAction, 'kind'>} common its text goes with one of the files
   */
  add(attachments, { text = '', ...common }) {
    const captioned = attachments.at(isLongCaption(text) ? -1 : 0);
    const actions = attachments.map((attachment) => {
      const { key, file, name, form, prepared } = attachment;
      const own = { prepared: form ? Promise.resolve({ forms: [form] }) : prepared, isStored: false };
      this.#own.set(key, own);
      this.#store(key, form?.body ?? file).then((isStored) => {
        own.isStored = isStored;
        this.#storedCount++;
        // The action or the login may have ended meanwhile.
        this.tidy();
        this.#needs.onChanged();
      });
      return {
        ...common,
        kind: 'file',
        key,
        text: attachment === captioned ? text : '',
        file: { name: form?.name ?? name, isPrepared: Boolean(form) },
      };
    });
    return this.#needs.outbox.add(...actions);
  }

  /** The stored copy of the chats can be fetched again, so it gives way to a file. @param {string} key @param {Blob} body */
  async #store(key, body) {
    if (await storeFile(key, body)) return true;
    await this.#needs.makeRoom();
    return storeFile(key, body);
  }

  /** Deletes the bytes that no action needs any more. */
  tidy() {
    const keys = this.actions.map(({ key }) => key);
    for (const key of this.#own.keys()) if (!keys.includes(key)) this.#own.delete(key);
    if (hasChanged(this, [keys, this.#storedCount])) tidyFiles(this.#needs.keep);
  }

  /** @param {Action} action @returns {Promise<PreparedFile>} */
  async #load({ key, file }) {
    const { name = '', isPrepared } = file ?? {};
    const own = this.#own.get(key);
    if (own) return own.prepared;
    const body = await loadFile(key);
    if (!body) return { forms: [], problem: 'This browser could not keep the file. Attach it again.' };
    if (isPrepared) return { forms: [{ name, body }] };
    return prepareFile(new File([body], name, { type: body.type }), name, await this.#needs.transfer.fetchLimit());
  }

  /** @param {Action} action @param {Attempt} attempt */
  async #upload(action, { signal, onSetback, finish }) {
    const { key } = action;
    const { forms, problem } = await this.#load(action);
    if (problem) return finish({ code: 'BAD_REQUEST', problem, data: [] });
    const [{ name, body }] = forms;
    const onProgress = (/** @type {number} */ part) => {
      this.#progress.set(key, part);
      this.#needs.onChanged();
    };
    const onFailure = () => {
      this.#progress.delete(key);
      onSetback();
    };
    const http = await this.#needs.transfer.request(buildPath(action, name), {
      upload: { key, body },
      signal,
      onProgress,
      onSetback: onFailure,
    });
    const [, code] = (await http?.response.text())?.split('|') ?? [];
    this.#progress.delete(key);
    if (signal.aborted) return undefined;
    if (!http) return finish({ code: 'UNREACHABLE', data: [] });
    if (http.status === 200) return finish({ data: [] });
    // A proxy may have a limit of its own, and knows no codes.
    return finish({ code: http.status === 413 ? 'TOO_LONG' : code || 'BAD_REQUEST', data: [] });
  }

  /** The messages take the file's place in the order. Their keys follow from its key, because every tab may add them. @param {Action} action */
  #sendLongCaption({ key, order, chat, text, time }) {
    if (!isLongCaption(text)) return;
    const parts = this.#needs.split({ chat, text, time });
    this.#needs.outbox.add(...parts.map((part, at) => ({ ...part, key: `${key}-${at}`, order: order + (at + 1) / (parts.length + 1) })));
  }
}

/** Deletes the stored files that no action of any account needs. @param {Keep} keep */
export const tidyFiles = (keep) => deleteUnneededFiles(() => loadActions(keep).flatMap(({ key, file }) => (file ? key : [])));
