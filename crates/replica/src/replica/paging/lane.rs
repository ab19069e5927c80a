//! Decides which room the pager looks at next, and which room gets a free slot.
//!
//! The rooms with the command have a lane of their own, so that the rooms which anybody can create do not delay them.

use std::collections::{BTreeSet, VecDeque};

use chat::{AccountId, Millis};

use super::wakeups::Wakeups;

/// A group of rooms that share one limit on concurrent on-call pages, with the order in which they are served. The
/// rooms that run `oncall.command` form one group, and all others a second.
#[derive(Debug, Default)]
pub(super) struct Lane {
    pub wakeups: Wakeups,
    /// The rooms that wait for a slot, oldest first.
    waiting: VecDeque<AccountId>,
    /// The rooms that were woken because a slot is free. One slot is kept for each until it has had its turn.
    invited: BTreeSet<AccountId>,
}

impl Lane {
    /// Makes up to `free_slots` of the rooms that wait to begin an on-call page due at once, and reserves one page for
    /// each of them.
    pub fn invite(&mut self, free_slots: usize) {
        while self.invited.len() < free_slots
            && let Some(room) = self.waiting.pop_front()
        {
            self.invited.insert(room);
            self.wakeups.add(room, Millis(0));
        }
    }

    /// Returns how many on-call pages `room` may begin, out of `free_slots`, and releases the one that `invite` may
    /// have reserved for it. A room without a reservation gets none while others wait.
    pub fn take_turn(&mut self, room: AccountId, free_slots: usize) -> usize {
        let was_invited = self.invited.remove(&room);
        if was_invited || self.waiting.is_empty() { free_slots.saturating_sub(self.invited.len()) } else { 0 }
    }

    /// Queues a room that cannot begin an on-call page because the limit on concurrent pages is reached.
    pub fn wait_for_slot(&mut self, room: AccountId) {
        if !self.waiting.contains(&room) {
            self.waiting.push_back(room);
        }
    }

    /// Returns whether any room waits to begin an on-call page, or has timers that must be checked by `time`.
    pub fn has_work_by(&self, time: Millis) -> bool {
        !self.waiting.is_empty() || self.wakeups.has_due(time)
    }
}
