// @ts-check
// The outbox's rows for what a person does to a whole chat. Pure.

/**
 * @param {Pick<Store, 'alerts' | 'chats' | 'directory' | 'unreadMarks'>} parts
 * @returns {Record<string, ActionKind>}
 */
export const listChatKinds = ({ alerts, chats, directory, unreadMarks }) => ({
  unread: {
    describe: ({ target }) => (target ? 'Mark unread' : 'Mark as read'),
    // A mark is removed without the person asking for it.
    isHarmless: (_, { target }) => !target,
    toRequest: ({ chat, target }) => ['unread', chat, target ?? 'off'],
    onDone: ({ chat, target }) => unreadMarks.learn(chat, target),
    onChanged: (actions) => (unreadMarks.waiting = actions.filter(({ error }) => !error)),
  },
  level: {
    describe: () => 'Change your notifications',
    toRequest: ({ chat, value = '' }) => ['notify', chat, value],
    onDone: ({ chat, value = '' }) => alerts.levels.set(chat, value),
    onRefused: () => alerts.fetchLevels(),
  },
  defaultLevel: {
    describe: () => 'Change the default notifications',
    toRequest: ({ chat, value = '' }) => ['set', chat, 'notify', value],
    onDone: () => alerts.fetchLevels(),
  },
  topic: {
    describe: () => 'Set the topic',
    refusals: { FORBIDDEN: 'Only the owner of the room can change its topic.', TOO_LONG: 'The topic is too long.' },
    toRequest: ({ chat, text }) => ['set', chat, 'topic', text],
    onDone: ({ chat, text }) => Object.assign(chats.get(chat) ?? {}, { topic: text }),
  },
  archive: {
    describe: ({ isOn }) => (isOn ? 'Archive the room' : 'Reopen the room'),
    refusals: {
      BAD_REQUEST: 'This room pages. To archive it, first resolve its incidents, and remove its rotation, heartbeats and paging keys.',
    },
    toRequest: ({ chat, isOn }) => [isOn ? 'archive' : 'unarchive', chat],
    onDone: () => directory.fetchArchived(),
  },
  private: {
    describe: ({ isOn }) => (isOn ? 'Make the room private' : 'Make the room public'),
    toRequest: ({ chat, isOn }) => ['set', chat, 'access', isOn ? 'closed' : 'open'],
  },
  block: {
    describe: ({ isOn }) => (isOn ? 'Block' : 'Unblock'),
    toRequest: ({ chat, isOn }) => [isOn ? 'block' : 'unblock', chat],
  },
  removeMember: {
    describe: ({ value }) => `Remove ${value}`,
    toRequest: ({ chat, value = '' }) => ['leave', chat, value],
  },
  leave: {
    describe: () => 'Leave the room',
    refusals: { FORBIDDEN: 'You are the last member of this private room. Delete it instead.' },
    toRequest: ({ chat }) => ['leave', chat],
    onDone: ({ chat }) => chats.gone(chat),
  },
  deleteRoom: {
    describe: () => 'Delete the room',
    toRequest: ({ chat }) => ['end', chat],
    onDone: ({ chat }) => chats.gone(chat),
  },
});
