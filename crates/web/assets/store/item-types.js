// @ts-check
// The types of what a list of messages shows.

/** @import { Line, Texts } from '../connection/wire.js' */

/** Some accounts that have reacted, and the number of `others`. @typedef {{ kind: string, names: string[], others: number }} Reaction */

/** The file of a message. @typedef {{ bytes: number, type: string, name: string }} Attached */

/**
 * What is known about a line.
 * @typedef {object} Known
 * @property {Reaction[]} reactions
 * @property {Attached} [file]
 * @property {number} [original]
 * @property {boolean} [isBroadcast]
 * @property {boolean} [isCall]
 * @property {[string, string][]} [onCall] The names after an `@` that have meant a person on call, each with that person.
 * @property {boolean} [isEdited]
 */

/** A label below a message, with an icon. `look` is its class. @typedef {{ look: string, icon: string, label: string }} Mark */

/**
 * What a list adds to a line.
 * @typedef {object} Shown
 * @property {string} [key]
 * @property {string} [note]
 * @property {string} [day]
 * @property {boolean} [isNew]
 * @property {boolean} [isIntro]
 * @property {number} [begun]
 * @property {string} [state]
 * @property {string} [waitingLabel] Says what waits in the outbox for this message.
 * @property {string} [error]
 * @property {boolean} [isOverdue]
 * @property {boolean} [isNext]
 * @property {boolean} [isMine]
 * @property {Line | null} [quoted]
 * @property {number} [replies]
 * @property {boolean} [isRoot]
 * @property {string} [by]
 * @property {string[]} [names]
 * @property {string[]} [mentioned]
 * @property {boolean} [hasCard] A feature draws a card in place of its text.
 * @property {boolean} [isStorm]
 * @property {number[]} [ids] All messages for which its row stands, if there are several.
 * @property {string} [gist]
 * @property {string} [displayName]
 * @property {boolean} [isBot]
 * @property {Mark[]} [marks]
 * @property {string[]} [everyone]
 * @property {[string, string][]} [teams]
 * @property {Texts} [titles] For a message from `@pager`: the titles of the incidents that it names, by id.
 * @property {{ root: number, names: string[], time: number, unseen: number, isUnread: boolean }} [summary] `unseen` counts the new items in it. It `isUnread` if it has any reply that the person has not looked at.
 */
/** A line. Or a note, a day or a separator: each has only some of these fields. @typedef {Line & Partial<Known> & Shown} Item */

export {};
