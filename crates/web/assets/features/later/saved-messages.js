// @ts-check
// The messages that the person has saved for later. The cluster keeps their ids and sends the reminders; texts are fetched when they are
// shown, and the stored copy has only the ids. Pure.

import { countDown } from '../../connection/durations.js';
import { message } from '../../connection/wire.js';
import { LIMITS } from '../../store/action-limits.js';
import { describeSaved } from './times.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Action, ActionKind } from '../../store/action-types.js' */
/** @import { Item } from '../../store/item-types.js' */

/** `due` is the time of the reminder, or 0. @typedef {{ id: number, chat: string, due: number }} SavedItem */

const DONE = 'done';
/** For a reminder whose time has come while it waited. */
const AT_ONCE = '1s';
const REFUSALS = { TOO_MANY: 'You have saved 1,000 messages. Mark some as done first.' };

/** @param {string[]} fields those of a `later` line, after its first @returns {SavedItem} */
const parseItem = ([id, chat, due]) => ({ id: Number(id), chat, due: Date.parse(due) || 0 });

export class SavedMessages {
  /** All items by their ids, in the order of saving, as they will be after the actions that wait. @type {Map<number, SavedItem>} */
  items = new Map();
  isKnown = false;
  /** @type {Map<number, SavedItem>} */
  #stored = new Map();
  /** @type {Action[]} */
  #waiting = [];
  /** The messages that have been requested. One that has not arrived is `undefined`. @type {Map<number, Line | undefined>} */
  #lines = new Map();
  /** The items that are shown without their messages. @type {Map<number, string>} */
  #wanted = new Map();
  #isStale = true;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** The `value` of an action is the last field of `later`. @type {Record<string, ActionKind>} */
  kinds = {
    later: {
      limit: LIMITS.day,
      describe: ({ value }) => (value === DONE ? 'Remove from Later' : 'Save for later'),
      refusals: REFUSALS,
      listLanes: ({ target }) => [`later ${target}`],
      toRequest: ({ target = 0, value }) => ['later', target, ...(value ? [value] : [])],
      onDone: (action, _, { isRepeat }) => {
        applyAction(this.#stored, action);
        this.#isStale ||= isRepeat;
      },
      onChanged: (actions) => {
        this.#waiting = actions.filter(({ error }) => !error);
        this.#update();
      },
    },
    remind: {
      limit: LIMITS.day,
      describe: () => 'Reminder',
      failure: 'Not set',
      refusals: REFUSALS,
      // An earlier attempt had more of its duration left.
      isHarmless: (code) => code === 'KEY_REUSED',
      // A repeat gets the first answer to each key, and so the same id.
      send({ key, chat, text, value = '' }, { age, ask, finish }) {
        const when = countDown(value, age) ?? AT_ONCE;
        ask(['send', chat, text], (sent) => (sent.fields ? ask(['later', sent.fields[3], when], finish, `${key}-later`) : finish(sent)));
      },
      // Only the cluster knows when a duration ends.
      onDone: () => this.#fetch(),
    },
  };

  /** Saves a message, and replaces its reminder by one at the time `due`, or by none. @param {string} chat @param {number} id */
  save(chat, id, due = 0) {
    this.needs.outbox.add({ kind: 'later', chat, target: id, value: due ? new Date(due).toISOString() : '' });
  }

  /** @param {string} chat @param {number} id */
  remove(chat, id) {
    this.needs.outbox.add({ kind: 'later', chat, target: id, value: DONE });
  }

  /** Writes a text into the person's chat with themselves, and saves it. @param {string} when a duration or a time @param {string} text */
  remind(when, text) {
    return this.needs.outbox.submit({ kind: 'remind', chat: this.needs.me, text, value: when });
  }

  /** Labels the rows of saved messages. @param {Item[]} rows @param {number} now */
  annotate(rows, now) {
    for (const row of rows) {
      const item = this.items.get(row.id);
      if (item) (row.marks ??= []).push({ look: 'savedmark', icon: 'later', label: describeSaved(item.due, now) });
    }
  }

  /** Returns an item's message. The next tick fetches one that is not known. @param {SavedItem} item */
  getLine({ id, chat }) {
    if (!this.#lines.has(id)) this.#wanted.set(id, chat);
    return (
      this.#lines.get(id) ??
      this.needs.logs
        .list(chat)
        .map((log) => log.find(id))
        .find(Boolean)
    );
  }

  /** @param {number} id @param {string} chat */
  #fetchLine(id, chat) {
    const { logs, session } = this.needs;
    this.#lines.set(id, undefined);
    session.ask(['history', chat, id + 1, 1], ({ data }) => {
      const line = data.map(message).find((found) => found.id === id && !logs.erased.includes(id));
      if (!line) this.#forget((item) => item.id === id);
      else if (this.#lines.has(id)) this.#lines.set(id, line);
    });
  }

  describe() {
    return this.isKnown ? [...this.#stored.values()] : undefined;
  }

  /** @param {SavedItem[]} items those of the stored copy */
  restore(items) {
    if (this.isKnown) return;
    this.#stored = new Map(items.map((item) => [item.id, item]));
    this.#update();
  }

  /** Events may have been missed. */
  expire() {
    this.#isStale = true;
    this.#lines.clear();
  }

  /** Replies come in order, so a long list waits until the messages of the open chat have arrived. */
  tick() {
    for (const [id, chat] of this.#wanted) this.#fetchLine(id, chat);
    this.#wanted.clear();
    if (this.#isStale && this.needs.chats.isListed && !this.needs.logs.shown?.asked) this.#fetch();
  }

  /** Returns whether the event is about a saved message. @param {string[]} event */
  onEvent([, , , what, , value]) {
    if (what !== 'later') return false;
    const fields = value.split('|');
    const item = parseItem(fields);
    if (fields.length < 3) this.#stored.delete(item.id);
    else this.#stored.set(item.id, item);
    this.#update();
    return true;
  }

  /** These messages have a new text, or are erased. @param {number[]} ids @param {string} [text] */
  amend(ids, text) {
    if (text) for (const id of ids) this.#lines.delete(id);
    else this.#forget(({ id }) => ids.includes(id));
  }

  /** The account cannot read this chat any more. @param {string} name */
  drop(name) {
    this.#forget(({ chat }) => chat === name);
  }

  #fetch() {
    this.#isStale = false;
    this.needs.session.ask(['later'], ({ data }) => {
      this.#stored = new Map(data.map(([, ...fields]) => [Number(fields[0]), parseItem(fields)]));
      this.isKnown = true;
      this.#update();
    });
  }

  /** @param {(item: SavedItem) => boolean} isGone */
  #forget(isGone) {
    for (const item of this.#stored.values()) if (isGone(item)) this.#stored.delete(item.id);
    this.#update();
  }

  #update() {
    this.items = new Map(this.#stored);
    for (const action of this.#waiting) applyAction(this.items, action);
    for (const id of this.#lines.keys()) if (!this.items.has(id)) this.#lines.delete(id);
  }
}

/** @param {Map<number, SavedItem>} items @param {Action} action */
function applyAction(items, { target = 0, chat, value = '' }) {
  if (value === DONE) items.delete(target);
  else items.set(target, { id: target, chat, due: Date.parse(value) || 0 });
}
