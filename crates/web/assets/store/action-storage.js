// @ts-check
// The actions of the outbox in the storage that all tabs share. Each has an item of its own, so that tabs never overwrite each other's.
// An action holds no text of other people, so it can outlast a lost login. Pure.

const PREFIX = 'outbox ';

/** Returns the stored actions of all accounts. @param {Keep} keep @returns {Action[]} */
export const loadActions = (keep) => keep.names().flatMap((name) => (name.startsWith(PREFIX) ? keep.get(name, []) : []));

export class ActionStorage {
  #keep;

  /** @param {Keep} keep @param {string} account */
  constructor(keep, account) {
    this.#keep = keep;
    this.account = account;
  }

  /** Whether the storage still belongs to this account. Another tab may have signed out, or signed in as somebody else. */
  get isOwn() {
    return this.#keep.get('name') === this.account;
  }

  load() {
    return loadActions(this.#keep).filter(({ account }) => account === this.account);
  }

  /** @param {string} key */
  has(key) {
    return this.#keep.sizeOf(PREFIX + key) > 0;
  }

  /** Returns whether the action is stored now. The storage may be full. @param {Action} action */
  save(action) {
    if (this.isOwn) this.#keep.set(PREFIX + action.key, action);
    return this.has(action.key);
  }

  /** @param {string} key */
  remove(key) {
    this.#keep.set(PREFIX + key);
  }

  /**
   * Deletes the actions of other accounts, converts what release 0.9.0 has stored, and returns all actions of this account.
   * @param {Keep} tab @param {() => string} createKey
   */
  adopt(tab, createKey) {
    for (const { account, key } of loadActions(this.#keep)) if (account !== this.account) this.remove(key);
    const actions = new Map(this.load().map((action) => [action.key, action]));
    let order = Math.max(0, ...[...actions.values()].map((action) => action.order));
    for (const old of takeOldActions(this.#keep, tab, this.account)) {
      const action = { text: '', ...old, key: old.key ?? createKey(), order: ++order, account: this.account, cluster: '' };
      if (actions.has(action.key)) continue;
      actions.set(action.key, action);
      this.save(action);
    }
    return [...actions.values()];
  }
}

/**
 * Removes and converts what 0.9.0 has stored for one tab, and what its closed tabs have left. Each keeps its key, because it may have
 * been sent.
 * @param {Keep} keep @param {Keep} tab @param {string} account @returns {NewAction[]}
 */
function takeOldActions(keep, tab, account) {
  const { lines = [], actions = [], ...left } = keep.get('left')?.of === account ? keep.get('left') : {};
  const converted = [
    ...[...lines, ...tab.get('lines', [])].map(convertLine),
    ...tab.get('acts', []).map(convertEditOrReaction),
    ...[...actions, ...tab.get('incidentActions', [])].map(convertIncidentAction),
    ...Object.entries(keep.get('marked', {})).map(([chat, target]) => ({ kind: 'unread', chat, target })),
  ];
  if (left.of) keep.set('left', left);
  keep.set('marked');
  for (const name of ['lines', 'acts', 'incidentActions']) tab.set(name);
  return converted;
}

/** A refused reply has lost its `original`, but not its `thread`. @param {NewAction & { original?: number }} line @returns {NewAction} */
const convertLine = ({ original, ...line }) => ({ ...line, kind: 'message', target: original ?? line.thread });

/** These do not say in which chat they were made. @param {{ fields: Fields, key: string }} act @returns {NewAction} */
function convertEditOrReaction({ fields: [op, id, value], key }) {
  const action = { key, chat: '', target: Number(id), isBegun: true };
  return op === 'edit'
    ? { ...action, kind: 'edit', text: `${value}` }
    : { ...action, kind: 'reaction', value: `${value}`, isOn: op === 'react' };
}

/** @param {{ fields: Fields, key: string, time?: number, seen?: Seen }} action @returns {NewAction} */
function convertIncidentAction({ fields, key, time, seen }) {
  const [op, subject, name, , text] = fields.map(String);
  if (op === 'trigger') return { kind: 'page', key, chat: subject, value: name, text, isBegun: true };
  return { kind: 'answer', key, chat: '', target: parseInt(subject), fields, time, seen, isBegun: true };
}
