// @ts-check
// The pinned messages of this account's rooms. They are fetched in the background and stored, so that they can be read during an
// outage. Pure, except that it reads the date.
//
// A `pinned` event has no text, and also comes with every reply that shows a pinned message. So it only causes a fetch, and only if
// the message is not known to be pinned.

import { message } from '../../connection/wire.js';
import { LIMITS } from '../../store/action-limits.js';
import { readFileEvent } from '../../store/log.js';
import { explain } from '../../store/requests.js';
import { listSavedRooms, loadCurrentAt, loadPins, saveCurrentAt, savePins } from './saved-pins.js';

/** @import { Reply } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { RoomPins } from './saved-pins.js' */
/** @import { ActionKind } from '../../store/action-types.js' */
/** @import { Attached, Item, Mark } from '../../store/item-types.js' */

/**
 * A `pins` request without a reply, and the changes that events have reported since it was sent.
 * @typedef {object} PinFetch
 * @property {string} room
 * @property {Set<number>} pinned
 * @property {Set<number>} unpinned
 * @property {Map<number, string>} edited
 * @property {Map<number, Attached>} files
 * @property {string} [topicBy]
 */

/** After a login, this many rooms are fetched one after the other, and the rest at the interval. */
const BURST = 10;
const FETCH_EVERY = 2000;
/** While all copies are current, their time is renewed this often. */
const STAMP_EVERY = 60_000;

/** @type {Mark} */
const PINNED = { look: 'pinmark', icon: 'pin', label: 'Pinned' };

/** @param {Item} item @param {boolean | undefined} isOn */
export function markPinned(item, isOn) {
  item.marks = [...(isOn ? [PINNED] : []), ...(item.marks ?? []).filter((mark) => mark !== PINNED)];
}

/** @param {Item} item */
export const isMarkedPinned = ({ marks = [] }) => marks.includes(PINNED);

export class Pins {
  /** @type {Map<string, RoomPins>} */
  rooms = new Map();
  /** The rooms that were fetched since events could last be missed. @type {Set<string>} */
  checked = new Set();
  /** Those of them that were not merely confirmed by their versions. @type {Set<string>} */
  asked = new Set();
  /** The rooms whose pins have changed, and are fetched without delay. @type {Set<string>} */
  urgent = new Set();
  /** The request without a reply, and what has happened to its room's messages meanwhile. @type {PinFetch | null} */
  fetching = null;
  burstLeft = BURST;
  fetchedAt = -Infinity;
  stampedAt = -Infinity;

  /** @type {Record<string, ActionKind>} */
  kinds = {
    pin: {
      limit: LIMITS.day,
      describe: ({ isOn }) => (isOn ? 'Pin a message' : 'Unpin a message'),
      explain: (reply) => explain(reply, { TOO_MANY: 'This room has too many pins. Unpin a message first.' }),
      toRequest: ({ isOn, target = 0 }) => [isOn ? 'pin' : 'unpin', target],
      preview(item, { isOn }) {
        markPinned(item, isOn);
        item.waitingLabel = isOn ? 'pinning…' : 'unpinning…';
      },
      onDone: ({ chat, target = 0, isOn }) => {
        if (!isOn) this.onUnpinned(chat, target);
        this.refresh(chat);
      },
    },
    topicBy: {
      limit: LIMITS.hour,
      describe: () => 'Change who sets the topic',
      explain: (reply) => explain(reply),
      toRequest: ({ chat, value = '' }) => ['set', chat, 'topic_by', value],
      onDone: ({ chat, value = '' }) => this.onTopicBy(chat, value),
    },
  };

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** Loads the copies that the browser has stored. */
  restore() {
    const { keep } = this.needs;
    for (const room of listSavedRooms(keep)) {
      const pins = loadPins(keep, room);
      if (pins) this.rooms.set(room, pins);
      if (pins?.lines.length) this.needs.chats.meet(room);
    }
  }

  /** Returns the pinned messages of a room, the oldest first. @param {string} room */
  linesOf(room) {
    return this.rooms.get(room)?.lines ?? [];
  }

  /** @param {string} room @param {number} id */
  has(room, id) {
    return this.linesOf(room).some((line) => line.id === id);
  }

  /** Whether the pins of a room are known to be those of the cluster, and not just a saved copy. @param {string} room */
  isCurrent(room) {
    return this.needs.session.isServed && this.checked.has(room);
  }

  /** Returns the last time at which the copy of a room was known to be current. @param {string} room */
  savedAt(room) {
    return Math.max(this.rooms.get(room)?.savedAt ?? 0, loadCurrentAt(this.needs.keep));
  }

  /** Events may have been missed, so all rooms are fetched again. */
  check() {
    this.checked.clear();
    this.asked.clear();
    this.burstLeft = BURST;
    if (this.fetching) this.urgent.add(this.fetching.room);
  }

  /** Fetches the pins of a room as soon as possible. @param {string} room */
  refresh(room) {
    this.urgent.add(room);
    this.needs.changed();
  }

  /** Removes the copy of a room that the account is no longer in. @param {string} room */
  drop(room) {
    this.rooms.delete(room);
    this.checked.delete(room);
    this.asked.delete(room);
    this.urgent.delete(room);
    this.save(room);
  }

  /** The chats were listed. The account may have left rooms while this device was away. */
  onListed() {
    for (const room of this.rooms.keys()) {
      if (!this.needs.chats.listed.has(room)) this.drop(room);
    }
  }

  /** @param {string} room */
  save(room) {
    const { keep, me } = this.needs;
    if (keep.get('name') === me) savePins(keep, room, this.rooms.get(room));
  }

  /** Whether rooms wait to be fetched. */
  get isBusy() {
    return this.listUnchecked().length > 0;
  }

  listUnchecked() {
    return [...this.needs.chats.listed].filter((name) => name.startsWith('#') && !this.checked.has(name));
  }

  /** Fetches the next room: the open one, those with changes, those that had pins, and then the others. Messages come first. */
  tick() {
    const { needs } = this;
    if (this.fetching || !needs.session.hasQuorum || !needs.chats.isListed || needs.chats.isListing || needs.logs.shown?.asked) return;
    this.#compare();
    const unchecked = this.listUnchecked();
    // Who may set the topic has no version, so the open room is always asked.
    const isOpenDue = needs.chats.open.startsWith('#') && needs.chats.listed.has(needs.chats.open) && !this.asked.has(needs.chats.open);
    const first = isOpenDue ? needs.chats.open : [...this.urgent].find((room) => needs.chats.listed.has(room));
    if (first) return this.fetch(first);
    if (!unchecked.length) return this.stamp();
    const { versions } = needs;
    // Their versions may show that most rooms are unchanged.
    if (versions.isSupported && !unchecked.some((room) => versions.get(room))) return;
    // A stored text may have been erased, so it does not wait.
    const withTexts = unchecked.find((room) => this.linesOf(room).length);
    if (withTexts) return this.fetch(withTexts);
    if (this.burstLeft > 0) this.burstLeft--;
    else if (needs.session.now - this.fetchedAt < FETCH_EVERY) return;
    this.fetch(unchecked[0]);
  }

  /** A copy with the present version of its room is right. No event tells of an expiry, but the version does. */
  #compare() {
    for (const [room, { version, lines }] of this.rooms) {
      const stamp = this.needs.versions.get(room);
      if (!stamp) continue;

      if (stamp.version === version) this.checked.add(room);
      else if (stamp.version !== version && lines.length && this.checked.has(room)) this.urgent.add(room);
    }
  }

  /** Records that all copies are current. */
  stamp() {
    const { keep, me } = this.needs;
    const { now } = this.needs.session;
    if (!this.rooms.size || now - this.stampedAt < STAMP_EVERY || keep.get('name') !== me) return;
    this.stampedAt = now;
    saveCurrentAt(keep, Date.now());
  }

  /** @param {string} room */
  fetch(room) {
    const { needs } = this;
    /** @type {PinFetch} */
    const fetching = { room, pinned: new Set(), unpinned: new Set(), edited: new Map(), files: new Map() };
    this.fetching = fetching;
    this.fetchedAt = needs.session.now;
    this.urgent.delete(room);
    needs.session.ask(
      ['pins', room],
      (reply) => {
        this.fetching = null;
        if (needs.chats.listed.has(room)) this.onFetched(fetching, reply);
        if (room === needs.chats.open) needs.changed();
      },
      { isQuiet: true, lost: () => (this.fetching = null) },
    );
  }

  /** Stores the reply to `pins`. Events may have overtaken it. @param {PinFetch} fetched @param {Reply} reply */
  onFetched({ room, pinned, unpinned, edited, files, topicBy }, { code, data, fields }) {
    if (code === 'NOT_A_MEMBER' || code === 'NO_SUCH_ROOM') this.drop(room);
    this.checked.add(room);
    this.asked.add(room);
    if (code) return;
    const fetched = data.map(message);
    const lines = fetched
      .filter(({ id }) => !unpinned.has(id) && !this.needs.logs.erased.includes(id))
      .map((line) => ({ ...line, text: edited.get(line.id) ?? line.text, ...(files.has(line.id) && { file: files.get(line.id) }) }));
    this.rooms.set(room, {
      lines,
      savedAt: Date.now(),
      topicBy: topicBy ?? fields?.[4] ?? 'owner',
      version: this.needs.versions.get(room)?.version,
    });
    this.save(room);
    if ([...pinned].some((id) => !this.has(room, id))) this.urgent.add(room);
  }

  /** Handles an event, and returns whether it was about pins or `topic_by`. @param {string[]} event */
  onEvent([, room, , what, , value]) {
    if (what === 'file' && this.fetching?.room === room) this.fetching.files.set(parseInt(value), readFileEvent(value));
    if (what === 'pinned') this.onPinned(room, parseInt(value));
    else if (what === 'unpinned') this.onUnpinned(room, parseInt(value));
    else if (what === 'topic_by') this.onTopicBy(room, value);
    else return false;
    return true;
  }

  /** @param {string} room @param {number} id */
  onPinned(room, id) {
    if (this.fetching?.room === room) this.fetching.pinned.add(id);
    else if (!this.has(room, id)) this.refresh(room);
  }

  /** @param {string} room @param {number} id */
  onUnpinned(room, id) {
    if (this.fetching?.room === room) this.fetching.unpinned.add(id);
    this.change(room, { lines: this.linesOf(room).filter((line) => line.id !== id) });
  }

  /** @param {string} room @param {string} topicBy */
  onTopicBy(room, topicBy) {
    if (this.fetching?.room === room) this.fetching.topicBy = topicBy;
    this.change(room, { topicBy });
  }

  /** These messages have a new text, or are erased. @param {number[]} ids @param {string} [text] */
  amend(ids, text) {
    if (text) ids.forEach((id) => this.fetching?.edited.set(id, text));
    for (const [room, { lines }] of this.rooms) {
      if (!lines.some(({ id }) => ids.includes(id))) continue;
      this.change(room, { lines: lines.flatMap((line) => (!ids.includes(line.id) ? line : text ? { ...line, text } : [])) });
    }
  }

  /** Changes the copy of a room, if there is one. @param {string} room @param {Partial<RoomPins>} changes */
  change(room, changes) {
    const pins = this.rooms.get(room);
    if (!pins) return;
    this.rooms.set(room, { ...pins, ...changes, savedAt: this.isCurrent(room) ? Date.now() : pins.savedAt });
    this.save(room);
  }

  /** @param {string} room @param {number} id @param {boolean} isPinned */
  setPinned(room, id, isPinned) {
    this.needs.outbox.add({ kind: 'pin', chat: room, target: id, isOn: isPinned });
  }

  /** Whether all members may set the topic of a room. @param {string} room */
  isTopicShared(room) {
    return this.rooms.get(room)?.topicBy === 'members';
  }
}
