//! Remembers when the leader must next look at each room. The timers themselves stay in the state, so this needs one entry for each room.

use std::collections::{BTreeMap, BTreeSet};

use chat::{AccountId, Millis};

/// A priority queue of rooms, or of accounts, in which each has only its earliest time.
#[derive(Debug, Default)]
pub(super) struct Wakeups {
    by_room: BTreeMap<AccountId, Millis>,
    by_time: BTreeSet<(Millis, AccountId)>,
}

impl Wakeups {
    /// Ensures that the room is due at `time` or earlier.
    pub fn add(&mut self, room: AccountId, time: Millis) {
        match self.by_room.get(&room) {
            Some(known) if *known <= time => return,
            Some(known) => {
                self.by_time.remove(&(*known, room));
            }
            None => {}
        }
        self.by_room.insert(room, time);
        self.by_time.insert((time, room));
    }

    /// Returns whether any room is due at `time`.
    pub fn has_due(&self, time: Millis) -> bool {
        self.by_time.first().is_some_and(|(first, _)| *first <= time)
    }

    /// Removes and returns the room that has been due for longest.
    pub fn pop_due(&mut self, now: Millis) -> Option<AccountId> {
        if !self.has_due(now) {
            return None;
        }
        let (_, room) = self.by_time.pop_first()?;
        self.by_room.remove(&room);
        Some(room)
    }
}
