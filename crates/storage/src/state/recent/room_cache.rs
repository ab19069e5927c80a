//! A cache of what is often asked about a room: its settings, which each message needs, and the unread counts of its members.

use chat::{AccountId, Choice, UnreadKind, UnreadTally};
use foldhash::HashMap;

/// The most values that are cached, a few megabytes. Beyond it, the cache is cleared.
const VALUES_MAX: usize = 1 << 15;

#[derive(Debug, Default)]
pub(crate) struct CachedRoom {
    pub settings: Option<Vec<Choice>>,
    pub tallies: HashMap<(AccountId, UnreadKind), UnreadTally>,
}

#[derive(Debug, Default)]
pub(crate) struct RoomCache {
    rooms: HashMap<AccountId, CachedRoom>,
    /// How many values were stored since the cache was last cleared.
    added: usize,
}

impl RoomCache {
    pub fn get(&self, room: AccountId) -> Option<&CachedRoom> {
        self.rooms.get(&room)
    }

    /// Returns the place in which one more value of the room may be stored.
    pub fn reserve(&mut self, room: AccountId) -> &mut CachedRoom {
        if self.added == VALUES_MAX {
            *self = Self::default();
        }
        self.added += 1;
        self.rooms.entry(room).or_default()
    }

    pub fn forget(&mut self, room: AccountId) {
        self.rooms.remove(&room);
    }
}
