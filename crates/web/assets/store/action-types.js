// @ts-check
// The types of the outbox.

/** @import { Done, Fields, Reply, Texts } from '../connection/wire.js' */
/** @import { Item } from './item-types.js' */

/**
 * Something that a person has done, in the outbox. Which of the optional fields it has depends on its kind.
 * @typedef {object} Action
 * @property {string} key Its idempotency key.
 * @property {string} kind
 * @property {string} account
 * @property {string} cluster The id of the cluster in which it was made. It is empty until that is known.
 * @property {number} order
 * @property {string} chat
 * @property {string} text What the person has written. It is shown to them if the action is refused.
 * @property {number} [target] The message that it names, or one of them. Such an action is refused after a restore.
 * @property {string} [error] Why it was refused, or why it `isOverdue`. A refusal `isFinal` if another try cannot help.
 * @property {boolean} [isOverdue]
 * @property {boolean} [isFinal]
 * @property {number} [typedAt] When it was made, and when it was last confirmed or retried, by this device's clock. 0.10.0 has stored at
 * most a `time`.
 * @property {number} [confirmedAt]
 * @property {string} [tab] The only tab that may send it, if its limit says so.
 * @property {string} [base] For an edit: the hash of the text from which the person started. It is empty or missing if that is unknown.
 * @property {boolean} [isBegun] Whether a replica may have it.
 * @property {number} [touches] Grows while a tab is uploading it, or while the tab that it needs is open.
 * @property {number} [time]
 * @property {string} [value]
 * @property {boolean} [isOn]
 * @property {Fields} [fields]
 * @property {number} [thread] For a message or a file: the root of the thread in whose panel it was written.
 * @property {boolean} [isBroadcast]
 * @property {number} [after] For a message: its id will be greater than this.
 * @property {{ name: string, isPrepared: boolean }} [file]
 * @property {Seen} [seen]
 */

/** @typedef {Pick<Action, 'kind' | 'chat'> & Partial<Omit<Action, 'account' | 'cluster'>>} NewAction */

/**
 * An action is sent only `within` this time, which `words` names. If it `needsItsTab`, closing that tab also ends the time.
 * @typedef {{ within: number, words: string, needsItsTab?: boolean }} ActionLimit
 */

/**
 * How the actions of one kind are shown, ordered and ended.
 * @typedef {object} KindRules
 * @property {ActionLimit | ((action: Action) => ActionLimit)} limit When an action must be confirmed again: one of the `LIMITS`.
 * @property {(action: Action) => string} describe Names an action in the lists of those that wait or were refused.
 * @property {string} [failure] Stands before the reason of a refusal. The default is "Not done".
 * @property {Texts} [refusals] Reasons by their codes, where the usual ones do not fit. `explain` replaces this.
 * @property {(reply: Reply, action: Action) => string} [explain]
 * @property {(code: string, action: Action) => boolean} [isHarmless] Whether a refusal counts as a success. With the code `OVERDUE`: whether the action is dropped without a question.
 * @property {(item: Item, action: Action) => void} [preview] Changes a copy of the message that a waiting action names.
 * @property {(action: Action, reply: ActionReply, how: { isRepeat: boolean, isAwaited: boolean }) => void} [onDone] It `isRepeat` if the reply may be that of an earlier attempt, and `isAwaited` if a caller shows the result.
 * @property {(action: Action) => void} [onRefused]
 * @property {(actions: Action[]) => void} [onChanged] Gets all actions of this kind, whenever the outbox has changed.
 * @property {(action: Action) => string[]} [listLanes]
 * @property {boolean} [isUrgent] It is sent before all others, and accepted when the outbox is full.
 * @property {boolean} [isBulky] It may take long to send.
 */
/**
 * A row of the outbox's table.
 * @typedef {KindRules & ({ toRequest(action: Action): Fields } | { send(action: Action, attempt: Attempt): void })} ActionKind
 */

/**
 * What a kind's own `send` can do. If a request is lost or refused for now, the outbox begins a new attempt.
 * @typedef {object} Attempt
 * @property {boolean} hasWaited
 * @property {number} age The time since the person has typed it.
 * @property {AbortSignal} signal Aborts when the action has left the outbox, or is overdue.
 * @property {(fields: Fields, done: Done, key?: string) => void} ask The default key is that of the action.
 * @property {() => void} onSetback Reports a failure that the attempt outlasts.
 * @property {(reply: ActionReply) => void} finish
 */

/**
 * The reply to an action, with what its kind has added.
 * @typedef {Reply & Partial<Outcome> & { isInDoubt?: boolean, isFinal?: boolean }} ActionReply
 */

/** The `problem` is empty unless the action was refused. @typedef {ActionReply & { problem: string }} ActionResult */

/**
 * The result of an answer. The incidents that were `leftOut` had worsened.
 * @typedef {{ problem: string, count: number, leftOut: number[] }} Outcome
 */

/**
 * How bad an incident is. All but the severity is known only with its card.
 * @typedef {{ severity?: { word: string, rank: number }, firing?: number, grown?: number }} Gravity
 */

/** How bad incidents were when the person saw them, by their ids. @typedef {Record<number, Gravity | undefined>} Seen */

export {};
