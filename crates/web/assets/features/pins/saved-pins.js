// @ts-check
// The copies of pinned messages in the browser's storage, one entry for each room.

/** @import { Line } from '../../connection/wire.js' */
/** @import { Attached } from '../../store/item-types.js' */
/** @import { Keep } from '../../store/keep.js' */

/**
 * The pinned messages of a room as of the time `savedAt`, and who may set its topic.
 * @typedef {{ lines: (Line & { file?: Attached })[], savedAt: number, topicBy: string, version?: string }} RoomPins
 */

const PREFIX = 'pins ';
/** The last time at which all copies were known to be current. */
const CURRENT_AT = 'pinsCurrentAt';
/** All copies together have at most this many characters, which leaves room in the storage for the login and unsent messages. */
const CHARACTERS_MAX = 1_200_000;

/** Lists the rooms that have a copy. @param {Keep} keep */
export const listSavedRooms = (keep) =>
  keep
    .names()
    .filter((name) => name.startsWith(PREFIX))
    .map((name) => name.slice(PREFIX.length));

/** @param {Keep} keep @param {string} room @returns {RoomPins | undefined} */
export const loadPins = (keep, room) => keep.get(PREFIX + room);

/** Replaces the copy of a room. Without `pins`, or if they do not fit, the room has no copy afterwards. @param {Keep} keep @param {string} room @param {RoomPins} [pins] */
export function savePins(keep, room, pins) {
  keep.set(PREFIX + room);
  if (!pins) return;
  const used = pins.lines.length ? listSavedRooms(keep).reduce((sum, other) => sum + keep.sizeOf(PREFIX + other), 0) : 0;
  if (used + JSON.stringify(pins).length <= CHARACTERS_MAX) keep.set(PREFIX + room, pins);
}

/** @param {Keep} keep @returns {number} */
export const loadCurrentAt = (keep) => keep.get(CURRENT_AT, 0);

/** @param {Keep} keep @param {number} time */
export const saveCurrentAt = (keep, time) => keep.set(CURRENT_AT, time);
