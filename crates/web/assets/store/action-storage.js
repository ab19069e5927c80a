// @ts-check
// The actions of the outbox in the storage that all tabs share. Each has an item of its own, so that tabs never overwrite each other's.
// An action holds no text of other people, so it can outlast a lost login. Pure.

/** @import { Action, NewAction } from './action-types.js' */
/** @import { Keep } from './keep.js' */

const PREFIX = 'outbox ';
/** A tab of 0.10.0 leaves an action alone if its stored kind begins with this. */
const CHECKED = 'checked ';

/** Returns the stored actions of all accounts. @param {Keep} keep @returns {Action[]} */
export const loadActions = (keep) => keep.names().flatMap((name) => (name.startsWith(PREFIX) ? (readAction(keep, name) ?? []) : []));

/** @param {Keep} keep @param {string} name @returns {Action | undefined} */
function readAction(keep, name) {
  const action = keep.get(name);
  return action && { ...action, kind: `${action.kind}`.replace(CHECKED, '') };
}

export class ActionStorage {
  #keep;
  #tab;
  #createKey;
  #tabId = '';

  /** @param {Keep} keep what all tabs see @param {Keep} tab @param {string} account @param {() => string} createKey */
  constructor(keep, tab, account, createKey) {
    this.#keep = keep;
    this.#tab = tab;
    this.#createKey = createKey;
    this.account = account;
  }

  /** Names this tab until it is closed, also after a reload. */
  get tabId() {
    if (!this.#tabId) {
      this.#tabId = this.#tab.get('id') ?? this.#createKey();
      this.#tab.set('id', this.#tabId);
    }
    return this.#tabId;
  }

  /** Whether the storage still belongs to this account. Another tab may have signed out, or signed in as somebody else. */
  get isOwn() {
    return this.#keep.get('name') === this.account;
  }

  /** Returns all actions of this account, or the one with a key. @param {string} [key] */
  load(key) {
    const actions = key ? [readAction(this.#keep, PREFIX + key) ?? []].flat() : loadActions(this.#keep);
    return actions.filter(({ account }) => account === this.account);
  }

  /** @param {string} key */
  has(key) {
    return this.#keep.sizeOf(PREFIX + key) > 0;
  }

  /** Returns whether the action is stored now. The storage may be full. @param {Action} action @param {boolean} [needsChecks] */
  save(action, needsChecks = false) {
    if (this.isOwn) this.#keep.set(PREFIX + action.key, needsChecks ? { ...action, kind: CHECKED + action.kind } : action);
    return this.has(action.key);
  }

  /** @param {string} key */
  remove(key) {
    this.#keep.set(PREFIX + key);
  }

  /** Deletes the actions of other accounts, converts the texts that release 0.9.0 has stored, and returns all actions of this account. */
  adopt() {
    for (const { account, key } of loadActions(this.#keep)) if (account !== this.account) this.remove(key);
    const actions = new Map(this.load().map((action) => [action.key, action]));
    let order = Math.max(0, ...[...actions.values()].map((action) => action.order));
    for (const old of takeOldTexts(this.#keep, this.#tab, this.account)) {
      const action = { text: '', ...old, order: ++order, account: this.account, cluster: '' };
      if (actions.has(action.key)) continue;
      actions.set(action.key, action);
      this.save(action);
    }
    return [...actions.values()];
  }
}

/**
 * Removes what 0.9.0 has stored for one tab and what its closed tabs have left, and returns the messages, edits and pages among that.
 * Each keeps its key, because it may have been sent.
 * @param {Keep} keep @param {Keep} tab @param {string} account @returns {(NewAction & { key: string })[]}
 */
function takeOldTexts(keep, tab, account) {
  const { lines = [], actions = [], ...left } = keep.get('left')?.of === account ? keep.get('left') : {};
  const converted = [];
  // A refused reply has lost its `original`, but not its `thread`.
  for (const { original, ...line } of [...lines, ...tab.get('lines', [])]) {
    converted.push({ ...line, kind: 'message', target: original ?? line.thread, isBegun: true });
  }
  for (const { fields, key } of [...tab.get('acts', []), ...actions, ...tab.get('incidentActions', [])]) {
    const [op, subject, value, , text] = fields;
    if (op === 'edit') converted.push({ kind: 'edit', key, chat: '', target: Number(subject), text: value, isBegun: true });
    if (op === 'trigger') converted.push({ kind: 'page', key, chat: subject, value, text, isBegun: true });
  }
  if (left.of) keep.set('left', left);
  for (const name of ['lines', 'acts', 'incidentActions']) tab.set(name);
  return converted;
}
