// @ts-check
// This account's group chats: the private rooms that the server recognizes by their names, and that are shown like direct chats. Pure.

/** @import { Store } from './store.js' */

/** The number of all `members`, and the names of the first `others`. @typedef {{ members: number, others: string[] }} Group */

/** The server takes a room name of this many bytes for one that may have been cut. */
const CUT_BYTES_MIN = 57;

/** Whether the name alone allows a chat to be a group chat. @param {string} name */
export const mayBeGroup = (name) =>
  name.startsWith('#') && (name.split('-').length > 2 || new TextEncoder().encode(name).length >= CUT_BYTES_MIN);

export class Groups {
  /** @type {Map<string, Group>} */
  all = new Map();
  isStale = false;
  isAsking = false;

  /** @param {Pick<Store, 'chats' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** @param {string} chat */
  has(chat) {
    return this.all.has(chat);
  }

  /** Returns the other people of a group chat, and nobody for any other chat. @param {string} chat */
  others(chat) {
    return this.all.get(chat)?.others ?? [];
  }

  /** Names a chat in plain text: a group chat by its other people, and any other by its name. @param {string} chat */
  title(chat) {
    const { members = 0, others = [] } = this.all.get(chat) ?? {};
    const unnamed = members - 1 - others.length;
    return others.length ? `${others.join(', ')}${unnamed > 0 ? ` and ${unnamed} more` : ''}` : chat;
  }

  /** Returns the group chat with exactly these other people, if there is one. @param {string[]} people */
  find(people) {
    const fits = (/** @type {Group} */ { members, others }) =>
      members === people.length + 1 && people.every((name) => others.includes(name));
    return [...this.all].find(([room, group]) => this.store.chats.get(room) && fits(group))?.[0];
  }

  /** A room's members may have changed. `members` is their number, if that is known. @param {string} room @param {number} [members] */
  onMembers(room, members) {
    if (this.has(room) ? this.all.get(room)?.members !== members : this.isAsking && mayBeGroup(room)) this.isStale = true;
  }

  /** Fetches the group chats if they may have changed. */
  tick() {
    const { store } = this;
    if (!this.isStale || this.isAsking || !store.chats.isListed) return;
    this.isStale = false;
    if (!this.all.size && ![...store.chats.all.keys()].some(mayBeGroup)) return;
    this.isAsking = true;
    store.session.ask(
      ['groups'],
      ({ data }) => {
        this.isAsking = false;
        this.all = new Map(
          data.map(([, room, members, others]) => [room, { members: Number(members), others: others.split(' ').filter(Boolean) }]),
        );
      },
      { lost: () => (this.isAsking = false) },
    );
  }
}
