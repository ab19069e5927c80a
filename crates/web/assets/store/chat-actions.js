// @ts-check
// The outbox's rows for what a person does to a whole chat. Pure.

import { LIMITS } from './action-limits.js';

/** @import { ActionKind } from './action-types.js' */
/** @import { Store } from './store.js' */

/** Since an earlier attempt, the person may have entered a room of this name again. @param {Store['chats']} chats @param {string} room @param {boolean} isRepeat */
function forgetRoom(chats, room, isRepeat) {
  chats.gone(room);
  if (isRepeat) chats.list();
}

/**
 * @param {Pick<Store, 'alerts' | 'chats' | 'directory' | 'unreadMarks'>} parts
 * @returns {Record<string, ActionKind>}
 */
export const listChatKinds = ({ alerts, chats, directory, unreadMarks }) => ({
  unread: {
    limit: LIMITS.day,
    describe: ({ target }) => (target ? 'Mark unread' : 'Mark as read'),
    // A mark is removed without the person asking for it.
    isHarmless: (_, { target }) => !target,
    toRequest: ({ chat, target }) => ['unread', chat, target ?? 'off'],
    onDone: ({ chat, target }) => unreadMarks.learn(chat, target),
    onChanged: (actions) => (unreadMarks.waiting = actions.filter(({ error }) => !error)),
  },
  level: {
    limit: LIMITS.day,
    describe: () => 'Change your notifications',
    toRequest: ({ chat, value = '' }) => ['notify', chat, value],
    onDone: ({ chat, value = '' }) => alerts.levels.set(chat, value),
    onRefused: () => alerts.fetchLevels(),
  },
  defaultLevel: {
    limit: LIMITS.hour,
    describe: () => 'Change the default notifications',
    toRequest: ({ chat, value = '' }) => ['set', chat, 'notify', value],
    onDone: () => alerts.fetchLevels(),
  },
  topic: {
    limit: LIMITS.day,
    describe: () => 'Set the topic',
    refusals: { FORBIDDEN: 'Only the owner of the room can change its topic.', TOO_LONG: 'The topic is too long.' },
    toRequest: ({ chat, text }) => ['set', chat, 'topic', text],
    onDone: ({ chat, text }) => Object.assign(chats.get(chat) ?? {}, { topic: text }),
  },
  archive: {
    limit: LIMITS.hour,
    describe: ({ isOn }) => (isOn ? 'Archive the room' : 'Reopen the room'),
    refusals: {
      BAD_REQUEST: 'This room pages. To archive it, first resolve its incidents, and remove its rotation, heartbeats and paging keys.',
    },
    toRequest: ({ chat, isOn }) => [isOn ? 'archive' : 'unarchive', chat],
    onDone: () => directory.fetchArchived(),
  },
  private: {
    limit: ({ isOn }) => (isOn ? LIMITS.week : LIMITS.minute),
    describe: ({ isOn }) => (isOn ? 'Make the room private' : 'Make the room public'),
    toRequest: ({ chat, isOn }) => ['set', chat, 'access', isOn ? 'closed' : 'open'],
  },
  block: {
    limit: ({ isOn }) => (isOn ? LIMITS.week : LIMITS.hour),
    describe: ({ isOn }) => (isOn ? 'Block' : 'Unblock'),
    toRequest: ({ chat, isOn }) => [isOn ? 'block' : 'unblock', chat],
  },
  removeMember: {
    limit: LIMITS.minute,
    describe: ({ value }) => `Remove ${value}`,
    toRequest: ({ chat, value = '' }) => ['leave', chat, value],
  },
  leave: {
    limit: LIMITS.minute,
    describe: () => 'Leave the room',
    refusals: { FORBIDDEN: 'You are the last member of this private room. Delete it instead.' },
    toRequest: ({ chat }) => ['leave', chat],
    onDone: ({ chat }, _, { isRepeat }) => forgetRoom(chats, chat, isRepeat),
  },
  deleteRoom: {
    limit: LIMITS.minute,
    describe: () => 'Delete the room',
    toRequest: ({ chat }) => ['end', chat],
    onDone: ({ chat }, _, { isRepeat }) => forgetRoom(chats, chat, isRepeat),
  },
});
