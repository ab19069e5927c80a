// @ts-check
// What a person does with messages: writing, editing, reacting and deleting. Each goes into the outbox, and has its row here. Pure.

import { BLOCKED, asText, commandIn, isTooLong, mayHoldPassword, sentence } from '../connection/wire.js';
import { LIMITS } from './action-limits.js';
import { hashBase, sendEdit } from './edits.js';
import { plain } from './log.js';
import { pieces } from './text/pieces.js';

/** @import { Line, Reply } from '../connection/wire.js' */
/** @import { Action, ActionKind, NewAction } from './action-types.js' */
/** @import { Item, Reaction } from './item-types.js' */
/** @import { Log } from './log.js' */
/** @import { Store } from './store.js' */

/**
 * @typedef {object} MessageNeeds
 * @property {Store['outbox']} outbox
 * @property {Store['logs']} logs
 * @property {Store['chats']} chats
 * @property {Pick<Store['marks'], 'mark'>} marks
 * @property {Pick<Store['threads'], 'folds' | 'onErased'>} threads
 * @property {() => { open: string, me: string }} getPlace the open chat, and the account
 * @property {(text: string) => void} showNotice
 * @property {(id: number) => boolean} wasEdited tells of the message that was just read
 * @property {(line: Line) => void} onSent
 * @property {(before: string, after: string) => void} onEdited
 */

export class Messages {
  #needs;
  /** The unknown command that was refused last. */
  #unknown = '';
  /** The text that the person is sending although it looks like a password. */
  #confirmed = '';

  /** @param {MessageNeeds} needs */
  constructor(needs) {
    this.#needs = needs;
  }

  /** @type {Record<string, ActionKind>} */
  kinds = {
    message: {
      limit: LIMITS.day,
      describe: ({ target }) => (target ? 'Reply' : 'Message'),
      failure: 'Not sent',
      refusals: { ...BLOCKED, NO_SUCH_MESSAGE: 'The message that you replied to does not exist any more.' },
      toRequest: ({ chat, target, isBroadcast, text }) =>
        target ? [isBroadcast ? 'broadcast' : 'reply', target, text] : ['send', chat, text],
      onDone: (action, reply) => this.#onSent(action, reply),
    },
    edit: {
      limit: LIMITS.day,
      describe: () => 'Edit a message',
      failure: 'Not saved',
      refusals: BLOCKED,
      send: (action, attempt) => sendEdit(action, attempt, this.#needs.wasEdited),
      preview: (item, { text }) => Object.assign(item, { text, state: 'sending' }),
      onDone: (action) => this.#onEdited(action),
    },
    reaction: {
      limit: LIMITS.day,
      describe: ({ isOn, value }) => (isOn ? `React with ${value}` : `Remove the reaction ${value}`),
      refusals: BLOCKED,
      toRequest: ({ isOn, target = 0, value = '' }) => [isOn ? 'react' : 'unreact', target, value],
      preview: (item, action) => Object.assign(item, { reactions: applyReaction(item.reactions ?? [], action), waitingLabel: 'sending…' }),
      onDone: (action) => this.#learn(action, action.isOn ? 'reacted' : 'unreacted', `${action.target}|${action.value}`),
    },
    delete: {
      limit: LIMITS.week,
      describe: () => 'Delete a message',
      failure: 'Not deleted',
      refusals: { FORBIDDEN: 'You may not delete this message.' },
      isHarmless: (code) => code === 'NO_SUCH_MESSAGE',
      toRequest: ({ fields = [], target = 0 }) => [...fields, target],
      preview: (item) => Object.assign(item, { state: 'sending deleting', waitingLabel: 'deleting…' }),
      onDone: ({ chat, target = 0 }, { code }) => {
        if (!code) this.#needs.threads.onErased(chat, [target]);
        this.#needs.logs.amend([target]);
      },
    },
  };

  /** The messages of a chat that wait or were refused. @param {string} chat */
  listUnsent(chat) {
    return this.#needs.outbox.actions.filter((action) => action.kind === 'message' && action.chat === chat);
  }

  /**
   * Sends what was typed to the open chat, and returns whether it could. It may reply to the message `target`, in the panel of a `thread`.
   * @param {string} typed @param {number} time @param {number} [target] @param {number} [thread]
   */
  say(typed, time, target, thread, isBroadcast = false) {
    const text = this.checked(typed);
    if (!text) return false;
    const { open: chat } = this.#needs.getPlace();
    if (!thread) this.onAnswered();
    return this.#needs.outbox.add(...this.split({ chat, text, time, target, thread, isBroadcast }));
  }

  /** The person has written into the open chat, and so has read it. */
  onAnswered() {
    this.#needs.marks.mark = Infinity;
  }

  /** Returns the actions that send a text, which may take several messages. @param {Omit<NewAction, 'kind'>} whole @returns {NewAction[]} */
  split(whole) {
    const after = this.#needs.chats.newest;
    // Outside a thread, only the first part quotes the original.
    return pieces(whole.text ?? '').map((text, at) => ({
      ...whole,
      kind: 'message',
      text,
      after,
      target: at && !whole.thread ? undefined : whole.target,
    }));
  }

  /** Whether a text looks like a command with a password, and the person has not confirmed it. @param {string} typed */
  needsConfirmation(typed) {
    const text = asText(typed);
    return text !== this.#confirmed && mayHoldPassword(text);
  }

  /** Lets `send` send such a text, this once. @param {string} typed @param {() => void} send */
  confirm(typed, send) {
    this.#confirmed = asText(typed);
    send();
    this.#confirmed = '';
  }

  /** What was typed, as the text of a message. Nothing if it must not be sent. @param {string} typed */
  checked(typed) {
    const { open, me } = this.#needs.getPlace();
    const text = asText(typed);
    if (!text || !open || !me) return '';
    // Meant for one person perhaps, it must not reach a room.
    const command = text === this.#confirmed ? '' : commandIn(text);
    const isSecret = this.needsConfirmation(text);
    if (isSecret || command || isTooLong(text)) {
      this.#unknown = command;
      const unknown = command
        ? `Unknown command: ${command}. Type /help for the commands, or begin with // to send this as a message.`
        : sentence('TOO_LONG');
      this.#needs.showNotice(`Not sent. ${isSecret ? 'This looks like a command with a password, and others would read it.' : unknown}`);
      return '';
    }
    // `//TODO` is code, unless `/TODO` was refused before.
    const isAgain = this.#unknown && commandIn(text.slice(1)) === this.#unknown;
    return isAgain ? text.slice(1) : text;
  }

  /**
   * The person's last message in the open chat or in a thread of it. One that is not sent has a `key` in place of an `id`.
   * @param {Log} [thread] @returns {Partial<Item> | undefined}
   */
  findLast(thread) {
    const { open, me } = this.#needs.getPlace();
    const unsent = this.listUnsent(open).findLast((action) => !thread || action.thread === thread.root);
    if (unsent) return { key: unsent.key, text: unsent.text };
    const own = ((thread ?? this.#needs.logs.get(open))?.lines ?? []).filter(({ from }) => from === me).map((line) => ({ ...line }));
    this.#needs.outbox.preview(own);
    return own.findLast(({ state }) => !state?.includes('deleting'));
  }

  /** Takes a message out of the outbox if no replica can have it, and returns whether it has. @param {string} key */
  takeBack(key) {
    const action = this.#needs.outbox.actions.find((one) => one.key === key);
    if (!action || (action.isBegun && (!action.error || action.isOverdue))) return false;
    this.#needs.outbox.discard(key);
    return true;
  }

  /**
   * Changes the text of a message, and returns whether it could.
   * @param {number} target @param {string} typed @param {string} [base] the hash of the text from which the person started, by default the shown one
   */
  edit(target, typed, base) {
    const shown = this.#findShown(target).text;
    base ??= shown && hashBase(shown);
    const text = asText(typed);
    const isLong = pieces(text).length > 1;
    const isSecret = this.needsConfirmation(text);
    if (isLong || isSecret) this.#needs.showNotice(`Not saved. ${isSecret ? 'Others would read the password.' : sentence('TOO_LONG')}`);
    if (!text || isLong || isSecret) return false;
    const isUnchanged = hashBase(text) === base || text === shown;
    return isUnchanged || this.#add({ kind: 'edit', target, text, base });
  }

  /** Adds a reaction of this person, spelled as others have spelled it, or takes it back. @param {number} target @param {string} emoji */
  react(target, emoji) {
    const { reactions = [] } = this.#findShown(target);
    const same = reactions.filter(({ kind, names, others }) => plain(kind) === plain(emoji) && names.length + others);
    const own = same.filter(({ names }) => names.includes(this.#needs.getPlace().me));
    for (const { kind } of own) this.#add({ kind: 'reaction', target, value: kind, isOn: false });
    if (!own.length) this.#add({ kind: 'reaction', target, value: same[0]?.kind ?? emoji, isOn: true });
  }

  /**
   * `unsend` also removes a direct message from the other mailbox, and `admin erase` removes another person's message.
   * @param {number} target @param {'erase' | 'unsend' | 'admin erase'} request
   */
  erase(target, request = 'erase', chat = this.#needs.getPlace().open) {
    this.#needs.outbox.add({ kind: 'delete', chat, target, fields: request.split(' ') });
  }

  /** @param {Omit<NewAction, 'chat'>} action */
  #add(action) {
    return this.#needs.outbox.add({ ...action, chat: this.#needs.getPlace().open });
  }

  /** A message of the open chat as it will be after the actions that wait. @param {number} id */
  #findShown(id) {
    const log = this.#needs.logs.holding(id);
    const item = /** @type {Item} */ ({ ...log?.find(id), ...log?.about.get(id), id });
    this.#needs.outbox.preview([item]);
    return item;
  }

  /** The connection that makes a change gets no event about it. @param {Action} action @param {string} what @param {string} value */
  #learn({ chat, account }, what, value) {
    for (const log of this.#needs.logs.list(chat || undefined)) {
      log.learn(what, account, value);
      log.isSaved = false;
    }
  }

  /** @param {Action} action @param {Reply} reply */
  #onSent(action, { fields = [] }) {
    const { outbox, logs, chats, threads, onSent } = this.#needs;
    const { key, account, text, target, isBroadcast } = action;
    const [, , to, id, time] = fields;
    /** @type {Item} */
    const line = { id: Number(id), from: account, to, time: Date.parse(time), text, key };
    // A waiting message with the same text must not be taken for this one.
    for (const other of this.listUnsent(action.chat))
      if (other.text === text && other.key !== key) outbox.update(other.key, { after: line.id });
    if (target) this.#learn(action, 'replied', `${id}|${target}`);
    if (target && isBroadcast) this.#learn(action, 'broadcast', id);
    else if (target && threads.folds(to)) line.isFolded = true;
    logs.add(to, line);
    if (logs.get(to)?.asked) logs.checkNext(to);
    chats.count(line);
    onSent(line);
  }

  /** @param {Action} action */
  #onEdited(action) {
    const { logs, onEdited } = this.#needs;
    const { target = 0, text } = action;
    const [before] = logs.list().flatMap((log) => log.find(target)?.text ?? []);
    this.#learn(action, 'edited', `${target}`);
    logs.amend([target], text);
    if (before) onEdited(before, text);
  }
}

/** Returns the reactions of a message as they will be after an action. @param {Reaction[]} reactions @param {Action} action */
function applyReaction(reactions, { value = '', isOn, account }) {
  const isSame = (/** @type {Reaction} */ { kind }) => plain(kind) === plain(value);
  const old = reactions.find((one) => one.kind === value) ?? reactions.find(isSame);
  const { kind = value, names = [], others = 0 } = old ?? {};
  const changed = { kind, others, names: isOn ? [...new Set([...names, account])] : names.filter((name) => name !== account) };
  const all = old ? reactions.map((one) => (one === old ? changed : one)) : [...reactions, changed];
  return all.filter((one) => one.names.length + one.others);
}
