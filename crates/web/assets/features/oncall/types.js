// @ts-check
// The types of incidents and schedules.

/** @import { Gravity } from '../../store/action-types.js' */

/**
 * An event of an incident. One's own has no time from the server: it has that of the step before it, and `doneAt` by this device's clock.
 * @typedef {{ time: number, what: string, name: string, doneAt?: number, result?: PageResult }} Step
 */

/**
 * How a page to `name` ended. Every `outcome` but `accepted` is a failure.
 * @typedef {{ name: string, outcome: string, reason: string }} PageResult
 */

/** @typedef {{ label: string, isFailure: boolean }} StepLabel */

/**
 * The result of a page on a card. It `offersGuide` if the reader needs to set up a phone.
 * @typedef {StepLabel & { result: PageResult, remedy: string, offersGuide: boolean }} PageLabel
 */

/**
 * What `incidents|ids|cards` says about an incident. It has at least one alert, and the first gives it its title.
 * @typedef {object} Card
 * @property {string} from
 * @property {number} triggeredAt
 * @property {number} firing
 * @property {number} [grown] The id at which it last got a new alert or a higher severity, or 0.
 * @property {string[]} traits
 * @property {CardAlert[]} alerts
 * @property {{ by: string, until: number }} [snooze]
 * @property {{ only: string, round: string[] }} [due]
 */

/**
 * @typedef {{ state: string, name: string, title: string, description: string, labels: [string, string][], links: [string, string][] }} CardAlert
 */

/**
 * `name` is the account that is being paged, or that has acknowledged or resolved it. `pending` is one's own request without a reply.
 * @typedef {object} Incident
 * @property {number} id
 * @property {string} room
 * @property {string} state
 * @property {string} name
 * @property {string} text
 * @property {Step[]} steps
 * @property {boolean} hasAllSteps
 * @property {string} pending
 * @property {PageResult} [result] That of the last page.
 * @property {number} [expiresAt] When the acknowledgement expires, which may be `Infinity`. It is missing until it is asked for, and then
 * 0 until it is known.
 * @property {{ word: string, rank: number }} [severity] The sender's own word. A higher rank is more severe.
 * @property {Gravity} [seen] How bad it was when this page last showed it. A command without ids acts only on incidents that have this.
 * @property {Card} [card]
 * @property {number} [asOf] For one from the stored copy, until its card is fetched: when it was last known to be right.
 */

/**
 * A period in which an account is on call. `until` is `Infinity` if it has no end.
 * @typedef {{ name: string, from: number, until: number }} Shift
 */

/** An absence of `name`. For planned maintenance, which is a `Shift`, `name` has planned it. @typedef {Shift & { id: string }} Absence */

/**
 * An `override`, a `swap` or an `absence`. Only a swap has two periods. One `isVoided` if a later absence takes some of its time.
 * @typedef {object} ScheduleEntry
 * @property {string} id
 * @property {string} kind
 * @property {string} author
 * @property {boolean} isOutdated
 * @property {(Shift & { replaced?: string, isVoided?: boolean })[]} periods
 */

/**
 * What `schedule` adds to a room's shifts. Each of the `backups` is unbroken. In the times `held`, paging hours hold every page.
 * @typedef {{ backups: Shift[], absences: Absence[], planned: Shift[], held?: Shift[] }} Outlook
 */

/**
 * The length of a rotation's shifts, and the start of the first, as the protocol has them.
 * @typedef {{ shift: string, start: string }} Timing
 */

/**
 * The `targets`, people and rooms, are paged after the first `after` people of a room's own order.
 * @typedef {{ after: number, targets: string[] }} Escalation
 */

/**
 * A target of an escalation that is left out now or in a later shift. `name` is its person, if it has one.
 * @typedef {{ target: string, name: string, why: string }} Skipped
 */

/**
 * A room's on-call settings as they were set, and the order and shifts that follow from them.
 * @typedef {object} RoomSchedule
 * @property {string[]} names
 * @property {string} shift
 * @property {string} start
 * @property {string} escalate
 * @property {string} ackTimeout
 * @property {Escalation} [escalation]
 * @property {Skipped[]} [skipped]
 * @property {boolean} [takesCallers]
 * @property {{ name: string }[]} order
 * @property {number} [orderUntil]
 * @property {Shift[]} overrides
 * @property {Shift[]} shifts
 * @property {number} nextChange
 * @property {{ by: string, until: number }} [maintenance]
 * @property {string} hours
 * @property {boolean} holdsOnlyWarnings
 * @property {{ reason: string, until: number, isForWarnings: boolean }} [hold]
 * @property {JobHeartbeat[]} heartbeats
 * @property {number} fetchedAt
 * @property {Outlook} [outlook]
 * @property {ScheduleEntry[]} [entries]
 * @property {import('../phones/reach.js').Reach} [reach]
 */

/**
 * What a command asks a tab of the on-call view to show.
 * @typedef {{ room?: string, opensSettings?: boolean, order?: string, days?: number, lastDay?: number }} OnCallOptions
 */

/**
 * A tab of the on-call view. `open` and `close` are called each time it comes into view, or leaves it.
 * @typedef {{ element: HTMLElement, open?(options: OnCallOptions): void, close?(): void, update?(): void, draw(): void }} OnCallTab
 */

/** @typedef {{ name: string, timeout: string, reportedAt: number, isDown: boolean }} JobHeartbeat */

export {};
